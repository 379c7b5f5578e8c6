// npm's etcd3, over gRPC. The arguments are the client ports of three nodes.
const assert = require('node:assert/strict');
const { once } = require('node:events');
const fs = require('node:fs');
const { Etcd3, EtcdLeaseInvalidError, EtcdLockFailedError, EtcdPermissionDeniedError } = require('etcd3');

const hosts = process.argv.slice(2).map(port => `https://127.0.0.1:${port}`);
const credentials = { rootCertificate: fs.readFileSync(process.env.CA_FILE) };
const connect = (username, to) =>
  new Etcd3({ hosts: to, credentials, auth: { username, password: `${username}-secret` } });
const [one, two, three] = hosts.map(host => connect('app', host).namespace('/app/npm/'));

async function keys() {
  await one.put('keys/a').value('1');
  await two.if('keys/a', 'Value', '==', '1').then(two.put('keys/b').value('2')).commit();
  assert.deepEqual(await three.getAll().prefix('keys/').strings(), { 'keys/a': '1', 'keys/b': '2' });
}

async function conflictingTransactions() {
  const increment = client => client.stm({ retries: 100 }).transact(async tx =>
    tx.put('counter').value((await tx.get('counter').number() ?? 0) + 1));
  await Promise.all([one, two, three, one, two, three].map(increment));
  assert.equal(await one.get('counter').number(), 6);
}

async function leasesAndWatches() {
  const watcher = await two.watch().key('leased').withPreviousKV().create();
  const deleted = once(watcher, 'delete');
  const lease = one.lease(600);
  await lease.put('leased').value('held');
  await lease.keepaliveOnce();
  await lease.revoke();
  assert.equal((await deleted)[1].value.toString(), 'held');
  await watcher.cancel();
  await assert.rejects(one.put('missing').lease('12345').touch(), EtcdLeaseInvalidError);
}

async function locksAndElections() {
  await one.lock('lock').do(() => assert.rejects(two.lock('lock').acquire(), EtcdLockFailedError));
  const first = one.election('vote').campaign('first');
  await first.wait();
  const second = two.election('vote').campaign('second');
  const elected = second.wait();
  assert.equal(await three.election('vote').leader(), 'first');
  await first.resign();
  await elected;
  assert.equal(await three.election('vote').leader(), 'second');
  await second.resign();
}

// etcd's limit is 2^32 - 1 streams; jetcd opens one for each watcher.
async function manyStreams() {
  const streams = await Promise.all(Array.from({ length: 1100 }, async () => {
    const stream = await one.watchClient.watch();
    stream.on('error', () => {}).write({ create_request: { key: Buffer.from('/app/npm/quiet') } });
    assert.equal((await once(stream, 'data'))[0].canceled, false);
    return stream;
  }));
  assert.equal(await one.get('keys/a').string(), '1');
  streams.forEach(stream => stream.cancel());
}

async function usersAndRoles() {
  const root = connect('root', hosts);
  const role = await root.role('reader').create();
  await role.grant({ permission: 'Read', range: root.range({ prefix: '/app/npm/keys/' }) });
  await (await root.user('reader').create('reader-secret')).addRole(role);
  const reader = connect('reader', hosts);
  assert.equal(await reader.get('/app/npm/keys/a').string(), '1');
  await assert.rejects(reader.put('/app/npm/keys/a').value('2').exec(), EtcdPermissionDeniedError);
}

(async () => {
  for (const test of [keys, conflictingTransactions, leasesAndWatches, locksAndElections, manyStreams, usersAndRoles]) {
    await test().catch(error => {
      console.error(test.name, error);
      process.exit(1);
    });
  }
  process.exit(0);
})();
process.exitCode = 1; // if the event loop runs dry before the end
