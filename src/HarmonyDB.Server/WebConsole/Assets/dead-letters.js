// The buttons that ask the node to requeue or discard dead letters. One that has changed since it was read stays.
import { call } from './api.js';
import { prefixOf } from './collection-catalog.js';
import { keyString } from './collection-format.js';
import { button, dialog, el, fill, toast } from './dom.js';
import { count } from './format.js';
import { withPrefix } from './key-ranges.js';

// The most that the node takes in one call.
const PAGE_LETTERS = 64;

const ACTIONS = [
  { verb: 'Requeue', done: 'Requeued', effect: 'Each becomes due now, with no attempts.', route: 'queue/requeue' },
  { verb: 'Discard', done: 'Discarded', effect: 'This cannot be undone.', route: 'queue/discard', style: 'danger' },
];

/** The buttons for one stored letter, or without it for all. The page is drawn again after a change. */
export const deadLetterButtons = (read, queue, letter) => ACTIONS.map(({ verb, done, effect, route, style }) =>
  button(letter ? verb : `${verb} all`, async () => {
    const folder = `${prefixOf(queue)}x/`;
    const closed = new AbortController();
    const progress = el('p.muted', { role: 'status' });
    let [found, changed] = [0, 0];
    const change = async () => {
      for await (const page of letter ? [[letter]] : allLetters(read, folder)) {
        const letters = page.map(({ key, mod_revision }) =>
          ({ id: keyString(key.slice(folder.length)), mod_revision }));
        const { removed = 0 } = await call(route, { name: queue.name, letters }, closed.signal);
        found += letters.length;
        changed += removed;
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

// At one revision, so an item that fails again meanwhile is not taken twice.
async function* allLetters(read, folder) {
  const range = withPrefix(folder);
  for (let revision, more = true; more;) {
    const page = await read(range, { limit: PAGE_LETTERS, keys_only: true, revision });
    yield page.entries;
    revision ??= page.header.revision;
    [more, range.start] = [page.more, `${page.entries.at(-1)?.key}\0`];
  }
}
