// The stream browser: persistence ids, and the events of an id, of a tag or of the whole journal.
import { call, stream } from './api.js';
import { address, card, el, fill, form, link, pager, reveal, table, tile } from './dom.js';
import { count, size, visible } from './format.js';
import { eventList } from './journal-events.js';
import { repairList } from './journal-repair.js';
import { ruleList } from './journal-rules.js';
import { snapshotList } from './journal-snapshots.js';

const PAGE_IDS = 20;
const MAX_JOURNALS = 10;

const journalLink = name => el('div', {},
  el('a', { href: address('journal', { journal: name || undefined }) }, name ? visible(name) : 'The default one'));

export default async function journalPage(signal, query) {
  const journal = query.get('journal') || undefined;
  const [tiles, events, rules, repairs] = [el('div.tiles'), el('div.stack'), el('div'), el('div')];
  let selection = new AbortController();
  let selectedId;

  const showTotals = async () => {
    const totals = await call('journal/stats', { journal, with_journals: true, with_rules: true }, signal);
    const others = (totals.journals ?? []).filter(name => name !== (journal ?? ''));
    fill(tiles,
      tile('Persistence ids', count(totals.streams), journal ? `Journal ${visible(journal)}` : 'Default journal'),
      tile('Events', count(totals.events), size(totals.event_bytes)),
      tile('Snapshots', count(totals.snapshots), size(totals.snapshot_bytes)),
      others.length > 0
        && tile('Other journals', count(others.length), others.slice(0, MAX_JOURNALS).map(journalLink)));
    fill(rules, ruleList(journal, totals, showTotals));
    rules.hidden = rules.childElementCount === 0;
  };

  // The rest of the page does not depend on this list.
  const showRepairs = async () => {
    fill(repairs, await repairList(journal, signal).catch(() => false));
    repairs.hidden = repairs.childElementCount === 0;
  };
  const show = async ({ id, tag, at }) => {
    selection.abort();
    selection = new AbortController();
    selectedId = id;
    const shown = AbortSignal.any([signal, selection.signal]);
    const snapshots = el('div');
    const showSnapshots = async () => fill(snapshots, id && await snapshotList(journal, id, shown));
    const onNews = () => Promise.all([showTotals(), ids.refresh()]);
    const onRepair = () => Promise.all([showTotals(), showSnapshots(), showRepairs()]);
    const [list] = await Promise.all([eventList({ journal, id, tag }, at, onNews, onRepair, shown), showSnapshots()]);
    shown.throwIfAborted();
    fill(events, list, id && snapshots);
  };
  const idLink = id => link(visible(id), address('journal', { journal, id }), async () => {
    await show({ id });
    await ids.reload();
    reveal(events);
  }, { 'aria-current': id === selectedId, 'data-focus': id });
  const ids = idList(journal, idLink, signal);

  const [id, tag, at] = ['id', 'tag', 'at'].map(name => query.get(name) || undefined);
  await Promise.all([showTotals(), show({ id, tag: id ? undefined : tag, at }), ids.reload(), showRepairs()]);

  const input = (label, value) => el('input.grow.mono', { placeholder: label, 'aria-label': label, value });
  const [tagInput, journalInput] = [input('Tag', tag), input('Journal, if not the default', journal)];
  const open = () => location.hash =
    address('journal', { journal: journalInput.value || undefined, tag: tagInput.value || undefined });
  return [
    tiles,
    form('row', open,
      tagInput, journalInput, el('button', {}, 'Open'),
      el('a.button', { href: address('journal', { journal }) }, 'All events')),
    el('div.browser', {}, ids.element, events),
    rules,
    repairs,
  ];
}

function idList(journal, idLink, signal) {
  const list = el('div');
  const label = 'Search for an id';
  const search = el('input.grow.mono', { type: 'search', placeholder: label, 'aria-label': label });
  let contains = '';
  let reading = new AbortController();

  // A position is a cursor, and the number of matches after it that earlier pages have shown.
  const pages = pager(async ({ after, shown } = { shown: 0 }) => {
    reading.abort();
    reading = new AbortController();
    const found = [];
    const request = { journal, after, contains };
    for await (const response of stream('journal/ids', request, AbortSignal.any([signal, reading.signal]))) {
      const states = response.streams ?? [];
      found.push(...states.map((state, i) => ({ state, position: { after, shown: i } })).slice(shown));
      if (found.length > PAGE_IDS) {
        break;
      }
      shown = Math.max(0, shown - states.length);
      after = response.cursor;
    }
    fill(list, table({
      'Persistence id.mono': ({ state }) => idLink(state.name),
      'Last event.number': ({ state }) => count(state.highest_sequence_number),
    }, found.slice(0, PAGE_IDS), contains ? 'No id contains this text.' : 'No actor has persisted an event here.'));
    return found[PAGE_IDS]?.position;
  });
  const find = () => {
    contains = search.value;
    return pages.restart();
  };
  const element = card('Persistence ids', form('row', find, search, el('button', {}, 'Search')), list, pages.element);

  // A search may read every id, so it is not repeated unasked.
  return { element, reload: pages.reload, refresh: () => !contains && pages.reload() };
}
