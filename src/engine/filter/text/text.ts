/**
 * Compiles the text matches of a filter (docs/contract/laser-filter.md §3 "Text matches").
 *
 * Literal matches and globs compare UTF-8 bytes in place, and `regex` goes to the regex engine. If case is ignored,
 * ASCII text is still compared in place. Other text is decoded, lowercased as a whole and encoded again, because
 * Unicode lowercasing depends on context and can change the length.
 *
 * The subject must be valid UTF-8. For a given pattern, every kind takes time linear in the subject; `text-search.ts`
 * and `text-glob.ts` give the exact bounds. Matching allocates nothing except that lowercased copy.
 */
import { REGEX_SUBJECT_BYTES_FLOOR } from '../../../core/limits/limits.js';
import type { TextKind, TextLeaf } from '../ir.js';
import type { WorkBudget } from '../work-budget.js';
import type { CompiledRegex, RegexEngine } from './regex.js';
import { subjectBytesMaxOf } from './pattern-bound.js';
import { Glob } from './text-glob.js';
import { LiteralSearch, LOWER_ASCII, SAME_BYTES } from './text-search.js';

export const TEXT_NO = 0;
export const TEXT_YES = 1;
/** The subject of a `regex` is too long, or the match is over budget. The record becomes a `too_large` fault. */
export const TEXT_TOO_LARGE = 2;

export type TextAnswer = 0 | 1 | 2;

export interface TextMatcher {
  /** Matches the valid UTF-8 in `bytes[start, end)`. Only a regex or a charged match uses `budget`, and can fault. */
  match(bytes: Uint8Array, start: number, end: number, budget?: WorkBudget): TextAnswer;
}

/**
 * Compiles a text match. Throws an `invalid_request` refusal if a regex doesn't compile or a glob ends in a lone
 * backslash. `isValidated` is as for `RegexEngine.compile`.
 */
export function compileText(
  kind: TextKind,
  pattern: string,
  caseInsensitive: boolean,
  regex: RegexEngine,
  isValidated: boolean = false,
): TextMatcher {
  if (kind === 'regex') {
    return new BoundedRegex(
      regex.compile(pattern, caseInsensitive, isValidated),
      regex.subjectBytesMax ?? subjectBytesMaxOf(pattern),
    );
  }
  if (kind === 'glob') {
    const glob = new Glob(pattern, caseInsensitive);
    return caseInsensitive ? new Lowered(glob) : new Plain(glob);
  }
  if (!caseInsensitive) return literalMatcher(kind, pattern);
  return new Lowered(literalTest(kind, pattern.toLowerCase(), LOWER_ASCII));
}

/** Like `compileText`, for a leaf. Charges the leaf's `byteWork`. */
export function compileTextLeaf(leaf: TextLeaf, regex: RegexEngine, isValidated: boolean = false): TextMatcher {
  const { kind, pattern, caseInsensitive, byteWork } = leaf;
  const matcher = compileText(kind, pattern, caseInsensitive, regex, isValidated);
  if (byteWork === undefined) return matcher;
  const literal = kind === 'contains' && !caseInsensitive ? pattern : leaf.chargedLiteral;
  const search = literal === undefined ? undefined : new LiteralSearch(new TextEncoder().encode(literal), SAME_BYTES);
  return {
    match(bytes, start, end, budget) {
      // A search often ends early or jumps over most bytes. A short text pays its length, which optimizations know.
      if (search === undefined || end - start <= REGEX_SUBJECT_BYTES_FLOOR)
        return budget?.spend(byteWork * (end - start)) === false ? TEXT_TOO_LARGE : matcher.match(bytes, start, end);
      const isFound = search.test(bytes, start, end);
      if (budget?.spend(byteWork * search.work) === false) return TEXT_TOO_LARGE;
      return isFound || kind !== 'contains' ? TEXT_YES : TEXT_NO;
    },
  };
}

/** Compiles a case-sensitive literal match. The comparison operators `contains` and `prefix` use it too. */
export function literalMatcher(kind: Exclude<TextKind, 'glob' | 'regex'>, literal: string): TextMatcher {
  return new Plain(literalTest(kind, literal, SAME_BYTES));
}

/** Tests bytes in place, mapping each through a fold table. */
interface ByteTest {
  test(bytes: Uint8Array, start: number, end: number): boolean;
}

function literalTest(kind: Exclude<TextKind, 'glob' | 'regex'>, literal: string, fold: Uint8Array): ByteTest {
  const utf8 = new TextEncoder().encode(literal);
  return kind === 'contains' ? new LiteralSearch(utf8, fold) : new Anchored(kind, utf8, fold);
}

class Plain implements TextMatcher {
  readonly #test: ByteTest;

  constructor(test: ByteTest) {
    this.#test = test;
  }

  match(bytes: Uint8Array, start: number, end: number): TextAnswer {
    return this.#test.test(bytes, start, end) ? TEXT_YES : TEXT_NO;
  }
}

/** Ignores case. The wrapped test must fold ASCII itself and have a lowercased pattern. */
class Lowered implements TextMatcher {
  readonly #test: ByteTest;

  constructor(test: ByteTest) {
    this.#test = test;
  }

  match(bytes: Uint8Array, start: number, end: number): TextAnswer {
    if (isAscii(bytes, start, end)) return this.#test.test(bytes, start, end) ? TEXT_YES : TEXT_NO;
    const lowered = lowercaseUnicode(bytes, start, end);
    return this.#test.test(lowered, 0, lowered.length) ? TEXT_YES : TEXT_NO;
  }
}

class BoundedRegex implements TextMatcher {
  readonly #regex: CompiledRegex;
  readonly #bytesMax: number;

  constructor(regex: CompiledRegex, bytesMax: number) {
    this.#regex = regex;
    this.#bytesMax = bytesMax;
  }

  match(bytes: Uint8Array, start: number, end: number, budget?: WorkBudget): TextAnswer {
    const isFound = end - start > this.#bytesMax ? undefined : this.#regex.search(bytes, start, end, budget);
    return isFound === undefined ? TEXT_TOO_LARGE : isFound ? TEXT_YES : TEXT_NO;
  }
}

/** `equals`, `prefix` and `suffix`: one comparison at a known position. */
class Anchored implements ByteTest {
  readonly #kind: 'equals' | 'prefix' | 'suffix';
  readonly #literal: Uint8Array;
  readonly #fold: Uint8Array;

  constructor(kind: 'equals' | 'prefix' | 'suffix', literal: Uint8Array, fold: Uint8Array) {
    this.#kind = kind;
    this.#literal = literal;
    this.#fold = fold;
  }

  test(bytes: Uint8Array, start: number, end: number): boolean {
    const literal = this.#literal;
    const fold = this.#fold;
    const extraBytes = end - start - literal.length;
    if (extraBytes < 0 || (extraBytes > 0 && this.#kind === 'equals')) return false;
    const from = this.#kind === 'suffix' ? start + extraBytes : start;
    for (let i = 0; i < literal.length; i++) if (fold[bytes[from + i]!] !== literal[i]) return false;
    return true;
  }
}

const DECODER = new TextDecoder('utf-8', { ignoreBOM: true });
const ENCODER = new TextEncoder();

function lowercaseUnicode(bytes: Uint8Array, start: number, end: number): Uint8Array {
  return ENCODER.encode(DECODER.decode(bytes.subarray(start, end)).toLowerCase());
}

/** Writes a text to the start of `out.bytes` as a match that ignores case sees it. ASCII reuses those bytes if it fits. */
export function lowercase(
  bytes: Uint8Array,
  start: number,
  end: number,
  out: { bytes: Uint8Array; end: number },
): void {
  if (isAscii(bytes, start, end) && end - start <= out.bytes.length) {
    for (let at = start; at < end; at++) out.bytes[at - start] = LOWER_ASCII[bytes[at]!]!;
    out.end = end - start;
  } else out.end = (out.bytes = lowercaseUnicode(bytes, start, end)).length;
}

function isAscii(bytes: Uint8Array, start: number, end: number): boolean {
  for (let i = start; i < end; i++) if (bytes[i]! > 0x7f) return false;
  return true;
}
