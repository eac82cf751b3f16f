/**
 * Filters that are compiled into one program, so that they can share a pass. `topic-programs.ts` decides which.
 *
 * Workers relink the program only when a pass needs a filter that the program lacks. So a filter that skips a pass, or
 * is removed, costs nothing.
 */
import {
  PROGRAM_COOLDOWN_FILTERS_MIN,
  PROGRAM_COOLDOWN_MS_PER_FILTER,
  SHARED_FILTERS_BYTES_MAX,
  SHARED_FILTERS_MAX,
} from '../../../core/limits/fetch-filter-limits.js';
import { type FetchProgram, fetchProgramOf, type PlannedFilter } from './planned-filters.js';

interface Compiled {
  readonly program: FetchProgram;
  readonly numbers: ReadonlyMap<PlannedFilter, number>;
  readonly atMs: number;
}

export class SharedProgram {
  /** Set if the filters are in quarantine. They stay there at least until this time. */
  readonly quarantinedUntilMs: number | undefined;
  readonly #members = new Set<PlannedFilter>();
  /** By schema: how many members name it. The program has it only once. */
  readonly #schemaUses = new Map<number, number>();
  #bytes = 0;
  #compiled: Compiled | undefined;

  constructor(quarantinedUntilMs?: number) {
    this.quarantinedUntilMs = quarantinedUntilMs;
  }

  get members(): ReadonlySet<PlannedFilter> {
    return this.#members;
  }

  get isQuarantine(): boolean {
    return this.quarantinedUntilMs !== undefined;
  }

  /** True if filters may be added: the program isn't full, or in its cooldown after a compilation. */
  isOpen(nowMs: number): boolean {
    const { size } = this.#members;
    if (size >= SHARED_FILTERS_MAX || this.#bytes >= SHARED_FILTERS_BYTES_MAX) return false;
    if (this.#compiled === undefined) return true;
    const { numbers, atMs } = this.#compiled;
    return numbers.size < PROGRAM_COOLDOWN_FILTERS_MIN || nowMs >= atMs + numbers.size * PROGRAM_COOLDOWN_MS_PER_FILTER;
  }

  /**
   * Restarts the cooldown, because a worker is still compiling. Otherwise filters that keep arriving could replace the
   * program each time before a worker has linked it.
   */
  noteCompiling(nowMs: number): void {
    this.#compiled &&= { ...this.#compiled, atMs: nowMs };
  }

  /** The filter must not be a member yet. */
  add(filter: PlannedFilter): void {
    this.#members.add(filter);
    this.#count(filter, 1);
  }

  remove(filter: PlannedFilter): void {
    if (this.#members.delete(filter)) this.#count(filter, -1);
  }

  /** Returns a program with these filters, and the numbers that they have in it. */
  programFor(filters: readonly PlannedFilter[], nowMs: number): { program: FetchProgram; numbers: number[] } {
    if (filters.length === 1) return { program: filters[0]!.alone, numbers: [0] };
    const before = this.#compiled;
    if (before === undefined || filters.some((filter) => !before.numbers.has(filter))) {
      const all = [...new Set([...this.#members, ...filters])];
      const numbers = new Map(all.map((member, number) => [member, number]));
      this.#compiled = { program: fetchProgramOf(all, before?.program.series), numbers, atMs: nowMs };
    }
    const { program, numbers } = this.#compiled!;
    return { program, numbers: filters.map((filter) => numbers.get(filter)!) };
  }

  #count({ entry, schemas }: PlannedFilter, change: 1 | -1): void {
    this.#bytes += change * entry.text.length;
    for (const { id, bytes } of schemas) {
      const uses = this.#schemaUses.get(id) ?? 0;
      this.#schemaUses.set(id, uses + change);
      if (uses === 0 || uses + change === 0) this.#bytes += change * bytes;
    }
  }
}
