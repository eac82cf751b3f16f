/**
 * Implements `RegexEngine` on two instances of the Rust regex engine, with bounded time and memory.
 *
 * The *shared* instance caches all patterns of a thread. When its memory is full it is reset, and the patterns that are
 * still in use are compiled again.
 *
 * A search nearly always takes a few nanoseconds a byte, but may take thousands. So a search whose worst case is long
 * is charged the fuel that it really burns (`core/limits/regex-limits.ts`). That fuel depends on what the pattern's
 * lazy DFA has cached, and a verdict must not. So it is measured in the *cold* instance, which is reset first.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { REGEX_MEMORY_BYTES_MAX } from '../../../core/limits/compiled-limits.js';
import { COMPILED_PATTERNS_MAX, ORDINARY_PAYLOAD_BYTES } from '../../../core/limits/limits.js';
import {
  COLD_INSTANCE_BYTES,
  COMPILE_FUEL_MAX,
  FUEL_WORK,
  SEARCH_FUEL_MIN,
  SHARED_INSTANCE_BYTES_MIN,
} from '../../../core/limits/regex-limits.js';
import { WorkBudget } from '../work-budget.js';
import { regexSteps, withoutCaptures } from './pattern-size.js';
import { RegexInstance, type RegexProgram, UNLIMITED_FUEL } from './regex-instance.js';
import type { CompiledRegex, RegexEngine } from './regex.js';

/**
 * Engine flag for simple Unicode case folding. Patterns cannot hold flags of their own
 * (docs/contract/laser-filter.md §3).
 */
const FOLD_CASE = '(?i)';

/** All searches of a program have burnt at most this when a charged one ends. The margin is for hashing and alignment. */
const WARM_FUEL_MAX = SEARCH_FUEL_MIN / 2;

const DROPPED: RegexProgram = { source: '', pointer: 0, compileFuel: 0, searchFuel: 0 };

interface Instances {
  readonly shared: () => RegexInstance;
  readonly cold: () => RegexInstance;
}

/**
 * Creates a regex engine from the compiled module. Its WebAssembly memory grows as needed up to `memoryBytesMax`, or up
 * to 40 MiB if that is more. A short pattern takes 10 to 30 KB.
 *
 * `compile` refuses with `invalid_request` if the pattern doesn't parse, or is too complex. The contract's limits on a
 * pattern's size are checked earlier. `search` needs valid UTF-8, which the engine does not check.
 */
export function rustRegexEngine(
  given: WebAssembly.Module | (() => WebAssembly.Module),
  memoryBytesMax: number = REGEX_MEMORY_BYTES_MAX,
): RegexEngine & { memoryBytes(): number } {
  const create = (bytes: number) => new RegexInstance(typeof given === 'function' ? given() : given, bytes);
  let shared: RegexInstance | undefined;
  let cold: RegexInstance | undefined;
  let brief = DROPPED;
  const instances: Instances = {
    shared: () => (shared ??= create(Math.max(memoryBytesMax - COLD_INSTANCE_BYTES, SHARED_INSTANCE_BYTES_MIN))),
    cold: () => (cold ??= create(COLD_INSTANCE_BYTES)),
  };
  return {
    memoryBytes: () => (shared?.memoryBytes ?? 0) + (cold?.memoryBytes ?? 0),
    compileBriefly(pattern) {
      const regex = new RustRegex(instances, pattern, false);
      if (regex.source !== brief.source) instances.shared().free(brief);
      // The caller has charged for compiling.
      brief = compileIn(instances.shared(), regex.source, UNLIMITED_FUEL);
      return regex;
    },
    compile(pattern, caseInsensitive, isValidated = false) {
      const regex = new RustRegex(instances, pattern, caseInsensitive);
      if (isValidated) return regex;
      try {
        compileIn(instances.shared(), regex.source, COMPILE_FUEL_MAX);
      } catch (thrown) {
        // The message quotes the pattern as we rewrote it. Compile again to get one that shows the user's own text.
        if (thrown instanceof Refusal && regex.source !== pattern)
          instances.shared().compile(pattern, COMPILE_FUEL_MAX);
        throw thrown;
      }
      return regex;
    },
  };
}

function compileIn(instance: RegexInstance, source: string, fuel: number): RegexProgram {
  let program = instance.compile(source, fuel);
  // If the memory was full, the instance is empty now.
  if (program === undefined && instance.usedFuel <= fuel) program = instance.compile(source, fuel);
  if (program !== undefined && program.compileFuel <= fuel) return program;
  return refuse(
    'invalid_request',
    'The pattern is too complex for the regex engine. Simplify it. If it ignores case, use fewer classes that cover ' +
      'most of Unicode, such as `[\\s\\S]`.',
  );
}

class RustRegex implements CompiledRegex {
  /** What the engine compiles. */
  readonly source: string;
  readonly #instances: Instances;
  readonly #steps: number;
  #program = DROPPED;

  constructor(instances: Instances, pattern: string, caseInsensitive: boolean) {
    this.source = (caseInsensitive ? FOLD_CASE : '') + withoutCaptures(pattern);
    this.#instances = instances;
    this.#steps = regexSteps(pattern);
  }

  search(bytes: Uint8Array, start: number, end: number, budget: WorkBudget = new WorkBudget()): boolean | undefined {
    // Even an empty text takes the steps of one byte.
    const steps = this.#steps * (end - start + 1);
    if (steps > budget.stepsLeft) return this.#searchCharged(bytes, start, end, budget);
    budget.stepsLeft -= steps;
    return (
      this.#searchShared(bytes, start, end, budget, UNLIMITED_FUEL) ??
      // The memory was full, and the instance is empty now.
      this.#searchShared(bytes, start, end, budget, UNLIMITED_FUEL) ??
      refuse('backend', `The regex engine failed while searching ${end - start} bytes.`)
    );
  }

  /**
   * Each of a filter's first searches is charged as if it were the only one, and at least `SEARCH_FUEL_MIN`. Only a
   * loop has more searches. Those share the caches of the cold instance, so that a pattern isn't compiled for each.
   */
  #searchCharged(bytes: Uint8Array, start: number, end: number, budget: WorkBudget): boolean | undefined {
    const earlier = budget.chargedSearches++;
    const fuelLeft = Math.floor(budget.workLeft / FUEL_WORK);
    const isAlone = earlier < COMPILED_PATTERNS_MAX;
    if (fuelLeft < (isAlone ? SEARCH_FUEL_MIN : 0)) return undefined;
    let fuel = isAlone ? this.#findProgram(budget).compileFuel + SEARCH_FUEL_MIN : 0;
    if (fuel > fuelLeft) return undefined;
    let isFound = isAlone ? this.#searchWarm(bytes, start, end, budget) : undefined;
    if (isFound === undefined) {
      const cold = this.#instances.cold();
      if (earlier <= COMPILED_PATTERNS_MAX) cold.reset();
      const program = cold.compile(this.source, fuelLeft);
      const compileFuel = cold.usedFuel;
      isFound = program && cold.search(program, bytes, start, end, fuelLeft - compileFuel);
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
  #searchWarm(bytes: Uint8Array, start: number, end: number, budget: WorkBudget): boolean | undefined {
    // Compiling is cheap beside so long a text, whose copy would displace other patterns.
    if (end - start > ORDINARY_PAYLOAD_BYTES) return undefined;
    if (this.#program.searchFuel > WARM_FUEL_MAX / 2) this.#instances.shared().free(this.#program);
    return this.#searchShared(bytes, start, end, budget, WARM_FUEL_MAX - this.#findProgram(budget).searchFuel);
  }

  #searchShared(bytes: Uint8Array, start: number, end: number, budget: WorkBudget, fuel: number): boolean | undefined {
    const shared = this.#instances.shared();
    const isFound = shared.search(this.#findProgram(budget), bytes, start, end, fuel);
    budget.countWork(FUEL_WORK * shared.usedFuel);
    return isFound;
  }

  #findProgram(budget: WorkBudget): RegexProgram {
    if (this.#program.pointer !== 0) return this.#program;
    const shared = this.#instances.shared();
    this.#program = compileIn(shared, this.source, UNLIMITED_FUEL);
    budget.countWork(FUEL_WORK * shared.usedFuel);
    return this.#program;
  }
}
