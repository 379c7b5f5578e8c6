"""etcd3gw, over JSON, as the user "app". The arguments are the client ports of three nodes."""
import os
import sys
import unittest

from etcd3gw.client import Etcd3Client
from etcd3gw.exceptions import Etcd3Exception


def connect(port):
    client = Etcd3Client('127.0.0.1', port, 'https', os.environ['CA_FILE'], api_path='/v3/', timeout=30)
    client.session.trust_env = False
    # The library has no login of its own.
    login = client.post(client.get_url('/auth/authenticate'), json={'name': 'app', 'password': 'app-secret'})
    client.session.headers['Authorization'] = login['token']
    return client


one, two, three = map(connect, sys.argv[1:])


class Etcd3Gw(unittest.TestCase):
    def test_keys(self):
        self.assertTrue(one.create('/app/gw/keys/a', '1'))
        self.assertFalse(two.create('/app/gw/keys/a', '2'))
        self.assertTrue(three.replace('/app/gw/keys/a', '1', '3'))
        self.assertEqual([b'3'], [value for value, _ in one.get_prefix('/app/gw/keys/')])
        self.assertTrue(two.delete('/app/gw/keys/a'))

    def test_lease(self):
        lease = one.lease(600)
        two.put('/app/gw/lease', 'held', lease=lease)
        self.assertEqual((600, [b'/app/gw/lease']), (lease.refresh(), lease.keys()))
        lease.revoke()
        self.assertEqual([], three.get('/app/gw/lease'))

    def test_watch_with_messages_over_4_kib(self):
        values = [b'a', b'b' * 5_000, b'c' * 200_000]
        one.put('/app/gw/watch', values[0])
        first = int(one.get('/app/gw/watch', metadata=True)[0][1]['mod_revision'])
        events, cancel = two.watch('/app/gw/watch', start_revision=first)
        for value in values[1:]:
            three.put('/app/gw/watch', value)
        seen = [event['kv']['value'] for _, event in zip(values, events)]
        cancel()
        self.assertEqual(values, seen)

    def test_key_outside_the_role(self):
        with self.assertRaises(Etcd3Exception) as caught:
            one.put('/other', '1')
        self.assertIn('permission denied', caught.exception.detail_text)


unittest.main(argv=sys.argv[:1], verbosity=0)
