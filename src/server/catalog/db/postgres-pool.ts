/** Pools connections to PostgreSQL, with or without TLS as `sslmode` allows, and detects poolers such as PgBouncer. */
import pg from 'pg';
import { POSTGRES_LIMIT_MS_MAX, POSTGRES_LIMITS_MS } from '../../../core/limits/catalog-limits.js';
import type { SqlValue } from './database.js';
import { mayDependOnTls, refusalOf } from './postgres-faults.js';
import type { PostgresPlan, ConnectAttempt } from './postgres-url.js';

const CONNECT_MS_MAX = 5_000;

/** How much longer than `statement_timeout` we wait for an answer, so that the server's own error comes first. */
const ANSWER_MARGIN_MS = 5_000;

/**
 * Silence after which TCP checks that the server still exists. The system's own default is two hours. The pool closes
 * an idle connection after 10 s, but a long statement is silent too, and gateways drop such connections after minutes.
 */
const KEEP_ALIVE_MS = 20_000;

export interface PostgresSession {
  readonly client: pg.PoolClient;
  /** False behind a pooler, where each transaction may run in another process of the server. */
  readonly isDirect: boolean;
  readonly encoding: string;
}

export class PostgresPool {
  readonly #routes: readonly (ConnectAttempt & { readonly pool: pg.Pool })[];
  readonly #warn: (message: string) => void;
  readonly #sessions = new WeakMap<pg.PoolClient, PostgresSession>();
  /** The pool of the route (with TLS, or without) that worked last. */
  #working: pg.Pool | undefined;

  constructor({ routes, limitsMs }: PostgresPlan, max: number, warn: (message: string) => void) {
    this.#routes = routes.map((route) => ({ ...route, pool: openPool(route, max, limitsMs.statement_timeout) }));
    this.#warn = warn;
  }

  /** The caller must release the session's client. */
  async connect(): Promise<PostgresSession> {
    // Keep to the second route only while it has connections. After that, the first gets another chance.
    const second = this.#routes[1]?.pool;
    const isSecondInUse = second !== undefined && second === this.#working && second.totalCount > 0;
    let failure: unknown;
    for (const { pool, warning } of isSecondInUse ? this.#routes.toReversed() : this.#routes) {
      try {
        const client = await pool.connect();
        this.#working = pool;
        if (warning !== undefined) this.#warn(warning);
        return this.#sessions.get(client) ?? (await this.#inspectSession(client));
      } catch (thrown) {
        // Prefer to report the server's own error over a later failure that is only about TLS.
        if (!(failure instanceof pg.DatabaseError) || !mayDependOnTls(thrown)) failure = thrown;
        if (!mayDependOnTls(thrown)) break;
      }
    }
    throw refusalOf(failure);
  }

  async end(): Promise<void> {
    await Promise.all(this.#routes.map(({ pool }) => pool.end()));
  }

  async #inspectSession(client: pg.PoolClient): Promise<PostgresSession> {
    try {
      const { rows } = await client.query<{ pid: number; encoding: string }>(
        `SELECT pg_backend_pid() AS pid, current_setting('server_encoding') AS encoding`,
      );
      const { pid, encoding } = rows[0]!;
      // A pooler makes up the process id that it announces at the start.
      const session = { client, isDirect: 'processID' in client && client.processID === pid, encoding };
      this.#sessions.set(client, session);
      return session;
    } catch (thrown) {
      client.release(true);
      throw thrown;
    }
  }
}

function openPool({ url, tls }: ConnectAttempt, max: number, statementMs: number): pg.Pool {
  const pool = new pg.Pool({
    ...tls,
    connectionString: url,
    max,
    application_name: 'winnow',
    pipeline: true,
    keepAlive: true,
    keepAliveInitialDelayMillis: KEEP_ALIVE_MS,
    connectionTimeoutMillis: CONNECT_MS_MAX,
    query_timeout: Math.min(
      Math.max(statementMs, POSTGRES_LIMITS_MS.statement_timeout) + ANSWER_MARGIN_MS,
      POSTGRES_LIMIT_MS_MAX,
    ),
    types: { getTypeParser: (type: number) => PARSERS[type] ?? ((text: string) => text) },
  });
  // An unhandled error event would end the process. A lost connection fails its next statement or is replaced.
  const ignore = (): void => {};
  pool.on('error', ignore);
  pool.on('connect', (client) => client.on('error', ignore));
  return pool;
}

/** Parsers by type OID. They return booleans and integers in the same form as SQLite. */
const PARSERS: Readonly<Record<number, (text: string) => SqlValue>> = {
  16: (text) => (text === 't' ? 1 : 0),
  20: exactInteger,
  21: Number,
  23: Number,
  // Sums of BIGINT.
  1700: (text) => (/^-?[0-9]+$/.test(text) ? exactInteger(text) : Number(text)),
  701: Number,
};

function exactInteger(text: string): number | bigint {
  const number = Number(text);
  return Number.isSafeInteger(number) ? number : BigInt(text);
}
