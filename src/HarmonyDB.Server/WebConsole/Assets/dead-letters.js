// Requeues and discards dead letters as HarmonyQueue does. A letter that has changed since it was read stays.
import { call, nodeTime } from './api.js';
import { prefixOf } from './collection-catalog.js';
import { dueKey, newItem, queueItem } from './collection-format.js';
import { button, dialog, el, fill, toast } from './dom.js';
import { count } from './format.js';
import { withPrefix } from './key-ranges.js';

const PAGE_LETTERS = 64;

// So many of the largest items fit into a request.
const BATCH_LETTERS = 16;
const SUFFIX = /(?<!^s)#dead-[0-9a-f]{32}(?=\0\x01$)/;

const ACTIONS = [
  { verb: 'Requeue', done: 'Requeued', effect: 'Each becomes due now, with no attempts.', request: requeue },
  { verb: 'Discard', done: 'Discarded', effect: 'This cannot be undone.', request: discard, style: 'danger' },
];

/** The buttons for one stored letter, or without it for all. The page is drawn again after a change. */
export const deadLetterButtons = (read, queue, letter) => ACTIONS.map(({ verb, done, effect, request, style }) =>
  button(letter ? verb : `${verb} all`, async () => {
    const prefix = prefixOf(queue);
    const closed = new AbortController();
    const progress = el('p.muted', { role: 'status' });
    let [found, changed] = [0, 0];
    const change = async () => {
      for await (const letters of letter ? [[letter]] : allLetters(read, prefix)) {
        const results = await Promise.all(batchesOf(letters).map(async batch => {
          const success = batch.map(each => request(prefix, each)).filter(Boolean).map(txn => ({ request_txn: txn }));
          return (await call('kv/txn', { success }, closed.signal)).responses ?? [];
        }));
        found += letters.length;
        changed += results.flat().filter(result => result.response_txn.succeeded).length;
        fill(progress, `${count(changed)} so far. Keep this page open until all are done.`);
      }
    };
    const title = `${verb} ${letter ? 'this dead letter' : `all dead letters of ${queue.name}`}?`;
    const isDone = await dialog(title, [el('p', {}, effect), progress], verb, change);
    closed.abort();
    if (isDone || found > 0) {
      const rest = changed < found ? ' The rest have changed, or the queue has an item with their id.' : '';
      toast(`${done} ${count(changed)} of ${count(found)}.${rest}`, rest ? 'warn' : 'good');
      dispatchEvent(new Event('hashchange'));
    }
  }, { style }));

// A letter with a suffix goes alone: it may share its item's id with another, and a request writes a key only once.
function batchesOf(letters) {
  const plain = letters.filter(({ key }) => !SUFFIX.test(key));
  const batches = letters.filter(({ key }) => SUFFIX.test(key)).map(letter => [letter]);
  while (plain.length > 0) {
    batches.push(plain.splice(0, BATCH_LETTERS));
  }
  return batches;
}

// At one revision, so an item that fails again meanwhile is not taken twice.
async function* allLetters(read, prefix) {
  const range = withPrefix(`${prefix}x/`);
  for (let revision, more = true; more;) {
    const page = await read(range, { limit: PAGE_LETTERS, revision });
    yield page.entries;
    revision ??= page.header.revision;
    [more, range.start] = [page.more, `${page.entries.at(-1)?.key}\0`];
  }
}

function discard(prefix, { key, mod_revision }) {
  return { compare: [isAt(key, mod_revision)], success: [{ request_delete_range: { key: btoa(key) } }] };
}

// Undefined for bytes that are no dead letter.
function requeue(prefix, letter) {
  const { due, error, payload } = queueItem(letter.value);
  const id = letter.key.slice(`${prefix}x/`.length).replace(SUFFIX, '');
  const now = nodeTime();
  const receipt = `${dueKey(now)}i${String.fromCharCode(...crypto.getRandomValues(new Uint8Array(8)))}`;
  const put = (rest, value) => ({ request_put: { key: btoa(prefix + rest), value: btoa(value) } });
  const { compare, success } = discard(prefix, letter);
  return due && {
    compare: [...compare, isAt(`${prefix}e/${id}`, 0)],
    success: [...success, put(`e/${id}`, receipt), put(`q/${dueKey(now)}${id}`, newItem(now, error, payload))],
  };
}

const isAt = (key, revision) => ({ key: btoa(key), target: 'MOD', result: 'EQUAL', mod_revision: revision });
