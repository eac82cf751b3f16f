/**
 * Reads and changes topics on the broker behind the proxy, with Winnow's own login. The rules for a view's topic are
 * in `empty-topic.ts`. Every method refuses with `unavailable` if the cluster can't be reached.
 */
import { setMaxListeners } from 'node:events';
import { addressText, type BrokerSettings } from '../../config/broker-url.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { JointRequests } from '../../core/joint-requests.js';
import { shellWord } from '../../core/shell-word.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { GroupOffsets } from '../../connectors/kafka/client/group-offsets.js';
import {
  METADATA_WITH_IDS,
  CLUSTER_METADATA,
  withVersions,
  topicsNamed,
  VERSIONS,
} from '../../connectors/kafka/client/requests.js';
import type { BrokerRequest, TopicOutline } from '../../connectors/kafka/client/requests.js';
import { KafkaOffsetLookup } from '../../connectors/kafka/client/offset-lookup.js';
import { answersOf, TOPIC_RESOURCE, WRITE_LIMIT, WRITE_LOCK } from '../../connectors/kafka/client/view-topics.js';
import {
  isWriteLock,
  type WriteLimit,
  writeLimitsOf,
  writtenTopics,
} from '../../connectors/kafka/client/view-topics.js';
import * as admin from '../../connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../connectors/kafka/protocol/fields.js';
import { FETCH, FETCH_TOPIC_IDS_FROM, METADATA } from '../../connectors/kafka/protocol/messages.js';
import { isAuthorized, type Operation } from '../../connectors/kafka/protocol/operations.js';
import { hasAcls, type RightsKind, rightsKindOf } from '../../connectors/kafka/rights-kind.js';
import { type TopicOperation, topicRight } from '../../connectors/kafka/rights-kind.js';
import { BrokerFault, tryRequest } from '../../connectors/remote/retries.js';

// Brokers from 3.0 on have these versions, and name topics by id in them.
export const CREATE = withVersions(admin.CREATE_TOPICS, 7, 7);
export const GROW = withVersions(admin.CREATE_PARTITIONS, 3, 3);
const DELETE = withVersions(admin.DELETE_TOPICS, 6, 6);
const ALTER = withVersions(admin.ALTER_CONFIGS, 1, 1);
const SETTINGS = withVersions(admin.DESCRIBE_CONFIGS, 1, 4);
const ACLS = withVersions(admin.DESCRIBE_ACLS, 1, 2);
const METADATA_WITH_CLUSTER_OPERATIONS = withVersions(METADATA, 8, 10);

/** The controller's time for a change: less than ADMIN_ANSWER_MS_MAX, so that its refusal still arrives. */
const timeoutMs = 10_000;

/** A healthy broker answers ApiVersions in milliseconds. A frozen one must not hold up every status. */
const VERSIONS_MS_MAX = 2000;

/**
 * A broker goes through all its ACLs for each search. So for more topics than this at once, it is asked to list all.
 */
const ACL_SEARCHES_MAX = 16;

// Kafka's numbers for two changes to a setting, and for three choices in a search of ACLs.
const [SET, UNSET] = [0, 1];
const [ANY, MATCHING, CLUSTER_RESOURCE] = [1, 2, 4];

/** Kafka's number for a broker, as something that has settings. */
const BROKER_RESOURCE = 4;

/** Kafka's number for a pattern that is a prefix. */
const PREFIXED = 4;

/** Our own error code for a topic that one broker lacks, while another has it or doesn't answer. */
export const IN_DOUBT = -2;

type Tool = 'topics' | 'configs' | 'consumer-groups' | 'acls';

export type AclAnswer = Pick<ValueOf<typeof admin.DESCRIBE_ACLS.reply>, 'error' | 'resources'>;

/** How the broker answered for one topic. */
export interface TopicAnswer {
  readonly error: number;
  readonly errorMessage?: string | null;
}

export interface TopicSize {
  readonly name: string;
  readonly partitions: number;
}

/** True if the topic with this id no longer exists. A topic that the login can't see may still be there. */
export function isTopicDeleted({ error, id }: TopicOutline, storedId: string): boolean {
  return error ? error === KAFKA_ERRORS.unknownTopic : id !== storedId;
}

/** True if the ACLs on this pattern apply to the topic: by its name, by a prefix, or by the wildcard. */
function matchesTopic({ name, patternType }: AclAnswer['resources'][number], topic: string): boolean {
  return patternType === PREFIXED ? topic.startsWith(name) : name === topic || name === '*';
}

export class TopicAdmin {
  readonly broker: BrokerSettings;
  readonly rightsKind: RightsKind;
  /** What messages call the login. */
  readonly who: string;
  readonly #cluster: Cluster;
  readonly #signal: AbortSignal;
  readonly #aclRequests = new JointRequests<string, AclAnswer>(() => true);

  constructor(
    cluster: Cluster,
    broker: BrokerSettings,
    stopped: AbortSignal,
    who = "Winnow's principal in kafka.broker",
  ) {
    this.who = who;
    this.#cluster = cluster;
    this.broker = broker;
    this.rightsKind = rightsKindOf(broker);
    this.#signal = stopped;
    // Every request in flight listens to it.
    setMaxListeners(0, stopped);
  }

  /** Names what to grant for an operation on a topic, in the cluster's own terms. */
  right(operation: TopicOperation): string {
    return topicRight(this.rightsKind, operation);
  }

  /** Tells the user to make a change with one of Kafka's tools. The command comes last, so that it can be pasted. */
  advice(tool: Tool, name: string | undefined, options: string): string {
    const { login, tls } = this.broker;
    const who = (login ?? tls) ? ", with an administrator's credentials in --command-config FILE" : '';
    return `Run this${who}: ${this.command(tool, name, options)}`;
  }

  /** `name` is the topic, if the command is about one. */
  command(tool: Tool, name: string | undefined, options: string): string {
    const start = `kafka-${tool} --bootstrap-server ${shellWord(addressText(this.broker.addresses[0]!))}`;
    if (name === undefined) return `${start} ${options}`;
    // To change or delete topics, kafka-topics takes a pattern: `eu.x` would also delete `eu-x`.
    const topic = tool === 'topics' && !options.startsWith('--create') ? name.replaceAll('.', '[.]') : name;
    return `${start} --topic ${shellWord(topic)} ${options}`;
  }

  /**
   * Answers in the order of `names`. `ids` has the id that each is known to have had, if any. One broker may be behind,
   * so such a topic is gone only if every broker says so. If they don't come to agree, it has the error {@link
   * IN_DOUBT}.
   */
  async topics(names: readonly string[], ids: readonly (string | undefined)[] = []): Promise<readonly TopicOutline[]> {
    const topics = [...(await this.#send(topicsNamed(names, METADATA_WITH_IDS)))];
    const doubted = new Set(ids.flatMap((id, at) => (id !== undefined && isTopicDeleted(topics[at]!, id) ? at : [])));
    if (doubted.size === 0) return topics;
    await this.#retryUntil(async () => {
      const indexes = [...doubted];
      const asked = indexes.map((at) => names[at]!);
      const { answers, isEveryone } = await this.#sendToEach(topicsNamed(asked, METADATA_WITH_IDS));
      for (const [index, at] of indexes.entries()) {
        const seen = answers.map((answer) => answer[index]!);
        const deletedCount = seen.filter((topic) => isTopicDeleted(topic, ids[at]!)).length;
        const isAgreed = deletedCount === 0 ? seen.length > 0 : deletedCount === seen.length && isEveryone;
        if (isAgreed && doubted.delete(at)) topics[at] = seen[0]!;
      }
      return doubted.size === 0;
    });
    return topics.map((topic, at) => (doubted.has(at) ? { error: IN_DOUBT, id: '', replicas: 0, leaders: [] } : topic));
  }

  /**
   * Says why Winnow's login can't fetch by topic id, as its fetch caches must. Undefined if all live brokers allow it.
   */
  async whyNoFetching(): Promise<string | undefined> {
    const { nodes } = await this.#send(CLUSTER_METADATA);
    const asked = Array.from(nodes.values(), (node) =>
      tryRequest(AbortSignal.timeout(VERSIONS_MS_MAX), () => this.#cluster.send(node, VERSIONS)),
    );
    const answers = (await Promise.all(asked)).filter((versions) => versions !== undefined);
    if (answers.length === 0) answers.push(await this.#send(VERSIONS));
    const newest = answers.reduce(
      (least, versions) => Math.min(least, versions.get(FETCH.api.key)?.newest ?? 0),
      Infinity,
    );
    if (newest >= FETCH_TOPIC_IDS_FROM) return undefined;
    return (
      `A broker speaks Fetch only up to version ${newest}, but the principal in kafka.broker reads by topic id, ` +
      `which needs version ${FETCH_TOPIC_IDS_FROM}. Upgrade the brokers to Kafka 3.1 or later.`
    );
  }

  async create(size: TopicSize, replicas: number, isTrial = false): Promise<TopicAnswer & { readonly id: string }> {
    const topics = [{ ...size, replicas, settings: [{ name: WRITE_LIMIT, value: WRITE_LOCK }] }];
    return (await this.#change(CREATE.createRequest({ topics, timeoutMs, isTrial }, ({ results }) => results)))[0]!;
  }

  /** Adds partitions, and returns the failures by name. It is no failure if another replica has just added them. */
  async grow(topics: readonly TopicSize[], isTrial = false): Promise<ReadonlyMap<string, TopicAnswer>> {
    if (topics.length === 0) return new Map();
    const verdicts = await this.#change(GROW.createRequest({ topics, timeoutMs, isTrial }, ({ results }) => results));
    const failed = verdicts.filter(({ error }) => error && error !== KAFKA_ERRORS.invalidPartitions);
    return new Map(failed.map((verdict) => [verdict.name, verdict]));
  }

  /** True if the broker says that the login may do that with a topic. The topic needn't exist. */
  async may(operation: Operation, name: string): Promise<boolean> {
    return isAuthorized(await this.operations(name), operation) === true;
  }

  /**
   * Returns the login's authorized operations on a topic, for `isAuthorized`. It is 0 if the login can't describe it.
   */
  async operations(name: string): Promise<number> {
    const asked = { topics: [{ name }], createsTopics: false, wantsTopicOperations: true };
    const [topic] = await this.#send(METADATA_WITH_IDS.createRequest(asked, ({ topics }) => topics));
    return topic?.error === KAFKA_ERRORS.topicForbidden ? 0 : (topic?.operations ?? -1);
  }

  /** Returns the login's authorized operations on the cluster. They are the int32 that follows the reply's topics. */
  clusterOperations(): Promise<number> {
    const request = METADATA_WITH_CLUSTER_OPERATIONS.createRequest(
      { topics: [], createsTopics: false, wantsClusterOperations: true },
      ({ rest }) => (rest.length < 4 ? -1 : Buffer.from(rest).readInt32BE()),
    );
    return this.#send({ ...request, otherwise: () => -1 });
  }

  /** Says for each topic that exists whether the login may read it, or undefined if the broker doesn't tell. */
  async readable(names: readonly string[]): Promise<ReadonlyMap<string, boolean | undefined>> {
    const asked = {
      topics: [...new Set(names)].map((name) => ({ name })),
      createsTopics: false,
      wantsTopicOperations: true,
    };
    const topics = await this.#send(METADATA_WITH_IDS.createRequest(asked, (reply) => reply.topics));
    const known = topics.filter(({ error }) => !error || error === KAFKA_ERRORS.topicForbidden);
    return new Map(known.map(({ name, error, operations }) => [name!, !error && isAuthorized(operations, 'Read')]));
  }

  /** Lists the ACLs that apply to a topic's name, also by a prefix or a wildcard. The topic needn't exist. */
  acls(name: string): Promise<AclAnswer> {
    return this.#aclRequests.request('', name, (names) => this.#aclsOfEach(names));
  }

  clusterAcls(): Promise<AclAnswer> {
    return this.#acls(CLUSTER_RESOURCE, 'kafka-cluster');
  }

  async #aclsOfEach(names: readonly string[]): Promise<AclAnswer[]> {
    const all = names.length > ACL_SEARCHES_MAX ? await this.#acls(TOPIC_RESOURCE, null).catch(asRefusal) : undefined;
    // For example, the reply may be too large.
    if (all === undefined || all instanceof Refusal || all.error)
      return Promise.all(names.map((name) => this.#acls(TOPIC_RESOURCE, name)));
    return names.map((name) => ({ ...all, resources: all.resources.filter((pattern) => matchesTopic(pattern, name)) }));
  }

  /** Without a name, it lists those of all resources of the type. */
  #acls(type: number, name: string | null): Promise<AclAnswer> {
    const asked = { type, name, patternType: name === null ? ANY : MATCHING, operation: ANY, permissionType: ANY };
    const otherwise = (): AclAnswer => ({ error: KAFKA_ERRORS.unsupportedVersion, resources: [] });
    return this.#send({ ...ACLS.createRequest(asked, (reply): AclAnswer => reply), otherwise });
  }

  /**
   * True if the broker lets everyone do everything. Never for a cluster with IAM or roles, which may answer the same.
   */
  async lacksAuthorizer(): Promise<boolean> {
    return hasAcls(this.rightsKind) && (await this.clusterAcls()).error === KAFKA_ERRORS.securityDisabled;
  }

  /** By id, so that it never hits a later topic of the same name. */
  async delete(name: string, id: string): Promise<TopicAnswer> {
    const [verdict] = await this.#change(
      DELETE.createRequest({ topics: [{ id }], timeoutMs }, ({ results }) => results),
    );
    if (!verdict!.error) await this.waitUntilAllAnswer(name, (topic) => topic.id !== id);
    return verdict!;
  }

  async writeLimit(name: string): Promise<WriteLimit> {
    return (await this.#send(writeLimitsOf([name])))[0]!;
  }

  /** Returns those of the topics that are known to accept writes. */
  async unlocked(names: readonly string[]): Promise<ReadonlySet<string>> {
    const limits = names.length === 0 ? [] : await this.#send(writeLimitsOf(names));
    return new Set(limits.flatMap(({ name, error, limit }) => (error || isWriteLock(limit) ? [] : name)));
  }

  async setWriteLimit(name: string, value: string | null, isTrial = false): Promise<TopicAnswer> {
    const resources = [
      { type: TOPIC_RESOURCE, name, settings: [{ name: WRITE_LIMIT, operation: value === null ? UNSET : SET, value }] },
    ];
    const [verdict] = await this.#change(ALTER.createRequest({ resources, isTrial }, ({ results }) => results));
    if (!verdict!.error && !isTrial)
      await this.#waitUntilAllAnswer(writeLimitsOf([name]), ([one]) => one!.limit === value);
    return verdict!;
  }

  /** Returns the shortest `offsets.retention.minutes` of the brokers that tell theirs. */
  async offsetRetentionMinutes(): Promise<number | undefined> {
    const retentions = (await this.brokerSettings('offsets.retention.minutes'))
      .map(Number)
      .filter((minutes) => minutes > 0);
    return retentions.toSorted((a, b) => a - b)[0];
  }

  /** Returns a setting's value on each broker that answers. It is empty if that broker doesn't tell. */
  async brokerSettings(key: string): Promise<string[]> {
    const { nodes } = await this.#send(CLUSTER_METADATA);
    const asked = Array.from(nodes, ([id, node]) => {
      const request = SETTINGS.createRequest(
        { resources: [{ type: BROKER_RESOURCE, name: String(id), keys: [key] }] },
        ({ results }) => results[0]?.settings.find(({ name }) => name === key)?.value ?? '',
      );
      return this.#cluster.send(node, request);
    });
    return answersOf(asked);
  }

  /** Returns a new lookup, with empty caches. */
  offsetLookup(): KafkaOffsetLookup {
    return new KafkaOffsetLookup(this.#cluster, this.#signal);
  }

  offsetsOf(group: string): GroupOffsets {
    return new GroupOffsets(this.#cluster, group, this.#signal);
  }

  /** Says for each topic whether it has ever held a record. A topic is missing if one of its leaders doesn't answer. */
  async written(names: readonly string[]): Promise<ReadonlyMap<string, boolean>> {
    const written = new Map<string, boolean>();
    if (names.length === 0) return written;
    await this.#retryUntil(async () => {
      const open = names.filter((name) => !written.has(name));
      for (const [name, isWritten] of await writtenTopics(this.#cluster, open)) written.set(name, isWritten);
      return open.every((name) => written.has(name));
    });
    return written;
  }

  /**
   * Brokers learn of a change one by one. Waits until all that answer show the topic as expected, and returns false if
   * that takes too long.
   */
  waitUntilAllAnswer(name: string, isExpected: (topic: TopicOutline) => boolean): Promise<boolean> {
    return this.#waitUntilAllAnswer(topicsNamed([name]), ([topic]) => isExpected(topic!));
  }

  #waitUntilAllAnswer<Answer>(
    request: BrokerRequest<Answer>,
    isExpected: (answer: Answer) => boolean,
  ): Promise<boolean> {
    return this.#retryUntil(async () => {
      const { answers } = await this.#sendToEach(request);
      return answers.length > 0 && answers.every(isExpected);
    });
  }

  /** Asks every broker once. A cluster stops listing a dead broker within seconds. */
  async #sendToEach<Answer>(request: BrokerRequest<Answer>): Promise<{ answers: Answer[]; isEveryone: boolean }> {
    const { nodes } = await this.#cluster.send(undefined, CLUSTER_METADATA);
    const answers = await answersOf([...nodes.values()].map((node) => this.#cluster.send(node, request)));
    return { answers, isEveryone: answers.length === nodes.size };
  }

  #send<Answer>(request: BrokerRequest<Answer>): Promise<Answer> {
    return this.#cluster.withRetries(this.#signal, () => this.#cluster.send(undefined, request));
  }

  /** With ZooKeeper only the controller takes changes. With KRaft, Metadata names a broker that passes them on. */
  #change<One extends TopicAnswer>(request: BrokerRequest<readonly One[]>): Promise<readonly One[]> {
    return this.#cluster.withRetries(this.#signal, async () => {
      const { nodes, controllerId } = await this.#cluster.send(undefined, CLUSTER_METADATA);
      const verdicts = await this.#cluster.send(nodes.get(controllerId), request);
      const isLost = ({ error }: TopicAnswer): boolean =>
        error === KAFKA_ERRORS.notController || error === KAFKA_ERRORS.timedOut;
      if (verdicts.length === 0 || verdicts.some(isLost)) throw new BrokerFault('gets no answer from its controller');
      return verdicts;
    });
  }

  async #retryUntil(isDone: () => Promise<boolean>): Promise<boolean> {
    try {
      return await this.#cluster.withRetries(
        this.#signal,
        async () => (await isDone()) || Promise.reject(new BrokerFault('is behind')),
      );
    } catch (thrown) {
      if (thrown instanceof Refusal) return false;
      throw thrown;
    }
  }
}
