// Projections with their owners, lag and errors, from the keys that docs/internals/format.md describes.
import { call, collect, nodeTime, stream } from './api.js';
import { address, badge, button, card, delay, el, fill, notice, pager, table, toast } from './dom.js';
import { count, duration, fromBase64, size, toText, visible } from './format.js';
import { toRequest, withPrefix } from './key-ranges.js';

const ROOT = '/harmony/projections';
const STATE_KEY =
  new RegExp(`^${ROOT}/state/([\\w.-]+)/([1-9]\\d*)/(checkpoint|deferred|owner|paused|dropping|failure|repaired)$`);
const MAX_DEFERRED_LAG_SECONDS = 1.5;
const PAGE_PARKED = 20;
const REFRESH_MILLISECONDS = 2000;
const UNIX_EPOCH_TICKS = 621355968000000000n;

export default async function projectionsPage(signal) {
  const [list, parked] = [el('div'), el('div')];
  const refresh = async () => fill(list, table({
    'Projection.mono.id': nameOf,
    'State': projection => badge(...stateOf(projection)),
    'Lag.number': ({ lag }) => (lag ? duration(lag) : '0'),
    'Owner.mono.minor': ({ owner }) => (owner === undefined ? '–' : visible(owner)),
    'Offset.number.minor': ({ checkpoint }) => count(checkpoint.position),
    '.number': projection => button(projection.paused === undefined ? 'Pause' : 'Resume', () => toggle(projection),
      { 'data-focus': projection.path }),
  }, await loadProjections(signal),
  'There are no projections. An application adds one with WithHarmonyProjection.', problemsOf));

  const problemsOf = projection => {
    const { checkpoint: { missed_position: missed, restored_position: restored }, failure } = projection;
    const problems = [
      failure && notice([
        `Attempt ${count(failure.attempts)} failed`,
        failure.persistence_id && [' at ', eventLink(projection, failure)],
        `: ${visible(failure.error)}`,
      ], 'warn'),
      projection.held && notice(`It keeps deleted events in the store until it has handled them or is dropped: `
        + `${count(projection.held.events)}, with ${size(projection.held.bytes ?? 0)}.`, 'warn'),
      missed && notice(`Events were deleted before it got them. The newest had offset ${count(missed)}.`, 'warn'),
      restored &&
        notice(`The database was restored. The target may hold lost events after offset ${count(restored)}.`, 'warn'),
      projection.repaired && repairNotice(projection),
      projection.parked && el('div', {}, button(`Parked events: ${count(projection.parked)}`,
        async () => fill(parked, await parkedList(projection, signal)), { 'data-focus': `parked ${projection.path}` })),
    ].filter(Boolean);
    return problems.length > 0 && problems;
  };

  const repairNotice = ({ path, version, repaired: { events, position }, revisions }) => {
    const key = btoa(`${ROOT}/state/${path}/repaired`);
    const dismiss = async () => {
      const { succeeded } = await call('kv/txn', {
        compare: [{ key, target: 'MOD', result: 'LESS', mod_revision: `${BigInt(revisions.repaired) + 1n}` }],
        success: [{ request_delete_range: { key } }],
      });
      toast(succeeded ? 'The notice is dismissed.' : 'Another event was repaired meanwhile.');
      await refresh();
    };
    return notice([
      `Events were repaired after it got them: ${count(events)}, from offset ${count(position)} on. `,
      `It keeps their old effect. To rebuild it, deploy it with version ${Number(version) + 1}. `,
      button('Dismiss', dismiss, { 'data-focus': `dismiss ${path}` }),
    ], 'warn');
  };

  // Rewriting the checkpoint fences the owner, and the next owner reads the change.
  const toggle = async ({ path, paused }) => {
    const key = name => btoa(`${ROOT}/state/${path}/${name}`);
    const { succeeded } = await call('kv/txn', {
      compare: [{ key: key('checkpoint'), target: 'VERSION', result: 'GREATER', version: 0 }],
      success: [
        { [paused === undefined ? 'request_put' : 'request_delete_range']: { key: key('paused') } },
        { request_put: { key: key('checkpoint'), ignore_value: true } },
        { request_delete_range: { key: key('owner') } },
      ],
    });
    toast(!succeeded ? 'The projection was dropped.' : `Projection ${paused === undefined ? 'paused' : 'resumed'}.`);
    await refresh();
  };

  const follow = async () => {
    for (await delay(REFRESH_MILLISECONDS, signal); !signal.aborted; await delay(REFRESH_MILLISECONDS, signal)) {
      // The header shows a lost connection.
      await refresh().catch(() => {});
    }
  };
  await refresh();
  follow();
  return [card('Projections', list), parked];
}

function nameOf({ name, version, path, checkpoint }) {
  const label = [name, el('span.muted', {}, ` v${version}`)];
  const href = address('collections', { model: path });
  return /^read-model/.test(checkpoint.definition?.kind)
    ? el('a', { href, title: 'Open its read model', 'data-focus': href }, label)
    : label;
}

export function stateOf({ checkpoint, owner, paused, dropping, failure }) {
  return dropping !== undefined ? ['Dropping', 'plain']
    : paused !== undefined ? ['Paused', 'warn']
    : failure ? ['Failing', 'bad']
    : owner === undefined ? ['Stopped', 'warn']
    : checkpoint.has_caught_up ? ['Running', 'good']
    : ['Catching up', 'warn'];
}

const text = value => toText(fromBase64(value)) ?? '';

const parkedRange = ({ path }) => toRequest(withPrefix(`${ROOT}/parked/${path}/`));

const eventLink = ({ checkpoint }, { persistence_id: id, sequence_number: at }) =>
  el('a', { href: address('journal', { journal: checkpoint.definition.journal || undefined, id, at }) },
    `${visible(id)} #${count(at)}`);

/** All versions of all projections. */
export async function loadProjections(signal) {
  const { kvs = [] } = await call('kv/range', toRequest(withPrefix(`${ROOT}/state/`)), signal);
  const found = new Map();
  for (const { key, value, mod_revision: revision } of kvs) {
    const [, name, version, part] = STATE_KEY.exec(atob(key)) ?? [];
    const path = `${name}/${version}`;
    if (name) {
      const revisions = { ...found.get(path)?.revisions, [part]: revision };
      found.set(path, { name, version, path, ...found.get(path), [part]: text(value), revisions });
    }
  }
  return Promise.all([...found.values()]
    .filter(stored => stored.checkpoint !== undefined)
    .sort((a, b) => a.name.localeCompare(b.name) || a.version - b.version)
    .map(stored => describe(stored, signal)));
}

async function describe(stored, signal) {
  let checkpoint, failure, repaired, next;
  try {
    checkpoint = JSON.parse(stored.checkpoint);
    failure = stored.failure && JSON.parse(stored.failure);
    repaired = stored.repaired && JSON.parse(stored.repaired);
    const { journal, tags = [checkpoint.definition.tag] } = checkpoint.definition;
    next = tags.map(tag => ({ journal, tag, after: checkpoint.position, limit: 1, include_held: true }));
  } catch {
    const error = 'Its keys were overwritten with other values.';
    return { ...stored, checkpoint: {}, repaired: undefined, failure: { error } };
  }
  const [responses, parked] = await Promise.all([
    Promise.all(next.map(query => collect(stream('journal/events', query, signal)))),
    call('kv/range', { ...parkedRange(stored), count_only: true }, signal),
  ]);
  const [pending] = responses.flat().flatMap(response => response.events ?? [])
    .sort((a, b) => Number(BigInt(a.position) - BigInt(b.position)));
  const written = pending && Number((BigInt(pending.timestamp ?? 0) - UNIX_EPOCH_TICKS) / 10000n);
  const lag = pending && Math.max(0, nodeTime() - written) / 1000;
  const isDeferred = stored.deferred !== undefined && stored.owner !== undefined && lag < MAX_DEFERRED_LAG_SECONDS;
  const { holds = [] } = pending ? await call('journal/stats', { journal: next[0].journal }, signal) : {};
  const held = holds.find(({ projection, version }) => `${projection}/${version}` === stored.path);
  return { ...stored, checkpoint, failure, repaired, held, parked: parked.count, lag: isDeferred ? 0 : lag };
}

async function parkedList(projection, signal) {
  const list = el('div');
  const range = parkedRange(projection);
  const pages = pager(async (key = range.key) => {
    const { kvs = [] } = await call('kv/range', { ...range, key, limit: PAGE_PARKED + 1 }, signal);
    fill(list, table({
      'Event.mono': failure => eventLink(projection, failure),
      'Offset.number.minor': failure => count(failure.position),
      'Error': failure => visible(failure.error),
    }, kvs.slice(0, PAGE_PARKED).map(({ value }) => JSON.parse(text(value))), 'There are no parked events.'));
    return kvs[PAGE_PARKED]?.key;
  });
  await pages.reload();
  return card(`Parked events of ${projection.name} v${projection.version}`, list, pages.element);
}
