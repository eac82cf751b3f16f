/**
 * Asks a cluster where its logs begin and end, and what its groups have committed. One lookup object serves one
 * listing, metrics scrape or search. Concurrent calls are batched into one request per broker, even across topics.
 *
 *
 * Invariants:
 * - A broker that is down delays a lookup once. After that its part of each answer is missing at once, and the other
 *   brokers' parts are still there.
 * - A lookup by timestamp has a longer timeout, because Kafka may read remote storage for it. If such a lookup fails,
 *   its broker doesn't count as down.
 */
import { setMaxListeners } from 'node:events';
import { setTimeout as pause } from 'node:timers/promises';
import { addressText, type BrokerAddress } from '../../../config/broker-url.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { asRefusal, Refusal, refuse } from '../../../core/error-codes.js';
import { JointRequests } from '../../../core/joint-requests.js';
import {
  NEXT_BROKER_DELAY_MS,
  JOINT_TOPICS_MAX,
  TIME_LOOKUP_PARTITIONS_MAX,
} from '../../../core/limits/broker-limits.js';
import {
  GROUP_REQUESTS_AT_ONCE,
  GROUPS_PER_REQUEST,
  LOOKUP_ANSWER_MS_MAX,
  LOOKUP_RETRY_MS_MAX,
} from '../../../core/limits/status-limits.js';
import { areOfTwoLogs, identityOfTopic } from '../../../core/log-identity.js';
import type { OffsetLookup, Range, RemoteTopic, TopicRanges, WantedRanges } from '../../remote/remote-log.js';
import { BrokerFault, unlessAborted } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { faultOf } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { describeGroups, type KafkaGroup } from './group-members.js';
import {
  type SendRequest,
  type Commits,
  type ReadCommits,
  createOffsetFetchRequest,
  coordinatorOf,
  GROUP_LIST,
  type ListedGroup,
  LOG_END,
  LOG_START,
  offsetsAt,
  createListOffsetsRequest,
} from './requests.js';
import {
  isNoTopic,
  isTime,
  type ListedOffset,
  type ListedOffsets,
  NEWEST,
  CLUSTER_METADATA,
  printedId,
  type BrokerRequest,
  type TopicOutline,
  type TopicPartitions,
} from './requests.js';

const PAUSE_MS = LOOKUP_RETRY_MS_MAX / 10;

/** How long a live search caches a topic's partitions and leaders. Also its timeout for a leader's answer. */
const LEADERS_AGE_MS_MAX = 2000;

/** What a partition gets if the broker's queue for remote storage is full, or if it has waited there too long. */
const REMOTE_ERRORS: readonly number[] = [KAFKA_ERRORS.unknownServerError, KAFKA_ERRORS.timedOut];

const HIDDEN = new BrokerFault(
  "doesn't show Winnow these members. It is a share or streams group, or reads a topic that Winnow may not describe",
  true,
);

export interface TopicReaders {
  /** By topic, then by group. */
  readonly commits: Map<string, Map<string, ReadCommits>>;
  /** By topic, then by group: the commits of offset 0 that are marked as a reset (../floor.ts). */
  readonly resets: Map<string, Map<string, () => Commits>>;
  /** Why some groups may be missing. */
  refusal?: Refusal;
  /** The groups that Winnow may not describe, set only if no other group is missing. A retry won't change these. */
  readonly onlyForbidden?: ReadonlySet<string>;
}

export interface Assignments {
  /** By topic, then by group: the partitions that its members have now. */
  readonly assigned: Map<string, Map<string, Set<number>>>;
  /** The groups that have members on any topic, or whose members the broker didn't show. */
  readonly running: Set<string>;
  /** Why some groups may be missing. */
  refusal?: Refusal;
}

/** What each broker says of the groups that it coordinates. */
type GroupLists = ReadonlyMap<BrokerAddress, Promise<readonly ListedGroup[]>>;

type Topic = Omit<RemoteTopic, 'stream'>;

export class KafkaOffsetLookup implements OffsetLookup {
  readonly #cluster: Cluster;
  readonly #disconnected: AbortSignal;
  readonly #outlines = new Map<string, TopicOutline & { readonly staleAtMs: number }>();
  readonly #offsetRequests = new JointRequests<TopicPartitions, ListedOffsets>(canJoinRequest);
  readonly #timeRequests = new JointRequests<TopicPartitions, ListedOffsets>(canJoinTimeRequest);
  #groupLists: Promise<GroupLists> | undefined;
  #readers: Promise<TopicReaders> | undefined;
  #assignments: Promise<Assignments> | undefined;
  readonly #coordinators = new Map<string, BrokerAddress | Refusal>();
  #pausedMs = 0;
  /** The brokers that didn't answer, by address. */
  readonly #down = new Map<string, Refusal>();

  constructor(cluster: Cluster, disconnected: AbortSignal) {
    this.#cluster = cluster;
    this.#disconnected = disconnected;
    // Each pending request adds an abort listener, and so does each fetch of a sample that follows.
    setMaxListeners(0, disconnected);
  }

  /** If `wanted` is given, retries briefly while a leader is missing or has moved. */
  async ranges(name: Topic, wanted?: WantedRanges): Promise<TopicRanges> {
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const found = await this.#findRanges(name, wanted);
    // A lookup by timestamp has a longer timeout. If this attempt has outlasted the retry period, don't try again.
    if (PROCESS_CLOCK.nowMs() - startedAtMs > LOOKUP_ANSWER_MS_MAX + LOOKUP_RETRY_MS_MAX) return found;
    const ranges = wanted?.indexes?.map((index) => found.partitions[index]) ?? found.partitions;
    const isTemporary = wanted && ranges.some((range) => range instanceof Refusal && range.problem.retryable !== false);
    if (!isTemporary || this.#disconnected.aborted || (this.#pausedMs += PAUSE_MS) > LOOKUP_RETRY_MS_MAX) return found;
    return pause(PAUSE_MS).then(() => this.ranges(name, wanted));
  }

  /** Returns the end offset of each partition, without retries. An end that couldn't be fetched is undefined. */
  async ends(name: Topic, identity: string | undefined): Promise<(number | undefined)[]> {
    const known = this.#outlines.get(name.topic);
    if (known === undefined || known.staleAtMs <= PROCESS_CLOCK.nowMs()) {
      const topic = await withShortTimeout(this.#cluster.jointTopic(name.topic));
      if (topic === undefined || topic.error !== KAFKA_ERRORS.none) return [];
      this.#outlines.set(name.topic, { ...topic, staleAtMs: PROCESS_CLOCK.nowMs() + LEADERS_AGE_MS_MAX });
    }
    const { leaders, id: topicId } = this.#outlines.get(name.topic)!;
    if (identity !== undefined && areOfTwoLogs(identity, identityOfTopic(printedId(topicId)))) return [];
    const ends = leaders.map((): number | undefined => undefined);
    const asked = [...new Set(leaders)].map(async (leader) => {
      const ids = [...leaders.keys()].filter((id) => leaders[id] === leader);
      const endOf = leader && (await withShortTimeout(this.#offsetsAt(leader, name, ids, LOG_END)));
      for (const id of ids) if (endOf?.(id).error === KAFKA_ERRORS.none) ends[id] = endOf(id).offset;
    });
    await unlessAborted(this.#disconnected, Promise.all(asked));
    return ends;
  }

  /** Returns a group's commits on one topic. An unknown group has none, and so has a share group. */
  async fetchCommits(group: string, topic: string): Promise<ReadCommits> {
    const coordinator = await this.#send(undefined, coordinatorOf(group));
    this.#coordinators.set(group, coordinator.error ? this.#refusal(coordinator.error) : coordinator);
    const [answer] = coordinator.error ? [] : await this.#send(coordinator, createOffsetFetchRequest([group]));
    const error = coordinator.error || (answer?.error ?? KAFKA_ERRORS.unknownServerError);
    if (error === KAFKA_ERRORS.none) return answer!.topics.get(topic) ?? (() => new Map());
    // Retry, because a new cluster creates its coordinators only when the first is requested.
    if (faultOf(error).isFinal || (this.#pausedMs += PAUSE_MS) > LOOKUP_RETRY_MS_MAX) throw this.#refusal(error);
    return pause(PAUSE_MS).then(() => this.fetchCommits(group, topic));
  }

  /** Returns the commits of all groups. Kafka can't be asked for the groups of one topic. */
  readers(): Promise<TopicReaders> {
    return (this.#readers ??= this.#findReaders());
  }

  /**
   * Returns the assignments of all running groups, at two requests per hundred groups. Share groups and streams groups
   * are missing, and so is a classic group while it rebalances.
   */
  assignments(): Promise<Assignments> {
    return (this.#assignments ??= this.#findAssignments());
  }

  /** Describes groups whose commits this lookup has asked for, in their order. */
  async describe(groups: readonly string[]): Promise<(KafkaGroup | Refusal)[]> {
    const found = new Map<string, KafkaGroup | Refusal>();
    const queryNode = async (node: BrokerAddress | Refusal): Promise<void> => {
      if (node instanceof Refusal) throw node;
      const send: SendRequest = (request) => this.#send(node, request);
      const names = groups.filter((name) => this.#coordinators.get(name) === node);
      let listed: readonly ListedGroup[] | undefined;
      for (let at = 0; at < names.length; at += GROUPS_PER_REQUEST) {
        for (const one of await describeGroups(send, names.slice(at, at + GROUPS_PER_REQUEST))) {
          const isHidden =
            one.state === 'Dead' && (listed ??= await send(GROUP_LIST)).some(({ group }) => group === one.group);
          found.set(one.group, one.error ? this.#refusal(one.error) : isHidden ? this.#cluster.refusalOf(HIDDEN) : one);
        }
      }
    };
    let refusal = this.#cluster.refusalOf(new BrokerFault("didn't say which broker has this group. Try again"));
    const nodes = new Set(groups.flatMap((name) => this.#coordinators.get(name) ?? []));
    await Promise.all([...nodes].map((node) => queryNode(node).catch((thrown) => (refusal = asRefusal(thrown)))));
    return groups.map((name) => found.get(name) ?? refusal);
  }

  async #findRanges({ topic, isCommitted }: Topic, wanted: WantedRanges = {}): Promise<TopicRanges> {
    const [sinceMs, untilMs] = [wanted.sinceUs, wanted.untilUs].map((us) => us && Math.max(Math.ceil(us / 1000), 0));
    const { error, id, leaders } = await this.#reach(undefined, () => this.#cluster.jointTopic(topic));
    if (isNoTopic(error)) refuse('not_found', 'No partition of this topic was found.');
    if (error !== KAFKA_ERRORS.none) throw this.#refusal(error);
    const noLeader = this.#cluster.refusalOf(new BrokerFault('has no leader for this partition'));
    const partitions = leaders.map((): Range | Refusal => noLeader);
    const asked = [...new Set(wanted.indexes ?? leaders.keys())];
    const queryLeader = async (leader: BrokerAddress): Promise<void> => {
      const indexes = asked.filter((index) => leaders[index] === leader);
      const listAt = (timeMs: number, name: Topic = { topic, isCommitted }): Promise<ListedOffsets> =>
        isTime(timeMs)
          ? this.#offsetsByTime(leader, name, indexes, timeMs)
          : this.#reach(leader, () => this.#offsetsAt(leader, name, indexes, timeMs));
      const listAtEach = (...times: (number | undefined)[]) =>
        Promise.all(times.map(async (time) => (time === undefined ? time : listAt(time))));
      // Keep this order. Otherwise a record that arrives between two replies could seem hidden, or be skipped.
      const listAll = async () => {
        const mayHide = isCommitted && wanted.wantsVisibleEnd === true;
        const written = mayHide ? await listAt(LOG_END, { topic, isCommitted: false }) : undefined;
        const bounds = await listAtEach(LOG_START, LOG_END);
        return [written, ...bounds, ...(await listAtEach(sinceMs, untilMs, wanted.wantsNewest && NEWEST))];
      };
      const answers = await listAll().catch(asRefusal);
      for (const index of indexes) {
        const own = answers instanceof Refusal ? answers : answers.map((of) => of?.(index));
        partitions[index] = own instanceof Refusal ? own : this.#rangeOf(own, wanted);
      }
    };
    await Promise.all([...new Set(asked.flatMap((index) => leaders[index] ?? []))].map(queryLeader));
    return { id, log: { topicId: printedId(id) || undefined }, partitions };
  }

  #offsetsAt(
    leader: BrokerAddress,
    { topic, isCommitted }: Topic,
    indexes: readonly number[],
    timeMs: number,
  ): Promise<ListedOffsets> {
    const key = [leader.host, leader.port, isCommitted, timeMs].join(' ');
    return (isTime(timeMs) ? this.#timeRequests : this.#offsetRequests).request(key, { topic, indexes }, (asked) =>
      this.#cluster.sendListOffsets(leader, createListOffsetsRequest(asked, isCommitted, timeMs)),
    );
  }

  /**
   * Splits the partitions over several requests, which the broker handles in order. If remote storage fails only some
   * partitions of a request, for example because its queue is full, those partitions are requested again.
   */
  async #offsetsByTime(
    leader: BrokerAddress,
    name: Topic,
    indexes: readonly number[],
    timeMs: number,
  ): Promise<ListedOffsets> {
    if (this.#disconnected.aborted) throw this.#tooLate([leader]);
    const found = new Map<number, ListedOffset>();
    const query = async (some: readonly number[]): Promise<void> => {
      const offsetOf = await this.#offsetsAt(leader, name, some, timeMs).catch((thrown: unknown) => {
        if (!(thrown instanceof BrokerFault) || thrown.isFinal || this.#disconnected.aborted) throw thrown;
        // Another topic in the request, or an earlier request on the connection, may have been too slow.
        return this.#cluster.send(leader, offsetsAt(name, some, timeMs), `time ${name.topic}`);
      });
      for (const index of some) found.set(index, offsetOf(index));
      const failed = some.filter((index) => REMOTE_ERRORS.includes(offsetOf(index).error));
      if (failed.length > 0 && failed.length < some.length) await query(failed);
    };
    const parts: Promise<void>[] = [];
    for (let at = 0; at < indexes.length; at += TIME_LOOKUP_PARTITIONS_MAX)
      parts.push(query(indexes.slice(at, at + TIME_LOOKUP_PARTITIONS_MAX)));
    await unlessAborted(this.#disconnected, Promise.all(parts)).catch((thrown: unknown) => {
      if (this.#disconnected.aborted) throw this.#tooLate([leader]);
      throw thrown instanceof BrokerFault ? this.#cluster.refusalOf(thrown) : thrown;
    });
    return (index) => found.get(index)!;
  }

  #rangeOf(
    answers: readonly (ListedOffset | undefined)[],
    { wantsVisibleEnd, wantsLoss }: WantedRanges,
  ): Range | Refusal {
    const error = answers.slice(0, -1).find((one) => one?.error)?.error;
    if (error !== undefined) return this.#refusal(error);
    const [written = -1, first, last, since, until] = answers.map((one) => one?.offset);
    // Kafka answers −1 if all records are older.
    const within = (offset: number, least: number) => (offset < 0 ? last! : Math.min(Math.max(offset, least), last!));
    const start = within(since ?? first!, first!);
    const newestMs = answers.at(-1)?.timeMs;
    const isAfterLoss = wantsLoss && start > 0 && start === first;
    return {
      start,
      end: within(until ?? last!, start),
      ...(newestMs !== undefined && { newestUs: newestMs * 1000n }),
      ...(wantsVisibleEnd && { visibleEnd: last!, heldBack: Math.max(written - last!, 0) }),
      ...(isAfterLoss && { lostBeforeUs: Number(answers[3]?.timeMs ?? 0) * 1000 }),
    };
  }

  async #findReaders(): Promise<TopicReaders> {
    const readers: TopicReaders = { commits: new Map(), resets: new Map() };
    const failed = new Map<string, number>();
    const query = async (node: BrokerAddress, names: readonly string[]): Promise<void> => {
      for (const { group, error, topics, resets } of await this.#send(node, createOffsetFetchRequest(names))) {
        if (error !== KAFKA_ERRORS.none) {
          readers.refusal ??= this.#refusal(error);
          failed.set(group, error);
        }
        for (const [topic, read] of topics) groupsOn(readers.commits, topic).set(group, read);
        for (const [topic, read] of resets) groupsOn(readers.resets, topic).set(group, read);
      }
    };
    const refusal = await this.#forGroups(() => true, query);
    if (refusal !== undefined) return { ...readers, refusal };
    const areForbidden = [...failed.values()].every((error) => error === KAFKA_ERRORS.groupForbidden);
    return { ...readers, ...(areForbidden && { onlyForbidden: new Set(failed.keys()) }) };
  }

  async #findAssignments(): Promise<Assignments> {
    const found: Assignments = { assigned: new Map(), running: new Set() };
    const query = async (node: BrokerAddress, names: readonly string[]): Promise<void> => {
      // Clients control how large a group's description is. An oversized reply ends its connection, so these requests
      // have their own, and the requests for lag go on.
      const send: SendRequest = (request) => this.#send(node, request, 'members');
      for (const { group, error, members, state } of await describeGroups(send, names)) {
        if (error !== KAFKA_ERRORS.none) found.refusal ??= this.#refusal(error);
        else if (members.length === 0 && state !== 'Dead') found.running.delete(group);
        for (const { name, partitions } of members.flatMap(({ assigned = [] }) => assigned)) {
          const groups = groupsOn(found.assigned, name);
          for (const id of partitions) groups.set(group, (groups.get(group) ?? new Set<number>()).add(id));
        }
      }
    };
    const mayRun = ({ group, state }: ListedGroup): boolean => {
      if (state !== 'Empty') found.running.add(group);
      return state !== 'Empty';
    };
    const refusal = await this.#forGroups(mayRun, query);
    return { ...found, ...(refusal && { refusal }) };
  }

  /** Calls `query` with each coordinator, and a hundred of its groups at a time. Returns why some were left out. */
  async #forGroups(
    isWanted: (group: ListedGroup) => boolean,
    query: (node: BrokerAddress, names: readonly string[]) => Promise<void>,
  ): Promise<Refusal | undefined> {
    const queryNode = async (node: BrokerAddress, list: Promise<readonly ListedGroup[]>): Promise<undefined> => {
      const names = (await list).filter(isWanted).map(({ group }) => group);
      for (const name of names) this.#coordinators.set(name, node);
      const queryRemaining = async (): Promise<void> => {
        while (names.length > 0) await query(node, names.splice(0, GROUPS_PER_REQUEST));
      };
      await Promise.all(Array.from({ length: GROUP_REQUESTS_AT_ONCE }, queryRemaining));
    };
    const lists = await (this.#groupLists ??= this.#listGroups());
    const refusals = await Promise.all(Array.from(lists, ([node, list]) => queryNode(node, list).catch(asRefusal)));
    return refusals.find((refusal) => refusal !== undefined);
  }

  async #listGroups(): Promise<GroupLists> {
    const { nodes } = await this.#send(undefined, CLUSTER_METADATA);
    return new Map(Array.from(nodes.values(), (node) => [node, this.#send(node, GROUP_LIST)]));
  }

  #send<Answer>(
    address: BrokerAddress | undefined,
    request: BrokerRequest<Answer>,
    connectionName?: string,
  ): Promise<Answer> {
    return this.#reach(address, () => this.#cluster.send(address, request, connectionName), connectionName);
  }

  /**
   * Retries only a broker that doesn't answer. After a failure on a named connection, the broker counts as down only
   * for requests on that connection.
   */
  async #reach<Answer>(
    address: BrokerAddress | undefined,
    send: () => Promise<Answer>,
    connectionName = '',
  ): Promise<Answer> {
    const key = `${address === undefined ? '' : addressText(address)} ${connectionName}`;
    if (this.#down.has(key)) throw this.#down.get(key)!;
    const tried = address === undefined ? this.#cluster.addresses : [address];
    let late: AbortSignal | undefined;
    try {
      const keys = this.#cluster.findKeys(this.#disconnected);
      // Only an IAM login awaits here. An await for every login would keep simultaneous lookups from sharing a request.
      if (keys !== undefined) await keys;
      late = AbortSignal.timeout(LOOKUP_ANSWER_MS_MAX + (tried.length - 1) * NEXT_BROKER_DELAY_MS);
      return await unlessAborted(late, this.#cluster.withRetries(this.#disconnected, send, LOOKUP_RETRY_MS_MAX));
    } catch (thrown) {
      this.#down.set(key, late?.aborted || this.#disconnected.aborted ? this.#tooLate(tried) : asRefusal(thrown));
      throw this.#down.get(key)!;
    }
  }

  #tooLate(tried: readonly BrokerAddress[]): Refusal {
    return this.#cluster.refusalOf(new BrokerFault(`(${tried.map(addressText).join(', ')}) didn't answer in time`));
  }

  #refusal(error: number): Refusal {
    return this.#cluster.refusalOf(faultOf(error));
  }
}

function groupsOn<Value>(topics: Map<string, Map<string, Value>>, topic: string): Map<string, Value> {
  return topics.getOrInsertComputed(topic, () => new Map());
}

/** Kafka refuses a request that names a partition twice. */
function canJoinRequest(asked: readonly TopicPartitions[], more: TopicPartitions): boolean {
  return asked.length < JOINT_TOPICS_MAX && !asked.some(({ topic }) => topic === more.topic);
}

function canJoinTimeRequest(asked: readonly TopicPartitions[], more: TopicPartitions): boolean {
  const partitions = asked.reduce((sum, { indexes }) => sum + indexes.length, more.indexes.length);
  return partitions <= TIME_LOOKUP_PARTITIONS_MAX && canJoinRequest(asked, more);
}

/** Returns undefined if the broker fails or is slow. */
function withShortTimeout<Answer>(asked: Promise<Answer>): Promise<Answer | undefined> {
  const late = AbortSignal.timeout(LEADERS_AGE_MS_MAX);
  return unlessAborted(late, asked).catch((thrown: unknown) => {
    if (thrown instanceof BrokerFault || late.aborted) return undefined;
    throw thrown;
  });
}
