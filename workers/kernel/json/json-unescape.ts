/**
 * Decodes the escapes of valid JSON strings (RFC 8259 §7), which never makes them longer. Keys are compared in decoded
 * form too (docs/contract/codecs.md §2). For example, `"\u0061"` is the key `a`. An unpaired surrogate, which only
 * lenient JSON has, becomes U+FFFD.
 */
import { hexUnit } from './json-escapes';
import { JSON_TEXT_AT, READ_BUFFER_AT } from '../layout';

/** The longest spelling of a wanted key: `PATH_BYTES_MAX` bytes, each written as `\u00xx`. */
const WRITTEN_BYTES_MAX: usize = 256 * 6;

/** The last unescaped key. */
export const KEY_AT: usize = memory.data(256 * 6 + 8);

/**
 * Unescapes the valid text at `start`…`end` into `KEY_AT`. Returns its length, or −1 if it is too long to be wanted.
 */
export function unescapeKey(start: usize, end: usize): isize {
  if (end - start > WRITTEN_BYTES_MAX) return -1;
  return unescapeInto(KEY_AT, start, end);
}

/** Unescapes the text at `start`…`end` of the read buffer into `JSON_TEXT_AT`, and returns its length. */
export function unescapeJson(start: usize, end: usize): usize {
  return unescapeInto(JSON_TEXT_AT, READ_BUFFER_AT + start, READ_BUFFER_AT + end);
}

function unescapeInto(into: usize, start: usize, end: usize): usize {
  let out = into;
  let at = start;
  while (at < end) {
    const byte = load<u8>(at);
    if (byte != 0x5c) {
      store<u8>(out++, byte);
      at++;
      continue;
    }
    const escape = load<u8>(at, 1);
    if (escape != 0x75) {
      store<u8>(out++, simple(escape));
      at += 2;
      continue;
    }
    let point = hexUnit(at + 2);
    at += 6;
    if (point >> 11 == 0x1b) {
      const low = point < 0xdc00 && at < end && load<u16>(at) == 0x755c ? hexUnit(at + 2) : -1;
      const isPair = low >> 10 == 0x37;
      point = isPair ? 0x10000 + ((point - 0xd800) << 10) + (low - 0xdc00) : 0xfffd;
      if (isPair) at += 6;
    }
    out = putPoint(out, point);
  }
  return out - into;
}

function simple(escape: u8): u8 {
  switch (escape) {
    case 0x62:
      return 0x08;
    case 0x66:
      return 0x0c;
    case 0x6e:
      return 0x0a;
    case 0x72:
      return 0x0d;
    case 0x74:
      return 0x09;
    default:
      return escape;
  }
}

function putPoint(out: usize, point: i32): usize {
  if (point < 0x80) {
    store<u8>(out, point);
    return out + 1;
  }
  if (point < 0x800) {
    store<u8>(out, 0xc0 | (point >> 6));
    store<u8>(out, 0x80 | (point & 0x3f), 1);
    return out + 2;
  }
  if (point < 0x10000) {
    store<u8>(out, 0xe0 | (point >> 12));
    store<u8>(out, 0x80 | ((point >> 6) & 0x3f), 1);
    store<u8>(out, 0x80 | (point & 0x3f), 2);
    return out + 3;
  }
  store<u8>(out, 0xf0 | (point >> 18));
  store<u8>(out, 0x80 | ((point >> 12) & 0x3f), 1);
  store<u8>(out, 0x80 | ((point >> 6) & 0x3f), 2);
  store<u8>(out, 0x80 | (point & 0x3f), 3);
  return out + 4;
}
