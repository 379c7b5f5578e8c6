// One key: its value, its metadata and its earlier versions.
import { call } from './api.js';
import { button, card, el, fill, notice, reveal, table } from './dom.js';
import { count, fromBase64, hexId, line } from './format.js';
import { deleteKey, editKey } from './key-editor.js';
import { valueView } from './value.js';

const VERSIONS_AT_A_TIME = 10;

export async function keyDetail(key, signal) {
  const read = async revision => (await call('kv/range', { key, revision }, signal)).kvs?.[0];
  const latest = await read('0');
  const title = el('span.mono', {}, line(key, 1000));
  if (!latest) {
    return card(title, el('p.empty', {}, 'This key does not exist.'));
  }

  const [value, history, more] = [el('div.stack'), el('div'), el('div.row')];
  const versions = [latest];
  const show = kv => fill(value,
    kv !== latest && notice(`This is version ${count(kv.version)}, not the current one.`, 'warn'),
    valueView(fromBase64(kv.value)));
  const loadOlder = async () => {
    let isCompacted = false;
    for (let i = 0; i < VERSIONS_AT_A_TIME && !isCompacted && versions.at(-1).version !== '1'; i++) {
      try {
        versions.push(await read(String(BigInt(versions.at(-1).mod_revision) - 1n)));
      } catch (error) {
        isCompacted = error.message.includes('compacted');
        if (!isCompacted) {
          throw error;
        }
      }
    }
    fill(history, table({
      'Version.number': kv => count(kv.version),
      'Revision.number.minor': kv => count(kv.mod_revision),
      'Value.mono': kv => line(kv.value, 36),
      '.number': kv => button('View', () => reveal(show(kv)), { 'aria-label': `View version ${kv.version}` }),
    }, versions));
    fill(more, isCompacted
      ? el('span.muted', {}, 'Older versions are compacted.')
      : versions.at(-1).version !== '1' && button('Load older versions', loadOlder));
  };
  show(latest);
  await loadOlder();
  const element = card(
    [title, button('Edit', () => editKey(latest)), button('Delete', () => deleteKey(latest), { style: 'danger' })],
    el('p.muted', {}, `Created at revision ${count(latest.create_revision)}, `
      + `modified at ${count(latest.mod_revision)}${latest.lease ? `, lease ${hexId(latest.lease)}` : ''}`),
    value, el('h2', {}, 'History'), history, more);
  return Object.assign(element, { shows: JSON.stringify(latest) });
}
