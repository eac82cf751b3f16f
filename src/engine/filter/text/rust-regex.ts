/**
 * Implements `RegexEngine` on instances of the Rust regex engine, with bounded time and memory.
 *
 * The *shared* instances cache the patterns of a thread (`regex-cache.ts`). Unicode's `\w` makes a program ten times
 * larger, so a pattern with such classes has a second *form* for ASCII texts. The text alone decides which form runs.
 *
 * A search nearly always takes a few nanoseconds a byte, but may take thousands. So a search whose worst case is long
 * is charged the fuel that it really burns (`core/limits/regex-limits.ts`). That fuel depends on what the pattern's
 * lazy DFA has cached, and a verdict must not. So it is measured in the *cold* instance, which is reset first.
 */
import { isAscii } from 'node:buffer';
import { Refusal, refuse } from '../../../core/error-codes.js';
import { REGEX_MEMORY_BYTES_DEFAULT } from '../../../core/limits/compiled-limits.js';
import { COMPILED_PATTERNS_MAX, ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import {
  COLD_INSTANCE_BYTES,
  COMPILE_FUEL_MAX,
  FUEL_WORK,
  SEARCH_FUEL_MIN,
} from '../../../core/limits/regex-limits.js';
import { WorkBudget } from '../work-budget.js';
import { findRequiredLiterals, type LiteralChoice } from './pattern-literals.js';
import { forAsciiTexts, withoutIdleFolding } from './pattern-rewrites.js';
import { regexSteps, withoutCaptures } from './pattern-size.js';
import { RegexCache } from './regex-cache.js';
import { RegexInstance, type RegexProgram, UNLIMITED_FUEL } from './regex-instance.js';
import type { CompiledRegex, RegexEngine } from './regex.js';
import { isSimplePattern } from './simple-pattern.js';
import { LiteralSearch, SAME_BYTES } from './text-search.js';

/**
 * Engine flag for simple Unicode case folding. Patterns cannot hold flags of their own
 * (docs/contract/laser-filter.md §3).
 */
const FOLD_CASE = '(?i)';

/** All searches of a program have burnt at most this when a charged one ends. The margin is for hashing and alignment. */
const WARM_FUEL_MAX = SEARCH_FUEL_MIN / 2;

/** A shorter text is checked by a loop, because `isAscii` needs a view. */
const CHECK_BY_LOOP_BYTES_MAX = 128;

interface Instances {
  readonly shared: RegexCache;
  readonly cold: () => RegexInstance;
}

interface Form {
  /** What the engine compiles. */
  readonly source: string;
  program: RegexProgram | undefined;
}

/**
 * Creates a regex engine from the compiled module. Its WebAssembly memory grows as needed up to `memoryBytesMax`, or up
 * to 40 MiB if that is more. docs/operating/sizing.md has the sizes of patterns.
 *
 * `compile` refuses with `invalid_request` if the pattern doesn't parse, or is too complex. The contract's limits on a
 * pattern's size are checked earlier. `search` needs valid UTF-8, which the engine does not check.
 */
export function rustRegexEngine(
  given: WebAssembly.Module | (() => WebAssembly.Module),
  memoryBytesMax: number = REGEX_MEMORY_BYTES_DEFAULT,
): RegexEngine & { memoryBytes(): number } {
  const create = (bytes: number) => new RegexInstance(typeof given === 'function' ? given() : given, bytes);
  const shared = new RegexCache(create, memoryBytesMax - COLD_INSTANCE_BYTES);
  let cold: RegexInstance | undefined;
  let brief: RegexProgram | undefined;
  const instances: Instances = { shared, cold: () => (cold ??= create(COLD_INSTANCE_BYTES)) };
  return {
    memoryBytes: () => shared.memoryBytes + (cold?.memoryBytes ?? 0),
    compileBriefly(pattern) {
      const source = toSource(pattern, false);
      if (source !== brief?.source) brief?.instance.free(brief);
      // The caller has charged for compiling one form.
      brief = shared.compile(source, UNLIMITED_FUEL);
      return new RustRegex(instances, pattern, source, source);
    },
    compile(pattern, caseInsensitive, isValidated = false) {
      const source = toSource(pattern, caseInsensitive);
      const asciiSource = forAsciiTexts(source);
      try {
        if (!isValidated && !isSimplePattern(source)) validate(shared, source, asciiSource);
      } catch (thrown) {
        // The message quotes the pattern as we rewrote it. Compile again to get one that shows the user's own text.
        if (thrown instanceof Refusal && source !== pattern) shared.compile(pattern, COMPILE_FUEL_MAX);
        throw thrown;
      }
      return new RustRegex(instances, pattern, source, asciiSource);
    },
  };
}

function toSource(pattern: string, caseInsensitive: boolean): string {
  return withoutIdleFolding((caseInsensitive ? FOLD_CASE : '') + withoutCaptures(pattern));
}

/** Only the full form shows whether a pattern is valid. Only the small form is kept, until a text needs the other. */
function validate(shared: RegexCache, source: string, asciiSource: string): void {
  if (shared.find(asciiSource)?.validated === source) return;
  const full = shared.compile(source, COMPILE_FUEL_MAX);
  if (asciiSource === source) return;
  if (full.searchFuel === 0) full.instance.free(full);
  shared.compile(asciiSource, UNLIMITED_FUEL).validated = source;
}

function isAsciiText(bytes: Uint8Array, start: number, end: number): boolean {
  if (end - start > CHECK_BY_LOOP_BYTES_MAX) return isAscii(bytes.subarray(start, end));
  let bits = 0;
  for (let at = start; at < end; at++) bits |= bytes[at]!;
  return bits < 0x80;
}

class RustRegex implements CompiledRegex {
  readonly #instances: Instances;
  readonly #steps: number;
  readonly #full: Form;
  readonly #ascii: Form;
  /** Each match contains one literal of each list. */
  #literals: LiteralSearch[][] | undefined;
  /** The last cold search was so costly that a warm attempt would be wasted on a similar text. It changes no charge. */
  #isCostly = false;

  constructor(instances: Instances, pattern: string, source: string, asciiSource: string) {
    this.#instances = instances;
    this.#steps = regexSteps(pattern);
    this.#full = { source, program: instances.shared.find(source) };
    this.#ascii = asciiSource === source ? this.#full : { source: asciiSource, program: undefined };
  }

  search(bytes: Uint8Array, start: number, end: number, budget: WorkBudget = new WorkBudget()): boolean | undefined {
    const form = this.#ascii === this.#full || isAsciiText(bytes, start, end) ? this.#ascii : this.#full;
    // Even an empty text takes the steps of one byte.
    const steps = this.#steps * (end - start + 1);
    if (steps > budget.stepsLeft) return this.#searchCharged(form, bytes, start, end, budget);
    budget.stepsLeft -= steps;
    // PERF: in a long list of filters, most patterns never meet a text with their literals, and so are never compiled.
    if (!form.program?.pointer && this.#lacksLiterals(bytes, start, end, budget)) return false;
    const program = this.#findProgram(form, budget);
    return (
      searchShared(program, bytes, start, end, budget, UNLIMITED_FUEL) ??
      // The memory was full, and that instance is empty now.
      searchShared(this.#findProgram(form, budget, program.instance), bytes, start, end, budget, UNLIMITED_FUEL) ??
      refuse('backend', `The regex engine failed while searching ${end - start} bytes.`)
    );
  }

  #lacksLiterals(bytes: Uint8Array, start: number, end: number, budget: WorkBudget): boolean {
    this.#literals ??= findRequiredLiterals(this.#full.source, false).map(toSearches);
    budget.countWork(end - start);
    for (const choice of this.#literals) if (!containsAny(choice, bytes, start, end)) return true;
    return false;
  }

  /**
   * Each of a filter's first searches is charged as if it were the only one, and at least `SEARCH_FUEL_MIN`. Only a
   * loop has more searches. Those share the caches of the cold instance, so that a pattern isn't compiled for each.
   */
  #searchCharged(form: Form, bytes: Uint8Array, start: number, end: number, budget: WorkBudget): boolean | undefined {
    const earlier = budget.chargedSearches++;
    const fuelLeft = Math.floor(budget.workLeft / FUEL_WORK);
    const isAlone = earlier < COMPILED_PATTERNS_MAX;
    if (fuelLeft < (isAlone ? SEARCH_FUEL_MIN : 0)) return undefined;
    let fuel = isAlone ? (form.program ?? this.#findProgram(form, budget)).compileFuel + SEARCH_FUEL_MIN : 0;
    if (fuel > fuelLeft) return undefined;
    let isFound = isAlone && !this.#isCostly ? this.#searchWarm(form, bytes, start, end, budget) : undefined;
    if (isFound === undefined) {
      const cold = this.#instances.cold();
      if (earlier <= COMPILED_PATTERNS_MAX) cold.reset();
      const program = cold.compile(form.source, fuelLeft);
      const compileFuel = cold.usedFuel;
      isFound = program && cold.search(program, bytes, start, end, fuelLeft - compileFuel);
      if (isAlone) this.#isCostly = cold.usedFuel > WARM_FUEL_MAX / 2;
      fuel = isFound === undefined ? fuelLeft : Math.max(fuel, compileFuel + cold.usedFuel);
      budget.countWork(FUEL_WORK * (compileFuel + cold.usedFuel));
    }
    budget.workLeft -= FUEL_WORK * fuel;
    return isFound;
  }

  /**
   * Returns undefined unless a cold search would need less than `SEARCH_FUEL_MIN`. Whatever this search finds cached, an
   * earlier search of the same program has paid for. So a cold search needs at most the fuel of all of them together.
   */
  #searchWarm(form: Form, bytes: Uint8Array, start: number, end: number, budget: WorkBudget): boolean | undefined {
    // Compiling is cheap beside so long a text, whose copy would displace other patterns.
    if (end - start > ORDINARY_PAYLOAD_BYTES) return undefined;
    const used = this.#findProgram(form, budget);
    if (used.searchFuel > WARM_FUEL_MAX / 2) used.instance.free(used);
    const program = this.#findProgram(form, budget);
    return searchShared(program, bytes, start, end, budget, WARM_FUEL_MAX - program.searchFuel);
  }

  #findProgram(form: Form, budget: WorkBudget, instance?: RegexInstance): RegexProgram {
    if (form.program?.pointer) return form.program;
    form.program = this.#instances.shared.compile(form.source, UNLIMITED_FUEL, instance);
    budget.countWork(FUEL_WORK * form.program.instance.usedFuel);
    return form.program;
  }
}

function toSearches(choice: LiteralChoice): LiteralSearch[] {
  return choice.map((literal) => new LiteralSearch(new TextEncoder().encode(literal), SAME_BYTES));
}

function containsAny(literals: readonly LiteralSearch[], bytes: Uint8Array, start: number, end: number): boolean {
  for (const literal of literals) if (literal.test(bytes, start, end)) return true;
  return false;
}

function searchShared(
  program: RegexProgram,
  bytes: Uint8Array,
  start: number,
  end: number,
  budget: WorkBudget,
  fuel: number,
): boolean | undefined {
  const isFound = program.instance.search(program, bytes, start, end, fuel);
  budget.countWork(FUEL_WORK * program.instance.usedFuel);
  return isFound;
}
