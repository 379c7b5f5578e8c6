// Polls the node once a second, and keeps what the header and the overview show.
import { call, metrics, user } from './api.js';
import { delay } from './dom.js';
import { hexId, visible } from './format.js';
import { between, readCounters } from './metrics.js';

/** How far back the charts reach, in milliseconds. */
export const WINDOW = 60000;

const TIMEOUT = 3000;
const updates = new EventTarget();

export const cluster = { status: null, members: [], samples: [], error: null, user: null };

/** Calls a listener now, and after every poll until the signal aborts. */
export function onUpdate(listener, signal) {
  updates.addEventListener('update', listener, { signal });
  listener();
}

export const memberName = id => visible(cluster.members.find(member => member.ID === id)?.name || hexId(id));

export async function poll() {
  for (let counters = null; ; await delay(1000)) {
    try {
      // Nothing here needs a leader, so the page keeps working when there is none.
      cluster.status = await call('maintenance/status', {}, AbortSignal.timeout(TIMEOUT));
      cluster.members = (await call('cluster/member/list', {}, AbortSignal.timeout(TIMEOUT))).members ?? [];
      const before = counters;
      counters = readCounters(await metrics(AbortSignal.timeout(TIMEOUT)));
      cluster.samples = [...cluster.samples.filter(sample => sample.time > counters.time - WINDOW), {
        time: counters.time,
        file: Number(cluster.status.dbSize ?? 0),
        used: Number(cluster.status.dbSizeInUse ?? 0),
        ...before && between(before, counters),
      }];
      cluster.error = null;
    } catch (error) {
      [cluster.error, counters] = [error.message, null];
    }
    cluster.user = user();
    updates.dispatchEvent(new Event('update'));
  }
}
