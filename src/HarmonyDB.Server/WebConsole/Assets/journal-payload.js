// The envelope that HarmonyDB.Persistence puts around an event or a snapshot (docs/format.md).
import { toText } from './format.js';

/** Separates the serializer's id, manifest and bytes. Other data is left whole. */
export function unwrap(data) {
  const end = start => start + 2 + (data[start] ?? data.length) + 256 * (data[start + 1] ?? 0);
  const writer = end(end(5));
  const start = data[0] === 1 ? end(writer) : data[0] === 2 ? writer + 16 : Infinity;
  if (start > data.length) {
    return { manifest: '', payload: data };
  }
  return {
    serializer: new DataView(data.buffer, data.byteOffset).getInt32(1, true),
    manifest: toText(data.subarray(7, end(5))) ?? '',
    payload: data.subarray(start),
  };
}
