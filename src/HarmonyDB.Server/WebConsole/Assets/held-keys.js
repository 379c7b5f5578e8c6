// The keys of an ordered queue that do not go on: why, and how many items wait behind each.
import { call } from './api.js';
import { shorten } from './collection-entries.js';
import { address, badge, card, el, fill, notice, table } from './dom.js';
import { count, visible } from './format.js';

const REASONS = { dead_letter: ['Dead letter', 'bad'], retry: ['Retry', 'warn'], delay: ['Delay', 'plain'] };

/** The card. The node may read the first item of every key, so the page does not wait for it. */
export function heldKeysCard(signal, name) {
  const content = el('div', {}, el('p.empty', {}, 'Checking…'));
  call('queue/held', { name }, signal).then(
    ({ keys = [], more }) => fill(content, heldTable(name, keys),
      more && el('p.muted', {}, `These are the first ${keys.length}. For more, run harmony collections held ${name}.`)),
    error => fill(content, notice(visible(error.message))));
  return card('Held keys', content);
}

function heldTable(name, keys) {
  const search = (text, key, part) =>
    el('a', { href: address('collections', { name, ...part, key: JSON.stringify(key) }) }, text);
  return table({
    'Key.mono': ({ key = '' }) => shorten(JSON.stringify(key)),
    'Held by': ({ reason }) => badge(...REASONS[reason]),
    'Item.mono': ({ item_id: id = '', reason }) =>
      search(shorten(JSON.stringify(id)), id, reason === 'dead_letter' && { dead: '' }),
    'Error.wrap.minor': ({ error = '' }) => shorten(error),
    'Until (UTC).number.minor': ({ until }) => until?.slice(0, 19).replace('T', ' '),
    'Waiting.number': ({ key = '', waiting }) => (waiting ? search(count(waiting), key, { waiting: '' }) : 0),
  }, keys, 'No key is held.');
}
