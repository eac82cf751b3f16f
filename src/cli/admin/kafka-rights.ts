/**
 * The part of `winnow kafka check` that tries the credentials in `kafka.logins_file`.
 *
 * Invariant: a login goes only to the addresses in `kafka.broker`.
 */
import type { SecureContextOptions } from 'node:tls';
import { type BrokerAddress, type BrokerSettings, destinationOf } from '../../config/broker-url.js';
import { entryLine, type LoginTable, type MappedLogin, readLoginsFile } from '../../config/logins-file.js';
import { readTlsFiles } from '../../config/tls-files.js';
import type { Destination } from '../../core/destination.js';
import { Refusal } from '../../core/error-codes.js';
import { BrokerConnection, MAPPED_ADVICE } from '../../connectors/kafka/client/connection.js';
import { CLUSTER_METADATA } from '../../connectors/kafka/client/requests.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import { someOf } from '../../views/topics/acl-rules.js';
import type { KafkaFindings } from './kafka-report.js';

/** Logins tried in parallel. A broker delays each failed one by 100 ms, and SCRAM costs it a few ms of CPU time. */
const LOGINS_AT_ONCE = 8;

/** Tries each login in the file at `address`: an address in `kafka.broker` that accepted Winnow's own login, if any. */
export async function checkLogins(
  settings: { readonly logins_file: string; readonly broker: BrokerSettings },
  address: BrokerAddress | undefined,
  findings: KafkaFindings,
): Promise<void> {
  let table: LoginTable;
  try {
    table = readLoginsFile(settings);
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
    return void findings.problem('login_refused', thrown.problem.detail);
  }
  if (table.size === 0)
    return void findings.warn('logins_not_checked', 'kafka.logins_file lists no subject, so every client is refused.');
  for (const note of copiedEntryNotes(table)) findings.note('rights', note);
  if (address === undefined)
    return void findings.warn(
      'logins_not_checked',
      "The credentials in kafka.logins_file weren't tried, because kafka.broker doesn't answer here.",
    );
  // Like the proxy, don't present Winnow's own client certificate when logging in for a client.
  const trust = settings.broker.tls && {
    ...settings.broker.tls.rules,
    ca: readTlsFiles('kafka.broker', settings.broker.tls).ca,
  };
  const destination = destinationOf(address, settings.broker);
  const entries = [...table];
  let accepted = 0;
  for (let at = 0; at < entries.length; at += LOGINS_AT_ONCE) {
    const some = entries.slice(at, at + LOGINS_AT_ONCE);
    const faults = await Promise.all(
      some.map(([, { sasl, tls }]) => faultOf(destination, sasl, trust && { ...trust, ...tls })),
    );
    for (const [index, [subject, { user }]] of some.entries()) {
      const fault = faults[index];
      if (fault === undefined) accepted += 1;
      else
        findings.problem(
          'login_refused',
          `kafka.logins_file: ${entryLine(subject)} can't authenticate as ${user}. ${reasonOf(fault)}`,
        );
    }
  }
  findings.note('rights', `The broker accepts ${accepted} of ${table.size} entries in kafka.logins_file.`);
  const hasCertificates = entries.some(([, { sasl }]) => sasl === undefined);
  if (hasCertificates && (await faultOf(destination, undefined, trust)) === undefined)
    findings.warn(
      'rights_in_doubt',
      'The broker also takes connections without a certificate. If it asks for none, every certificate in ' +
        'kafka.logins_file has the permissions of User:ANONYMOUS. Set ssl.client.auth=required for that port.',
    );
}

/**
 * Notes entries that use another principal's certificate or another entry's user. An entry that was copied and only
 * renamed gives one client another's permissions. That may be intended, so it is only a note.
 */
function copiedEntryNotes(table: LoginTable): string[] {
  const [certificates, users]: [string[], string[]] = [[], []];
  const firstWith = new Map<string, string>();
  for (const [subject, { user, sasl }] of table) {
    const entry = entryLine(subject);
    if (sasl === undefined && user !== subject) certificates.push(`${entry} has that of ${user}`);
    else if (sasl && firstWith.has(user)) users.push(`${entry} is ${user} like ${firstWith.get(user)}`);
    else firstWith.set(user, entry);
  }
  const noteOf = (what: string, entries: readonly string[]): string[] =>
    entries.length === 0
      ? []
      : [
          `In kafka.logins_file, these entries have ${what}, and so its permissions: ${someOf(entries)}. If that isn't meant, give each its own.`,
        ];
  return [...noteOf("another principal's certificate", certificates), ...noteOf("another entry's user", users)];
}

function reasonOf({ message }: BrokerFault): string {
  return `The broker ${message}. Check that entry, and that the broker knows its user or trusts its certificate.`;
}

/**
 * Tries one login, and returns the failure, if any. A broker answers ApiVersions before authentication, so only a
 * further request proves that it accepted the login.
 */
async function faultOf(
  address: Destination,
  login: MappedLogin['sasl'],
  tls: SecureContextOptions | undefined,
): Promise<BrokerFault | undefined> {
  let connection: BrokerConnection | undefined;
  try {
    connection = await BrokerConnection.open(address, { login, tls, advice: MAPPED_ADVICE });
    await connection.send(CLUSTER_METADATA);
    return undefined;
  } catch (thrown) {
    if (thrown instanceof BrokerFault) return thrown;
    throw thrown;
  } finally {
    connection?.close();
  }
}
