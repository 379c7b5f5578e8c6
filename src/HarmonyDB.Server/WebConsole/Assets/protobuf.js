// Shows a Protobuf message without its schema, by field number. The command line's ProtobufText has the same rules.
import { count, toText, visible } from './format.js';

const MAX_MESSAGE_BYTES = 1 << 20;
const MAX_DEPTH = 8;
const MAX_FIELDS = 1000;
const MAX_VALUE_LENGTH = 256;
const MAX_VARINT_BYTES = 10;

const [VARINT, FIXED64, LENGTH_DELIMITED, FIXED32] = [0, 1, 2, 5];
const LINE_FEED = 10;

/** The fields, one on each line; null if the bytes are text, too many, or not a message. */
export function protobufText(bytes) {
  if (bytes.length > MAX_MESSAGE_BYTES || !isMessage(bytes)) {
    return null;
  }
  const lines = [];
  let shown = 0;
  const write = (message, depth) => {
    const indent = '  '.repeat(depth - 1);
    for (const field of fieldsOf(message)) {
      if (++shown > MAX_FIELDS) {
        lines.push(`${indent}...`);
        return;
      }
      if (field.type === LENGTH_DELIMITED && depth < MAX_DEPTH && isMessage(field.bytes)) {
        lines.push(`${indent}${field.number}: {`);
        write(field.bytes, depth + 1);
        lines.push(`${indent}}`);
      } else {
        lines.push(`${indent}${field.number}: ${valueOf(field)}`);
      }
    }
  };
  write(bytes, 1);
  return lines.join('\n');
}

function isMessage(bytes) {
  // Many short texts are valid messages too. But a line feed is the tag of a string in field 1.
  if (bytes.length === 0 || (bytes[0] !== LINE_FEED && isPlainText(toText(bytes)))) {
    return false;
  }
  for (const field of fieldsOf(bytes)) {
    if (field === null) {
      return false;
    }
  }
  return true;
}

const isPlainText = text => text !== null && !/(?![\t\n\r])[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u.test(text);

// Ends with null if the rest is not a field. Groups, which are obsolete, are not read.
function* fieldsOf(bytes) {
  let at = 0;
  const varint = () => {
    let value = 0n;
    for (let i = 0; i < MAX_VARINT_BYTES && at < bytes.length; i++) {
      value |= BigInt(bytes[at] & 0x7f) << BigInt(7 * i);
      if (bytes[at++] < 0x80) {
        return value < 2n ** 64n ? value : null;
      }
    }
    return null;
  };
  const take = length =>
    (length === null || length > bytes.length - at ? null : bytes.subarray(at, at += Number(length)));
  const readers = {
    [VARINT]: varint,
    [FIXED64]: () => take(8),
    [LENGTH_DELIMITED]: () => take(varint()),
    [FIXED32]: () => take(4),
  };
  while (at < bytes.length) {
    const tag = varint() ?? 0n;
    const type = Number(tag & 7n);
    const content = tag >= 8n && tag < 2n ** 32n ? readers[type]?.() ?? null : null;
    if (content === null) {
      yield null;
      return;
    }
    yield { number: tag >> 3n, type, [type === VARINT ? 'value' : 'bytes']: content };
  }
}

function valueOf({ type, value, bytes }) {
  if (type === VARINT) {
    return String(BigInt.asIntN(64, value));
  }
  return type === LENGTH_DELIMITED ? content(bytes) : fixed(bytes);
}

// Nothing says whether the bits are a floating-point number. An integer's would be an extreme one.
function fixed(bytes) {
  const bits = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const [real, integer] = bytes.length === 8
    ? [bits.getFloat64(0, true), bits.getBigInt64(0, true)]
    : [Number(bits.getFloat32(0, true).toPrecision(7)), bits.getInt32(0, true)];
  return `${Math.abs(real) >= 1e-4 && Math.abs(real) < 1e15 ? real : integer} (0x${hex(bytes.toReversed())})`;
}

function content(bytes) {
  const more = length => (length > MAX_VALUE_LENGTH ? `... (${count(bytes.length)} bytes)` : '');

  // Packed small numbers are valid UTF-8 too, but have control characters.
  const text = bytes.some(byte => byte <= 8) ? null : toText(bytes);
  if (text === null) {
    return `x'${hex(bytes.subarray(0, MAX_VALUE_LENGTH))}'${more(bytes.length)}`;
  }
  const start = [...text.slice(0, 2 * MAX_VALUE_LENGTH + 1)];
  return visible(JSON.stringify(start.slice(0, MAX_VALUE_LENGTH).join(''))) + more(start.length);
}

const hex = bytes => Array.from(bytes, byte => byte.toString(16).padStart(2, '0')).join('');
