// The databases that two samples write: the tutorial's shop, and Orders.
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdir, mkdtemp, readdir, rename, rm } from 'node:fs/promises';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { Node, base64, built, freePorts, until } from './cluster.js';

// The shop adds its node's number to these.
const SHOP_PORT = 5100;
const CLIENT_PORT = 5300;

export class Samples {
  /** Returns when the shop has sold the items, and its read model has counted them. */
  async start(items) {
    this.directory = await mkdtemp(join(tmpdir(), 'harmony-console-'));
    const data = await placeOrders(this.directory);
    this.shop = await startShop(join(this.directory, 'shop'));

    // Orders has no client port, so a second shop serves its data.
    this.orders = await startShop(join(this.directory, 'orders'), data);
    const sales = async (method, item) => (await fetch(`${this.shop.salesUrl}/${encodeURIComponent(item)}`,
      { method, signal: AbortSignal.timeout(20000) })).ok;
    await until(() => sales('GET', items[0]));
    for (const item of items) {
      assert.ok(await sales('POST', item));
    }
    assert.ok(await sales('GET', items[0]));
    await until(() => this.orders.call('kv/range', { key: base64('ready') }));
  }

  async stop() {
    await Promise.all([this.shop?.kill(), this.orders?.kill()]);
    await rm(this.directory, { recursive: true, force: true });
  }
}

async function startShop(cwd, data) {
  const number = await until(freeNodeNumber);
  await Promise.all(['data', 'archive'].map(name => mkdir(join(cwd, name), { recursive: true })));
  if (data) {
    await rename(data, join(cwd, 'data', `${number}`));
  }
  const env = { ...process.env, DOTNET_ENVIRONMENT: 'Development', ARCHIVE_KEY: base64(randomBytes(32)) };
  return Object.assign(new Node('shop', CLIENT_PORT + number), {
    salesUrl: `http://127.0.0.1:${SHOP_PORT + number}/sales`,
    process: spawn('dotnet', [built('samples/Tutorial/Shop', 'Shop.dll'), `--node=${number}`],
      { cwd, env, stdio: ['ignore', 'ignore', 'inherit'] }),
  });
}

// Kills Orders at its restart, while the third order's reminder is pending. Returns its data directory.
async function placeOrders(directory) {
  const orders = spawn('dotnet', [built('samples/Orders', 'Orders.dll')],
    { env: { ...process.env, TMPDIR: directory }, stdio: ['ignore', 'pipe', 'inherit'], timeout: 60000 });
  createInterface(orders.stdout).on('line', line => line.includes('restarts') && orders.kill('SIGKILL'));
  const [, signal] = await once(orders, 'exit');
  assert.equal(signal, 'SIGKILL', 'Orders ended before its restart.');
  const root = join(directory, (await readdir(directory)).find(name => name.startsWith('harmony-sample-')));
  return join(root, (await readdir(root))[0]);
}

async function freeNodeNumber() {
  const number = (await freePorts(1))[0] - CLIENT_PORT;
  const server = createServer().listen(SHOP_PORT + number, '127.0.0.1');
  await once(server, 'listening');
  await once(server.close(), 'close');
  return number;
}
