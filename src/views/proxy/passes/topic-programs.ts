/**
 * Decides which filters of a topic are compiled into one program, and so share a pass over the fetched batches.
 *
 * A filter that is new, is slow or has failed is in quarantine: it runs in a separate program until it has had a good
 * pass. Any other filter joins the first program that accepts filters. For example, a program of 1,000 tenants accepts
 * none for a second after each change. Tenants that arrive meanwhile share a small second program, and then move
 * together.
 *
 * Invariant: filters get a quarantine program each only while such programs are few. So no startup or failure causes
 * thousands of passes.
 */
import {
  SHARED_TOPICS_MAX,
  SHARING_PAUSE_MS,
  SLOW_MS_MAX,
  SLOW_SHARE_FORGIVEN,
  QUARANTINES_MAX,
  QUARANTINE_PERIOD_MS,
  VERY_SLOW_PASS_MS,
} from '../../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { FetchPassReply } from '../../tasks/fetch/fetch-task.js';
import type { PlannedFilter } from './planned-filters.js';
import { SharedProgram } from './shared-program.js';

/** One for each topic. */
export class ProgramsByTopic {
  readonly #topics = new RecentlyUsed<TopicPrograms>(SHARED_TOPICS_MAX, Infinity);

  of(stream: string, topic: string): TopicPrograms {
    const key = `${stream} ${topic}`;
    let programs = this.#topics.get(key);
    if (programs === undefined) this.#topics.set(key, (programs = new TopicPrograms()), 0);
    return programs;
  }
}

/** The filters of a pass, and the program that they were in when it was planned. */
export interface ProgramPass {
  readonly program: SharedProgram;
  readonly filters: readonly PlannedFilter[];
}

interface FilterState {
  /** Undefined while no reader uses the filter. */
  program: SharedProgram | undefined;
  /** True if its last pass in quarantine was good. */
  isProved: boolean;
  wantedAtMs: number;
  /** The time spent in slow passes is a debt that shrinks steadily. This is when it reaches 0. */
  forgivenAtMs: number;
}

/** The end of a quarantine that needs only one good pass. */
const UNTIL_PROVED = -Infinity;

export class TopicPrograms {
  readonly #states = new WeakMap<PlannedFilter, FilterState>();
  /** The regular programs, without the quarantine programs. */
  #programs: SharedProgram[] = [];
  /** The quarantine programs that new filters have got in this period. */
  #newQuarantines: SharedProgram[] = [];
  #periodEndsAtMs = -Infinity;

  /** Returns the program in which the filter is to run now. */
  programOf(filter: PlannedFilter, nowMs: number): SharedProgram {
    if (nowMs >= this.#periodEndsAtMs) this.#beginPeriod(nowMs);
    const state = this.#states.get(filter) ?? this.#begin(filter, nowMs);
    state.wantedAtMs = nowMs;
    if (filter.hasFailed && state.program?.quarantinedUntilMs !== Infinity) this.#quarantine([filter], Infinity);
    const untilMs = state.program?.quarantinedUntilMs;
    if (untilMs !== undefined && (!state.isProved || nowMs < untilMs)) return state.program!;
    for (const program of this.#programs) {
      if (program === state.program) return program;
      if (program.isOpen(nowMs)) return this.#move(filter, program);
    }
    this.#programs.push(new SharedProgram());
    return this.#move(filter, this.#programs.at(-1)!);
  }

  /**
   * Records a finished pass. Filters in quarantine count as proved, and those that are slow too often go into
   * quarantine.
   */
  notePass({ program, filters }: ProgramPass, slow: FetchPassReply['slow'], nowMs: number): void {
    if (program.isQuarantine)
      for (const filter of filters) if (program.members.has(filter)) this.#states.get(filter)!.isProved = true;
    for (const { index, tookMs } of slow) {
      const filter = filters[index]!;
      const hasHeldUp = filters.length > 1 && tookMs >= VERY_SLOW_PASS_MS;
      if (this.#isSlowAfter(filter, tookMs, nowMs))
        this.#quarantine([filter], hasHeldUp ? nowMs + SHARING_PAUSE_MS : UNTIL_PROVED);
    }
  }

  /**
   * Splits the program of a pass that has failed. Any member may be the cause, or all together may have too many
   * patterns. A filter that has failed alone only has to prove itself again.
   */
  noteFailure({ program, filters }: ProgramPass, nowMs: number): void {
    if (filters.length === 1) this.noteLoss({ program, filters }, nowMs);
    else this.#quarantine([...program.members], nowMs + SHARING_PAUSE_MS);
  }

  /**
   * One of these filters may have crashed a worker. Puts them in quarantine, for longer if they must share quarantine
   * programs.
   */
  noteLoss({ program, filters }: ProgramPass, nowMs: number): void {
    const suspects = filters.filter((filter) => program.members.has(filter));
    this.#quarantine(suspects, suspects.length > QUARANTINES_MAX ? nowMs + SHARING_PAUSE_MS : UNTIL_PROVED);
  }

  #begin(filter: PlannedFilter, nowMs: number): FilterState {
    const quarantines = this.#newQuarantines;
    if (quarantines.length <= QUARANTINES_MAX || !quarantines.at(-1)!.isOpen(nowMs))
      quarantines.push(new SharedProgram(UNTIL_PROVED));
    const state = { program: undefined, isProved: false, wantedAtMs: nowMs, forgivenAtMs: nowMs };
    this.#states.set(filter, state);
    this.#move(filter, quarantines.at(-1));
    return state;
  }

  #quarantine(filters: readonly PlannedFilter[], untilMs: number): void {
    const quarantines = filters.slice(0, QUARANTINES_MAX).map(() => new SharedProgram(untilMs));
    for (const [at, filter] of filters.entries()) {
      const state = this.#states.get(filter)!;
      const { program } = state;
      state.isProved = false;
      // A filter that is already alone keeps its quarantine program. With a new one, it could occupy a second worker.
      const isIsolated =
        program?.isQuarantine === true && program.members.size === 1 && program.quarantinedUntilMs! >= untilMs;
      if (!isIsolated) this.#move(filter, quarantines[at % quarantines.length]);
    }
  }

  #move<Program extends SharedProgram | undefined>(filter: PlannedFilter, program: Program): Program {
    const state = this.#states.get(filter)!;
    state.program?.remove(filter);
    state.program = program;
    program?.add(filter);
    return program;
  }

  /** Adds a slow pass to those that aren't forgiven yet, and returns true if they are too many. */
  #isSlowAfter(filter: PlannedFilter, tookMs: number, nowMs: number): boolean {
    const state = this.#states.get(filter)!;
    const owedMs = Math.max(state.forgivenAtMs - nowMs, 0) * SLOW_SHARE_FORGIVEN + tookMs;
    state.forgivenAtMs = nowMs + Math.min(owedMs, 2 * SLOW_MS_MAX) / SLOW_SHARE_FORGIVEN;
    return owedMs > SLOW_MS_MAX;
  }

  /** Also removes the members that nobody wants any more. */
  #beginPeriod(nowMs: number): void {
    this.#periodEndsAtMs = nowMs + QUARANTINE_PERIOD_MS;
    this.#newQuarantines = [];
    for (const { members } of this.#programs) {
      for (const filter of members) {
        const isWanted = nowMs - this.#states.get(filter)!.wantedAtMs <= SHARING_PAUSE_MS;
        if (filter.hasFailed || !isWanted) this.#move(filter, undefined);
      }
    }
    this.#programs = this.#programs.filter(({ members }) => members.size > 0);
  }
}
