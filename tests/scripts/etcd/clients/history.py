"""Over the JSON API: `fill URL` writes a seeded history, `dump URL` prints all that can be read of it."""
import base64
import json
import os
import random
import ssl
import sys
import urllib.request

command, url = sys.argv[1:]
headers = {}
tls = ssl.create_default_context(cafile=os.environ['CA_FILE'])
COMPACTED = 100
ALL = {'key': 'AA==', 'range_end': 'AA=='}


def post(path, body):
    request = urllib.request.Request(f'{url}/v3/{path}', json.dumps(body).encode(), headers)
    return urllib.request.urlopen(request, timeout=60, context=tls)


def call(path, **body):
    with post(path, body) as response:
        return json.load(response)


def encode(data):
    return base64.b64encode(data).decode()


def fill():
    dice = random.Random(1)

    def key(number):
        return encode(b'/app/old/%02d' % number)

    def put(number):
        value = dice.randbytes(dice.choice([0, 10, 10, 300, 9000]))
        return {'key': key(number), 'value': encode(value), 'lease': dice.choice([0, 0, 0, 1, 2])}

    for lease in 1, 2, 3:
        call('lease/grant', ID=lease, TTL=3600 * lease)
    call('kv/put', key=encode(b'/app/' + b'long' * 5000), value=encode(dice.randbytes(200_000)))
    call('kv/put', key=encode(b'/app/revoked'), lease=3)
    for _ in range(200):
        number, kind = dice.randrange(40), dice.randrange(10)
        if kind == 0:
            call('kv/deleterange', key=key(number), range_end=key(number + 4))
        elif kind == 1:
            call('kv/txn', success=[{'request_put': put(number + 1)}, {'request_put': put(number)}])
        else:
            call('kv/put', **put(number))
    call('kv/compaction', revision=COMPACTED, physical=True)
    call('lease/revoke', ID=3)


def show(*what):
    print(json.dumps(what, sort_keys=True))


def dump():
    headers['Authorization'] = call('auth/authenticate', name='root', password='root-secret')['token']
    newest = int(call('kv/range', **ALL, count_only=True)['header']['revision'])
    for revision in [*range(COMPACTED, newest, 20), newest]:
        for found in call('kv/range', **ALL, revision=revision)['kvs']:
            show('key', revision, found)
    with post('watch', {'create_request': {**ALL, 'start_revision': COMPACTED + 1, 'prev_kv': True}}) as watch:
        revision = 0
        while revision < newest:
            for event in json.loads(watch.readline())['result'].get('events', []):
                revision = int(event['kv']['mod_revision'])
                show('event', event)
    for lease in sorted(found['ID'] for found in call('lease/leases')['leases']):
        found = call('lease/timetolive', ID=lease, keys=True)
        show('lease', lease, found['grantedTTL'], sorted(found['keys']))
    for user in call('auth/user/list')['users']:
        show('user', user, call('auth/user/get', name=user)['roles'])
    show('role', call('auth/role/list')['roles'], call('auth/role/get', role='app')['perm'])


{'fill': fill, 'dump': dump}[command]()
