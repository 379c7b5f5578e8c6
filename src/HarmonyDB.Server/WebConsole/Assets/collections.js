// Typed collections: their sizes, and the entries of one with decoded keys and values.
import { call } from './api.js';
import { dueKey, keyText, queueItem, toBytes, utf8 } from './collection-format.js';
import { address, badge, button, card, el, fill, notice, pager, reveal, table, tile } from './dom.js';
import { count, size, visible } from './format.js';
import { readableRanges, toRequest, withPrefix, within } from './key-ranges.js';
import { valueView } from './value.js';

const ROOT = '/harmony/collections/';
const PAGE_ROWS = 25;
const PREVIEW_BYTES = 4096;
const PREVIEW_CHARACTERS = 120;
const DUE_KEY_BYTES = 9;

export default async function collectionsPage(signal, query) {
  const read = async (range, options) => {
    const response = await call('kv/range', { ...toRequest(range), ...options }, signal);
    const entries = (response.kvs ?? []).map(kv => ({ ...kv, key: atob(kv.key), value: atob(kv.value ?? '') }));
    return { ...response, entries };
  };
  const name = query.get('name');
  return name ? collectionView(read, name, query.has('dead')) : listView(read, await readableRanges(signal));
}

async function listView(read, readable) {
  const list = el('div');
  const pages = pager(async (start = ROOT) => {
    const names = await namesFrom(read, readable, start);
    const found = await Promise.all(names.slice(0, PAGE_ROWS).map(name => describe(read, name)));
    fill(list, table({
      'Name.mono': ({ name }) => el('a', { href: address('collections', { name }) }, name),
      'Kind': ({ kind, dropping }) => [visible(kind), dropping && [' ', badge('dropping', 'warn')]],
      'Indexes.minor': ({ indexes }) => indexNames(indexes),
      'Count.number': ({ total }) => total,
      'Due.number.minor': ({ due }) => due,
      'Dead.number': ({ dead }) => dead && (dead === '0' ? dead : badge(dead, 'warn')),
    }, found.filter(Boolean), 'There are no collections. Applications create them with HarmonyDB.Collections.'));
    return names[PAGE_ROWS] && `${ROOT}${names[PAGE_ROWS]}/`;
  });
  await pages.reload();
  return card(['Collections', button('Refresh', pages.reload)], list, pages.element);
}

// Reads one key of each collection, and skips the others.
async function namesFrom(read, readable, start) {
  const names = [];
  for (let rest = { ...withPrefix(ROOT), start }; names.length <= PAGE_ROWS;) {
    const [range] = within(readable, rest);
    if (!range) {
      break;
    }
    const [first] = (await read(range, { limit: 1, keys_only: true })).entries;
    const [, name] = first?.key.slice(ROOT.length).match(/^([\w.-]+)\//) ?? [];
    names.push(...name ? [name] : []);
    rest = { ...rest, start: name ? withPrefix(`${ROOT}${name}/`).end : first ? `${first.key}\0` : range.end };
  }
  return names;
}

async function describe(read, name) {
  const prefix = `${ROOT}${name}/`;
  const { entries: [stored], header: { revision } } = await read(only(`${prefix}definition`));
  if (!stored) {
    return undefined;
  }
  const countOf = async range => count((await read(range, { count_only: true, revision })).count ?? 0);
  const valuesOf = async range => (await read(range, { revision })).entries;
  const entries = withPrefix(`${prefix}e/`);
  try {
    const definition = { ...JSON.parse(stored.value), name };
    if (!isDefinition(definition)) {
      throw new SyntaxError('It is not a definition of format 1.');
    }
    if (definition.kind === 'counter' || definition.kind === 'sequence') {
      const parts = [...await valuesOf(only(`${prefix}state`)), ...await valuesOf(entries)];
      const version = BigInt(definition.kind === 'sequence' ? parts[0]?.version ?? 0 : 0);
      const sum = parts.reduce((total, part) => total + BigInt(part.value), version);
      return { ...definition, total: BigInt.asIntN(64, sum).toLocaleString('en-US') };
    }
    const isQueue = definition.kind === 'queue';
    return {
      ...definition,
      total: await countOf(entries),
      due: isQueue && await countOf({ start: `${prefix}q/`, end: `${prefix}q/${dueKey(new Date())}` }),
      dead: isQueue && await countOf(withPrefix(`${prefix}x/`)),
    };
  } catch (error) {
    if (error instanceof SyntaxError) {
      return { name, kind: 'unreadable', indexes: [] };
    }
    throw error;
  }
}

async function collectionView(read, name, showsDead) {
  const back = el('a', { href: address('collections') }, 'All collections');
  const collection = /^[\w.-]+$/.test(name) && await describe(read, name);
  if (!collection || collection.kind === 'unreadable') {
    const problem = collection ? 'cannot be decoded' : 'does not exist';
    return card(['Collection', back], notice(`The collection ${visible(name)} ${problem}.`, 'warn'));
  }
  const { kind, key, value, indexes, total, due, dead } = collection;
  const isQueue = kind === 'queue';
  const tiles = el('div.tiles', {},
    tile(name, total, visible([kind, key && `keys ${key}`, value && `values ${value}`].filter(Boolean).join(' · '))),
    indexes.length > 0 && tile('Indexes', indexes.length, indexNames(indexes)),
    isQueue && tile('Due', due, 'can be claimed now'),
    isQueue && tile('Dead letters', dead, 'out of attempts', dead === '0' ? 'plain' : 'warn'));
  if (!key) {
    return el('div.stack', {}, tiles, back);
  }
  const isDead = isQueue && showsDead;
  const other = isQueue && el('a', { href: address('collections', { name, dead: isDead ? undefined : '' }) },
    isDead ? 'Show items' : 'Show dead letters');
  const title = isDead ? 'Dead letters' : isQueue ? 'Items, by due time' : 'Entries';
  return el('div.stack', {}, tiles, card([title, other, back], await entryList(read, collection, isDead)));
}

async function entryList(read, { name, kind, value: codec }, isDead) {
  const isQueue = kind === 'queue';
  const all = withPrefix(`${ROOT}${name}/${isDead ? 'x' : isQueue ? 'q' : 'e'}/`);
  const list = el('div');
  let rows = [];
  let opened;

  const toggle = row => {
    opened = opened === row ? undefined : row;
    draw();
    reveal(list.querySelector('.details'));
  };
  const draw = () => fill(list, table({
    [isQueue ? 'Id.mono' : 'Key.mono']: row => shorten(row.key),
    ...codec && { 'Value.mono.minor': row => preview(row.payload) },
    ...isQueue && {
      [isDead ? 'Since (UTC).number.minor' : 'Due (UTC).number.minor']: row => row.due?.slice(0, 19).replace('T', ' '),
      'Attempts.number': row => row.attempts,
    },
    ...codec && {
      '.number': row => button(opened === row ? 'Hide' : 'View', () => toggle(row),
        { 'aria-label': `View ${shorten(row.key)}`, 'data-focus': `entry ${rows.indexOf(row)}` }),
    },
  }, rows, isDead ? 'There are no dead letters.' : 'The collection is empty.', row =>
    opened === row && [row.error && notice(visible(row.error), 'warn'), valueView(toBytes(row.payload))]));

  const pages = pager(async (start = all.start) => {
    const { entries, more } = await read({ ...all, start }, { limit: PAGE_ROWS });
    rows = entries.map(entry => ({
      key: keyText(entry.key.slice(all.start.length + (isQueue && !isDead ? DUE_KEY_BYTES : 0))),
      ...isQueue ? queueItem(entry.value) : { payload: entry.value },
    }));
    draw();
    return more ? `${entries.at(-1).key}\0` : undefined;
  });
  await pages.reload();
  return [list, pages.element];
}

const isDefinition = ({ format, kind, key, value, indexes }) => format === 1 && Array.isArray(indexes)
  && [kind, key, value, ...indexes.map(index => index?.name)].every(text => typeof text === 'string');

const only = key => ({ start: key, end: `${key}\0` });

const indexNames = indexes =>
  visible(indexes.map(({ name, state }) => (state === 'ready' ? name : `${name} (${state})`)).join(', '));

const shorten = text => visible(text.length > PREVIEW_CHARACTERS ? `${text.slice(0, PREVIEW_CHARACTERS)}…` : text);

function preview(payload) {
  try {
    return payload.length > PREVIEW_BYTES ? size(payload.length) : shorten(utf8(payload));
  } catch {
    return size(payload.length);
  }
}
