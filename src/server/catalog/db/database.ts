/**
 * The common interface of the catalog's two databases: an embedded SQLite file, and PostgreSQL for several replicas
 * (docs/contract/catalog.md §6). Statements are written once, in SQL that both accept, with `?` for parameters.
 *
 * Invariant: only one `write` runs at a time across all processes. It is atomic, and durable before it resolves.
 */
import { Refusal } from '../../../core/error-codes.js';

export type SqlValue = string | number | bigint | null;

export type SqlRow = Readonly<Record<string, SqlValue>>;

/**
 * Runs statements in one transaction. Integers are returned as numbers if they are safe, otherwise as `bigint`. A
 * failed statement fails the whole transaction even if you catch its error, so check first or use `ON CONFLICT`.
 */
export interface Sql {
  rows(statement: string, ...values: readonly SqlValue[]): Promise<readonly SqlRow[]>;
  /** Returns how many rows were changed. */
  run(statement: string, ...values: readonly SqlValue[]): Promise<number>;
}

/** State outside the catalog's tables, which a restore doesn't reset. It detects restores (`catalog/epochs.ts`). */
export interface Witness {
  /** Returns an id of this physical copy of the catalog. It is the same for all processes that use this copy. */
  home(sql: Sql): Promise<string>;
  /** Stores the highest catalog position, for a database that can be replaced without a change of `home`. */
  readonly marks?: { highest(): number; add(position: number): void };
}

/** `work` must await only its own statements, because other work waits for it and may share its transaction. */
export interface Database {
  readonly witness: Witness;
  /** Runs `work` on a consistent, read-only snapshot. If it fails in a snapshot that it shared, it may run again. */
  read<T>(work: (sql: Sql) => Promise<T>): Promise<T>;
  /** Runs `work` atomically. If it throws, its changes are rolled back and the error is rethrown. */
  write<T>(work: (sql: Sql) => Promise<T>): Promise<T>;
  /**
   * A change token that is much cheaper than a read, if the database has one. It stays the same only while no process
   * has committed, and neither the database nor its `Witness.home` was touched. Returns undefined if in doubt.
   */
  stamp?(): string | undefined;
  /** For a database where DDL blocks readers. Waits briefly for running readers, and throws if one doesn't finish. */
  lockSchema?(sql: Sql): Promise<void>;
  close(): Promise<void>;
}

export function unavailable(why: string): Refusal {
  return new Refusal({ code: 'catalog_unavailable', detail: `The catalog is not available: ${why}.` });
}
