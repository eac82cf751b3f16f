/**
 * The filters of one topic that are compiled into one program, so that they can share a pass.
 *
 * A filter joins only after it has run alone, without a problem and fast. The program keeps the filters that sit a pass
 * out, because each change makes every worker compile it again.
 */
import {
  SHARED_FILTERS_BYTES_MAX,
  SHARED_FILTERS_MAX,
  SHARED_TOPICS_MAX,
  SHARING_PAUSE_MS,
  SLOW_MS_MAX,
  SLOW_SHARE_FORGIVEN,
  VERY_SLOW_PASS_MS,
} from '../../core/limits/fetch-filter-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { FetchPassReply } from '../../scan/fetch/fetch-task.js';
import type { PlannedFilter, PlannedFilters, FetchProgram } from './planned-filters.js';

/** One for each topic. */
export class SharedPrograms {
  readonly #filters: PlannedFilters;
  readonly #programs = new RecentlyUsed<SharedProgram>(SHARED_TOPICS_MAX, Infinity);

  constructor(filters: PlannedFilters) {
    this.#filters = filters;
  }

  of(stream: string, topic: string): SharedProgram {
    const key = `${stream} ${topic}`;
    let program = this.#programs.get(key);
    if (program === undefined) this.#programs.set(key, (program = new SharedProgram(this.#filters)), 0);
    return program;
  }
}

export class SharedProgram {
  private readonly filters: PlannedFilters;
  /** Those that are fast enough, and until when each stays apart all the same. */
  private readonly trusted = new WeakSet<PlannedFilter>();
  private readonly apartUntilMs = new WeakMap<PlannedFilter, number>();
  /** By filter: when its slow passes so far are forgiven. */
  private readonly forgivenAtMs = new WeakMap<PlannedFilter, number>();
  /** The filters of the program, in its order, and when each was last wanted. */
  private readonly members = new Map<PlannedFilter, number>();
  private compiled:
    | { readonly program: FetchProgram; readonly numbers: ReadonlyMap<PlannedFilter, number> }
    | undefined;
  private pausedUntilMs = -Infinity;

  constructor(filters: PlannedFilters) {
    this.filters = filters;
  }

  /** Returns true if the filter may share a pass, and makes it a member then. */
  admit(filter: PlannedFilter, nowMs: number): boolean {
    if (nowMs < this.pausedUntilMs || filter.hasFailed || !this.trusted.has(filter)) return false;
    if (!this.members.has(filter)) {
      if (!this.makeRoom(filter, nowMs)) return false;
      this.compiled = undefined;
    }
    this.members.set(filter, nowMs);
    return true;
  }

  /** Returns a program with these filters, and the numbers that they have in it. Several must all be members. */
  programFor(filters: readonly PlannedFilter[]): { readonly program: FetchProgram; readonly numbers: number[] } {
    if (filters.length === 1) return { program: filters[0]!.alone, numbers: [0] };
    const { program, numbers } = (this.compiled ??= {
      program: this.filters.program([...this.members.keys()]),
      numbers: new Map([...this.members.keys()].map((member, number) => [member, number])),
    });
    return { program, numbers: filters.map((filter) => numbers.get(filter)!) };
  }

  /** Sets the filters apart whose slow passes add up. One fast pass alone ends that. */
  notePass(filters: readonly PlannedFilter[], slow: FetchPassReply['slow'], nowMs: number): void {
    const [first] = filters;
    if (filters.length === 1 && nowMs >= (this.apartUntilMs.get(first!) ?? -Infinity)) this.trusted.add(first!);
    for (const { index, tookMs } of slow) {
      if (this.isSlowAfter(filters[index]!, tookMs, nowMs)) this.trusted.delete(filters[index]!);
      if (filters.length > 1 && tookMs >= VERY_SLOW_PASS_MS)
        this.apartUntilMs.set(filters[index]!, nowMs + SHARING_PAUSE_MS);
    }
  }

  /** A filter that failed alone must prove itself again. Several may have too many patterns for one program. */
  noteFailure(filters: readonly PlannedFilter[], nowMs: number): void {
    if (filters.length === 1) return void this.trusted.delete(filters[0]!);
    this.pausedUntilMs = nowMs + SHARING_PAUSE_MS;
    this.members.clear();
  }

  /** Adds a slow pass to those that aren't forgiven yet, and returns true if they are too many. */
  private isSlowAfter(filter: PlannedFilter, tookMs: number, nowMs: number): boolean {
    const owedMs = Math.max((this.forgivenAtMs.get(filter) ?? nowMs) - nowMs, 0) * SLOW_SHARE_FORGIVEN + tookMs;
    this.forgivenAtMs.set(filter, nowMs + Math.min(owedMs, 2 * SLOW_MS_MAX) / SLOW_SHARE_FORGIVEN);
    return owedMs > SLOW_MS_MAX;
  }

  /** Removes the members that nobody wants any more. Returns true if the filter fits then. */
  private makeRoom(filter: PlannedFilter, nowMs: number): boolean {
    let bytes = filter.alone.spec.byteLength;
    for (const [member, wantedAtMs] of this.members) {
      if (member.hasFailed || nowMs - wantedAtMs > SHARING_PAUSE_MS) {
        this.members.delete(member);
        this.compiled = undefined;
      } else {
        bytes += member.alone.spec.byteLength;
      }
    }
    return this.members.size < SHARED_FILTERS_MAX && bytes <= SHARED_FILTERS_BYTES_MAX;
  }
}
