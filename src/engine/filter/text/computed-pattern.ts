/**
 * Runs `matches` with a pattern that comes from the record. A literal pattern is checked and compiled with its filter;
 * here that happens during the evaluation, and counts as its work. Both evaluators use this.
 */
import { Refusal } from '../../../core/error-codes.js';
import {
  PATTERN_COMPILE_WORK,
  PATTERN_FOLD_WORK,
  PATTERN_LETTER_WORK,
  PATTERN_PROGRAM_BYTE_WORK,
  PATTERN_STEP_WORK,
} from '../../../core/limits/expression-limits.js';
import { PATTERN_BYTES_MAX, REGEX_PROGRAM_BYTES_MAX } from '../../../core/limits/limits.js';
import { Fault, TOO_LARGE } from '../../../core/record/verdict.js';
import { refuseIn } from '../../../core/text-place.js';
import type { Spend } from '../functions/surcharge.js';
import type { WorkBudget } from '../work-budget.js';
import { flaggedProgramBytes, mayIgnoreCase, regexSteps } from './pattern-size.js';
import { fromRe2 } from './re2.js';
import type { CompiledRegex, RegexEngine } from './regex.js';

interface Prepared {
  readonly written: string;
  /** In the engine's syntax. */
  readonly pattern: string;
  readonly programBytes: number;
  readonly steps: number;
  readonly foldedClasses: number;
}

/** Finds what can make a character class large: `\p`, a negation, or a range beyond ASCII. It may overcount. */
const WIDE_CLASS = /\\[pP]|\[:?\^|-(?:\\x\{\p{AHex}{3}|\P{ASCII})/gu;

/** The last prepared pattern is cached, because consecutive records often have the same one. */
let last: Prepared | undefined;

/** Runs the patterns of one evaluation. Compiling is charged whenever a pattern differs from the previous one. */
export class ComputedPatterns {
  readonly #engine: RegexEngine;
  readonly #spend: Spend;
  readonly #budget: WorkBudget;
  #paid: { readonly written: string; readonly regex: CompiledRegex } | undefined;

  /** `spend` charges the condition's share of the work, and throws if that is used up. `budget` is the filter's. */
  constructor(engine: RegexEngine, spend: Spend, budget: WorkBudget) {
    this.#budget = budget;
    this.#engine = engine;
    this.#spend = spend;
  }

  /** Returns undefined if the pattern is not RE2. Throws `too_large` if it exceeds the limits for literal patterns. */
  search(written: string, text: Uint8Array): boolean | undefined {
    if (Buffer.byteLength(written) > PATTERN_BYTES_MAX) throw new Fault(TOO_LARGE);
    const known = written === this.#paid?.written ? this.#paid : undefined;
    const isNew = known === undefined;
    this.#paid = undefined;
    const lettersWork = PATTERN_LETTER_WORK * written.length;
    if (isNew) this.#spend(PATTERN_COMPILE_WORK + lettersWork, PATTERN_COMPILE_WORK / 4 + lettersWork);
    try {
      if (written !== last?.written) last = prepared(written);
      const { pattern, programBytes, steps, foldedClasses } = last;
      if (programBytes > REGEX_PROGRAM_BYTES_MAX) throw new Fault(TOO_LARGE);
      const [programWork, foldWork] = [PATTERN_PROGRAM_BYTE_WORK * programBytes, PATTERN_FOLD_WORK * foldedClasses];
      if (isNew) this.#spend(programWork + foldWork, programWork / 2 + foldWork);
      // The search charges the budget for what it really does.
      this.#spend(PATTERN_STEP_WORK * steps * text.length, 0);
      this.#paid = known ?? { written, regex: this.#engine.compileBriefly(pattern) };
      const isFound = this.#paid.regex.search(text, 0, text.length, this.#budget);
      if (isFound === undefined) throw new Fault(TOO_LARGE);
      return isFound;
    } catch (thrown) {
      if (thrown instanceof Refusal && thrown.code === 'invalid_request') return undefined;
      throw thrown;
    }
  }
}

function prepared(written: string): Prepared {
  const pattern = fromRe2(written, refuseIn(written));
  return {
    written,
    pattern,
    programBytes: flaggedProgramBytes(pattern, refuseIn(pattern)),
    steps: regexSteps(pattern),
    foldedClasses: mayIgnoreCase(pattern) ? (pattern.match(WIDE_CLASS)?.length ?? 0) : 0,
  };
}
