// Keys by prefix, in pages, kept up to date by a watch.
import { call, stream } from './api.js';
import { attempt, badge, button, card, delay, el, fill, form, notice, pager, table } from './dom.js';
import { count, line, prefixRange, utf8 } from './format.js';
import { keyDetail } from './key-detail.js';
import { createKey } from './key-editor.js';

const PAGE_KEYS = 25;
const MAX_EVENTS = 10;

export function keysPage(signal, query) {
  const prefix = query.get('prefix') ?? '';
  const range = prefixRange(utf8(prefix));
  const [total, list, detail, changes, live] = ['span.muted', 'div', 'div', 'div', 'span'].map(name => el(name));
  let selected = query.get('key');
  let events = [];
  let stale = {};

  const pages = pager(async (key = range.key) => {
    const page = await call('kv/range', { ...range, key, limit: PAGE_KEYS + 1, keys_only: true }, signal);
    const kvs = page.kvs ?? [];
    fill(total, `${count(page.count)} ${key === range.key ? 'in all' : 'from here on'}`);
    fill(list, table({
      'Key.mono': kv => keyLink(kv.key),
      'Version.number': kv => count(kv.version),
      'Modified.number': kv => count(kv.mod_revision),
    }, kvs.slice(0, PAGE_KEYS), prefix ? 'No key has this prefix.' : 'There are no keys yet.'));
    return kvs[PAGE_KEYS]?.key;
  });
  const keyLink = key => el('a', {
    href: `#/keys?${new URLSearchParams({ prefix, key })}`,
    'aria-current': key === selected,
    'data-focus': key,
    click: event => {
      // Stays on this page of the list.
      event.preventDefault();
      history.replaceState(null, '', event.currentTarget.href);
      selected = key;
      attempt(() => Promise.all([showDetail(), pages.reload()]));
    },
  }, line(key));
  const showDetail = async () => {
    const key = selected;
    const content = key ? await keyDetail(key, signal) : card('Value', el('p.empty', {}, 'Select a key.'));
    if (key === selected) {
      fill(detail, content);
    }
  };
  const showChanges = () => fill(changes, table({
    Change: event => (event.type === 'DELETE' ? badge('Delete', 'bad') : badge('Put', 'good')),
    'Key.mono': event => keyLink(event.kv.key),
    'Revision.number': event => count(event.kv.mod_revision),
  }, events, 'Changes under this prefix appear here.'));

  async function watch() {
    for (; !signal.aborted; await delay(2000, signal)) {
      try {
        for await (const response of stream('watch', { create_request: range }, signal)) {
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

  // However fast keys change, the page reads them at most twice a second.
  async function refresh() {
    for (stale = { list: true, detail: true }; !signal.aborted; await delay(500, signal)) {
      const due = stale;
      stale = {};
      if (due.list) {
        showChanges();
        await pages.reload().catch(error => {
          fill(list, notice(error.message));
          stale.list = !error.message.includes('permission denied');
        });
      }
      if (due.detail) {
        await showDetail().catch(error => fill(detail, notice(error.message)));
      }
    }
  }

  watch();
  refresh();
  const input = el('input.grow.mono', { type: 'search', value: prefix, placeholder: 'Prefix', 'aria-label': 'Prefix' });
  const search = () => location.hash = `#/keys?${new URLSearchParams({ prefix: input.value })}`;
  return [
    form('row', search,
      input, el('button', {}, 'Search'), button('New key', () => createKey(prefix), { style: 'primary' })),
    el('div.pair', {},
      card(['Keys', total], list, pages.element),
      el('div.stack', {}, detail, card(['Watch', live], changes))),
  ];
}
