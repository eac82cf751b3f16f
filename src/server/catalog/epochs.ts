/**
 * Detects that the catalog may have lost changes, as after a restore or failover, and then begins a new epoch
 * (docs/contract/catalog.md §6 "Epochs"). The catalog's position is a counter that grows with every change.
 *
 * An epoch is named by its first position, which is the time in microseconds. No catalog makes a change every
 * microsecond, so that is above all positions that were lost. Clients and caches therefore need only the position.
 * `change.ts` keeps ids from being used again. Filter ids and revisions skip a random gap, because 32 bits have no room
 * for the time.
 *
 * On SQLite, confirming the position needs a transaction only if a process has committed since the last one, or if the
 * file or its marks (`db/sqlite-witness.ts`) were touched.
 *
 * Invariants:
 * - No answer comes from a catalog that may have gone back, until its new epoch is committed.
 * - An epoch changes no filter, group or offset, so a needless one disturbs no reader.
 */
import { refuse } from '../../core/error-codes.js';
import { randomGap, readPosition, refuseWithoutCounters } from './change.js';
import type { Database, Sql } from './db/database.js';
import { inKnownSchema } from './db/migrations.js';
import { integerOf } from './rows.js';

export interface NewEpoch {
  readonly epoch: number;
  /** The catalog had reached this position. Any later change of the old epoch is lost. */
  readonly kept_position: number;
}

/** The catalog's position and identity, as one transaction sees them. */
interface CatalogStatus {
  readonly position: number;
  /** Identifies this physical copy of the catalog (`Witness.home`). */
  readonly home: string;
  /** The home in which the catalog was last used, or null before its first use. */
  readonly lastHome: unknown;
}

const SELECT_STATUS =
  'SELECT catalog_position, (SELECT home FROM catalog_home WHERE one = 1) AS home FROM catalog_state';

/** Thrown to roll back a transaction that found another `home`, or a position below one that was seen before. */
class EpochInDoubt extends Error {}

/** Runs the catalog's transactions, each in a known schema and in an epoch that can be trusted. */
export class EpochGuard {
  readonly #database: Database;
  readonly #nowMicros: () => number;
  readonly #onEpoch: (begun: NewEpoch, reached: number) => void;
  /** The highest committed position that this process has seen. */
  #seen = 0;
  /** The cached position, and the database's change token (`Database.stamp`) from just before it was read. */
  #stamped: { readonly stamp: string; readonly position: number } | undefined;

  constructor(database: Database, nowMicros: () => number, onEpoch: (begun: NewEpoch, reached: number) => void) {
    this.#database = database;
    this.#nowMicros = nowMicros;
    this.#onEpoch = onEpoch;
  }

  get seen(): number {
    return this.#seen;
  }

  /** `work` may run twice. Its first run is then rolled back. */
  async run<T>(kind: 'read' | 'write', work: (sql: Sql) => Promise<T>): Promise<T> {
    try {
      return await this.#attempt(kind, work);
    } catch (thrown) {
      if (!(thrown instanceof EpochInDoubt)) throw thrown;
    }
    await this.#settle();
    try {
      return await this.#attempt(kind, work);
    } catch (thrown) {
      if (!(thrown instanceof EpochInDoubt)) throw thrown;
      return refuse(
        'catalog_unavailable',
        'Different copies of the catalog answer in turn. Try again, and check that all connections reach the primary.',
      );
    }
  }

  /**
   * Returns the current position, from the cache while the database's change token stays the same. `Witness.marks`
   * needn't be checked then either, because a position is added there only after its commit.
   */
  async position(): Promise<number> {
    const stamp = this.#database.stamp?.();
    if (stamp !== undefined && stamp === this.#stamped?.stamp) return this.#stamped.position;
    const position = await this.run('read', readPosition);
    if (stamp !== undefined) this.#stamped = { stamp, position };
    return position;
  }

  /** Remembers a committed position. Call this before a client learns of it. */
  note(position: number): void {
    this.#seen = Math.max(this.#seen, position);
    this.#database.witness.marks?.add(position);
  }

  /** Records the catalog's home, and begins an epoch if one is needed. If processes race, only the first does. */
  async #settle(): Promise<void> {
    const reached = this.#reached();
    const begun = await this.#database.write((transaction) =>
      inKnownSchema(transaction, async (sql) => {
        const { position, home, lastHome } = await this.#catalogStatus(sql);
        if (lastHome !== home) await sql.run('UPDATE catalog_home SET home = ? WHERE one = 1', home);
        const hasMoved = lastHome !== null && lastHome !== home;
        return hasMoved || position < reached ? beginEpoch(sql, this.#nowMicros(), reached) : undefined;
      }),
    );
    if (begun === undefined) return;
    this.#onEpoch(begun, reached);
    this.note(begun.epoch);
  }

  async #attempt<T>(kind: 'read' | 'write', work: (sql: Sql) => Promise<T>): Promise<T> {
    // Taken before the transaction begins, because its snapshot need not contain later commits.
    const reached = this.#reached();
    const done = await this.#database[kind]((transaction) =>
      inKnownSchema(transaction, async (sql) => {
        // Send both at once to save a round trip. Statements run in order, so the first sees nothing of `work`.
        const [catalogStatus, worked] = await Promise.allSettled([this.#catalogStatus(sql), work(sql)]);
        if (catalogStatus.status === 'rejected') throw catalogStatus.reason;
        const { position, home, lastHome } = catalogStatus.value;
        if (home !== lastHome || position < reached) throw new EpochInDoubt();
        if (worked.status === 'rejected') throw worked.reason;
        return { position, value: worked.value };
      }),
    );
    this.#seen = Math.max(this.#seen, done.position);
    return done.value;
  }

  #reached(): number {
    return Math.max(this.#seen, this.#database.witness.marks?.highest() ?? 0);
  }

  async #catalogStatus(sql: Sql): Promise<CatalogStatus> {
    const [[row], home] = await Promise.all([sql.rows(SELECT_STATUS), this.#database.witness.home(sql)]);
    if (row === undefined) refuseWithoutCounters();
    return { position: integerOf(row, 'catalog_position'), home, lastHome: row['home'] };
  }
}

/** Begins an epoch. `reached` is the highest position known from outside the catalog. */
export async function beginEpoch(sql: Sql, nowMicros: number, reached = 0): Promise<NewEpoch> {
  const kept = await readPosition(sql);
  const known = Math.max(kept, reached);
  // The clock may have been set back since the last epoch.
  const epoch = nowMicros > known ? nowMicros : known + randomGap();
  await sql.run('INSERT INTO catalog_epochs (epoch, kept_position) VALUES (?, ?)', epoch, kept);
  await sql.run(
    'UPDATE catalog_state SET catalog_position = ?, epoch = ?, last_group_id = ?, id_floor = 0',
    epoch,
    epoch,
    epoch,
  );
  return { epoch, kept_position: kept };
}

/**
 * Says what an epoch means for the operator. Restored files look like a plain restart, so only a position that was
 * `reached` before can prove a loss, and nothing can prove that there was none.
 */
export function epochText({ epoch, kept_position: kept }: NewEpoch, reached: number): string {
  if (kept < reached) {
    return (
      `the catalog has gone back from position ${reached} to ${kept}, so epoch ${epoch} begins: ` +
      `make the changes after position ${kept} again`
    );
  }
  return (
    `the catalog's database was restarted, moved or restored, so epoch ${epoch} begins: ` +
    (reached === 0 ? '' : 'it has every change that this process knows of, and ') +
    `a plain restart needs nothing done. After a restore or failover, check for changes after position ${kept}`
  );
}

/** See `Catalog.hasLost`. */
export async function hasLost(sql: Sql, position: number): Promise<boolean> {
  const [next] = await sql.rows(
    'SELECT kept_position FROM catalog_epochs WHERE epoch > ? ORDER BY epoch LIMIT 1',
    position,
  );
  return next !== undefined && integerOf(next, 'kept_position') < position;
}
