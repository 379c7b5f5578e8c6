// Persistence ids and their events.
import { call, stream } from './api.js';
import { attempt, badge, button, card, el, fill, form, pager, table, tile } from './dom.js';
import { count, fromBase64, size, toText, visible } from './format.js';
import { valueView } from './value.js';

const PAGE_ROWS = 20;
const UNIX_EPOCH_TICKS = 621355968000000000n;

export async function journalPage(signal, query) {
  const journal = query.get('journal') ?? '';
  const [ids, events] = [el('div'), el('div.stack')];
  const select = async id => {
    history.replaceState(null, '', `#/journal?${new URLSearchParams({ journal, id })}`);
    fill(events, await eventList(journal, id, signal));
  };
  const pages = pager(async after => {
    const responses = await collect(stream('journal/ids', { journal, after, limit: PAGE_ROWS }, signal));
    const states = responses.flatMap(response => response.streams ?? []);
    fill(ids, table({
      'Persistence id.mono': ({ name }) => el('a', {
        href: `#/journal?${new URLSearchParams({ journal, id: name })}`,
        click: event => {
          event.preventDefault();
          attempt(() => select(name));
        },
      }, visible(name)),
      'Last event.number': state => count(state.highest_sequence_number),
      'Deleted through.number': state => (state.deleted_through ? count(state.deleted_through) : '–'),
    }, states, after ? 'There are no more ids.' : 'No actor has persisted an event in this journal.'));
    return states.length === PAGE_ROWS ? responses.at(-1).cursor : undefined;
  });
  const [totals] = await Promise.all([call('journal/stats', { journal }, signal), pages.reload()]);
  fill(events, query.get('id')
    ? await eventList(journal, query.get('id'), signal)
    : card('Events', el('p.empty', {}, 'Select a persistence id.')));

  const input = (label, value) => el('input.grow.mono', { placeholder: label, 'aria-label': label, value });
  const [idInput, journalInput] = [input('Persistence id', ''), input('Journal, if not the default', journal)];
  const open = () => location.hash = `#/journal?${new URLSearchParams({ journal: journalInput.value, id: idInput.value })}`;
  return [
    el('div.tiles', {},
      tile('Persistence ids', count(totals.streams), journal ? `Journal ${visible(journal)}` : 'Default journal'),
      tile('Events', count(totals.events), size(totals.event_bytes)),
      tile('Snapshots', count(totals.snapshots), size(totals.snapshot_bytes))),
    form('row', open, idInput, journalInput, el('button', {}, 'Open')),
    el('div.pair', {}, card('Persistence ids', ids, pages.element), events),
  ];
}

async function eventList(journal, id, signal) {
  const [list, payload] = [el('div'), el('div')];
  const show = event => fill(payload,
    card(`Event ${count(event.sequence_number)}`, valueView(unwrap(event).payload)));
  const pages = pager(async after => {
    const responses = await collect(stream('journal/events', { journal, stream: id, after, limit: PAGE_ROWS }, signal));
    const events = responses.flatMap(response => response.events ?? []);
    fill(list, table({
      '#.number': event => count(event.sequence_number),
      'Time (UTC)': event => time(event.timestamp),
      'Type.mono': event => visible(unwrap(event).manifest.split(',')[0]) || '–',
      Tags: event => (event.tags ?? []).map(tag => [badge(visible(tag)), ' ']),
      '.number': event => button('View', () => show(event), { 'aria-label': `View event ${event.sequence_number}` }),
    }, events, 'There are no events here.'));
    return events.length === PAGE_ROWS ? events.at(-1).sequence_number : undefined;
  });
  await pages.reload();
  return [payload, card(el('span.mono', {}, visible(id)), list, pages.element)];
}

async function collect(responses) {
  const all = [];
  for await (const response of responses) {
    all.push(response);
  }
  return all;
}

function time(ticks) {
  const date = new Date(Number((BigInt(ticks ?? 0) - UNIX_EPOCH_TICKS) / 10000n));
  return date.getTime() > 0 ? date.toISOString().slice(0, 19).replace('T', ' ') : '–';
}

// Separates the envelope of HarmonyDB.Persistence (docs/format.md) from the serializer's bytes. Other data is left whole.
function unwrap(event) {
  const data = fromBase64(event.data);
  const end = start => start + 2 + (data[start] ?? data.length) + 256 * (data[start + 1] ?? 0);
  const writer = end(end(5));
  const start = data[0] === 1 ? end(writer) : data[0] === 2 ? writer + 16 : Infinity;
  return start <= data.length
    ? { manifest: toText(data.subarray(7, end(5))) ?? '', payload: data.subarray(start) }
    : { manifest: '', payload: data };
}
