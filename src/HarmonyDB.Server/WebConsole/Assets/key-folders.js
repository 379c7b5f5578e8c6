// Lists keys as folders, without reading the keys inside a large folder.
import { call } from './api.js';
import { folders, toRequest, within, withPrefix } from './key-ranges.js';

const BATCH_KEYS = 500;

/**
 * Reads a page of the folders and keys directly under a prefix.
 * @param listing The prefix, the readable ranges under it, and whether to list all keys and no folders.
 * @returns The rows, which have a name and either a kv or a number of keys; and the start of the next page, if any.
 */
export async function listFolder({ prefix, ranges, isFlat }, start, maxRows, signal) {
  const read = (range, options) => call('kv/range', { ...toRequest(range), ...options }, signal);
  const { end } = withPrefix(prefix);
  const rows = [];
  for (let range; rows.length <= maxRows && ([range] = within(ranges, { start, end }), range);) {
    const { kvs = [], more } = await read(range, { limit: isFlat ? maxRows + 1 : BATCH_KEYS, keys_only: true });
    for (const kv of kvs) {
      const key = atob(kv.key);
      const folder = !isFlat && folders(key).find(name => name.length > prefix.length);
      if (!folder) {
        rows.push({ name: key, kv });
      } else if (rows.at(-1)?.name === folder) {
        rows.at(-1).keys++;
      } else {
        rows.push({ name: folder, keys: 1 });
      }
    }
    start = more ? `${atob(kvs.at(-1).key)}\0` : range.end;

    // The rest of a folder that the batch ends in is only counted.
    const last = rows.at(-1);
    if (more && last.keys && rows.length <= maxRows) {
      const rest = { start, end: withPrefix(last.name).end };
      last.keys += await countKeys(within(ranges, rest), signal);
      start = rest.end;
    }
  }
  return { rows: rows.slice(0, maxRows), next: rows[maxRows]?.name };
}

/** Counts the keys in ranges, as this node has them. */
export async function countKeys(ranges, signal) {
  const counts = await Promise.all(ranges.map(range =>
    call('kv/range', { ...toRequest(range), count_only: true, serializable: true }, signal)));
  return counts.reduce((sum, response) => sum + Number(response.count ?? 0), 0);
}
