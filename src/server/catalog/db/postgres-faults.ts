/** Turns the errors of PostgreSQL and its driver into refusals. They never repeat the URL, which may have a password. */
import pg from 'pg';
import { Refusal } from '../../../core/error-codes.js';
import { type TlsAdvice, tlsTrouble } from '../../../core/tls/diagnosis.js';
import { unavailable } from './database.js';

/** Error messages by SQLSTATE. */
const FAULTS: readonly (readonly [RegExp, string])[] = [
  [/^55P03/, 'another replica has kept the write lock for too long; try again'],
  [/^57014/, 'a statement took too long; try again'],
  [/^(28|42501)/, 'PostgreSQL refuses the user; check the credentials and sslmode in catalog.url, and the privileges'],
  [/^3D000/, 'PostgreSQL has no such database; create it or correct catalog.url'],
  [/^25006/, 'the PostgreSQL server is read-only; connect to the primary'],
  [/^53/, 'PostgreSQL has run out of disk space, memory or connections'],
  [/^25P03/, 'this replica paused for too long inside a transaction; try again'],
  [/^08P01/, 'PostgreSQL or its pooler refuses the connection; check catalog.url, its sslmode and their logs'],
  [/^X/, 'PostgreSQL does not answer; check that it is running at the address in catalog.url'],
];

const TLS_ADVICE: TlsAdvice = {
  trust: "Set sslrootcert in catalog.url to a PEM file with its issuer's certificate",
  identify: 'Set sslcert and sslkey in catalog.url',
  plain: 'change sslmode in catalog.url',
};

/** Errors caused by our statements or data. All others come from the server or the network. */
const OURS = /^(22|23|42(?!501))/;

export function refusalOf(thrown: unknown): unknown {
  if (thrown instanceof Refusal) return thrown;
  if (lacksTls(thrown)) return unavailable('PostgreSQL offers no TLS; turn it on, or change sslmode in catalog.url');
  const trouble = tlsTrouble(thrown, TLS_ADVICE);
  if (trouble !== undefined) return unavailable(`TLS to PostgreSQL failed, as the server ${trouble.text}`);
  if (codeOf(thrown).startsWith('ERR_OSSL_'))
    return unavailable(`sslcert and sslkey in catalog.url must be a pair of PEM files (${codeOf(thrown)})`);
  const state = thrown instanceof pg.DatabaseError ? (thrown.code ?? '') : 'X';
  if (OURS.test(state)) return thrown;
  return unavailable(
    FAULTS.find(([code]) => code.test(state))?.[1] ?? `PostgreSQL failed with SQLSTATE ${state}; check its log`,
  );
}

/** True if a connection that failed like this may work with TLS switched on or off. A bad certificate is final. */
export function mayDependOnTls(thrown: unknown): boolean {
  // 28000 comes from pg_hba.conf, and 08P01 from PgBouncer.
  return lacksTls(thrown) || /^(28000|08P01|ERR_SSL_)/.test(codeOf(thrown));
}

/** The driver gives this error no code. */
function lacksTls(thrown: unknown): boolean {
  return thrown instanceof Error && thrown.message.includes('does not support SSL');
}

function codeOf(thrown: unknown): string {
  return thrown instanceof Error && 'code' in thrown ? String(thrown.code) : '';
}
