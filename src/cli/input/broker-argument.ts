/**
 * Parses the addresses that commands accept instead of a file. Names may be percent-encoded.
 *
 *   kafka://HOST:PORT[/TOPIC[/PARTITION]]
 *   iggy://USER:PASSWORD@HOST:PORT[/STREAM[/TOPIC[/PARTITION]]]
 *   CLUSTER[/TOPIC[/PARTITION]]     a name from `[brokers]`; for Iggy, the stream comes first
 *   TOPIC[/PARTITION]               with --command-config
 *
 * The part before the names and any options after a `?` have the same syntax as `[brokers]` in the configuration.
 */
import { existsSync, statSync } from 'node:fs';
import { resolve } from 'node:path';
import { unescape } from 'node:querystring';
import { addressText, anchorBrokerUrl, ENCODING_ADVICE, readBrokerUrl } from '../../config/broker-url.js';
import { type ClientFile, readClientFile } from '../../config/client-file/client-file.js';
import type { RegistrySettings } from '../../config/registry-url.js';
import { hasStreams, readRemoteUrl, type RemoteSettings, schemeOf } from '../../config/remote-url.js';
import { absolutePath } from '../../config/setting.js';
import { refuse } from '../../core/error-codes.js';
import { onceForEach } from '../../core/once-for-each.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { STANDARD_OUTPUT } from '../command-output.js';
import type { ClusterArguments } from './cluster-option.js';
import { type ClusterSettings, leadingName, namedClusters } from './named-clusters.js';

const PATTERN = /^([\w+]+:\/\/[^/?]+|[\w-]*)((?:\/[^/?@]+)*)\/?(\?.*)?$/;
const NAME_ADVICE = '. In a password or a name, write / as %2F, ? as %3F, @ as %40 and % as %25';

/** Options that seem to hold a topic: `?sasl=plain/orders&ca=ca.pem`, `?topic=orders` or `?orders`. */
const TOPIC_IN_OPTIONS = /[?&](sasl=[\w-]+\/|topic=|[\w./-]+$)/;
export const TOPIC_FIRST = ' The topic goes before the ?, and the options after it.';

/** Match a URL's last option: one whose value can't contain a slash, and one whose value is a file path. */
const LAST_WORD = /[?&](?:sasl|region|client_id|connect_to|byte_rate|encrypted)=[^&/]*(\/[^&@]*)$/;
const LAST_FILE = /[?&](?:ca|cert|key|\w+_file)=([^&]*)$/;

export interface BrokerArgument {
  /** The broker's settings, and its own registry if it has one, under the name `broker`. */
  readonly brokers: Readonly<Record<string, RemoteSettings>>;
  readonly registries: Readonly<Record<string, RegistrySettings | undefined>>;
  readonly broker: string;
  readonly hasStreams: boolean;
  readonly givenAs: 'url' | 'name' | 'file';
  /** The broker's URL, which may hold a password, or else its name or its `file:` entry. */
  readonly url: string;
  /** The address without its login and options, for messages. */
  readonly name: string;
  /** For Kafka, which has no streams, it is the broker's name. */
  readonly stream: string | undefined;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}

/** An address whose path isn't read yet. Its `name` is that of the cluster alone. */
interface Address extends ClusterSettings, Pick<BrokerArgument, 'givenAs' | 'url' | 'name'> {
  readonly path: string;
}

/**
 * Returns undefined for a file name, and refuses a malformed address. A broker given as a URL is named after its scheme
 * and `number`, such as `kafka1`. `_` is appended while that is the name of a cluster in the `others` arguments.
 */
export function parseBrokerArgument(
  argument: string,
  options: ClusterArguments = {},
  number = 0,
  others: readonly string[] = [],
): BrokerArgument | undefined {
  const address = fileAddress(argument, options) ?? urlAddress(argument) ?? namedAddress(argument, options);
  if (address === undefined) return undefined;
  const { givenAs, name } = address;
  let broker = givenAs === 'name' ? name : `${schemeOf(name)!.name}${number || ''}`;
  if (givenAs === 'url') while (others.some((other) => isIn(other, broker, options))) broker += '_';
  return argumentOf(address, broker, options);
}

/** Returns a named cluster without a topic, even if a local file or folder has the same name. */
export function wholeCluster(name: string, options: ClusterArguments): BrokerArgument {
  return argumentOf({ ...namedClusters(options).get(name), givenAs: 'name', url: name, name, path: '' }, name, options);
}

const printedWarnings = onceForEach((_options: ClusterArguments) => new Set<string>());

function argumentOf(address: Address, broker: string, options: ClusterArguments): BrokerArgument {
  const { settings, registry, givenAs, url, name, path } = address;
  for (const warning of (settings as ClientFile).warnings ?? []) {
    if (!printedWarnings(options).has(warning)) STANDARD_OUTPUT.error(`warning: ${warning}`);
    printedWarnings(options).add(warning);
  }
  // A client properties file may name a registry. Separate it from the connection, so --schema-registry overrides it.
  const { registry: _registry, ...connection } = { registry, ...settings };
  const hasOwnRegistry = registry !== undefined || 'registry' in settings;
  const [stream, topic, partition] = [
    ...(hasStreams(settings) ? [] : [broker]),
    ...namesIn(path, hasStreams(settings))!,
  ];
  return {
    brokers: { [broker]: connection },
    registries: hasOwnRegistry && options.schemaRegistry === undefined ? { [broker]: registry } : {},
    broker,
    hasStreams: hasStreams(settings),
    givenAs,
    url,
    name: name + path,
    stream,
    topic,
    partition: partition === undefined ? undefined : Number(partition),
  };
}

function isIn(argument: string, cluster: string, options: ClusterArguments): boolean {
  return leadingName(argument) === cluster && namedClusters(options).nameIn(argument) === cluster;
}

function urlAddress(argument: string): Address | undefined {
  const scheme = schemeOf(argument);
  if (scheme === undefined) return undefined;
  const [server, path = '', query = ''] = partsOf(argument, scheme.hasStreams) ?? [];
  if (server === undefined) {
    const form = `${scheme.name}://${scheme.hasStreams ? 'USER:PASSWORD@HOST:PORT/STREAM' : 'HOST:PORT'}/TOPIC`;
    const advice = scheme.hasStreams ? NAME_ADVICE : argument.includes('@') ? ENCODING_ADVICE : '';
    const example = `${scheme.name}://${scheme.example}`;
    return refuse('invalid_request', `Expected ${form} or ${form}/PARTITION, for example ${example}${advice}.`);
  }
  const url = anchorBrokerUrl(server + query, process.cwd());
  const settings = readRemoteUrl(url);
  if ('fault' in settings) {
    const hasTopic = path.split('/').length > (scheme.hasStreams ? 2 : 1);
    const advice = !hasTopic && TOPIC_IN_OPTIONS.test(query) ? TOPIC_FIRST : '';
    return refuse('invalid_request', `Invalid broker address: ${settings.fault}.${advice}`);
  }
  return { settings, givenAs: 'url', url, name: server.replace(/[^/]*@/, ''), path };
}

function namedAddress(argument: string, options: ClusterArguments): Address | undefined {
  const name = namedClusters(options).nameIn(argument);
  if (name === undefined) return undefined;
  const cluster = namedClusters(options).get(name);
  const [, path, query] = partsOf(argument, hasStreams(cluster.settings)) ?? [];
  const form = `${name}/${hasStreams(cluster.settings) ? 'STREAM/' : ''}TOPIC`;
  if (path === undefined) return refuse('invalid_request', `Expected ${form} or ${form}/PARTITION.`);
  if (query !== '') refuse('invalid_request', `The options of ${name} go in its entry in [brokers].`);
  return { ...cluster, givenAs: 'name', url: name, name, path };
}

/** Caches the parsed `--command-config` file for each set of options, because a pipe can be read only once. */
const clientFiles = onceForEach((_options: ClusterArguments) => new Map<string, ReturnType<typeof readClientFile>>());

/** Resolves an argument with `--command-config`. It may name the hosts, since many files lack `bootstrap.servers`. */
function fileAddress(argument: string, options: ClusterArguments): Address | undefined {
  const { commandConfig: file } = options;
  if (file === undefined) return undefined;
  const [server, path = '', query] =
    partsOf(argument === '/' || schemeOf(argument) ? argument : `/${argument}`, false) ?? [];
  const typed = server ? readBrokerUrl(server) : undefined;
  if (server === undefined || (typed !== undefined && 'fault' in typed) || path.includes(':') || argument === '')
    return refuse(
      'invalid_request',
      'With --command-config, an input is TOPIC, TOPIC/PARTITION or kafka://HOST:PORT/TOPIC. The credentials come from the file.',
    );
  const given = new URLSearchParams(query);
  if (typed !== undefined) given.set('bootstrap', typed.addresses.map(addressText).join());
  const url = `file:${resolve(file)}${given.size > 0 ? `?${given.toString()}` : ''}`;
  const settings = clientFiles(options).get(url) ?? readClientFile(file, given, process.cwd());
  clientFiles(options).set(url, settings);
  if ('fault' in settings) return refuse('invalid_request', `${settings.fault}.`);
  if (typed?.tls !== undefined && settings.tls === undefined)
    refuse('invalid_request', `kafkas:// asks for TLS, but ${file} doesn't. Set security.protocol to SSL or SASL_SSL.`);
  const name = server || `${settings.tls ? 'kafkas' : 'kafka'}://${addressText(settings.addresses[0]!)}`;
  return { settings, registry: settings.registry, givenAs: 'file', url, name, path };
}

/** Undefined if the address is malformed. */
function partsOf(address: string, withStream: boolean): [server: string, path: string, query: string] | undefined {
  const [, server, before = '', query = ''] = PATTERN.exec(address) ?? [];
  const after = before === '' ? pathAfter(query) : '';
  const path = before || after.replace(/\/$/, '');
  if (server === undefined || namesIn(path, withStream) === undefined) return undefined;
  return [server, path, query.slice(0, query.length - after.length)];
}

/** Finds a topic path after a URL's options, as in "$PROD/orders", if it can't be part of the last option's value. */
function pathAfter(query: string): string {
  const [, value = ''] = LAST_FILE.exec(query) ?? [];
  for (const { index } of value.matchAll(/\//g)) {
    const file = absolutePath(unescape(value.slice(0, index)), process.cwd());
    if (existsSync(file) && statSync(file).isFile()) return value.slice(index);
  }
  return LAST_WORD.exec(query)?.[1] ?? '';
}

/** Returns the parts of a path, up to the partition. Undefined if it is malformed. */
function namesIn(path: string, withStream: boolean): string[] | undefined {
  const names = path.split('/').slice(1);
  const [partition = '0', ...more] = names.slice(withStream ? 2 : 1);
  if (more.length > 0 || names.includes('') || !/^\d{1,9}$/.test(partition)) return undefined;
  return unlessThrown(() => names.map(decodeURIComponent), URIError);
}

/** `what` ends the sentence: "orders" for a topic, or "in stream shop". */
export function refuseNoTopic(what: string): never {
  return refuse('not_found', `The broker has no topic ${what}. Leave it out of the address to see all topics.`);
}
