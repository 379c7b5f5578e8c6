// The events of an id, of a tag or of a whole journal: newest first, from any number, and live.
import { call, collect, stream } from './api.js';
import { address, badge, button, card, delay, el, fill, form, reveal, table } from './dom.js';
import { count, fromBase64, ticks, visible } from './format.js';
import { unwrap } from './journal-payload.js';
import { repairButtons } from './journal-repair.js';
import { TYPE_SEARCH_BYTES, messageView, shortType } from './message.js';

const PAGE_EVENTS = 20;

/**
 * @param at The number of the event to begin with: a sequence number for an id, otherwise an offset. Default: the newest.
 * @param onNews Called when the live tail has shown new events.
 * @param onRepair Called after an event was skipped, unskipped or replaced.
 */
export async function eventList({ journal, id, tag }, at, onNews, onRepair, signal) {
  const source = { journal, stream: id, tag, include_skipped: true, with_hashes: true };
  const numberOf = event => BigInt(id ? event.sequence_number : event.position);
  const read = async bounds => {
    const responses = await collect(stream('journal/events', { ...source, ...bounds }, signal));
    const events = responses.flatMap(response => response.events ?? []);
    for (const event of events) {
      event.type = shortType(await unwrap(fromBase64(event.data), TYPE_SEARCH_BYTES));
    }
    return { events, end: responses[0].through ?? '0' };
  };
  const messageOf = async event => event && { event, ...await unwrap(fromBase64(event.data)) };
  const [list, controls, moves, notices] = [el('div'), el('div.row'), el('div.row'), el('div')];
  let page;
  let opened;
  let tail = new AbortController();

  // Shows the page that ends with a number, or the newest page and then what follows it.
  async function go(through, open) {
    tail.abort();
    const mine = tail = new AbortController();
    const loaded = await read({ through: through?.toString(), last: PAGE_EVENTS + 1 });
    const last = open && await messageOf(loaded.events.at(-1));
    if (mine.signal.aborted) {
      return;
    }
    page = loaded;
    opened = last;
    if (through === undefined) {
      follow(AbortSignal.any([signal, mine.signal]));
    } else {
      mine.abort();
    }
    draw();
  }

  // Waits for one new event and then reads the newest page, so a busy journal costs two pages a second.
  async function follow(until) {
    while (!until.aborted) {
      try {
        await collect(stream('journal/events', { ...source, after: page.end, limit: 1, follow: true }, until));
        const loaded = await read({ last: PAGE_EVENTS + 1 });
        until.throwIfAborted();
        page = loaded;
        draw();
        await onNews();
      } catch {
        // The header shows a lost connection. The next round continues where this one began.
      }
      await delay(500, until);
    }
  }

  async function newer() {
    const { events } = await read({ after: page.end, limit: PAGE_EVENTS });
    await go(events.length === PAGE_EVENTS ? numberOf(events.at(-1)) : undefined);
  }

  function pause() {
    tail.abort();
    draw();
  }

  async function toggle(event) {
    tail.abort();
    opened = opened?.event === event ? undefined : await messageOf(event);
    pause();
    reveal(list.querySelector('.details'));
  }

  async function repaired(event, shown) {
    fill(notices, shown);
    await Promise.all([go(numberOf(event), true), onRepair()]);
  }

  const idLink = ({ stream: name, sequence_number: number }) =>
    el('a', { href: address('journal', { journal, id: name, at: number }) }, `${visible(name)} #${count(number)}`);
  const tagLink = name => [el('a', { href: address('journal', { journal, tag: name }) }, badge(visible(name))), ' '];
  const typeOf = event => [event.skipped && [badge('Skipped', 'warn'), ' '], event.type || '–'];
  const details = event => event === opened?.event && [
    el('p.muted', {}, `Offset ${count(event.position)}, ${ticks(event.timestamp)} UTC `, (event.tags ?? []).map(tagLink)),
    messageView(opened),
    repairButtons(journal, opened, shown => repaired(event, shown)),
  ];

  function draw() {
    const isLive = !tail.signal.aborted;
    const older = page.events.at(-PAGE_EVENTS - 1);
    fill(list, table({
      [id ? '#.number' : 'Offset.number']: event => count(numberOf(event)),
      ...!id && { 'Persistence id.mono': idLink },
      'Time (UTC).number.minor': event => ticks(event.timestamp),
      [id ? 'Type.mono' : 'Type.mono.minor']: typeOf,
      'Tags.minor': event => (event.tags ?? []).map(tagLink),
      '.number': event => button(event === opened?.event ? 'Hide' : 'View', () => toggle(event), {
        'aria-label': `View event ${numberOf(event)}`,
        'aria-expanded': String(event === opened?.event),
        'data-focus': `event ${numberOf(event)}`,
      }),
    }, page.events.slice(-PAGE_EVENTS).reverse(), 'There are no events here.', details));
    fill(controls, button('Live', () => (isLive ? pause() : go()), { 'aria-pressed': String(isLive) }));
    fill(moves,
      button('Newer', newer, { disabled: isLive }),
      button('Older', () => go(numberOf(older)), { disabled: !older }));
  }

  const label = id ? 'Sequence number' : 'Offset';
  const number = el('input.grow', { type: 'number', min: 1, required: true, placeholder: label, 'aria-label': label });
  const jump = async () => {
    await go(BigInt(number.value), true);
    history.replaceState(null, '', address('journal', { journal, id, tag, at: number.value }));
  };
  const [state] = await Promise.all([id && call('journal/get', { journal, stream: id }, signal), go(at, Boolean(at))]);
  const title = id ? el('span.mono', {}, visible(id)) : tag ? ['Tag ', el('span.mono', {}, visible(tag))] : 'All events';
  return card([el('span', {}, title), controls],
    el('div.row', {}, form('row.grow', jump, number, el('button', {}, 'Go')), moves),
    notices,
    list,
    state?.deleted_through && el('p.muted', {}, `The events through ${count(state.deleted_through)} are deleted.`));
}
