/**
 * Derives needles from filters: byte strings that a payload must contain in order to match. For example,
 * `mode eq "safe"` needs the bytes `"safe"`. If a valid payload has none of the needles, the walker can skip extracting
 * its values.
 *
 * Needles come from legs. A leg is a leaf that must match for the filter to match (the root, or a child of a required
 * `all`), and that only matches text containing one of its literals. If the payload has none of a leg's needles, the
 * record is rejected, unless a fault comes first or a mismatch is delivered:
 *
 * - A filter with `mismatch_policy: pass` has no legs, because an undecided leaf may deliver the record.
 * - In a valid payload a `regex` can fault, but never on text within REGEX_SUBJECT_BYTES_FLOOR. The search only
 *   applies to payloads that are too small to contain longer text.
 * - A filter has no legs if one of its expressions may fault on a payload of that size, or if it has a regex on a
 *   header, which in Kafka can be of any length.
 * - The caller must check the header block, the content type and the validity of the payload.
 *
 * Needles contain no character that has a short JSON escape, apart from the quotes around the text. A needle therefore
 * appears in the payload byte for byte unless `\u` escapes are used. The search has to allow for those.
 */
import type { NeedleSearch, Needles } from '../../codec/walker.js';
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../core/limits/limits.js';
import { forEachLeaf, type Leaf, type LoweredFilter, type Predicate, readsPayload } from '../ir.js';
import type { Term } from '../term.js';
import { mayMatchUndecided } from './equality.js';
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
  return mismatchPolicy === 'reject' && !mayFault ? conjunctsOf(root).flatMap(needlesOf) : [];
}

/** Returns the nodes that must all match for this node to match. */
function conjunctsOf(node: Predicate): readonly Predicate[] {
  return node.node === 'all' ? node.children.flatMap(conjunctsOf) : [node];
}

/** Returns the node's legs. Only an expression can have several. */
function needlesOf(node: Predicate): Needles[] {
  if (node.node === 'all' || node.node === 'any' || node.node === 'not') return [];
  if (node.node === 'expression') return legsOfTerm(node.term);
  return node.source.from === 'payload' ? legOf(textsOf(node)) : [];
}

/**
 * Returns the legs of a term that must be true: `items.exists(i, i.sku == "A-1")` needs `"A-1"`. An expression that
 * can't fault reads no header, key or JSON in a text, so each text that it finds is a string of the payload.
 */
function legsOfTerm(term: Term): Needles[] {
  switch (term.term) {
    case 'and':
      return term.operands.flatMap(legsOfTerm);
    case 'quantify':
      return term.quantifier === 'all' ? [] : legsOfTerm(term.where);
    case 'relation':
      return term.op === 'eq' ? [...legIn(term.left, [term.right]), ...legIn(term.right, [term.left])] : [];
    case 'among':
      return legIn(term.item, term.among);
    case 'in':
      return legIn(term.of, [term.item]);
    case 'text':
      return legIn(term.of, [term.part], term.kind === 'prefix', term.kind === 'suffix');
    default:
      return [];
  }
}

/** Returns a leg if the subject is found rather than computed, and all that it is compared with are constant texts. */
function legIn({ term }: Term, others: readonly Term[], isStart = true, isEnd = true): Needles[] {
  if (term !== 'input' && term !== 'member' && term !== 'variable') return [];
  const texts = others.flatMap((one) => (one.term === 'constant' && typeof one.value === 'string' ? [one.value] : []));
  return texts.length === others.length ? legOf(texts.map((text) => ({ text, isStart, isEnd }))) : [];
}

function legOf(texts: readonly RequiredText[]): Needles[] {
  const needles = texts.map(({ text, isStart, isEnd }) => needleOf(text, isStart, isEnd));
  return needles.length > 0 && needles.every((needle) => needle !== null) ? [needles] : [];
}

/** Text that a matching value must contain. At the start or end of the value, the needle includes the quote. */
interface RequiredText {
  readonly text: string;
  readonly isStart: boolean;
  readonly isEnd: boolean;
}

/** Returns texts of which every matching value contains at least one, or an empty list if there are none. */
function textsOf(leaf: Leaf): readonly RequiredText[] {
  if (leaf.node === 'compare') {
    if (mayMatchUndecided(leaf.undecided)) return [];
    const { op } = leaf;
    if (op !== 'eq' && op !== 'in' && op !== 'prefix' && op !== 'contains') return [];
    // `contains` may match in the middle of a text, so its needle gets no quotes.
    const isStart = op !== 'contains';
    const isEnd = op === 'eq' || op === 'in';
    const texts = leaf.literals.flatMap((literal) => (literal.kind === 'string' ? [literal.value] : []));
    return texts.length === leaf.literals.length ? texts.map((text) => ({ text, isStart, isEnd })) : [];
  }
  if (leaf.node !== 'text' || leaf.caseInsensitive || mayMatchUndecided(leaf.undecided)) return [];
  const { kind, pattern: text } = leaf;
  if (kind === 'glob' || kind === 'regex') return [];
  const isEqual = kind === 'equals';
  return [{ text, isStart: isEqual || kind === 'prefix', isEnd: isEqual || kind === 'suffix' }];
}

const QUOTE = 0x22;
const BACKSLASH = 0x5c;
const SLASH = 0x2f;
const FIRST_PRINTABLE = 0x20;

/** Returns the longest part of the text that has no short escapes, or null if only quotes are left. */
function needleOf(text: string, isStart: boolean, isEnd: boolean): Uint8Array | null {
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
