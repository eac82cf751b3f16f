/**
 * Runs the writes to either database in order, one transaction at a time. Writes that are queued together share a
 * transaction, each in its own savepoint, so that one sync to disk covers many acknowledgments.
 *
 * Invariants:
 * - Each write is atomic, whatever happens to the others in its transaction.
 * - No write is answered, even with a refusal, until the data that it read is durable.
 * - A failed statement fails its write even if the caller catches the error. Otherwise PostgreSQL would silently roll
 *   the write back, and SQLite would silently keep half of it.
 */
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import type { Sql, SqlRow, SqlValue } from './database.js';

/** A database's only write connection. Its errors reach callers unchanged. */
export interface Writer extends Sql {
  /** Opens a transaction that locks out all other writers. */
  begin(): Promise<void>;
  /** Durable once it resolves. */
  commit(): Promise<void>;
  /** Rolls back the transaction if it is still open. Never throws. */
  rollback(): Promise<void>;
  /** Opens a savepoint. `keep` releases it, and `undo` rolls back to it. */
  mark(): Promise<void>;
  keep(): Promise<void>;
  undo(): Promise<void>;
}

/** The most writes in one transaction. Larger batches would gain almost nothing. */
const SHARED_WRITES_MAX = 256;

/** The most queued writes. This is a few seconds of work on a slow disk. */
const WAITING_MAX = 10_000;

interface Waiting {
  readonly work: (sql: Sql) => Promise<unknown>;
  readonly resolve: (value: unknown) => void;
  readonly reject: (reason: unknown) => void;
}

/** Runs writes one after another over the one writer of a store. */
export class WriteQueue {
  readonly #writer: Writer;
  readonly #sharedMsMax: number;
  readonly #waiting: Waiting[] = [];
  #closed = false;
  /** Resolves when the queue is empty. Undefined while the queue is idle. */
  #draining: Promise<void> | undefined;

  /** A transaction accepts more writes for up to `sharedMsMax`. */
  constructor(writer: Writer, sharedMsMax: number) {
    this.#writer = writer;
    this.#sharedMsMax = sharedMsMax;
  }

  /** Resolves with the result of `work` once it is durable. Throws `catalog_unavailable` if the queue is full. */
  write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return new Promise<T>((resolve, reject) => {
      if (this.#closed) refuseClosed();
      if (this.#waiting.length >= WAITING_MAX) {
        refuse('catalog_unavailable', 'Too many catalog changes are waiting to be written. Try again shortly.', {
          limit: WAITING_MAX,
        });
      }
      this.#waiting.push({ work, resolve: resolve as (value: unknown) => void, reject });
      this.#draining ??= this.#drain();
    });
  }

  /** Finishes the queued writes and refuses new ones. */
  async close(): Promise<void> {
    this.#closed = true;
    await this.#draining;
  }

  async #drain(): Promise<void> {
    // Yield before each transaction, so that writes can accumulate and other requests get a turn.
    do {
      await new Promise((resolve) => setImmediate(resolve));
      await this.#transaction();
    } while (this.#waiting.length > 0);
    this.#draining = undefined;
  }

  async #transaction(): Promise<void> {
    try {
      await this.#writer.begin();
    } catch (thrown) {
      // Fail all queued writes. Each would otherwise wait just as long for the same error.
      for (const { reject } of this.#waiting.splice(0)) reject(thrown);
      return;
    }
    if (this.#waiting.length === 1) await this.#alone(this.#waiting.shift()!);
    else await this.#shared();
  }

  async #alone({ work, resolve, reject }: Waiting): Promise<void> {
    try {
      const value = await withStatements(this.#writer, work);
      await this.#writer.commit();
      resolve(value);
    } catch (thrown) {
      await this.#writer.rollback();
      reject(thrown);
    }
  }

  async #shared(): Promise<void> {
    const endsAt = PROCESS_CLOCK.nowMs() + this.#sharedMsMax;
    const taken: Waiting[] = [];
    let answers: (() => void)[] = [];
    try {
      do {
        const next = this.#waiting[taken.length]!;
        taken.push(next);
        answers.push(await this.#step(next));
      } while (taken.length < Math.min(SHARED_WRITES_MAX, this.#waiting.length) && PROCESS_CLOCK.nowMs() < endsAt);
      await this.#writer.commit();
    } catch (thrown) {
      await this.#writer.rollback();
      answers = taken.map(
        ({ reject }) =>
          () =>
            reject(thrown),
      );
    }
    this.#waiting.splice(0, taken.length);
    for (const answer of answers) answer();
  }

  /** Runs one write of a batch. Returns a function that settles its promise, to be called after the commit. */
  async #step({ work, resolve, reject }: Waiting): Promise<() => void> {
    await this.#writer.mark();
    try {
      const value = await withStatements(this.#writer, work);
      await this.#writer.keep();
      return () => resolve(value);
    } catch (thrown) {
      await this.#writer.undo();
      return () => reject(thrown);
    }
  }
}

/** Runs `work` with a `Sql` that stops accepting statements after the first failure, or once `work` has ended. */
export async function withStatements<T>(sql: Sql, work: (sql: Sql) => Promise<T>): Promise<T> {
  const statements = new Statements(sql);
  try {
    const value = await work(statements);
    statements.confirm();
    return value;
  } finally {
    statements.end();
  }
}

class Statements implements Sql {
  readonly #sql: Sql;
  #failure: { readonly thrown: unknown } | undefined;
  #hasEnded = false;

  constructor(sql: Sql) {
    this.#sql = sql;
  }

  rows(statement: string, ...values: readonly SqlValue[]): Promise<readonly SqlRow[]> {
    return this.#guarded(() => this.#sql.rows(statement, ...values));
  }

  run(statement: string, ...values: readonly SqlValue[]): Promise<number> {
    return this.#guarded(() => this.#sql.run(statement, ...values));
  }

  /** Rethrows the first statement error, if any. */
  confirm(): void {
    if (this.#failure !== undefined) throw this.#failure.thrown;
    if (this.#hasEnded) throw new Error('A statement came after the end of its transaction.');
  }

  end(): void {
    this.#hasEnded = true;
  }

  async #guarded<T>(statement: () => Promise<T>): Promise<T> {
    this.confirm();
    try {
      return await statement();
    } catch (thrown) {
      this.#failure ??= { thrown };
      throw thrown;
    }
  }
}

/** Throws the error for a closed database. */
export function refuseClosed(): never {
  refuse('catalog_unavailable', 'The catalog is closed.');
}
