// Opens watches on one connection, checks that each gets its event, and prints the node's memory. Linux only.
// Arguments: URL, the node's process id, the number of watches, the number of streams.
const assert = require('node:assert/strict');
const fs = require('node:fs');
const http2 = require('node:http2');

const url = process.argv[2];
const [pid, watches, streamCount] = process.argv.slice(3).map(Number);

// The bounds that docs/operate/from-etcd.md states.
const [WATCH_KIB, STREAM_KIB] = [6, 12];

const session = http2.connect(url, { maxSessionMemory: 4096 });
const field = (number, bytes) => Buffer.concat([Buffer.from([number << 3 | 2, bytes.length]), bytes]);
const frame = message => Buffer.concat([Buffer.from([0, 0, 0, 0, message.length]), message]);
const open = path => session.request({ ':method': 'POST', ':path': `/etcdserverpb.${path}`, 'content-type': 'application/grpc' });
const memoryKib = () => Number(/RssAnon:\s*(\d+)/.exec(fs.readFileSync(`/proc/${pid}/status`, 'utf8'))[1]);
const key = i => field(1, Buffer.from(`/watched/${i % 1000}`));

let [responses, events] = [0, 0];

function openWatchStream() {
  let rest = Buffer.alloc(0);
  return open('Watch/Watch').on('data', data => {
    for (rest = Buffer.concat([rest, data]); rest.length >= 5 && rest.length >= 5 + rest.readUInt32BE(1);) {
      const message = rest.subarray(5, 5 + rest.readUInt32BE(1));
      assert(!message.includes('etcdserver'), 'a watch was cancelled');
      responses++;
      events += message.includes('/watched/') ? 1 : 0;
      rest = rest.subarray(5 + message.length);
    }
  }).on('end', () => assert.fail('a stream ended'));
}

async function until(condition) {
  for (const deadline = Date.now() + 60_000; !condition();) {
    assert(Date.now() < deadline, `timed out after ${responses} responses`);
    await new Promise(resolve => setTimeout(resolve, 2));
  }
}

(async () => {
  const [before, started, streams] = [memoryKib(), Date.now(), []];
  for (let i = 0; i < watches; i++) {
    (streams[i % streamCount] ??= openWatchStream()).write(frame(field(1, key(i))));
    await until(() => i - responses < 500);
  }
  await until(() => responses === watches);
  const seconds = (Date.now() - started) / 1000;
  for (let i = 0; i < 1000; i++) {
    await new Promise(resolve => open('KV/Put').on('end', resolve).resume().end(frame(key(i))));
  }
  await until(() => events === watches);
  const kib = memoryKib() - before;
  console.log(`${watches} watches in ${streamCount} streams: created in ${seconds.toFixed(1)} s, `
    + `${Math.round(kib / 1024)} MiB more memory after an event for each (${(kib / watches).toFixed(1)} KiB a watch)`);
  assert(kib <= watches * WATCH_KIB + streamCount * STREAM_KIB, 'more memory than documented');
  process.exit(0);
})();
