/**
 * Reads the TLS settings and time limits of `catalog.url` (docs/contract/catalog.md §6 "PostgreSQL"). The driver reads
 * the rest.
 *
 * These two can't be left to the driver. It never tries both with and without TLS, as `allow` and `prefer` require. And
 * it sends time limits as start-up parameters, which PgBouncer refuses or drops.
 */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ConnectionOptions, SecureContextOptions } from 'node:tls';
import pg from 'pg';
import { POSTGRES_LIMITS_MS, POSTGRES_LIMIT_MS_MAX } from '../../../core/limits/catalog-limits.js';
import { refuse } from '../../../core/error-codes.js';
import { isLoopback } from '../../../core/loopback.js';
import { unlessThrown } from '../../../core/unless-thrown.js';

/** One way to connect. */
export interface ConnectAttempt {
  /** For the driver. */
  readonly url: string;
  /** The driver's options for TLS, if the URL has none. */
  readonly tls?: Pick<pg.PoolConfig, 'ssl' | 'sslnegotiation'>;
  /** The warning to log if this attempt succeeds. */
  readonly warning: string | undefined;
}

export interface PostgresPlan {
  /** In the order in which to try them. */
  readonly routes: readonly ConnectAttempt[];
  readonly limitsMs: Readonly<Record<keyof typeof POSTGRES_LIMITS_MS, number>>;
}

/** Watches TLS files and keeps their last valid contents. Without it, the driver reads them for each connection. */
export type FollowTls = (paths: Partial<Record<'ca' | 'cert' | 'key', string>>) => {
  readonly value: SecureContextOptions;
};

type Environment = Readonly<Record<string, string | undefined>>;

/** The driver's modes to try for each `sslmode`. Its `require` checks the certificate only against `sslrootcert`. */
const MODES = new Map([
  ['disable', ['disable']],
  ['allow', ['disable', 'require']],
  ['prefer', ['require', 'disable']],
  ['require', ['require']],
  ['verify-ca', ['verify-ca']],
  ['verify-full', ['verify-full']],
  // The driver's own name for TLS without any check.
  ['no-verify', ['require']],
]);

/** The parameters that name files, and their defaults in `~/.postgresql`. */
const FILES = { sslrootcert: 'root.crt', sslcert: 'postgresql.crt', sslkey: 'postgresql.key' };

const USES: Readonly<Record<string, string>> = { sslrootcert: 'ca', sslcert: 'cert', sslkey: 'key' };

const READ_HERE = new Set(['ssl', 'sslmode', 'uselibpqcompat', ...Object.keys({ ...FILES, ...POSTGRES_LIMITS_MS })]);

/** Throws `catalog_unavailable` if the URL is invalid. Connects to nothing. */
export function planPostgres(url: string, env: Environment = process.env, follow?: FollowTls): PostgresPlan {
  const [, address, query = ''] = /^(postgres(?:ql)?:\/\/[^?#]*)(?:\?([^#]*))?/.exec(url) ?? [];
  if (address === undefined) refuseUrl('must start with postgres://');
  const given = new Map(new URLSearchParams(query));
  const others = query.split('&').filter((pair) => pair !== '' && !READ_HERE.has(pair.split('=')[0]!));
  const urlWith = (mode: string, files: ReadonlyMap<string, string> = new Map()): string => {
    const paths = [...files].map(([name, path]) => `${name}=${encodeURIComponent(path).replaceAll('%2F', '/')}`);
    return `${address}?${[...others, ...paths, 'uselibpqcompat=true', `sslmode=${mode}`].join('&')}`;
  };
  const host = hostOf(urlWith('require'));
  const wanted = sslModeOf(given, env);
  const modes =
    MODES.get(wanted) ?? refuseUrl('needs an sslmode of disable, allow, prefer, require, verify-ca or verify-full');
  const limitsMs = limitsOf(given);
  // PostgreSQL has no TLS on a Unix socket.
  if (host.startsWith('/')) return { routes: [{ url: urlWith('disable'), warning: undefined }], limitsMs };

  const warn = (what: string): string | undefined =>
    isLoopback(host) ? undefined : `the connection to PostgreSQL ${what}: set sslmode=verify-full in catalog.url`;
  const withTls = (mode: string, files: ReadonlyMap<string, string>): Omit<ConnectAttempt, 'warning'> => {
    if (follow === undefined || files.size === 0) return { url: urlWith(mode, files) };
    const followed = follow(Object.fromEntries([...files].map(([name, path]) => [USES[name], path])));
    const sslnegotiation = given.get('sslnegotiation') as pg.PoolConfig['sslnegotiation'];
    // Any TLS parameter in the URL would make the driver ignore the `ssl` options.
    const rest = others.filter((pair) => !pair.startsWith('sslnegotiation='));
    const ssl = sslOptions(mode, files.has('sslrootcert'), followed);
    return { url: `${address}?${rest.join('&')}`, tls: { ssl, sslnegotiation } };
  };
  const routes = modes.map((mode): ConnectAttempt => {
    if (mode === 'disable') return { url: urlWith(mode), warning: warn('is in clear text') };
    const files = findTlsFiles(given, env, wanted);
    if (files.has('sslrootcert')) return { ...withTls(mode, files), warning: undefined };
    if (mode === 'require') return { ...withTls(mode, files), warning: warn('accepts any certificate') };
    // Anybody can get a certificate from a public authority, so it proves nothing without the host's name.
    return { ...withTls('verify-full', files), warning: undefined };
  });
  return { routes, limitsMs };
}

/** Checks what the driver would check in this mode. The driver reads the members anew for each connection. */
function sslOptions(mode: string, hasRoot: boolean, files: ReturnType<FollowTls>): ConnectionOptions {
  const checks = hasRoot ? { checkServerIdentity: () => undefined } : { rejectUnauthorized: false };
  return {
    ...(mode !== 'verify-full' && checks),
    get ca() {
      return files.value.ca;
    },
    get cert() {
      return files.value.cert;
    },
    get key() {
      return files.value.key;
    },
  };
}

function sslModeOf(given: ReadonlyMap<string, string>, env: Environment): string {
  const mode = given.get('sslmode');
  if (mode !== undefined) return mode;
  // A URL that asks for TLS in one of the driver's ways must not fall back to clear text.
  if (Object.keys(FILES).some((name) => given.has(name)) || given.get('sslnegotiation') === 'direct')
    return 'verify-full';
  const ssl = given.get('ssl');
  if (ssl === '0' || ssl === 'false') return 'disable';
  if (ssl !== undefined) return ssl === 'no-verify' ? ssl : 'verify-full';
  return env['PGSSLMODE'] || (env['PGSSLROOTCERT'] === 'system' ? 'verify-full' : 'prefer');
}

/** Finds each file in the URL, the environment or `~/.postgresql`. */
function findTlsFiles(given: ReadonlyMap<string, string>, env: Environment, mode: string): ReadonlyMap<string, string> {
  const files = new Map<string, string>();
  for (const [name, usualName] of Object.entries(FILES)) {
    const path = given.get(name) || env[`PG${name.toUpperCase()}`];
    if (name === 'sslrootcert' && path === 'system') {
      if (mode !== 'verify-full') refuseUrl('needs sslmode=verify-full with sslrootcert=system');
    } else if (path) {
      if (!existsSync(path)) refuseUrl(`needs the file ${path} as its ${name}, but there is none`);
      files.set(name, path);
    } else if (env['HOME']) {
      const usual = join(env['HOME'], '.postgresql', usualName);
      if (existsSync(usual)) files.set(name, usual);
    }
  }
  if (mode === 'no-verify') files.delete('sslrootcert');
  return files;
}

function limitsOf(given: ReadonlyMap<string, string>): PostgresPlan['limitsMs'] {
  const limits = Object.entries(POSTGRES_LIMITS_MS).map(([name, usual]) => {
    const text = given.get(name) ?? String(usual);
    if (!/^[0-9]+$/.test(text) || Number(text) > POSTGRES_LIMIT_MS_MAX) {
      refuseUrl(`needs ${name} in milliseconds, from 0 to ${POSTGRES_LIMIT_MS_MAX}`);
    }
    return [name, Number(text)];
  });
  return Object.fromEntries(limits) as PostgresPlan['limitsMs'];
}

function hostOf(connectionString: string): string {
  const host = unlessThrown(() => new pg.Client({ connectionString }).host);
  return host ?? refuseUrl('is not a valid URL. Percent-encode special characters in its password');
}

function refuseUrl(what: string): never {
  refuse('catalog_unavailable', `catalog.url ${what}.`);
}
