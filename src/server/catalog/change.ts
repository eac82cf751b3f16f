/**
 * The state of one catalog change in progress: its transaction, the counters from `catalog_state` and its position.
 * A new epoch begins when the catalog may have lost changes, as after a restore (`epochs.ts`).
 *
 * Invariant: a mutation does all its checks before its first write. A refusal then needs no rollback, and the same
 * transaction can store it as the outcome.
 */
import { randomInt } from 'node:crypto';
import { ID_GAP_MAX, ID_GAP_MIN } from '../../core/limits/catalog-limits.js';
import { refuse } from '../../core/error-codes.js';
import type { Sql, SqlRow } from './db/database.js';
import { integerOf } from './rows.js';
import type { CatalogLimits } from './settings.js';

/** The columns of `catalog_state`. */
const COUNTERS = [
  'catalog_position',
  'last_filter_id',
  'last_group_id',
  'last_identity',
  'definitions',
  'tombstones',
  'group_identities',
  'revision_bytes',
  'epoch',
  'id_floor',
] as const;

export type Counters = Record<(typeof COUNTERS)[number], number>;

const SAVE_COUNTERS = `UPDATE catalog_state SET ${COUNTERS.map((name) => `${name} = ?`).join(', ')}`;

export class Change {
  readonly sql: Sql;
  readonly limits: CatalogLimits;
  readonly nowMicros: number;
  /** Changed in place, and saved at the end. */
  readonly counters: Counters;
  readonly author: string | undefined;
  #isMade = false;

  constructor(sql: Sql, limits: CatalogLimits, nowMicros: number, counters: Counters, author?: string) {
    this.sql = sql;
    this.limits = limits;
    this.nowMicros = nowMicros;
    this.counters = counters;
    this.author = author;
  }

  /** True if anything was written. A change with nothing to do doesn't advance the position. */
  get isMade(): boolean {
    return this.#isMade;
  }

  /** Call this after the last check and before the first write. Returns the position of this change. */
  make(): number {
    if (!this.#isMade) this.counters.catalog_position += 1;
    this.#isMade = true;
    return this.counters.catalog_position;
  }

  /**
   * Throws `capacity_exhausted` if `given` exceeds a limit. This isn't retryable, because the refusal becomes the
   * operation's final outcome. After freeing space, the client needs a new operation id.
   */
  limit(name: keyof CatalogLimits, given: number, what: string): void {
    const limit = this.limits[name];
    if (limit === 0 || given <= limit) return;
    const advice =
      name === 'revisions_per_filter' ? 'Register a new filter and use that' : 'Delete unused filters, groups or views';
    const detail = `The catalog allows at most ${limit} ${what}, and this change needs ${given}. ${advice}, or raise catalog.${name}.`;
    refuse('capacity_exhausted', detail, { limit, given, retryable: false });
  }

  /** The policy generation after `current`. It is above all generations of earlier epochs, even lost ones. */
  nextGeneration(current: number): number {
    return Math.max(current, this.counters.epoch) + 1;
  }

  /** The id that the next filter gets. */
  nextFilterId(): number {
    this.#skipLostIds();
    return this.counters.last_filter_id + 1;
  }

  /** The number of a filter's next revision. Only a filter from an earlier epoch can have lost revisions. */
  nextRevision({ id, revision }: { readonly id: number; readonly revision: number }): number {
    this.#skipLostIds();
    const floor = this.counters.id_floor;
    return (id <= floor ? Math.max(revision, floor) : revision) + 1;
  }

  /** Jumps over ids that lost changes may have used. Ids have only 32 bits, so it waits until the epoch needs one. */
  #skipLostIds(): void {
    const { counters } = this;
    if (counters.epoch === 0 || counters.id_floor !== 0) return;
    counters.last_filter_id += randomGap();
    counters.id_floor = counters.last_filter_id;
  }

  async save(): Promise<void> {
    if (this.#isMade) await this.sql.run(SAVE_COUNTERS, ...COUNTERS.map((name) => this.counters[name]));
  }
}

/** Begins a change. The transaction is exclusive, so the counters can't change underneath it. */
export async function beginChange(
  sql: Sql,
  limits: CatalogLimits,
  nowMicros: number,
  author?: string,
): Promise<Change> {
  return new Change(sql, limits, nowMicros, await readCounters(sql), author);
}

/** How many numbers to skip. It is random, so that two restores of one backup are unlikely to hand out the same ids. */
export function randomGap(): number {
  return randomInt(ID_GAP_MIN, ID_GAP_MAX);
}

/** The first position of the current epoch. */
export async function readEpoch(sql: Sql): Promise<number> {
  return integerOf(await readState(sql), 'epoch');
}

export async function readPosition(sql: Sql): Promise<number> {
  return integerOf(await readState(sql), 'catalog_position');
}

async function readState(sql: Sql): Promise<SqlRow> {
  const [row] = await sql.rows(`SELECT ${COUNTERS.join()} FROM catalog_state`);
  return row ?? refuseWithoutCounters();
}

export function refuseWithoutCounters(): never {
  refuse('catalog_unavailable', 'The catalog is damaged: its counters are missing. Restore a backup.');
}

export async function readCounters(sql: Sql): Promise<Counters> {
  const row = await readState(sql);
  return Object.fromEntries(COUNTERS.map((name) => [name, integerOf(row, name)])) as Counters;
}
