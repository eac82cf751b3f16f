/**
 * One worker's unfinished compilations of lists of filters. A compilation pauses at the end of a slice, and goes on in
 * the next slice that needs the same program: one of the same scan, of a concurrent scan, or of a retry.
 *
 * Invariants:
 * - A compilation holds all that it has compiled, so it doesn't depend on what the worker's caches evict.
 * - The oldest large compilation that is still wanted is never dropped, and one that is dropped keeps its place in the
 *   queue. So however many lists compete, each of them gets done.
 */
import type { Clock } from '../../../core/clock.js';
import { withExtraTime } from '../../../core/extra-time.js';
import {
  COMPILATION_ABANDONED_MS,
  COMPILATIONS_BYTES_MAX,
  EVICTED_KEYS_MAX,
  PROGRAM_IDLE_MS,
} from '../../../core/limits/compiled-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { noCounters } from '../counters.js';
import type { SliceCounters } from '../task.js';

/**
 * The steps of a compilation. A step may yield a key that identifies the result. If another compilation has yielded
 * that key already, the other one goes on in its place.
 */
export type CompileSteps<Result = unknown> = Generator<string | undefined, Result, undefined>;

/** What the steps of a compilation have cost so far. */
export interface CompileCost {
  /** `compileMs` is the time of all slices, and `sliceMs` that of the latest. */
  readonly counters: SliceCounters;
  /** The estimated memory that the steps hold. */
  bytes: number;
}

interface Compilation {
  readonly steps: CompileSteps;
  readonly cost: CompileCost;
  readonly keys: string[];
  /** Its place in the queue. The lowest is the oldest. */
  place: number;
  pausedAtMs: number;
}

/** A compilation below this share of the memory is dropped last, so that large lists can't crowd out small ones. */
const SMALL_SHARE = 1 / 64;

export class Compilations {
  /** How often a compilation has paused. */
  pauses = 0;
  readonly #byKey = new Map<string, Compilation>();
  /** By key, the places of compilations that were dropped while they were wanted. */
  readonly #droppedPlaces = new RecentlyUsed<number>(EVICTED_KEYS_MAX, Infinity);
  readonly #clock: Clock;
  readonly #bytesMax: number;

  /** `bytesMax` bounds all compilations but the oldest large one. */
  constructor(clock: Clock, bytesMax: number = COMPILATIONS_BYTES_MAX) {
    this.#clock = clock;
    this.#bytesMax = bytesMax;
  }

  /**
   * Runs the compilation of `key`, which `start` begins if there is none, for at least one step. Returns its counters
   * once it is done, or undefined if `isSliceOver` came first. Throws what a step throws.
   */
  run(key: string, start: (cost: CompileCost) => CompileSteps, isSliceOver: () => boolean): SliceCounters | undefined {
    const startedAtMs = this.#clock.nowMs();
    let running = this.#byKey.get(key) ?? this.#start(key, start);
    let isDone = true;
    try {
      isDone = withExtraTime(() => {
        for (let step = running.steps.next(); step.done !== true; step = running.steps.next()) {
          if (step.value !== undefined) running = this.#join(running, step.value);
          if (isSliceOver()) return false;
        }
        return true;
      });
    } finally {
      if (isDone) this.#drop(running);
    }
    const { counters } = running.cost;
    running.pausedAtMs = this.#clock.nowMs();
    counters.sliceMs = running.pausedAtMs - startedAtMs;
    counters.compileMs += counters.sliceMs;
    if (isDone) return counters;
    this.pauses += 1;
    for (const name of running.keys) this.#byKey.set(name, running);
    this.trim();
    return undefined;
  }

  /** Drops what nobody has wanted for long. If memory is short, also drops abandoned compilations, then the newest. */
  trim(): void {
    const nowMs = this.#clock.nowMs();
    const isAbandoned = ({ pausedAtMs }: Compilation): boolean => nowMs - pausedAtMs > COMPILATION_ABANDONED_MS;
    const isSmall = ({ cost }: Compilation): boolean => cost.bytes < SMALL_SHARE * this.#bytesMax;
    const droppable = [...new Set(this.#byKey.values())].sort(
      (a, b) => +isAbandoned(b) - +isAbandoned(a) || +isSmall(a) - +isSmall(b) || b.place - a.place,
    );
    const oldest = droppable.findLast((one) => !isSmall(one));
    let bytes = droppable.reduce((sum, one) => sum + (one === oldest ? 0 : one.cost.bytes), 0);
    for (const one of droppable) {
      if (nowMs - one.pausedAtMs <= PROGRAM_IDLE_MS && (one === oldest || bytes <= this.#bytesMax)) continue;
      if (one !== oldest) bytes -= one.cost.bytes;
      // The second key identifies the result, so that a retry with another first key finds the place.
      if (!isAbandoned(one)) this.#droppedPlaces.set(one.keys[1] ?? one.keys[0]!, one.place, 0);
      this.#drop(one);
    }
  }

  #start(key: string, start: (cost: CompileCost) => CompileSteps): Compilation {
    const cost: CompileCost = { counters: noCounters(), bytes: 0 };
    return { steps: start(cost), cost, keys: [key], place: this.#takePlace(key) ?? this.pauses, pausedAtMs: 0 };
  }

  #takePlace(key: string): number | undefined {
    const place = this.#droppedPlaces.get(key);
    this.#droppedPlaces.delete(key);
    return place;
  }

  /** Returns the compilation to go on with, now that `own` has said what it makes. */
  #join(own: Compilation, resultKey: string): Compilation {
    const joined = this.#byKey.get(resultKey) ?? own;
    if (joined === own) own.keys.push(resultKey);
    else joined.keys.push(...own.keys);
    joined.place = Math.min(joined.place, this.#takePlace(resultKey) ?? Infinity);
    return joined;
  }

  #drop({ keys }: Compilation): void {
    for (const key of keys) this.#byKey.delete(key);
  }
}
