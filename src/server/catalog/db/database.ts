/**
 * The common interface of the catalog's two databases: an embedded SQLite file, and PostgreSQL for several replicas
 * (docs/contract/catalog.md §6). Statements are written once, in SQL that both accept, with `?` for parameters.
 *
 * Invariant: only one `write` runs at a time across all processes. It is atomic, and durable before it resolves.
 */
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

/** What a database knows about the catalog outside its tables, where a restore doesn't put it back (`catalog/epochs.ts`). */
export interface Witness {
  /** Returns a text that is the same for all processes, and differs for a copy of the catalog. */
  home(sql: Sql): Promise<string>;
  /** Keeps the highest position, for a database that can be replaced without getting another home. */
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
   * For a database that can tell this much faster than it can read. Returns the same text only as long as no process has
   * committed, and neither the database nor its home was touched. Returns undefined if in doubt.
   */
  stamp?(): string | undefined;
  /** For a database whose changes of tables block readers. Waits briefly for those that run, and throws if one goes on. */
  lockSchema?(sql: Sql): Promise<void>;
  close(): Promise<void>;
}
