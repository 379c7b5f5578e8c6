// Requeues and discards dead letters as HarmonyQueue does. A letter that has changed since it was read stays.
import { call } from './api.js';
import { prefixOf } from './collection-catalog.js';
import { dueKey, newItem, queueItem } from './collection-format.js';
import { button, dialog, el, toast } from './dom.js';
import { count } from './format.js';
import { withPrefix } from './key-ranges.js';

const BATCH_LETTERS = 32;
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
    let [found, changed] = [0, 0];
    const change = async () => {
      for await (const letters of letter ? [[letter]] : allLetters(read, prefix)) {
        const requests = letters.map(each => request(prefix, each)).filter(Boolean);
        const results = await Promise.all(requests.map(txn => call('kv/txn', txn, closed.signal)));
        found += letters.length;
        changed += results.filter(result => result.succeeded).length;
      }
    };
    const title = `${verb} ${letter ? 'this dead letter' : `all dead letters of ${queue.name}`}?`;
    const isDone = await dialog(title, el('p', {}, effect), verb, change);
    closed.abort();
    if (isDone || found > 0) {
      const rest = changed < found ? ' The rest have changed, or the queue has an item with their id.' : '';
      toast(`${done} ${count(changed)} of ${count(found)}.${rest}`, rest ? 'warn' : 'good');
      dispatchEvent(new Event('hashchange'));
    }
  }, { style }));

// At one revision, so an item that fails again meanwhile is not taken twice.
async function* allLetters(read, prefix) {
  const range = withPrefix(`${prefix}x/`);
  for (let revision, more = true; more;) {
    const page = await read(range, { limit: BATCH_LETTERS, revision });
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
  const now = new Date();
  const receipt = `${dueKey(now)}i${String.fromCharCode(...crypto.getRandomValues(new Uint8Array(8)))}`;
  const put = (rest, value) => ({ request_put: { key: btoa(prefix + rest), value: btoa(value) } });
  const { compare, success } = discard(prefix, letter);
  return due && {
    compare: [...compare, isAt(`${prefix}e/${id}`, 0)],
    success: [...success, put(`e/${id}`, receipt), put(`q/${dueKey(now)}${id}`, newItem(now, error, payload))],
  };
}

const isAt = (key, revision) => ({ key: btoa(key), target: 'MOD', result: 'EQUAL', mod_revision: revision });
