/**
 * Stores the catalog in one SQLite file, plus its `-wal` and `-shm` files (docs/contract/catalog.md §6).
 *
 * Statements run synchronously on the calling thread, so transactions must be short. We wait for other processes with
 * timers, never inside SQLite.
 *
 * Invariants:
 * - A write is on disk before it resolves (`synchronous=FULL`).
 * - A read sees a snapshot that includes every write that resolved before it.
 * - Integers are exact.
 * - If the file is deleted or replaced, all calls fail, because a restart wouldn't find that data.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname } from 'node:path';
import { DatabaseSync, type StatementSync } from 'node:sqlite';
import { pathToFileURL } from 'node:url';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { unlessThrown } from '../../../core/unless-thrown.js';
import type { Database, Sql, SqlRow, SqlValue } from './database.js';
import { type SqliteWitness, sqliteWitness } from './sqlite-witness.js';
import { refuseClosed, withStatements, WriteQueue, type Writer } from './write-queue.js';
import { unavailable } from './database.js';

/** How long to wait for another process to unlock the file. */
const BUSY_MS_MAX = 5_000;

/** How long a transaction keeps accepting more writes. The thread is blocked meanwhile. */
const SHARED_MS_MAX = 5;

/**
 * After a write, the next one waits as long as that write took, up to this limit. Writes that arrive meanwhile share
 * one sync, and other requests get at least half of the thread's time.
 *
 * A sync takes 2 ms, or up to 20 ms on a busy disk, while an acknowledgment's statements take 0.03 ms. With 16
 * concurrent callers, the pause lowers the median event-loop delay from 4 ms to 1 ms.
 */
const REST_MS_MAX = 20;

/** The most prepared statements per connection. The catalog uses fewer than this. */
const PREPARED_MAX = 256;

/** The most read connections. Reads are short, and only overlap at an `await`. */
const READERS_MAX = 8;

/** A checkpoint truncates the write-ahead log to this size. Otherwise the file would never shrink. */
const LOG_BYTES_MAX = 64 * 1024 * 1024;

/**
 * Opens or creates the catalog's file in an existing folder. Throws `catalog_unavailable` on failure. Other processes
 * on this machine may open the same file, but it must not be shared over a network.
 */
export function openSqlite(path: string): Database {
  // With these paths, SQLite would give each connection its own temporary database.
  if (path === '' || path === ':memory:')
    refuse('catalog_unavailable', `catalog.file must be the path of a file, not "${path}".`);
  if (!existsSync(dirname(path)))
    throw unavailable('the folder of its file does not exist; create it or correct catalog.file');
  return new SqliteDatabase(path);
}

class SqliteDatabase implements Database {
  readonly witness: SqliteWitness;
  readonly #path: string;
  readonly #writer: SqliteConnection;
  readonly #queue: WriteQueue;
  readonly #idleReaders: SqliteConnection[] = [];
  readonly #waitingReads: ((reader: SqliteConnection) => void)[] = [];
  /** A connection only for `stamp`, because `PRAGMA data_version` is comparable only within one connection. */
  #watcher: SqliteConnection | undefined;
  #readersOpen = 0;
  #closed = false;

  constructor(path: string) {
    this.#path = path;
    const isNew = !existsSync(path);
    this.#writer = new SqliteConnection(path, 'IMMEDIATE');
    this.witness = sqliteWitness(path, isNew);
    this.#queue = new WriteQueue(this.#writer, SHARED_MS_MAX);
  }

  async read<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    const reader = await this.#takeReader();
    try {
      await reader.begin();
      return await withStatements(reader, work);
    } finally {
      await reader.rollback();
      const next = this.#waitingReads.shift();
      if (next !== undefined) next(reader);
      else if (this.#closed) reader.close();
      else this.#idleReaders.push(reader);
    }
  }

  write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#queue.write(work);
  }

  stamp(): string | undefined {
    if (this.#closed) return undefined;
    try {
      this.#watcher ??= new SqliteConnection(this.#path, 'DEFERRED', this.#writer.file);
      return `${this.#watcher.dataVersion()} ${this.witness.stamp()}`;
    } catch {
      // The caller then runs a transaction, which waits, recreates the witness's files, or reports the error.
      return undefined;
    }
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#queue.close();
    this.#watcher?.close();
    for (const reader of this.#idleReaders.splice(0)) reader.close();
    this.#writer.close();
  }

  #takeReader(): SqliteConnection | Promise<SqliteConnection> {
    if (this.#closed) refuseClosed();
    const idle = this.#idleReaders.pop();
    if (idle !== undefined) return idle;
    if (this.#readersOpen === READERS_MAX) return new Promise((resolve) => this.#waitingReads.push(resolve));
    const reader = new SqliteConnection(this.#path, 'DEFERRED', this.#writer.file);
    this.#readersOpen++;
    return reader;
  }
}

/** One connection with its prepared statements. */
class SqliteConnection implements Writer {
  /** The device and inode of the opened file, to notice if it is replaced. */
  readonly file: string | undefined;
  readonly #path: string;
  readonly #connection: DatabaseSync;
  readonly #mode: 'IMMEDIATE' | 'DEFERRED';
  readonly #prepared = new RecentlyUsed<StatementSync>(PREPARED_MAX, Infinity);
  #beganAt = 0;
  #restsUntil = 0;

  /** If `file` is given, `path` must still be that file. Otherwise a missing file is created. */
  constructor(path: string, mode: 'IMMEDIATE' | 'DEFERRED', file?: string) {
    this.#path = path;
    this.#mode = mode;
    try {
      if (file !== undefined) checkFile(path, file);
      const location = file === undefined ? path : `${pathToFileURL(path).href}?mode=rw`;
      this.#connection = new DatabaseSync(location, { timeout: BUSY_MS_MAX, readBigInts: true });
      this.file = file ?? fileAt(path);
      this.#connection.exec('PRAGMA journal_mode = WAL');
      this.#connection.exec('PRAGMA synchronous = FULL');
      this.#connection.exec('PRAGMA foreign_keys = ON');
      this.#connection.exec(`PRAGMA journal_size_limit = ${LOG_BYTES_MAX}`);
      if (mode === 'DEFERRED') this.#connection.exec('PRAGMA query_only = ON');
      // Waiting inside SQLite would block the thread, so from here on `begin` does the waiting.
      this.#connection.exec('PRAGMA busy_timeout = 0');
    } catch (thrown) {
      throw refusalOf(thrown);
    }
  }

  async begin(): Promise<void> {
    const restMs = this.#restsUntil - PROCESS_CLOCK.nowMs();
    if (restMs >= 1) await new Promise((resolve) => setTimeout(resolve, restMs));
    const endsAt = PROCESS_CLOCK.nowMs() + BUSY_MS_MAX;
    for (let pauseMs = 1; ; pauseMs = Math.min(2 * pauseMs, 20)) {
      try {
        this.#abandon();
        this.#execute(`BEGIN ${this.#mode}`);
        // A deferred transaction takes its snapshot at its first read, so read now.
        if (this.#mode === 'DEFERRED') this.#statement('SELECT 1 FROM sqlite_schema LIMIT 1').all();
        checkFile(this.#path, this.file);
        this.#beganAt = PROCESS_CLOCK.nowMs();
        return;
      } catch (thrown) {
        await this.rollback();
        if (!isBusy(thrown) || PROCESS_CLOCK.nowMs() >= endsAt) throw refusalOf(thrown);
      }
      await new Promise((resolve) => setTimeout(resolve, pauseMs));
    }
  }

  async rows(statement: string, ...values: readonly SqlValue[]): Promise<readonly SqlRow[]> {
    return this.#inTransaction(() => {
      const rows = this.#statement(statement).all(...values.map(toStore)) as Record<string, SqlValue>[];
      for (const row of rows) for (const name in row) row[name] = fromStore(row[name]!);
      return rows;
    });
  }

  async run(statement: string, ...values: readonly SqlValue[]): Promise<number> {
    return this.#inTransaction(() => Number(this.#statement(statement).run(...values.map(toStore)).changes));
  }

  async commit(): Promise<void> {
    this.#inTransaction(() => this.#execute('COMMIT'));
    checkFile(this.#path, this.file);
    const now = PROCESS_CLOCK.nowMs();
    this.#restsUntil = now + Math.min(now - this.#beganAt, REST_MS_MAX);
  }

  async rollback(): Promise<void> {
    // If it fails, the next `begin` retries the rollback and reports the error.
    unlessThrown(() => this.#abandon());
  }

  async mark(): Promise<void> {
    this.#inTransaction(() => this.#execute('SAVEPOINT one'));
  }

  async keep(): Promise<void> {
    this.#inTransaction(() => this.#execute('RELEASE one'));
  }

  async undo(): Promise<void> {
    this.#inTransaction(() => {
      this.#execute('ROLLBACK TO one');
      this.#execute('RELEASE one');
    });
  }

  /** Returns a number that changes with each commit of another connection, in any process. */
  dataVersion(): bigint {
    return (this.#statement('PRAGMA data_version').get() as { data_version: bigint }).data_version;
  }

  close(): void {
    if (this.#connection.isOpen) this.#connection.close();
  }

  /**
   * Runs `work` only if the transaction is still open. After some errors it isn't, and a statement would autocommit.
   */
  #inTransaction<T>(work: () => T): T {
    if (!this.#connection.isTransaction)
      refuse(
        'catalog_unavailable',
        'The catalog could not finish a transaction. Check the free disk space and try again.',
      );
    try {
      return work();
    } catch (thrown) {
      throw refusalOf(thrown);
    }
  }

  /** Rolls back, unless an error such as a full disk has already ended the transaction. */
  #abandon(): void {
    if (this.#connection.isTransaction) this.#execute('ROLLBACK');
  }

  #execute(statement: string): void {
    this.#statement(statement).run();
  }

  #statement(text: string): StatementSync {
    const known = this.#prepared.get(text);
    if (known !== undefined) return known;
    const statement = this.#connection.prepare(text);
    this.#prepared.set(text, statement, 1);
    return statement;
  }
}

/** Returns a file's device and inode, or undefined if it can't be accessed. */
function fileAt(path: string): string | undefined {
  const stats = unlessThrown(() => statSync(path, { bigint: true }));
  return stats && `${stats.dev}:${stats.ino}`;
}

/** Throws `catalog_unavailable` if the file at `path` was deleted or replaced. */
function checkFile(path: string, file: string | undefined): void {
  if (file !== undefined && fileAt(path) === file) return;
  throw unavailable(
    'its file was deleted or replaced while the service was running; put it back, or restart the service',
  );
}

/**
 * The driver would bind a large number as floating point, so integers go as bigint. It would also cut a text at its
 * first NUL, so that "a\0b" found the row of "a". Such a text goes as bytes, which the catalog uses for nothing else.
 */
function toStore(value: SqlValue): SqlValue | Uint8Array {
  if (typeof value === 'string' && value.includes('\0')) return Buffer.from(value);
  return Number.isSafeInteger(value) ? BigInt(value as number) : value;
}

function fromStore(value: SqlValue | Uint8Array): SqlValue {
  if (value instanceof Uint8Array) return Buffer.from(value).toString();
  return typeof value === 'bigint' && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** SQLite's primary result codes (https://sqlite.org/rescode.html). */
const CODES = {
  PERM: 3,
  BUSY: 5,
  LOCKED: 6,
  NOMEM: 7,
  READONLY: 8,
  IOERR: 10,
  CORRUPT: 11,
  FULL: 13,
  CANTOPEN: 14,
  PROTOCOL: 15,
  NOLFS: 22,
  AUTH: 23,
  NOTADB: 26,
};

type CodeName = keyof typeof CODES;

/** The primary result code is the low byte of the extended one, which the driver reports. */
function hasCode(thrown: unknown, names: readonly CodeName[]): boolean {
  return (
    thrown instanceof Error &&
    'errcode' in thrown &&
    names.some((name) => CODES[name] === (Number(thrown.errcode) & 0xff))
  );
}

function isBusy(thrown: unknown): boolean {
  return hasCode(thrown, ['BUSY', 'LOCKED']);
}

/** Error messages by SQLite result code. */
const FAULTS: readonly (readonly [readonly CodeName[], string])[] = [
  [['BUSY', 'LOCKED'], 'another process has locked its file; try again'],
  [['FULL'], 'the disk is full; free some space'],
  [
    ['CANTOPEN', 'PERM', 'READONLY', 'AUTH'],
    'its file cannot be opened for writing; check the permissions of the file and its folder',
  ],
  [['CORRUPT', 'NOTADB'], 'its file is damaged or is not a catalog; check catalog.file, or restore a backup'],
  [['IOERR', 'NOMEM', 'PROTOCOL', 'NOLFS'], 'reading or writing its file failed; check the disk and the free memory'],
];

/** Converts file errors to `catalog_unavailable`. Returns other errors unchanged. */
function refusalOf(thrown: unknown): unknown {
  const fault = FAULTS.find(([names]) => hasCode(thrown, names));
  return fault === undefined ? thrown : unavailable(fault[1]);
}
