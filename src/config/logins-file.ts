/**
 * Reads `kafka.logins_file`, which maps the subject of each client's certificate to the credentials (the *login*) that
 * Winnow uses at the broker for that client (docs/guides/kafka-listener.md "Mutual TLS"):
 *
 *   ["CN=billing,O=Example"]
 *   sasl = "scram-sha-512"
 *   user = "billing"
 *   password_file = "billing.password"
 *
 *   ["CN=shop,O=Example"]
 *   cert = "shop.crt"
 *   key = "shop.key"
 *
 * Invariants: every entry has credentials, and its user is never that of `kafka.broker`, which would give the client
 * Winnow's own permissions. No error message quotes a password.
 */
import { X509Certificate } from 'node:crypto';
import { dirname } from 'node:path';
import type { SecureContextOptions } from 'node:tls';
import { parse, TomlError } from 'smol-toml';
import { Refusal, refuse } from '../core/error-codes.js';
import { savedText } from '../core/saved-text.js';
import { unlessThrown } from '../core/unless-thrown.js';
import type { BrokerSettings, PasswordLogin } from './broker-url.js';
import { followedTls } from './followed-tls.js';
import type { KafkaProxySettings } from './kafka-proxy-settings.js';
import type { Renewals } from './renewals.js';
import { absolutePath } from './setting.js';
import { respelled, subjectOf } from './subject.js';
import { type ReadFile, readLoginFile, readTlsFiles } from './tls-files.js';
import { tomlValue } from './toml.js';
import { locateTomlError } from './toml.js';

export interface MappedLogin {
  /** The name that the broker gets: the SASL user, or else the subject of `cert`. */
  readonly user: string;
  readonly sasl?: PasswordLogin;
  /**
   * The contents of `cert` and `key`. With `sasl`, the broker takes the user from SASL, and the certificate is only for
   * a broker port that requires a client certificate too.
   */
  readonly tls?: SecureContextOptions;
}

/** By subject, in the form of {@link subjectOf}. */
export type LoginTable = ReadonlyMap<string, MappedLogin>;

const OWNER = 'kafka.logins_file';
const MEMBERS = ['sasl', 'user', 'password', 'password_file', 'cert', 'key'] as const;
const MECHANISMS = ['plain', 'scram-sha-256', 'scram-sha-512'] as const;
const NO_SUBJECT = 'each entry must begin with a whole subject, such as ["CN=billing,O=Example"].';

type Settings = Pick<KafkaProxySettings, 'logins_file' | 'broker'>;
type Entry = Partial<Record<(typeof MEMBERS)[number], string>>;

/** The TOML header of a subject's entry, such as `["CN=billing,O=Example"]`. */
export function entryLine(subject: string): string {
  return `[${tomlValue(subject)}]`;
}

/** Reads the logins file and the certificate, key and password files that it names. Throws if any can't be used. */
export function readLoginsFile(settings: Settings, read: ReadFile = readLoginFile): LoginTable {
  const { table, faults } = readLogins(settings, read, new Map());
  return faults.length === 0 ? table : refuse('invalid_request', faults[0]!);
}

/**
 * Calls `use` with the logins now, and again whenever the files change. At the first load, any error is thrown, as in
 * {@link readLoginsFile}. On a reload, an invalid entry keeps its previous login and the other entries still take
 * effect, so that a typo in one entry can't keep a removed subject from losing its access.
 */
export function followLoginsFile(settings: Settings, renewals: Renewals, use: (table: LoginTable) => void): void {
  let current: LoginTable | undefined;
  renewals.follow(OWNER, (read) => {
    const { table, faults, outcome } = readLogins(settings, read, current ?? new Map());
    const [fault] = faults;
    if (current === undefined && fault !== undefined) refuse('invalid_request', fault);
    use((current = table));
    if (fault !== undefined) refuse('invalid_request', `${fault} (${outcome})`);
  });
}

function readLogins(
  { logins_file, broker }: Settings,
  read: ReadFile,
  before: LoginTable,
): { table: LoginTable; faults: string[]; outcome: string } {
  const content = read(OWNER, logins_file);
  const parsed = parseFile(content);
  if (typeof parsed === 'string') {
    const fault = `the file ${logins_file} ${parsed}`;
    const named = new Set(keysIn(content).map((key) => key.replace(/^User:/, '')));
    const table = new Map([...before].filter(([subject]) => named.has(subject)));
    return { table, faults: [`${OWNER}: ${fault}`], outcome: 'Only removals took effect.' };
  }
  const table = new Map<string, MappedLogin>();
  const listed = new Set<string>();
  const faults: string[] = [];
  const ownUser = ownUserOf(broker);
  for (const [key, value] of Object.entries(parsed)) {
    let subject: string | undefined;
    try {
      subject = readSubject(key);
      const owner = `${OWNER}: ${entryLine(subject)}`;
      if (listed.has(subject)) fail(owner, 'this subject is listed twice.');
      listed.add(subject);
      const login = readLogin(owner, readEntry(owner, value, dirname(logins_file)), broker, read);
      if (login.user === ownUser)
        fail(
          owner,
          "this is the principal of kafka.broker, so the client would have Winnow's permissions. Give it its own.",
        );
      table.set(subject, login);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) throw thrown;
      faults.push(thrown.problem.detail);
      if (subject === undefined) continue;
      const old = before.get(subject);
      if (old === undefined || old.user === ownUser) table.delete(subject);
      else table.set(subject, old);
    }
  }
  const which = faults.length === 1 ? 'this one' : `this one and ${faults.length - 1} more`;
  return { table, faults, outcome: `All entries but ${which} were loaded.` };
}

function fail(owner: string, fault: string): never {
  return refuse('invalid_request', `${owner}: ${fault}`);
}

/** Returns the parsed TOML, or an error text that is to follow the file's name, such as "is empty. …". */
function parseFile(content: Buffer): Record<string, unknown> | string {
  const text = savedText(content);
  if (typeof text !== 'string') return `${text.fault}.`;
  if (text.trim() === '') return 'is empty. To list nobody, write a comment in it.';
  try {
    return parse(text);
  } catch (thrown) {
    if (!(thrown instanceof TomlError)) throw thrown;
    // The parser's message quotes the lines around the fault, which may hold a password.
    return (
      `is not valid TOML at line ${locateTomlError(text, thrown)}. Each subject stands once, ` +
      `in quotes, as in ["CN=billing,O=Example"]. One with a backslash needs single quotes.`
    );
  }
}

/** Finds the keys that a file still has although it is invalid, by parsing each line alone. */
function keysIn(content: Buffer): string[] {
  const lines = content
    .toString()
    .split(/\r?\n/)
    .map((line) => parseFile(Buffer.from(line)));
  return lines.flatMap((line) => (typeof line === 'string' ? [] : Object.keys(line)));
}

function readSubject(key: string): string {
  const given = key.replace(/^User:/, '');
  if (!given.includes('=')) return fail(OWNER, NO_SUBJECT);
  const subject = respelled(given);
  if (subject === given) return subject;
  return fail(
    OWNER,
    `${entryLine(key)} isn't a subject as Kafka writes it. ` +
      (subject === undefined
        ? 'Remove the entry and connect with that certificate. The log then shows the line to add.'
        : `Write ${entryLine(subject)}`),
  );
}

function readEntry(owner: string, value: unknown, folder: string): Entry {
  const members = typeof value === 'object' ? Object.entries(value!) : [];
  const isKnown = members.length > 0 && members.every(([name]) => MEMBERS.some((one) => one === name));
  if (!isKnown) fail(owner, `expected only ${MEMBERS.join(', ')} on the lines below the subject.`);
  for (const [name, text] of members)
    if (typeof text !== 'string' || text === '') fail(owner, `${name} must be a string in quotes, and not empty.`);
  const entry = { ...(value as Entry) };
  for (const name of ['cert', 'key', 'password_file'] as const)
    if (entry[name] !== undefined) entry[name] = absolutePath(entry[name], folder);
  return entry;
}

function readLogin(owner: string, entry: Entry, broker: BrokerSettings, read: ReadFile): MappedLogin {
  const { cert, key, ...others } = entry;
  // Errors about a file quote its path, so a private key pasted in place of a path would be printed.
  if (`${cert}${key}`.includes('-----BEGIN')) fail(owner, 'cert and key must be the paths of PEM files.');
  const sasl = Object.keys(others).length === 0 ? undefined : readSasl(owner, others, read);
  if (sasl !== undefined && cert === undefined && key === undefined) return { user: sasl.user, sasl };
  if (cert === undefined || key === undefined) return fail(owner, 'cert and key must be given together.');
  if (broker.tls === undefined) fail(owner, 'a certificate needs TLS to the broker. Start kafka.broker with kafkas://');
  if (sasl === undefined && broker.login !== undefined)
    fail(owner, "kafka.broker is a SASL port, where a certificate doesn't authenticate. Give sasl, user and password.");
  const tls = readTlsFiles(owner, { cert, key }, read);
  if (sasl !== undefined) return { user: sasl.user, sasl, tls };
  const user = subjectOf(new X509Certificate(tls.cert as Buffer));
  return user === undefined ? fail(owner, 'cert has no subject, so the broker would know no user.') : { user, tls };
}

function readSasl(owner: string, { sasl, user, password, password_file }: Entry, read: ReadFile): PasswordLogin {
  const mechanism = MECHANISMS.find((one) => one === sasl?.toLowerCase());
  if (mechanism === undefined) return fail(owner, `sasl must be one of ${MECHANISMS.join(', ')}.`);
  if (user === undefined || (password === undefined) === (password_file === undefined))
    return fail(owner, 'sasl needs user, and either password or password_file.');
  const secret = password ?? readPassword(owner, password_file!, read);
  // SASL/PLAIN separates its fields with a zero byte.
  if (`${user}${secret}`.includes('\0')) fail(owner, "user and password can't have a zero byte.");
  return { mechanism, user, password: secret };
}

function readPassword(owner: string, path: string, read: ReadFile): string {
  const content = unlessThrown(() => read(owner, path));
  // Don't quote the path: the operator may have put the password itself into `password_file`.
  if (content === undefined) return fail(owner, "its password_file can't be read. Check the path and the file's mode.");
  const text = savedText(content);
  if (typeof text !== 'string') return fail(owner, `the file ${path} ${text.fault}.`);
  return text.trim() === '' ? fail(owner, `the file ${path} is empty.`) : text.replace(/(?<![\r\n])[\r\n]+$/, '');
}

/**
 * Returns the user as which Winnow itself authenticates at the broker. Undefined without credentials, and for an OAuth
 * or IAM token, whose user only the broker knows.
 */
function ownUserOf({ login, tls }: BrokerSettings): string | undefined {
  if (login !== undefined) return 'user' in login ? login.user : undefined;
  if (tls?.cert === undefined) return undefined;
  return subjectOf(new X509Certificate(followedTls('kafka.broker', tls).value.cert as Buffer));
}
