/** Reads the `kafka` section: the settings of the Kafka proxy (docs/guides/kafka-listener.md). */
import { isIPv6 } from 'node:net';
import { isLoopback } from '../core/loopback.js';
import { type BrokerAddress, type BrokerSettings, NOT_KAFKA, readAddress, readBrokerUrl } from './broker-url.js';
import { hasStreams, type RemoteSettings } from './remote-url.js';
import { ServerNames } from './server-names.js';
import { shown } from './setting.js';
import type { Settings } from './settings.js';
import { readServerTls, type ServerTls } from './tls-settings.js';

export const NO_CATALOG = 'The Kafka listener takes its filters from a catalog. Set catalog.file or catalog.url.';

/** The `kafka` settings. Those that only a running proxy needs, such as `listen` and `ports`, are parsed here. */
export interface KafkaProxySettings extends Omit<
  Settings['kafka'],
  'listen' | 'broker' | 'ports' | 'advertised_ports' | 'clients' | 'compression' | 'fetch_once' | `tls_${string}`
> {
  /** With port 0, the proxy takes any free port, and also any free port for each broker. */
  readonly listen: BrokerAddress;
  /**
   * Winnow's own login, to look up brokers and, with `fetch_once`, read views' source topics. Clients have their own.
   */
  readonly broker: BrokerSettings;
  /** Ports by node id. Any other broker gets the port of `listen` + 1 + its node id. */
  readonly ports: ReadonlyMap<number, number>;
  /** Maps a port that the proxy binds to the port advertised to clients. Other ports are advertised unchanged. */
  readonly advertised_ports: ReadonlyMap<number, number>;
  /** `server_names`, if it is set. Brokers then have no ports of their own. */
  readonly serverNames?: ServerNames;
  /** The port to advertise with `advertised_host`, if clients connect to a load balancer's port and not to `listen`. */
  readonly advertisedPort?: number;
  /** Client ids that read without a group, each with the name of a saved filter, or null to read everything. */
  readonly clients: ReadonlyMap<string, string | null>;
  readonly compression: 'auto' | 'keep' | 'none';
  /** True if the source topics of views are fetched with the credentials of `broker`. `auto` is already resolved. */
  readonly fetch_once: boolean;
  readonly tls?: ServerTls;
  /** True if anyone on the network reaches the broker through the proxy. */
  readonly isOpen: boolean;
}

type Refuse = (key: string, fault: string) => undefined;

/** Returns undefined if the proxy is off. Adds to `faults` what is wrong. */
export function readKafkaProxy({ kafka, brokers }: Settings, faults: string[]): KafkaProxySettings | undefined {
  const refuse: Refuse = (key, fault) => void faults.push(`kafka.${key}: ${fault}`);
  if (kafka.listen === '') return undefined;
  const listen =
    (/:\d+$/.test(kafka.listen) ? readAddress(kafka.listen, 0) : undefined) ??
    refuse('listen', `expected HOST:PORT, such as 127.0.0.1:9192, given ${shown(kafka.listen)}`);
  const broker = readBroker(kafka.broker, brokers, refuse);
  if (Object.hasOwn(brokers, kafka.stream) && hasStreams(brokers[kafka.stream]!))
    refuse('stream', `${shown(kafka.stream)} is also the name of an Iggy server in [brokers], so rename one of them`);
  const compression =
    (['auto', 'keep', 'none'] as const).find((one) => one === kafka.compression) ??
    refuse('compression', `expected auto, keep or none, given ${shown(kafka.compression)}`);
  const tls = readServerTls('kafka', kafka, faults);
  const ports = readPorts(kafka.ports, refuse);
  const serverNames = readServerNames(kafka, refuse);
  const clients = readClients(kafka.clients, refuse);
  if (listen === undefined || broker === undefined || compression === undefined) return undefined;
  const advertisedHost = kafka.advertised_host === '' ? listen.host : kafka.advertised_host.replace(/^\[(.+)\]$/, '$1');
  if (/^[0.:]+$/.test(advertisedHost)) {
    refuse('advertised_host', `clients can't connect to ${advertisedHost}, so give this machine's name`);
  } else if (/[\s:/@,[\]]/.test(advertisedHost) && !isIPv6(advertisedHost)) {
    refuse('advertised_host', `expected one host without a scheme or a port, given ${shown(kafka.advertised_host)}`);
  }
  // Without `advertised_host`, clients bootstrap at the host of `listen` and not at a load balancer. So the port in
  // `server_names` doesn't apply to that address.
  const namesPort = kafka.advertised_host === '' ? undefined : serverNames?.port;
  const advertisedPorts = readAdvertisedPorts(kafka, [listen.port, ...ports.values()], refuse);
  const advertisedPort = namesPort ?? advertisedPorts.get(listen.port);
  const isOurs = ({ host, port }: BrokerAddress): boolean =>
    (host === listen.host && port === listen.port) ||
    (host === advertisedHost && port === (advertisedPort ?? listen.port)) ||
    (serverNames?.nodeOf(host) !== undefined && port === (serverNames.port ?? listen.port));
  if (broker.addresses.some(isOurs)) refuse('broker', "this is the listener's own address, so give the broker's");
  const hasLogins = kafka.logins_file !== '';
  if (hasLogins && kafka.tls_ca === '')
    refuse('logins_file', "needs kafka.tls_ca, which says whose word on a client's subject counts");
  checkPrivateBases(kafka.private_bases, broker, hasLogins, refuse);
  const isOpen = tls?.ca === undefined && !isLoopback(listen.host);
  if (isOpen && broker.tls?.cert !== undefined) {
    refuse('tls_ca', 'required, because anyone who reaches the listener would get the certificate of kafka.broker');
  } else if (isOpen && !kafka.allow_anonymous) {
    refuse(
      'listen',
      `${shown(listen.host)} is not loopback, and anyone who reaches it would reach the broker. Set kafka.tls_ca, ` +
        'or set kafka.allow_anonymous = true if the broker or a firewall controls access',
    );
  }
  return {
    ...kafka,
    listen,
    broker,
    advertised_host: advertisedHost,
    ports,
    advertised_ports: advertisedPorts,
    ...(serverNames && { serverNames }),
    ...(advertisedPort !== undefined && { advertisedPort }),
    clients,
    compression,
    fetch_once: kafka.fetch_once === 'auto' ? broker.login === undefined && !hasLogins : kafka.fetch_once,
    ...(tls && { tls }),
    isOpen,
  };
}

function readBroker(
  text: string,
  brokers: Readonly<Record<string, RemoteSettings>>,
  refuse: Refuse,
): BrokerSettings | undefined {
  const named = Object.hasOwn(brokers, text) ? brokers[text] : undefined;
  if (named !== undefined) return hasStreams(named) ? refuse('broker', NOT_KAFKA) : named;
  if (!text.includes(':')) return refuse('broker', 'expected HOST:PORT, a kafka:// URL or a name from [brokers]');
  if (/^file:.*[./]/.test(text) && !text.includes(','))
    return refuse('broker', "put a client's file in [brokers], and give that entry's name here");
  const read = readBrokerUrl(text.includes('://') ? text : `kafka://${text}`);
  return 'fault' in read ? refuse('broker', read.fault) : read;
}

function checkPrivateBases(
  patterns: readonly string[],
  { login, tls }: BrokerSettings,
  hasLogins: boolean,
  refuse: Refuse,
): void {
  for (const pattern of patterns) {
    if (!/^[\w.*-]+$/.test(pattern))
      refuse('private_bases', `expected a topic's name, in which * stands for any text, given ${shown(pattern)}`);
  }
  if (patterns.length === 0 || login !== undefined) return;
  if (hasLogins) {
    if (tls?.cert !== undefined) return;
    return refuse('private_bases', 'needs SASL credentials or a certificate in kafka.broker, which reads the bases');
  }
  refuse(
    'private_bases',
    "needs SASL credentials in kafka.broker, or every client would have Winnow's permissions and could read the " +
      'bases. Name a SASL port of the brokers, as in kafkas://USER:PASSWORD@HOST:PORT?sasl=scram-sha-512. For ' +
      'clients with certificates, set kafka.logins_file',
  );
}

function readPorts(entries: readonly string[], refuse: Refuse): KafkaProxySettings['ports'] {
  const ports = new Map<number, number>();
  for (const entry of entries) {
    const [, nodeId = 0, port = 0] = /^(\d{1,10})=(\d{1,5})$/.exec(entry)?.map(Number) ?? [];
    if (port < 1 || port > 65_535) refuse('ports', `expected NODE_ID=PORT, such as 1001=9193, given ${shown(entry)}`);
    else if (ports.has(nodeId) || [...ports.values()].includes(port)) {
      refuse('ports', `${shown(entry)} repeats a node id or a port`);
    } else ports.set(nodeId, port);
  }
  return ports;
}

/**
 * `bound` are the ports in `kafka.listen` and `kafka.ports`. Only these may be mapped, so that an entry that is written
 * the wrong way round, such as `30092=9192`, is noticed.
 */
function readAdvertisedPorts(
  { advertised_ports: entries, server_names }: Settings['kafka'],
  bound: readonly number[],
  refuse: Refuse,
): KafkaProxySettings['advertised_ports'] {
  const ports = new Map<number, number>();
  const fail = (fault: string): undefined => refuse('advertised_ports', fault);
  if (server_names !== '' && entries.length > 0) fail('remove it, and put :PORT at the end of kafka.server_names');
  for (const entry of entries) {
    const [, inner = 0, outer = 0] = /^(\d{1,5})=(\d{1,5})$/.exec(entry)?.map(Number) ?? [];
    if (inner < 1 || outer < 1 || outer > 65_535)
      fail(`expected BOUND_PORT=ADVERTISED_PORT, such as 9192=30092, given ${shown(entry)}`);
    else if (!bound.includes(inner))
      fail(
        `${shown(entry)} must begin with a port of kafka.listen or kafka.ports. For a broker, add NODE=PORT to kafka.ports`,
      );
    else if (ports.has(inner)) fail(`${inner} is named twice`);
    else ports.set(inner, outer);
  }
  if (new Set(bound.map((port) => ports.get(port) ?? port)).size < new Set(bound).size)
    fail('two ports would be advertised as the same one');
  return ports;
}

function readServerNames(
  { server_names, tls_cert, ports }: Settings['kafka'],
  refuse: Refuse,
): ServerNames | undefined {
  if (server_names === '') return undefined;
  if (tls_cert === '')
    refuse('server_names', 'needs kafka.tls_cert and kafka.tls_key, because clients send a server name only with TLS');
  if (ports.length > 0) refuse('server_names', 'all brokers then share one port, so remove kafka.ports');
  const read = ServerNames.read(server_names);
  return 'fault' in read ? refuse('server_names', read.fault) : read;
}

/** Reading everything takes an explicit `*`, so that a forgotten name never widens what a client gets. */
function readClients(entries: readonly string[], refuse: Refuse): KafkaProxySettings['clients'] {
  const clients = new Map<string, string | null>();
  for (const entry of entries) {
    const [, clientId, filter] = /^([^=]+)=(.+)$/.exec(entry)?.map((part) => part.trim()) ?? [];
    if (clientId === undefined || filter === undefined) {
      refuse('clients', `expected CLIENT_ID=FILTER, or CLIENT_ID=* for all records, given ${shown(entry)}`);
    } else if (clients.has(clientId)) refuse('clients', `${shown(clientId)} is named twice`);
    else clients.set(clientId, filter === '*' ? null : filter);
  }
  return clients;
}
