/**
 * Estimates the size of a regex's compiled program from its pattern (docs/contract/laser-filter.md §1). Also refuses
 * what the contract forbids: backreferences, every `(?` except `(?:`, and deep nesting
 * (docs/contract/laser-filter.md §3 "Text matches").
 *
 * The walk understands the Rust engine's syntax without flags, but doesn't validate it. It treats anything unknown as
 * literal text, because the engine compiles the pattern afterwards and refuses bad syntax. Every pattern that the
 * engine accepts is counted in full. Near the limit, the count may differ from the reference implementation's.
 *
 * The costs are in `REGEX_PROGRAM_COSTS`. Time is linear in the pattern, and the nesting limit bounds the recursion.
 */
import { REGEX_PROGRAM_COSTS, REGEX_STEPS } from './regex-costs.js';
import { type RefuseAt, refuseIn } from '../../../core/text-place.js';
import { ANY_BUT_NEWLINE_BYTES, matchAt, PatternClasses, refuseDeeper } from './pattern-classes.js';

const { state, alternate } = REGEX_PROGRAM_COSTS;

/** The openings of groups that capture nothing. Flags alone, as in `(?i)`, count as an empty group. */
const PLAIN_GROUP = /\(\?:/y;
export const FLAGGED_GROUP = /\(\?[imsUu-]*(?::|(?=\)))/y;

/** The size of a part of a pattern. A part that matches only the empty text is built once, however often repeated. */
export interface PartSize {
  readonly bytes: number;
  /** The most work per byte of text (see `REGEX_STEPS`). */
  readonly steps: number;
  readonly isEmptyWidth: boolean;
}

/**
 * Returns the program size in bytes, capped at 2^53−1. The caller compares it with the limit. Calls `refuseAt` with a
 * UTF-16 index into the pattern for syntax that is not portable or nests too deeply.
 */
export function regexProgramBytes(pattern: string, caseInsensitive: boolean, refuseAt: RefuseAt): number {
  return Math.min(new PatternWalk(pattern, caseInsensitive, refuseAt).whole().bytes, Number.MAX_SAFE_INTEGER);
}

/** Like `regexProgramBytes`, for a pattern that may set flags. If any part ignores case, all parts count as if so. */
export function flaggedProgramBytes(pattern: string, refuseAt: RefuseAt): number {
  const { bytes } = new PatternWalk(pattern, mayIgnoreCase(pattern), refuseAt, FLAGGED_GROUP).whole();
  return Math.min(bytes, Number.MAX_SAFE_INTEGER);
}

export function mayIgnoreCase(pattern: string): boolean {
  return /\(\?[msU]*i/.test(pattern);
}

/** Returns the most steps that a search takes per byte of text. The pattern must have been validated. */
export function regexSteps(pattern: string): number {
  // Ignoring case turns a character into a class, which is one step too.
  return REGEX_STEPS.search + new PatternWalk(pattern, false, refuseIn(pattern), FLAGGED_GROUP).whole().steps;
}

/**
 * Makes all groups of a validated pattern non-capturing. That changes no match, and saves the engine's tables for
 * captures: 300 KB for `^(\w+)$`, and up to 40 MB for hundreds of groups.
 */
export function withoutCaptures(pattern: string): string {
  const walk = new PatternWalk(pattern, false, refuseIn(pattern), FLAGGED_GROUP);
  walk.whole();
  return [0, ...walk.captureStarts].map((start, at, starts) => pattern.slice(start, starts[at + 1])).join('?:');
}

export class PatternWalk {
  /** The index after the parenthesis of each capturing group so far. */
  readonly captureStarts: number[] = [];
  protected readonly pattern: string;
  private readonly classes: PatternClasses;
  private readonly refuseAt: RefuseAt;
  private readonly plainGroup: RegExp;
  protected at = 0;
  private depth = 0;

  constructor(pattern: string, caseInsensitive: boolean, refuseAt: RefuseAt, plainGroup = PLAIN_GROUP) {
    this.pattern = pattern;
    this.plainGroup = plainGroup;
    this.refuseAt = refuseAt;
    this.classes = new PatternClasses(pattern, caseInsensitive, refuseAt);
  }

  whole(): PartSize {
    const first = this.alternation();
    let { bytes } = first;
    // Skip an unmatched `)`, which the engine will refuse, and check the rest for syntax that is not portable.
    while (this.at < this.pattern.length) {
      this.at += 1;
      bytes += this.alternation().bytes;
    }
    return { ...first, bytes };
  }

  /** Reads alternatives up to a closing parenthesis or the end. */
  private alternation(): PartSize {
    let arms = 0;
    let bytes = 0;
    let steps = 0;
    let isEmptyWidth = true;
    do {
      if (arms > 0) this.at += 1;
      const arm = this.concatenation();
      arms += 1;
      bytes += arm.bytes;
      steps += arm.steps;
      isEmptyWidth &&= arm.isEmptyWidth;
    } while (this.pattern[this.at] === '|');
    if (arms > 1) bytes += 2 * state + alternate * arms;
    return { bytes, steps: arms > 1 ? steps + 1 : steps, isEmptyWidth };
  }

  private concatenation(): PartSize {
    let bytes = 0;
    let steps = 0;
    let isEmptyWidth = true;
    while (this.at < this.pattern.length && this.pattern[this.at] !== '|' && this.pattern[this.at] !== ')') {
      let part = this.atom();
      for (let next = this.repetition(part); next !== undefined; next = this.repetition(part)) part = next;
      bytes += part.bytes;
      steps += part.steps;
      isEmptyWidth &&= part.isEmptyWidth;
    }
    return { bytes, steps, isEmptyWidth };
  }

  /** Applies the repetition at the current position to `part`. Returns undefined if there is none. */
  protected repetition(part: PartSize): PartSize | undefined {
    let least = 0;
    let most = Infinity;
    const mark = this.pattern[this.at];
    if (mark === '*' || mark === '+' || mark === '?') {
      this.at += 1;
      if (mark === '+') least = 1;
      if (mark === '?') most = 1;
    } else {
      const counted = matchAt(/\{\s*(\d*)\s*(,?)\s*(\d*)\s*\}/y, this.pattern, this.at);
      if (counted === null) return undefined;
      this.at += counted[0].length;
      least = Number(counted[1]);
      most = counted[2] === '' ? least : counted[3] === '' ? Infinity : Number(counted[3]);
    }
    if (this.pattern[this.at] === '?') this.at += 1;
    return repeated(part, least, most);
  }

  protected atom(): PartSize {
    const start = this.at;
    switch (this.pattern[start]) {
      case '(':
        return this.group();
      case '[': {
        const { end, bytes } = this.classes.bracket(start, this.depth);
        this.at = end;
        return { bytes, steps: 1, isEmptyWidth: false };
      }
      case '^':
      case '$':
        this.at += 1;
        return { bytes: state, steps: 1, isEmptyWidth: true };
      case '.':
        this.at += 1;
        return { bytes: ANY_BUT_NEWLINE_BYTES, steps: 1, isEmptyWidth: false };
      case '\\': {
        const assertion = matchAt(/\\(?:[AzB<>]|b(?:\{(?:start|end)(?:-half)?\})?)/y, this.pattern, start);
        if (assertion !== null) {
          this.at += assertion[0].length;
          const steps = /[Az]/.test(assertion[0]) ? 1 : REGEX_STEPS.wordBoundary;
          return { bytes: state, steps, isEmptyWidth: true };
        }
        const { end, bytes } = this.classes.escape(start);
        this.at = end;
        return { bytes, steps: 1, isEmptyWidth: false };
      }
      default: {
        const point = this.pattern.codePointAt(start)!;
        this.at += point > 0xffff ? 2 : 1;
        return { bytes: this.classes.literal(point), steps: 1, isEmptyWidth: false };
      }
    }
  }

  private group(): PartSize {
    const open = this.at;
    const opening = matchAt(this.plainGroup, this.pattern, open);
    const isPlain = opening !== null;
    if (this.pattern[open + 1] === '?' && !isPlain) {
      this.refuseAt(
        open,
        'Flags, lookaround and named groups are not portable between regex engines. ' +
          'Use `(…)` or `(?:…)`, and set `case_insensitive` instead of `(?i)`.',
      );
    }
    this.depth += 1;
    refuseDeeper(this.depth, open, this.refuseAt);
    this.at += opening?.[0].length ?? 1;
    if (!isPlain) this.captureStarts.push(this.at);
    const inner = this.alternation();
    if (this.pattern[this.at] === ')') this.at += 1;
    this.depth -= 1;
    return isPlain ? inner : { ...inner, bytes: inner.bytes + 2 * state, steps: inner.steps + 2 };
  }
}

function repeated(part: PartSize, leastWanted: number, mostWanted: number): PartSize {
  const least = part.isEmptyWidth ? Math.min(leastWanted, 1) : leastWanted;
  const most = part.isEmptyWidth ? Math.min(mostWanted, 1) : mostWanted;
  const choice = state + 2 * alternate;
  let bytes = least * part.bytes;
  if (most === Infinity) bytes += (least === 0 ? part.bytes : 0) + choice;
  else if (most > least) bytes += (most - least) * (part.bytes + choice) + state;
  const steps = most === Infinity ? Math.max(least, 1) * part.steps + 1 : most * part.steps + (most - least);
  return { bytes, steps, isEmptyWidth: part.isEmptyWidth || most === 0 };
}
