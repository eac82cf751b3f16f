/**
 * Reads CBOR strings that come in chunks (RFC 8949 §3.2.3), and integer and boolean map keys. Their text isn't one span of the
 * payload. So they are treated like JSON strings with escapes: the item's range is stored, and decoded on demand.
 */
import { argumentAt, BREAK, BYTES, contentAt, INDEFINITE, pastOdd, TEXT } from './cbor-heads';
import { pastHead, spellInteger } from './cbor-tags';
import { hasCelRules } from './cbor-tree';
import { JSON_TEXT_AT, READ_BUFFER_AT } from '../layout';
import { printBoolean } from '../texts';

const FALSE: u32 = 0xf4;

/** Returns the end of the chunked string at `start`, or 0 if it is malformed. Each chunk of a text must be UTF-8. */
export function pastChunks(start: usize, end: usize): usize {
  const major = load<u8>(start) & 0xe0;
  for (let p = start + 1; p != 0 && p < end; p = pastOdd(p, end)) {
    if (load<u8>(p) == BREAK) return p + 1;
    if ((load<u8>(p) & 0xe0) != major) break;
  }
  return 0;
}

/** True if the key at `p` is a text in one piece. */
export function isPlainKey(p: usize): bool {
  return <u32>load<u8>(p) - TEXT < INDEFINITE;
}

/** Returns the end of the integer, boolean or chunked text at `p` (an *odd* key), or 0 if it is anything else. */
export function pastOddKey(p: usize, end: usize): usize {
  const head = <u32>load<u8>(p);
  if (head < BYTES) return pastHead(p, end);
  if (head - FALSE < 2) return hasCelRules() ? p + 1 : 0;
  return head == TEXT + INDEFINITE ? pastChunks(p, end) : 0;
}

/** Writes the valid chunked string or odd key at `start` of the read buffer to JSON_TEXT. Returns its length. */
export function unescapeCbor(start: usize): u32 {
  let p = READ_BUFFER_AT + start;
  if (<u32>load<u8>(p) < BYTES) return <u32>(spellInteger(p, JSON_TEXT_AT) - JSON_TEXT_AT);
  if (<u32>load<u8>(p) >= FALSE) return printBoolean(<u32>load<u8>(p) != FALSE, JSON_TEXT_AT);
  let to = JSON_TEXT_AT;
  p++;
  while (load<u8>(p) != BREAK) {
    const length = <usize>argumentAt(p);
    p = contentAt(p);
    // PERF: a copy is a call out of the module, which only pays for long chunks.
    if (length > 16) memory.copy(to, p, length);
    else for (let at: usize = 0; at < length; at++) store<u8>(to + at, load<u8>(p + at));
    to += length;
    p += length;
  }
  return <u32>(to - JSON_TEXT_AT);
}
