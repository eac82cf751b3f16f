/**
 * Stores the catalog in PostgreSQL, so that several replicas can share it (docs/contract/catalog.md §6).
 *
 * Invariants:
 * - Every writer first takes the same advisory lock, so writers run one at a time and see all earlier commits.
 * - A commit is on disk when it returns, regardless of the server's default.
 * - Every wait has a timeout.
 * - Behind a pooler, nothing outlives a transaction: no setting, lock or prepared statement.
 * - Messages never repeat the URL, which may contain a password.
 *
 * A commit that gets no answer may still have succeeded. Callers retry with the same operation id.
 */
import type pg from 'pg';
import { Refusal, refuse } from '../../../core/error-codes.js';
import type { Database, Sql, SqlRow, SqlValue, Witness } from './database.js';
import { refusalOf } from './postgres-faults.js';
import { PostgresPool, type PostgresSession } from './postgres-pool.js';
import { type FollowTls, planPostgres, type PostgresPlan } from './postgres-url.js';
import { textOf } from '../rows.js';
import { refuseClosed, withStatements, WriteQueue, type Writer } from './write-queue.js';
import { unavailable } from './database.js';

/** Read connections per process, plus one for writing. All replicas share the server's limit (100 by default). */
const READERS_MAX = 7;

/** The most reads in one transaction. PostgreSQL answers so many in some tens of milliseconds. */
const SHARED_READS_MAX = 128;

/** How long a transaction keeps accepting more writes. It blocks other replicas meanwhile, but not this thread. */
const SHARED_MS_MAX = 20;

/** How long a migration waits for a lock. All replicas' reads queue behind it meanwhile, and ours take a few ms. */
const SCHEMA_LOCK_MS_MAX = 250;

/** The most prepared statements. The catalog uses fewer than this. */
const PREPARED_MAX = 256;

/** An arbitrary advisory lock id that other programs are unlikely to use. */
const WRITER_LOCK = '8243124417193746123';

/** Takes the lock before any read. With READ COMMITTED, later statements then see every earlier writer's changes. */
const beginWrite = (limits: string): string => `BEGIN ISOLATION LEVEL READ COMMITTED; ${limits};
  SET LOCAL client_min_messages = warning;
  SELECT set_config('synchronous_commit', 'on', true) WHERE current_setting('synchronous_commit') = 'off';
  SELECT pg_advisory_xact_lock(${WRITER_LOCK}), current_setting('synchronous_standby_names') AS standbys`;

const beginRead = (limits: string): string => `BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY; ${limits}`;

/**
 * A commit waits for the standbys only if it wrote something. Without this, a retry that finds the outcome of an
 * unconfirmed commit would answer "applied" at once.
 */
const WRITE_SOMETHING = 'UPDATE catalog_schema SET version = version WHERE txid_current_if_assigned() IS NULL';

/**
 * Identifies this copy of the catalog (`Witness.home`). A promoted standby and a server with restored files have
 * another start time. A restored dump or a copied database has other object ids. The timeline id would stay the same
 * over a plain restart, which would avoid a needless epoch (`../epochs.ts`), but it doesn't reveal restored files.
 */
const SELECT_HOME = `SELECT concat_ws(' ', extract(epoch FROM pg_postmaster_start_time()), oid,
  'catalog_state'::regclass::oid) AS home FROM pg_database WHERE datname = current_database()`;

/**
 * Opens a catalog at `postgres://USER:PASSWORD@HOST:PORT/DATABASE`. It connects when it is first used. `warn` is told
 * once if a connection to another machine is unprotected.
 */
export function openPostgres(url: string, warn?: (message: string) => void, followTls?: FollowTls): Database {
  const warned = new Set<string>();
  return new PostgresDatabase(planPostgres(url, process.env, followTls), (message) => {
    if (!warned.has(message)) warn?.(message);
    warned.add(message);
  });
}

/** A transaction that only reads. */
interface Snapshot {
  readonly connection: Promise<PostgresConnection>;
  /** The number of unfinished reads in this transaction. */
  reads: number;
  isShared: boolean;
}

class PostgresDatabase implements Database {
  readonly witness: Witness = { home: async (sql) => textOf((await sql.rows(SELECT_HOME))[0]!, 'home') };
  readonly #readers: PostgresPool;
  readonly #writers: PostgresPool;
  readonly #beginRead: string;
  readonly #queue: WriteQueue;
  readonly #names = new StatementNames();
  /** How many read transactions have a connection or wait for one. */
  #snapshots = 0;
  /** The newest read transaction that waits because all connections are taken. */
  #queued: Snapshot | undefined;
  #closed: Promise<unknown> | undefined;

  constructor(plan: PostgresPlan, warn: (message: string) => void) {
    const limits = Object.entries(plan.limitsMs)
      .map(([name, ms]) => `SET LOCAL ${name} = ${ms}`)
      .join('; ');
    this.#readers = new PostgresPool(plan, READERS_MAX, warn);
    this.#writers = new PostgresPool(plan, 1, warn);
    this.#beginRead = beginRead(limits);
    this.#queue = new WriteQueue(new PostgresWriter(this.#writers, this.#names, beginWrite(limits)), SHARED_MS_MAX);
  }

  /**
   * Reads that have to wait for a connection share one transaction, and so its round trips. No read joins a transaction
   * that has begun, because its snapshot could miss a commit that the caller knows of.
   */
  async read<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    if (this.#closed !== undefined) refuseClosed();
    if (this.#snapshots < READERS_MAX) return this.#readIn(this.#newSnapshot(), work);
    if (this.#queued === undefined || this.#queued.reads === SHARED_READS_MAX) this.#queued = this.#newSnapshot();
    return this.#readIn(this.#queued, work);
  }

  write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#queue.write(work);
  }

  /** Every transaction reads `catalog_schema` first. So none can hold another table meanwhile, and cause a deadlock. */
  async lockSchema(sql: Sql): Promise<void> {
    await sql.run(`SET LOCAL lock_timeout = ${SCHEMA_LOCK_MS_MAX}`);
    await sql.run('LOCK TABLE catalog_schema');
  }

  async close(): Promise<void> {
    this.#closed ??= this.#queue.close().then(() => Promise.all([this.#readers.end(), this.#writers.end()]));
    await this.#closed;
  }

  #newSnapshot(): Snapshot {
    const begin = async (): Promise<PostgresConnection> => {
      const session = await this.#readers.connect().finally(() => {
        if (this.#queued === snapshot) this.#queued = undefined;
      });
      const connection = new PostgresConnection(session, this.#names);
      connection.send(this.#beginRead);
      return connection;
    };
    const snapshot: Snapshot = { connection: begin(), reads: 0, isShared: false };
    this.#snapshots += 1;
    return snapshot;
  }

  async #readIn<T>(snapshot: Snapshot, work: (sql: Sql) => Promise<T>): Promise<T> {
    snapshot.isShared = ++snapshot.reads > 1;
    let connection: PostgresConnection | undefined;
    try {
      connection = await snapshot.connection;
      return await withStatements(connection, work);
    } catch (thrown) {
      if (!snapshot.isShared || connection?.hasBadStatement !== true) throw thrown;
    } finally {
      // Nobody has to wait for the end of a transaction that only read.
      if (--snapshot.reads === 0) void Promise.resolve(connection?.end()).then(() => (this.#snapshots -= 1));
    }
    // The bad statement may have been another read's.
    return this.#readIn(this.#newSnapshot(), work);
  }
}

/** A connection for the duration of one transaction. Statements are pipelined and answered in order. */
class PostgresConnection implements Sql {
  /** True once a statement has failed for its text or values. All later ones fail too. */
  hasBadStatement = false;
  readonly #client: pg.PoolClient;
  readonly #names: StatementNames;
  readonly #isDirect: boolean;
  /** The first error from `send`. */
  #failure: unknown;
  #isBroken = false;

  constructor({ client, isDirect }: PostgresSession, names: StatementNames) {
    this.#client = client;
    this.#isDirect = isDirect;
    this.#names = names;
  }

  async rows(statement: string, ...values: readonly SqlValue[]): Promise<readonly SqlRow[]> {
    return (await this.#query(statement, values)).rows as SqlRow[];
  }

  async run(statement: string, ...values: readonly SqlValue[]): Promise<number> {
    return (await this.#query(statement, values)).rowCount ?? 0;
  }

  /** Runs statements without parameters as they are, and returns the result of the last. */
  async execute(statement: string): Promise<pg.QueryResult> {
    try {
      return [await this.#client.query(statement)].flat().at(-1)!;
    } catch (thrown) {
      throw this.#refusalOf(thrown);
    }
  }

  /** Like `execute`, but doesn't wait. If the statement fails, all later ones fail too. */
  send(statement: string): void {
    this.execute(statement).catch((thrown: unknown) => {
      this.#failure ??= thrown;
    });
  }

  async commit(): Promise<void> {
    // If the wait for a standby is cancelled, COMMIT succeeds with only a warning. A failover may then lose the change.
    let hasWarned = false;
    const onNotice = (): void => void (hasWarned = true);
    this.#client.on('notice', onNotice);
    const { command } = await this.execute('COMMIT').finally(() => this.#client.off('notice', onNotice));
    // If a statement failed, PostgreSQL answers COMMIT with the tag ROLLBACK instead of an error.
    if (command !== 'COMMIT') throw this.#failure ?? unavailable('a transaction could not be finished');
    if (hasWarned) {
      throw unavailable(
        'PostgreSQL committed with a warning, so the change may not last; check its standbys and try again',
      );
    }
  }

  /** Rolls back any open transaction and returns the connection to the pool, or closes a broken one. Never throws. */
  async end(isOver = false): Promise<void> {
    if (!isOver && !this.#isBroken) await this.execute('ROLLBACK').catch(() => (this.#isBroken = true));
    this.#client.release(this.#isBroken);
  }

  async #query(statement: string, values: readonly SqlValue[]): Promise<pg.QueryResult> {
    try {
      const named = this.#names.find(statement);
      return await this.#client.query({ ...(this.#isDirect ? named : { text: named.text }), values: [...values] });
    } catch (thrown) {
      throw this.#refusalOf(this.#failure ?? thrown);
    }
  }

  #refusalOf(thrown: unknown): unknown {
    const refusal = refusalOf(thrown);
    this.#isBroken ||= refusal instanceof Refusal;
    this.hasBadStatement ||= !(refusal instanceof Refusal);
    return refusal;
  }
}

class PostgresWriter implements Writer {
  readonly #pool: PostgresPool;
  readonly #names: StatementNames;
  readonly #begin: string;
  #connection: PostgresConnection | undefined;
  #hasStandbys = false;

  constructor(pool: PostgresPool, names: StatementNames, begin: string) {
    this.#pool = pool;
    this.#names = names;
    this.#begin = begin;
  }

  async begin(): Promise<void> {
    const session = await this.#pool.connect();
    this.#connection = new PostgresConnection(session, this.#names);
    try {
      checkEncoding(session.encoding);
      const { rows } = await this.#connection.execute(this.#begin);
      this.#hasStandbys = textOf(rows[0] as SqlRow, 'standbys') !== '';
    } catch (thrown) {
      await this.rollback();
      throw thrown;
    }
  }

  rows(statement: string, ...values: readonly SqlValue[]): Promise<readonly SqlRow[]> {
    return this.#connection!.rows(statement, ...values);
  }

  run(statement: string, ...values: readonly SqlValue[]): Promise<number> {
    return this.#connection!.run(statement, ...values);
  }

  async commit(): Promise<void> {
    if (this.#hasStandbys) this.#connection!.send(WRITE_SOMETHING);
    await this.#connection!.commit();
    await this.#end(true);
  }

  rollback(): Promise<void> {
    return this.#end(false);
  }

  async mark(): Promise<void> {
    this.#connection!.send('SAVEPOINT one');
  }

  async keep(): Promise<void> {
    this.#connection!.send('RELEASE one');
  }

  async undo(): Promise<void> {
    await this.#connection!.execute('ROLLBACK TO one; RELEASE one');
  }

  async #end(isOver: boolean): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    await connection?.end(isOver);
  }
}

/** Only writers check this, so that a catalog in another encoding can still be backed up. Start-up always writes. */
function checkEncoding(encoding: string): void {
  if (encoding === 'UTF8') return;
  refuse(
    'catalog_unavailable',
    `The catalog's database has the encoding ${encoding}, but it needs UTF8. Create one with "createdb -E UTF8 -T ` +
      'template0". To move a catalog there, use "winnow catalog backup" and "winnow catalog restore".',
    { retryable: false },
  );
}

/** Translates statements for PostgreSQL and names them, so that the server keeps them prepared. */
class StatementNames {
  readonly #known = new Map<string, { readonly text: string; readonly name: string }>();

  find(statement: string): { readonly text: string; readonly name?: string } {
    const known = this.#known.get(statement);
    if (known !== undefined) return known;
    const text = translate(statement);
    // Connections never forget a name, so entries can't be evicted and their names reused.
    if (this.#known.size === PREPARED_MAX || /^\s*(CREATE|ALTER|DROP)/i.test(statement)) return { text };
    const named = { text, name: `winnow_${this.#known.size}` };
    this.#known.set(statement, named);
    return named;
  }
}

/** Turns `?` outside string literals into `$1`, `$2` and so on. Makes text columns compare by bytes, as in SQLite. */
function translate(statement: string): string {
  let count = 0;
  const numbered = statement.replaceAll(/'[^']*'|\?/g, (found) => (found === '?' ? `$${++count}` : found));
  return /^\s*(CREATE|ALTER) TABLE/i.test(statement) ? numbered.replaceAll(/\bTEXT\b/g, 'TEXT COLLATE "C"') : numbered;
}
