/**
 * Derives needles from filters: byte strings that a payload must contain in order to match. For example,
 * `mode eq "safe"` needs the bytes `"safe"`. If a valid payload has none of the needles, the walker can skip extracting
 * its values.
 *
 * Needles come from legs. A leg is a leaf that must match for the filter to match, and that only matches text
 * containing one of its literals (see `../requirement.ts`). If the payload has none of a leg's needles, the filter says
 * no, unless a fault comes first or a mismatch is delivered:
 *
 * - A filter with `mismatch_policy: pass` has no legs, because an undecided leaf may deliver the record.
 * - In a valid payload a `regex` can fault, but never on text within REGEX_SUBJECT_BYTES_FLOOR. The search only
 *   applies to payloads that are too small to contain longer text.
 * - A filter has no legs if one of its expressions may fault on a payload of that size, or if it has a regex on a
 *   header, which in Kafka can be of any length.
 * - A `search` may find its text in the key or a header, or fault on the key. For such a record the caller must not
 *   use the needles (`ProgramRecord.searches`).
 * - The caller must check the header block, the content type and the validity of the payload.
 *
 * Needles contain no character that has a short JSON escape, apart from the quotes around the text. A needle therefore
 * appears in the payload byte for byte unless `\u` escapes are used. The search has to allow for those.
 */
import type { NeedleSearch, Needles } from '../../codec/walker.js';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../core/limits/limits.js';
import { forEachLeaf, type Leaf, type LoweredFilter, readsPayload, sourcesOf } from '../ir.js';
import { type RequiredText, requiredTexts, textsOf } from '../requirement.js';
import { loneSearchOf } from '../term.js';
import { expressionMayFault } from './expression/term-faults.js';

/** Returns the search for filters of one codec, or null if one has no leg. Ignores filters that read no payload. */
export function needleSearchOf(filters: readonly LoweredFilter[]): NeedleSearch | null {
  const choices = filters.filter(({ root }) => readsPayload(root)).map(legsOf);
  if (choices.length === 0 || choices.some((legs) => legs.length === 0)) return null;
  return { payloadBytesMax: REGEX_SUBJECT_BYTES_FLOOR, choices };
}

function legsOf({ mismatchPolicy, root }: LoweredFilter): Needles[] {
  let mayFault = false;
  forEachLeaf(root, (leaf) => {
    mayFault ||= leaf.node === 'text' && leaf.kind === 'regex' && leaf.source.from === 'header';
    mayFault ||= leaf.node === 'expression' && expressionMayFault(leaf, REGEX_SUBJECT_BYTES_FLOOR);
  });
  return mismatchPolicy === 'reject' && !mayFault ? requiredTexts(root).flatMap(legOf) : [];
}

/** An expression that can't fault reads no JSON in a text, so each text that it finds in the payload is a string of it. */
function legOf(leaf: Leaf): Needles[] {
  const search = leaf.node === 'expression' ? loneSearchOf(leaf) : undefined;
  if (search === undefined && sourcesOf(leaf).some(({ from }) => from !== 'payload')) return [];
  // The kernel heeds case. So if a search doesn't, a letter ends a needle like a byte that has an escape.
  const text = search?.ignoresCase === true ? search.text.replaceAll(/[^ -@[-`{-~]/g, '/') : search?.text;
  const needles = (text === undefined ? textsOf(leaf) : [{ text, isStart: false, isEnd: false }]).map(needleOf);
  return needles.every((needle) => needle !== null) ? [needles] : [];
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SLASH = 0x2f;
const FIRST_PRINTABLE = 0x20;

/**
 * Returns the longest part of the text that has no short escapes, or null if only quotes are left. At the start or end
 * of the value, the needle includes the quote.
 */
function needleOf({ text, isStart, isEnd }: RequiredText): Uint8Array | null {
  const utf8 = new TextEncoder().encode(text);
  let span: number[] = isStart ? [QUOTE] : [];
  let longest = span;
  for (const byte of utf8) {
    if (hasShortEscape(byte)) span = [];
    else span.push(byte);
    if (span.length >= longest.length) longest = span;
  }
  if (isEnd) span.push(QUOTE);
  if (span.length >= longest.length) longest = span;
  return longest.some((byte) => byte !== QUOTE) ? Uint8Array.from(longest) : null;
}

/** Returns true if JSON may write this byte with a short escape, such as `\n` or `\/`. */
function hasShortEscape(byte: number): boolean {
  return byte === QUOTE || byte === BACKSLASH || byte === SLASH || byte < FIRST_PRINTABLE;
}
