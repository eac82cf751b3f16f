/**
 * `winnow kafka check` connects as a Kafka client would: to Winnow's Kafka proxy, then to each address
 * that the proxy advertises. It also queries the broker directly, to tell which of the two is at fault. A failed
 * step is reported as a finding, and the remaining steps still run.
 */
import { Cluster } from '../../connectors/kafka/client/cluster.js';
import { describeGroups, type KafkaGroup } from '../../connectors/kafka/client/group-members.js';
import {
  type SendRequest,
  type ClusterOutline,
  CLUSTER_METADATA,
  isNoTopic,
  topicsNamed,
  VERSIONS,
} from '../../connectors/kafka/client/requests.js';
import { APIS_BY_KEY } from '../../connectors/kafka/protocol/apis.js';
import { addressText, type BrokerAddress, readAddress, readBrokerUrl } from '../../config/broker-url.js';
import { anchorBrokerUrl, type BrokerSettings, NOT_KAFKA } from '../../config/broker-url.js';
import { hasStreams } from '../../config/remote-url.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import { refuse } from '../../core/error-codes.js';
import { isLoopback } from '../../core/loopback.js';
import { BrokerFault } from '../../connectors/remote/retries.js';
import { type Feature, probeFeatures } from '../../views/topics/cluster-features.js';
import { withoutAclsText } from '../../views/topics/host-acls.js';
import { parseBrokerArgument } from '../input/broker-argument.js';
import type { ClusterArguments } from '../input/cluster-option.js';
import { namedClusters } from '../input/named-clusters.js';
import { checkReaders, summaryOf } from './kafka-readers.js';
import { type CheckReport, KafkaFindings, type ReaderDelivery } from './kafka-report.js';
import { checkLogins } from './kafka-rights.js';
import type { ServiceAccess } from './service-command.js';

/** Topics per Metadata request. If each has 1,000 partitions, the response is 4 MB. */
const TOPICS_PER_REQUEST = 100;

/** Settings that come from the service lack `broker`, which may hold a password. Only the proxy is checked then. */
type Settings = Pick<
  KafkaProxySettings,
  'listen' | 'advertised_host' | 'advertisedPort' | 'server_names' | 'stream' | 'clients' | 'require_filter'
> & {
  readonly tls?: object;
  readonly broker?: BrokerSettings;
  readonly logins_file?: string;
};

export async function settingsOfService(access: ServiceAccess): Promise<Settings> {
  const summary =
    (await summaryOf(access, 'not_found')) ??
    refuse('unsupported', "This service doesn't tell its listener's address. Give its configuration: --config FILE.");
  const { address, tls, clients, server_names = '', ...others } = summary;
  const listen = readAddress(address)!;
  const entries = clients.map(({ client_id, filter = null }) => [client_id, filter] as const);
  return {
    ...others,
    listen,
    advertised_host: listen.host,
    server_names,
    clients: new Map(entries),
    ...(tls && { tls: {} }),
  };
}

/** `url` is the proxy's address from the command line, if any. */
export async function checkProxy(
  settings: Settings,
  url: string | undefined,
  access: ServiceAccess,
  options: ClusterArguments = {},
): Promise<CheckReport> {
  const entrance = givenEntrance(settings, url, options) ?? configuredEntrance(settings);
  const findings = new KafkaFindings();
  const proxy = new Cluster('listener', entrance);
  const broker = settings.broker && new Cluster('kafka.broker', settings.broker);
  try {
    const direct = broker && (await orFault(broker.send(undefined, CLUSTER_METADATA)));
    const seen = await outlineOfProxy(proxy, entrance.addresses[0]!, settings, findings);
    if (direct instanceof BrokerFault) {
      // Report this only if the proxy failed too. A healthy broker may be unreachable from this machine, or require
      // credentials that only the clients have.
      if (seen === undefined)
        findings.problem('broker_unreachable', `The broker ${direct.message}. Check kafka.broker.`);
    } else if (seen !== undefined && direct !== undefined && seen.id !== direct.id) {
      findings.problem(
        'other_cluster',
        `The listener leads to the cluster ${seen.id}, but kafka.broker is ${direct.id}. The service runs with another configuration.`,
      );
    }
    if (isLoopback(settings.advertised_host) && !isLoopback(settings.listen.host)) {
      findings.warn(
        'loopback_advertised',
        `Clients on other machines can't reach ${settings.advertised_host}. Set kafka.advertised_host to this machine's name.`,
      );
    }
    const nodes = [...(seen?.nodes ?? [])].sort(([a], [b]) => a - b);
    const groups: (readonly KafkaGroup[])[] = [];
    for (const [nodeId, address] of nodes) groups.push(await visitNode(proxy, nodeId, address, settings, findings));
    // Without the service's configuration file, infer how the cluster authorizes from the proxy's credentials.
    const known = settings.broker ?? entrance;
    const readers = await checkReaders(settings, groups.flat(), access, findings, known);
    if (seen !== undefined) {
      const topics = [...new Set(readers.flatMap(({ topic, view }) => (view === undefined ? (topic ?? []) : [])))];
      for (let at = 0; at < topics.length; at += TOPICS_PER_REQUEST)
        await checkTopics(proxy, topics.slice(at, at + TOPICS_PER_REQUEST), findings);
    }
    const answering = direct instanceof BrokerFault ? undefined : broker;
    await checkRights(settings, known, answering, access, findings);
    const features = answering && (await checkFeatures(answering, known, readers, findings));
    if (broker === undefined && entrance.login !== undefined)
      findings.note(
        'features_not_checked',
        "To test which features work on this cluster, give the service's file with --config.",
      );
    const brokers = nodes.map(([nodeId, advertised]) => {
      const own = direct instanceof BrokerFault ? undefined : direct?.nodes.get(nodeId);
      return { node_id: nodeId, address: own && addressText(own), advertised: addressText(advertised) };
    });
    const bootstrap_servers = addressText(entrance.addresses[0]!);
    return {
      bootstrap_servers,
      brokers,
      readers,
      ...(features && { features }),
      ...findings.members(),
    };
  } finally {
    await Promise.all([proxy.close(), broker?.close()]);
  }
}

/** Tests which features the cluster supports. A missing one isn't a problem here: a view that needs it reports it. */
async function checkFeatures(
  cluster: Cluster,
  broker: BrokerSettings,
  readers: readonly ReaderDelivery[],
  findings: KafkaFindings,
): Promise<readonly Feature[] | undefined> {
  const bases = readers.flatMap(({ topic }) => topic ?? []);
  const found = await orFault(probeFeatures(cluster, broker, bases));
  if (found instanceof BrokerFault)
    return void findings.warn(
      'features_not_checked',
      `Couldn't test which features work: the broker ${found.message}.`,
    );
  if (found.warning !== undefined) findings.warn('rights_in_doubt', found.warning);
  return found.features;
}

/** Checks the logins, and names the clients that the proxy refuses and the groups that lack an ACL. `direct` is the broker, if it has answered. */
async function checkRights(
  { broker, logins_file }: Settings,
  known: BrokerSettings,
  direct: Cluster | undefined,
  access: ServiceAccess,
  findings: KafkaFindings,
): Promise<void> {
  const summary = await summaryOf(access);
  for (const { client_id, address, reason } of summary?.refused_clients ?? [])
    findings.problem('client_refused', `Client "${client_id}" at ${address} is refused: ${reason}.`);
  for (const { group, reason, waits } of summary?.missing_acls ?? []) {
    if (waits) findings.problem('group_not_described', `Group "${group}": ${reason}.`);
    else findings.warn('commit_refused', `Group "${group}": ${reason}.`);
  }
  if (broker !== undefined && logins_file) await checkLogins({ broker, logins_file }, direct?.addresses[0], findings);
  const withoutAcls = withoutAclsText(known);
  if (withoutAcls !== undefined) findings.note('rights', withoutAcls);
}

/** Returns the connection settings for the proxy that the command line names, or undefined if it names none. */
function givenEntrance(
  { tls }: Settings,
  text: string | undefined,
  options: ClusterArguments,
): BrokerSettings | undefined {
  const url = text === undefined || text.includes('://') ? text : `${tls === undefined ? 'kafka' : 'kafkas'}://${text}`;
  let given;
  if (options.commandConfig !== undefined) given = Object.values(parseBrokerArgument(url ?? '/', options)!.brokers)[0]!;
  else if (text === undefined) return undefined;
  else if (namedClusters(options).names.includes(text)) given = namedClusters(options).get(text).settings;
  else given = readBrokerUrl(anchorBrokerUrl(url!, process.cwd()));
  if ('fault' in given || hasStreams(given))
    return refuse('invalid_request', `Invalid address of the listener: ${'fault' in given ? given.fault : NOT_KAFKA}.`);
  return given.addresses.length === 1 ? given : refuse('invalid_request', 'Check one listener at a time.');
}

/**
 * Returns the connection settings for the configured proxy. Only this proxy gets the credentials of
 * `kafka.broker`: they are never sent to an address from the command line.
 */
function configuredEntrance({ listen, advertised_host, advertisedPort, tls, broker }: Settings): BrokerSettings {
  const port = advertisedPort ?? listen.port;
  if (port === 0) refuse('invalid_request', "kafka.listen has no fixed port. Give the listener's HOST:PORT.");
  // A password that is configured to travel over TLS must not cross a network without it.
  const isExposed = broker?.tls !== undefined && tls === undefined && !isLoopback(advertised_host);
  return {
    addresses: [{ host: advertised_host, port }],
    ...(tls === undefined ? {} : { tls: {} }),
    ...(broker?.login === undefined || isExposed ? {} : { login: broker.login }),
  };
}

async function outlineOfProxy(
  proxy: Cluster,
  address: BrokerAddress,
  { server_names, advertised_host, logins_file }: Settings,
  findings: KafkaFindings,
): Promise<ClusterOutline | undefined> {
  const send = senderTo(proxy, address);
  const outline = await orFault(isProxy(send).then((isOurs) => (isOurs ? send(CLUSTER_METADATA) : undefined)));
  if (outline instanceof BrokerFault) {
    const loginAdvice = logins_file
      ? "See the service's log. Give this command a certificate that kafka.logins_file lists, and no user. Add this URL: 'kafkas://HOST:PORT?ca=FILE&cert=FILE&key=FILE'"
      : "See the service's log. For TLS or SASL, give this command the service's file with --config, and a private CA's certificate in NODE_EXTRA_CA_CERTS. Or give a URL with all of it: 'kafkas://USER:PASSWORD@HOST:PORT?sasl=MECHANISM&ca=FILE'";
    const isClosed = outline.kind === 'refused';
    const keysAdvice = "This command uses the AWS keys of its own environment, not the service's.";
    const openAdvice = outline.kind === 'aws_keys' ? keysAdvice : loginAdvice;
    const advice = isClosed ? 'Start "winnow serve" with this configuration.' : openAdvice;
    const problem = `The listener ${outline.message}. ${advice}`;
    const isNamed = server_names !== '' && address.host === advertised_host;
    const ofName = isNamed ? nameProblem(outline, address, 'for bootstrap.servers (kafka.advertised_host)') : undefined;
    findings.problem('listener_unreachable', ofName ?? problem);
    return undefined;
  }
  if (outline === undefined) findings.problem('listener_bypassed', bypassAt(address));
  return outline;
}

/** Connects to the address that the proxy advertises for one broker. Returns the groups that broker coordinates. */
async function visitNode(
  proxy: Cluster,
  nodeId: number,
  address: BrokerAddress,
  { server_names }: Settings,
  findings: KafkaFindings,
): Promise<readonly KafkaGroup[]> {
  const send = senderTo(proxy, address);
  const isOurs = await orFault(isProxy(send));
  if (isOurs instanceof BrokerFault) {
    findings.problem('listener_unreachable', nodeProblem(isOurs, nodeId, address, server_names !== ''));
    return [];
  }
  if (!isOurs) findings.problem('listener_bypassed', bypassAt(address));
  const groups = await orFault(describeGroups(send));
  if (!(groups instanceof BrokerFault)) return groups;
  findings.warn(
    'groups_not_listed',
    `Groups without a filter may be missing here: broker ${nodeId} ${groups.message}.`,
  );
  return [];
}

function nodeProblem(fault: BrokerFault, nodeId: number, address: BrokerAddress, isNamed: boolean): string {
  const onwards = 'the service must reach the address that the broker advertises';
  if (!isNamed)
    return `The port for broker ${nodeId} ${fault.message}. Clients must reach it (kafka.advertised_host, kafka.ports), and ${onwards}.`;
  return (
    nameProblem(fault, address, `of broker ${nodeId} (kafka.server_names)`) ??
    `The host of broker ${nodeId} ${fault.message}. Its name must lead to the listener (kafka.server_names), a balancer must pass TLS through, and ${onwards}.`
  );
}

/** With `kafka.server_names`, explains a connection failure due to DNS, the certificate or the port. Else undefined. */
function nameProblem({ kind }: BrokerFault, { host, port }: BrokerAddress, role: string): string | undefined {
  const subject = `The host ${host} ${role}`;
  if (kind === 'unresolved')
    return `${subject} doesn't resolve. Add a DNS record that leads it to the listener or its balancer.`;
  if (kind === 'other_host')
    return `${subject} isn't in the certificate. Add it to kafka.tls_cert, or change the setting and restart the service. A balancer must pass TLS through.`;
  if (kind === 'refused')
    return `${subject} refuses connections on port ${port}. Check that "winnow serve" runs. Behind a balancer, end kafka.server_names with the balancer's :PORT.`;
  return undefined;
}

async function checkTopics(proxy: Cluster, topics: readonly string[], findings: KafkaFindings): Promise<void> {
  const found = await orFault(proxy.send(undefined, topicsNamed(topics)));
  for (const [at, topic] of topics.entries()) {
    if (found instanceof BrokerFault)
      findings.warn('topic_not_checked', `The topic ${topic} wasn't checked: the listener ${found.message}.`);
    else if (isNoTopic(found[at]!.error))
      findings.warn(
        'no_topic',
        `Kafka has no topic ${topic}. If that name is misspelt, its groups read the real topic unfiltered.`,
      );
  }
}

/** Tells the proxy from a real broker by ApiVersions: only a broker offers APIs such as the inter-broker ones. */
async function isProxy(send: SendRequest): Promise<boolean> {
  return [...(await send(VERSIONS)).keys()].every((key) => APIS_BY_KEY.has(key));
}

function bypassAt(address: BrokerAddress): string {
  return `${addressText(address)} is a broker, not Winnow's listener. Consumers that connect there receive every record.`;
}

function senderTo(cluster: Cluster, address: BrokerAddress | undefined): SendRequest {
  return (request) => cluster.send(address, request);
}

async function orFault<Result>(work: Promise<Result>): Promise<Result | BrokerFault> {
  try {
    return await work;
  } catch (thrown) {
    if (thrown instanceof BrokerFault) return thrown;
    throw thrown;
  }
}
