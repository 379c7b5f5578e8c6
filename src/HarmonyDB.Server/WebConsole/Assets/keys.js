// Keys as folders, in pages, kept up to date by a watch.
import { stream } from './api.js';
import { address, badge, button, card, delay, el, fill, form, link, notice, pager, reveal, table } from './dom.js';
import { count, fromBase64, line, toBase64, toText, utf8 } from './format.js';
import { keyDetail } from './key-detail.js';
import { createKey } from './key-editor.js';
import { countKeys, listFolder } from './key-folders.js';
import { commonFolder, folders, readableRanges, toRequest, within, withPrefix } from './key-ranges.js';

const PAGE_ROWS = 25;
const MAX_EVENTS = 10;

const textOf = key => toText(fromBase64(btoa(key)));
const keyOf = text => atob(toBase64(utf8(text)));

// A prefix that is not text is in base64, like the selected key.
const prefixQuery = prefix => (textOf(prefix) === null ? { prefix64: btoa(prefix) } : { prefix: textOf(prefix) });

export default async function keysPage(signal, query) {
  const readable = await readableRanges(signal);
  let selected = query.get('key');
  const prefix = query.has('prefix') ? keyOf(query.get('prefix'))
    : query.has('prefix64') ? atob(query.get('prefix64'))
    : selected ? folders(atob(selected)).at(-1) ?? ''
    : commonFolder(readable);
  const listing = { prefix, ranges: within(readable, withPrefix(prefix)), isFlat: query.has('flat') };
  const here = { ...prefixQuery(prefix), flat: listing.isFlat ? 1 : undefined };
  const [total, list, detail, changes, live] = ['span.muted', 'div', 'div', 'div', 'span'].map(name => el(name));
  let events = [];
  let stale = {};

  const parent = folders(prefix).at(-1) ?? '';
  const shortName = name => line(btoa(name.slice(parent.length) || name));
  const pages = pager(async (start = prefix) => {
    const [{ rows, next }, keys] =
      await Promise.all([listFolder(listing, start, PAGE_ROWS, signal), countKeys(listing.ranges, signal)]);
    fill(total, `${count(keys)} in all`);
    fill(list, table({
      'Name.mono': ({ name, kv }) => (kv
        ? keyLink(kv.key, shortName(name))
        : el('a.folder', { href: address('keys', prefixQuery(name)), 'data-focus': btoa(name) }, shortName(name))),
      'Keys.number': row => row.keys && count(row.keys),
      'Version.number.minor': ({ kv }) => kv && count(kv.version),
      'Modified.number.minor': ({ kv }) => kv && count(kv.mod_revision),
    }, rows, listing.ranges.length === 0 ? 'Your roles do not allow reading any key here.'
      : prefix ? 'No key has this prefix.' : 'There are no keys yet.'));
    return next;
  });
  const keyLink = (key, text) => link(text, address('keys', { ...here, key }), async () => {
    selected = key;
    await Promise.all([showDetail(), pages.reload()]);
    reveal(detail);
  }, { 'aria-current': key === selected, 'data-focus': key });
  const showDetail = async () => {
    const key = selected;
    const content = key ? await keyDetail(key, signal) : card('Value', el('p.empty', {}, 'Select a key.'));

    // The card of an unchanged key stays, with the view and the version that the user has chosen in it.
    if (key === selected && !(content.shows && content.shows === detail.firstChild?.shows)) {
      fill(detail, content);
    }
  };
  const showChanges = () => fill(changes, table({
    Change: event => (event.type === 'DELETE' ? badge('Delete', 'bad') : badge('Put', 'good')),
    'Key.mono': event => keyLink(event.kv.key, line(event.kv.key)),
    'Revision.number.minor': event => count(event.kv.mod_revision),
  }, events, 'Changes under this prefix appear here.'));

  async function watch() {
    const requests = listing.ranges.map(range => ({ create_request: toRequest(range) }));
    for (; !signal.aborted && requests.length > 0; await delay(2000, signal)) {
      try {
        for await (const response of stream('watch', requests, signal)) {
          if (response.canceled) {
            throw new Error(response.cancel_reason);
          }
          const news = response.events ?? [];
          const changesSelected = response.created || news.some(event => event.kv.key === selected);
          events = [...news.slice(-MAX_EVENTS).reverse(), ...events].slice(0, MAX_EVENTS);
          stale = { list: true, detail: stale.detail || changesSelected };
          fill(live, badge('Live', 'good'));
        }
      } catch (error) {
        live.title = error.message;
      }
      fill(live, badge('Reconnecting', 'warn'));
    }
  }

  // However fast keys change, the page reads them at most twice a second, and for at most a fifth of the time.
  async function refresh() {
    let pause = 0;
    for (stale = { list: true, detail: true }; !signal.aborted; await delay(pause, signal)) {
      const due = stale;
      const started = performance.now();
      stale = {};
      if (due.list) {
        showChanges();
        await pages.reload().catch(error => {
          fill(list, notice(error.message));
          stale.list = !error.isDenied;
        });
      }
      if (due.detail) {
        await showDetail().catch(error => fill(detail, notice(error.message)));
      }
      pause = Math.max(500, Math.round(4 * (performance.now() - started)));
    }
  }

  watch();
  refresh();
  const text = textOf(prefix) ?? '';
  const input = el('input.grow.mono', { type: 'search', value: text, placeholder: 'Prefix', 'aria-label': 'Prefix' });
  const go = change => location.hash = address('keys', { ...here, ...change });
  const flat = button('Flat', () => go({ flat: listing.isFlat ? undefined : 1 }),
    { 'aria-pressed': String(listing.isFlat), title: 'List every key under this prefix, without folders' });
  return [
    form('row', () => go({ prefix: input.value }),
      input, el('button', {}, 'Search'), button('New key', () => createKey(text), { style: 'primary' })),
    el('div.pair', {},
      card([breadcrumbs(prefix), total, flat], list, pages.element),
      el('div.stack.side', {}, detail, card(['Watch', live], changes))),
  ];
}

function breadcrumbs(prefix) {
  const trail = ['', ...folders(prefix)];
  return el('nav.trail', { 'aria-label': 'Folders' }, trail.map((folder, i) =>
    el(i === 0 ? 'a' : 'a.mono', { href: address('keys', prefixQuery(folder)) },
      i === 0 ? 'Keys' : line(btoa(folder.slice(trail[i - 1].length)), 40))));
}
