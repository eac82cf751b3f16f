/** Asks a cluster how it keeps its topics: whether it compacts them, for how long, and in how many bytes. */
import type { BrokerAddress } from '../../../config/broker-url.js';
import { LOOKUP_RETRY_MS_MAX } from '../../../core/limits/status-limits.js';
import { tryRequest } from '../../remote/retries.js';
import { NO_LIMIT, type Storage } from '../../remote/storage.js';
import { DESCRIBE_CONFIGS, DESCRIBE_LOG_DIRS } from '../protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { topicRight } from '../rights-kind.js';
import { faultOf, MissingRight } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { type BrokerRequest, withVersions, type TopicOutline, topicsNamed } from './requests.js';
import { TOPIC_RESOURCE } from './view-topics.js';

const DESCRIBE = withVersions(DESCRIBE_CONFIGS, 1, 4);
const LOG_DIRS = withVersions(DESCRIBE_LOG_DIRS, 0, 2);

/** A list of `delete`, `compact` or both. */
const CLEANUP_POLICY = 'cleanup.policy';
const RETENTION_MS = 'retention.ms';
/** This limit applies to each partition, not to the topic. */
const RETENTION_BYTES = 'retention.bytes';

/** A broker answers in order, so other requests on the connection wait for the settings of this many topics. */
const TOPICS_PER_REQUEST = 500;

interface TopicSettings {
  readonly error: number;
  /** The topic's settings, including broker defaults for those that it doesn't set. */
  readonly values: ReadonlyMap<string, string | null>;
}

/** Refuses with `unavailable` if the broker is down or won't tell. */
export function isCompacted(cluster: Cluster, name: string, signal: AbortSignal): Promise<boolean> {
  const send = async (): Promise<boolean> => {
    const { error = KAFKA_ERRORS.unknownTopic, values } =
      (await cluster.send(undefined, settingsOf([name]))).get(name) ?? {};
    if (error === KAFKA_ERRORS.topicForbidden)
      throw new MissingRight(
        "hides the topic's settings",
        (kind) => `Winnow's Kafka user ${topicRight(kind, 'DescribeConfigs')} on the topic`,
      );
    if (error !== KAFKA_ERRORS.none) throw faultOf(error);
    return values?.get(CLEANUP_POLICY)?.includes('compact') === true;
  };
  return cluster.withRetries(signal, send, LOOKUP_RETRY_MS_MAX);
}

/** Returns each topic's storage, in the order of `names`, as far as it is known when `until` aborts. No retries. */
export async function fetchStorage(cluster: Cluster, names: readonly string[], until: AbortSignal): Promise<Storage[]> {
  const outlines = await tryRequest(until, () => cluster.send(undefined, topicsNamed(names)));
  if (outlines === undefined) return names.map(() => ({}));
  const [settings, sizes] = await Promise.all([
    fetchSettings(cluster, names, until),
    fetchSizes(cluster, names, outlines, until),
  ]);
  return names.map((name, at) => ({
    ...retentionOf(settings.get(name), outlines[at]!.leaders.length),
    sizeBytes: sizes[at],
  }));
}

function settingsOf(names: readonly string[]): BrokerRequest<Map<string, TopicSettings>> {
  const keys = [CLEANUP_POLICY, RETENTION_MS, RETENTION_BYTES];
  const resources = names.map((name) => ({ type: TOPIC_RESOURCE, name, keys }));
  return DESCRIBE.createRequest({ resources }, ({ results }) => {
    const found = new Map<string, TopicSettings>();
    for (const { name, error, settings } of results)
      found.set(name, { error, values: new Map(settings.map((one) => [one.name, one.value])) });
    return found;
  });
}

async function fetchSettings(
  cluster: Cluster,
  names: readonly string[],
  until: AbortSignal,
): Promise<Map<string, TopicSettings>> {
  const found = new Map<string, TopicSettings>();
  for (let at = 0; at < names.length; at += TOPICS_PER_REQUEST) {
    const request = { ...settingsOf(names.slice(at, at + TOPICS_PER_REQUEST)), otherwise: () => undefined };
    const reply = await tryRequest(until, () => cluster.send(undefined, request));
    if (reply === undefined) break;
    for (const [name, settings] of reply) found.set(name, settings);
  }
  return found;
}

function retentionOf(settings: TopicSettings | undefined, partitions: number): Storage {
  const policy = settings?.values.get(CLEANUP_POLICY);
  if (settings?.error !== KAFKA_ERRORS.none || typeof policy !== 'string') return {};
  const limitOf = (key: string, times: number): number | undefined => {
    // A topic that is only compacted has these settings too, but the broker ignores them.
    if (!policy.includes('delete')) return NO_LIMIT;
    const limit = Number.parseInt(settings.values.get(key) ?? '', 10);
    if (Number.isNaN(limit)) return undefined;
    // Java's largest number is a common way to write "for ever".
    return limit >= 0 && Number.isSafeInteger(limit * times) ? limit * times : NO_LIMIT;
  };
  return {
    isCompacted: policy.includes('compact'),
    retentionMs: limitOf(RETENTION_MS, 1),
    retentionBytes: partitions === 0 ? undefined : limitOf(RETENTION_BYTES, partitions),
  };
}

/** Sums the partitions' sizes at their leaders, so no replica counts twice. Undefined if one of them is unknown. */
async function fetchSizes(
  cluster: Cluster,
  names: readonly string[],
  outlines: readonly TopicOutline[],
  until: AbortSignal,
): Promise<(number | undefined)[]> {
  const byLeader = new Map<BrokerAddress | undefined, Map<string, number> | undefined>();
  const queryLeader = async (leader: BrokerAddress): Promise<void> => {
    // A slow disk must not hold up the requests for offsets, so this has a connection of its own.
    const connectionName = `sizes ${leader.host}:${leader.port}`;
    byLeader.set(
      leader,
      await tryRequest(until, () => cluster.send(leader, sizesAt(leader, names, outlines), connectionName)),
    );
  };
  const all = new Set(outlines.flatMap(({ leaders }) => leaders).filter((leader) => leader !== undefined));
  await Promise.all([...all].map(queryLeader));
  return outlines.map(({ leaders }, at) => {
    const sizes = leaders.map((leader, index) => byLeader.get(leader)?.get(`${names[at]}/${index}`) ?? NaN);
    return sizes.length === 0 || sizes.includes(NaN) ? undefined : sizes.reduce((sum, size) => sum + size);
  });
}

/** Asks one broker for the sizes of the partitions that it leads, by `TOPIC/PARTITION`. Empty without permission. */
function sizesAt(
  leader: BrokerAddress,
  names: readonly string[],
  outlines: readonly TopicOutline[],
): BrokerRequest<Map<string, number>> {
  const topics = outlines.flatMap(({ leaders }, at) => {
    const partitions = [...leaders.keys()].filter((index) => leaders[index] === leader);
    return partitions.length === 0 ? [] : { name: names[at]!, partitions };
  });
  const request = LOG_DIRS.createRequest({ topics }, ({ folders }) => {
    const sizes = new Map<string, number>();
    for (const { name, partitions } of folders.flatMap((folder) => folder.topics)) {
      for (const { index, bytes, isFuture } of partitions)
        if (!isFuture && bytes >= 0n) sizes.set(`${name}/${index}`, Number(bytes));
    }
    return sizes;
  });
  return { ...request, otherwise: () => new Map() };
}
