/**
 * Reads a cluster's settings from the config file of another Kafka client: Java's `client.properties`, or kcat's. They
 * are translated into a `kafka://` URL, so they are validated in the same way as such a URL.
 *
 * Invariants: a security setting that those clients read is honoured, or rejected by name. An unknown one gets a
 * warning. No message repeats a secret.
 */
import { existsSync, statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { refuse } from '../../core/error-codes.js';
import { regionOfMskHost } from '../aws-region.js';
import { anchorBrokerUrl, type BrokerSettings, readAddress, readBrokerUrl } from '../broker-url.js';
import { readBounded } from '../read-bounded.js';
import type { RegistrySettings } from '../registry-url.js';
import type { SettingFault } from '../setting.js';
import { Entries, Findings, refuseKey } from './entries.js';
import { isKcatFile, parseClientFile } from './formats.js';
import { resolveProviders } from './providers.js';
import { registryOf } from './registry.js';
import { saslOf, tokenSourceWith, type UrlLogin, urlWith } from './sasl.js';
import { overridden, readTlsSettings } from './tls.js';

export interface ClientFile extends BrokerSettings {
  /**
   * Present but undefined if the file's registry settings are invalid. Don't fall back to the default registry then,
   * whose ids may mean other schemas.
   */
  readonly registry?: RegistrySettings | undefined;
  /** Complete messages about the settings that were ignored. */
  readonly warnings?: readonly string[];
}

/** The most that a Kubernetes Secret holds. */
const FILE_BYTES_MAX = 1024 * 1024;
const HOST_KEYS = ['bootstrap.servers', 'metadata.broker.list'];
const SECURITY_KEY = /(^|[^a-z])(security|ssl|sasl|(trust|key)store|(tls|https|o?auth|proxy)[._-])/i;
/** Keys to ignore: those that only a broker reads, and those that choose Java's crypto or random number providers. */
const UNUSED_KEY =
  /^(listener\.|security\.inter\.|ssl\.(client\.auth|principal\.|allow\.|secure\.random\.|providers)|sasl\.(enabled\.|mechanism\.|server\.))/;
const UNHONOURED_TLS_KEY = /^(ssl\.((cipher|curves|sigalgs|named|crl|engine)\.|provider$)|security\.providers$)/;

/**
 * `options` are the query options of a broker URL, plus `bootstrap` for the addresses. They override the file. A
 * relative path in the file starts from the file's folder. The command line passes `workFolder`, which is tried first,
 * because Kafka's tools look there.
 */
export function readClientFile(
  path: string,
  options = new URLSearchParams(),
  workFolder?: string,
): ClientFile | SettingFault {
  const file = resolve(workFolder ?? '', path);
  const locate = (named: string): string =>
    resolve(workFolder !== undefined && existsSync(resolve(workFolder, named)) ? workFolder : dirname(file), named);
  try {
    const content = readContent(file, workFolder !== undefined);
    const [values, findings] = [parseClientFile(content, file), new Findings()];
    const entries: Entries = new Entries(values, { locate, findings }, (value, key) =>
      trimmed(resolveProviders(entries, value, key)),
    );
    const cluster = readCluster(
      entries,
      isKcatFile(content, file),
      new URLSearchParams(options),
      workFolder ?? dirname(file),
    );
    const warnings = findings.warnings.map((warning) => `${path}: ${warning}.`);
    return { ...cluster, ...(warnings.length > 0 && { warnings }) };
  } catch (thrown) {
    const { code, message, syscall } = thrown as NodeJS.ErrnoException;
    if (syscall !== undefined) return { fault: `${path}: the file can't be read (${code}). Check its path and mode` };
    if (code !== 'invalid_request') throw thrown;
    return { fault: `${path}: ${message}` };
  }
}

/** Reads the file. Only the command line accepts a pipe, which could stall a service that reloads its settings. */
function readContent(file: string, mayBePipe: boolean): Buffer {
  const stats = statSync(file);
  if (!stats.isFile() && !(mayBePipe && stats.isFIFO())) refuse('invalid_request', 'this is not a regular file');
  return (
    readBounded(file, FILE_BYTES_MAX) ?? refuse('invalid_request', `the file has more than ${FILE_BYTES_MAX} bytes`)
  );
}

/** Trims spaces and control characters, as Kafka and kcat do. Unlike `trim()`, it keeps a no-break space. */
function trimmed(value: string): string {
  return /[!-\uFFFF](.*[!-\uFFFF])?/s.exec(value)?.[0] ?? '';
}

function readCluster(entries: Entries, isKcat: boolean, options: URLSearchParams, folder: string): ClientFile {
  const { findings } = entries;
  entries.ignore(UNUSED_KEY);
  const protocol = findings.attempt(() => protocolOf(entries)) ?? 'PLAINTEXT';
  const tls = protocol.endsWith('SSL') ? findings.attempt(() => readTlsSettings(entries, 'ssl', isKcat)) : undefined;
  if (tls) {
    if (!/^(true|t|1)$/i.test(entries.text('enable.ssl.certificate.verification') ?? 'true'))
      findings.add('enable.ssl.certificate.verification', "must be true. Name the brokers' CA in ssl.ca.location");
    entries.refuseUnread(UNHONOURED_TLS_KEY);
  } else entries.ignore(/^(enable\.)?ssl\./);
  let sasl: UrlLogin = { options: {} };
  if (protocol.startsWith('SASL')) sasl = findings.attempt(() => saslOf(entries, isKcat)) ?? sasl;
  else entries.ignore(/^sasl\./);
  const registry = registryOf(entries, sasl);
  entries.ignore(/^config\.providers/);
  entries.warnOfUnread(SECURITY_KEY);
  const hosts = findings.attempt(() => hostsOf(entries, options.get('bootstrap')));
  const clientId = findings.attempt(() => entries.text('client.id'));
  if (hosts === undefined || findings.faults.size > 0) refuse('invalid_request', findings.text);

  options.delete('bootstrap');
  const needsRegion = sasl.options['sasl'] === 'aws-iam' && !regionOfMskHost(readAddress(hosts[0]!)!.host);
  const own = { client_id: clientId, region: needsRegion ? process.env['AWS_REGION'] : undefined };
  const url = urlWith(
    `${tls ? 'kafkas' : 'kafka'}://${hosts.join()}`,
    { ...sasl, options: { ...sasl.options, ...own } },
    options,
  );
  const broker = readBrokerUrl(anchorBrokerUrl(url, folder));
  if ('fault' in broker) refuse('invalid_request', broker.inClientFile ?? broker.fault);
  const { login } = broker;
  return {
    ...broker,
    ...(tls && { tls: overridden(tls, broker.tls) }),
    ...(login?.mechanism === 'oauthbearer' && { login: { ...login, source: tokenSourceWith(login.source, sasl) } }),
    ...registry,
  };
}

/** Reads `security.protocol`, which enables TLS and SASL. Fails if it is missing while the file has such settings. */
function protocolOf(entries: Entries): string {
  const protocol = entries.choice(['security.protocol'], ['PLAINTEXT', 'SSL', 'SASL_PLAINTEXT', 'SASL_SSL']);
  if (protocol === undefined && entries.unread(/^(ssl|sasl|security)|security.protocol$/i).length > 0)
    refuseKey(
      'security.protocol',
      'is missing, so the settings for TLS and SASL would have no effect. Set it to SSL, SASL_SSL, SASL_PLAINTEXT or, for neither, PLAINTEXT, and write the keys without a prefix',
    );
  if (protocol === undefined && entries.list(...HOST_KEYS).some((host) => /^(ssl|sasl_\w+|kafkas):\/\//i.test(host)))
    refuseKey('security.protocol', "is missing, and an address's prefix doesn't turn on TLS or SASL. Add it");
  return protocol ?? 'PLAINTEXT';
}

function hostsOf(entries: Entries, given: string | null): string[] {
  const listed = given?.split(',') ?? entries.list(...HOST_KEYS);
  if (listed.length === 0) refuseKey('bootstrap.servers', 'is missing. Add the line bootstrap.servers=HOST:PORT');
  // Both clients take a listener's name before an address, as in SASL_SSL://HOST:PORT.
  const hosts = listed.map((host) => host.replace(/^\w+:\/\//, ''));
  if (hosts.some((host) => /[@/?"']/.test(host) || readAddress(host) === undefined))
    refuseKey(given === null ? 'bootstrap.servers' : 'bootstrap', 'must be HOST:PORT,HOST:PORT, without quotes');
  return hosts;
}
