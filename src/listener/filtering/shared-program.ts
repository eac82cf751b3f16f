/**
 * The filters of one topic that are compiled into one program, so that they can share a pass.
 *
 * A filter joins only after it has run alone, without a problem and fast. The program keeps the filters that sit a pass
 * out, because each change makes every worker compile it again.
 */
import {
  SHARED_FILTERS_BYTES_MAX,
  SHARED_FILTERS_MAX,
  SHARING_PAUSE_MS,
  SLOW_PASSES_MAX,
} from '../../core/limits/fetch-filter-limits.js';
import type { PlannedFilter, PlannedFilters, FetchProgram } from './planned-filters.js';

export class SharedProgram {
  private readonly filters: PlannedFilters;
  /** How many more slow passes a filter may share. */
  private readonly trust = new WeakMap<PlannedFilter, number>();
  /** The filters of the program, in its order, and when each was last wanted. */
  private readonly members = new Map<PlannedFilter, number>();
  private program: FetchProgram | undefined;
  private pausedUntilMs = -Infinity;

  constructor(filters: PlannedFilters) {
    this.filters = filters;
  }

  /** Returns true if the filter may share a pass, and makes it a member then. */
  admit(filter: PlannedFilter, nowMs: number): boolean {
    if (nowMs < this.pausedUntilMs || filter.hasFailed || this.trustIn(filter) <= 0) return false;
    if (!this.members.has(filter)) {
      if (!this.makeRoom(filter, nowMs)) return false;
      this.program = undefined;
    }
    this.members.set(filter, nowMs);
    return true;
  }

  /** Returns the program, and the numbers that these members have in it. */
  programFor(filters: readonly PlannedFilter[]): { readonly program: FetchProgram; readonly numbers: number[] } {
    const members = [...this.members.keys()];
    this.program ??= this.filters.program(members);
    return { program: this.program, numbers: filters.map((filter) => members.indexOf(filter)) };
  }

  /** After some slow passes, each of their filters runs alone again. That shows whose fault it was. */
  notePass(filters: readonly PlannedFilter[], isSlow: boolean): void {
    for (const filter of filters) {
      const trust = this.trustIn(filter) + (isSlow ? -1 : 1);
      const isProven = filters.length === 1 && !isSlow;
      this.trust.set(filter, isProven ? SLOW_PASSES_MAX : Math.min(trust, SLOW_PASSES_MAX));
    }
  }

  /** The filter failed alone. */
  distrust(filter: PlannedFilter): void {
    this.trust.delete(filter);
  }

  /** The filters failed together. For example, they have too many patterns for one program. */
  pause(nowMs: number): void {
    this.pausedUntilMs = nowMs + SHARING_PAUSE_MS;
    this.members.clear();
  }

  private trustIn(filter: PlannedFilter): number {
    return this.trust.get(filter) ?? 0;
  }

  /** Removes the members that nobody wants any more. Returns true if the filter fits then. */
  private makeRoom(filter: PlannedFilter, nowMs: number): boolean {
    let bytes = filter.alone.spec.byteLength;
    for (const [member, wantedAtMs] of this.members) {
      if (member.hasFailed || nowMs - wantedAtMs > SHARING_PAUSE_MS) {
        this.members.delete(member);
        this.program = undefined;
      } else {
        bytes += member.alone.spec.byteLength;
      }
    }
    return this.members.size < SHARED_FILTERS_MAX && bytes <= SHARED_FILTERS_BYTES_MAX;
  }
}
