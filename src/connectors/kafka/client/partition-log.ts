/**
 * Reads one partition of a Kafka cluster: its start, its end, and its batches in chunks.
 *
 * Invariants:
 * - All chunks come from the same log. If the topic is recreated, or a new leader truncates what was read, further
 *   reads fail with `source_changed`. Each fetch names the leader's epoch, so no change of leader passes unnoticed.
 * - A read that finds nothing new looks up the epoch of the preceding record, so it can detect truncation too.
 * - A throttled read waits as long as its signal allows. Throttling is neither an error nor the end of the log.
 * - If remote storage is slow, a read asks for less and less, down to one batch, before it fails.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { brokerTitle } from '../../../core/broker-title.js';
import type { BrokerAddress } from '../../../config/broker-url.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { refuse } from '../../../core/error-codes.js';
import { BROKER_FIRST_CHUNK_BYTES, BROKER_THROTTLE_MS_MAX } from '../../../core/limits/broker-limits.js';
import { JOINT_FETCH_BYTES_MAX } from '../../../core/limits/broker-limits.js';
import { areOfTwoLogs, type EpochRun, identityOfTopic, markOfIdentity } from '../../../core/log-identity.js';
import { cutOf, type EpochEnd, type LogState, type ReaderPosition } from '../../../core/same-log.js';
import type { LogChunk } from '../../../engine/source/log-chunk.js';
import type { Prefetch, RemotePartition } from '../../remote/remote-log.js';
import { BrokerFault, unlessAborted } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { faultOf, HELD_BACK } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { isBlank } from './fetch-ends.js';
import { FetchPace } from './fetch-pace.js';
import { buildChunk, findOffsetNearLast, restOfChunk } from './log-chunk.js';
import {
  createPartitionFetchRequest,
  epochEnd,
  type FetchAnswer,
  isNoTopic,
  LOCAL_START,
  LOG_END,
  LOG_START,
  offsetsAt,
  type KafkaPartition,
  printedId,
  type TopicOutline,
  topicsNamed,
} from './requests.js';

/** How many leader epochs are remembered. They are sent with every worker task, and a chunk rarely has over two. */
const EPOCHS_KEPT = 256;

const REMOTE_TOO_SLOW =
  "doesn't get even one batch from its remote storage in time. From Kafka 3.8 on, remote.fetch.max.wait.ms sets that time";

const BLANK = `answers with neither records nor offsets. Its storage may be too slow, or it ${HELD_BACK}`;

interface Leader {
  readonly address: BrokerAddress;
  /** −1 if the cluster doesn't tell. */
  readonly epoch: number;
  /** Where each earlier epoch ends, as this leader has said. That can't change while it leads. */
  readonly ends: Map<number, EpochEnd | undefined>;
}

/** Undefined if the log doesn't hold the offset. */
type FetchOutcome = LogChunk | { readonly throttleMs: number } | undefined;

export class PartitionLog implements RemotePartition {
  /** As Kafka prints it; empty if the cluster gives topics none. */
  readonly topicId: string;
  private readonly cluster: Cluster;
  private readonly name: KafkaPartition;
  /** Undefined after an error, since the leadership may have moved. */
  private leader: Leader | undefined;
  private epochs: readonly EpochRun[] = [];
  private readonly pace = new FetchPace();
  /** True once a leader has named a preferred replica. Only the leader is sure to know where the log ends. */
  private insistsOnLeader = false;
  private isOfSearch = false;

  private constructor(cluster: Cluster, name: KafkaPartition, topicId: string, leader: Leader) {
    this.cluster = cluster;
    this.name = name;
    this.topicId = topicId;
    this.leader = leader;
  }

  /** Looks a partition up. Refuses `not_found` where there is none. */
  static async open(
    cluster: Cluster,
    name: KafkaPartition,
    signal: AbortSignal,
    isOfSearch: boolean = false,
  ): Promise<PartitionLog> {
    const recent = cluster.recentTopic(name.topic);
    const known = recent && leaderIn(recent, name.partition);
    const { topicId, leader } =
      known === undefined
        ? await cluster.withRetries(signal, () => lookUpLeader(cluster, name, isOfSearch))
        : { topicId: printedId(recent!.id), leader: known };
    const log = new PartitionLog(cluster, name, topicId, leader);
    log.isOfSearch = isOfSearch;
    return log;
  }

  /**
   * Returns the log's state, against which the scan checks its readers' `stored` offsets and `continued` log identities
   * for truncation. The log's end costs a request, so it is fetched only if `stored` has entries.
   */
  async stateFor(
    stored: readonly ReaderPosition[],
    continued: readonly (string | undefined)[],
    signal: AbortSignal,
  ): Promise<LogState> {
    const identities = [...stored.map((position) => position.log_identity), ...continued];
    // There is no earlier position to check, as in a search's first window of each partition.
    if (stored.length === 0 && continued.every((one) => markOfIdentity(one) === undefined)) return this.stateWith([]);
    const own = identityOfTopic(this.topicId);
    const runs = identities.flatMap((one) => (one && !areOfTwoLogs(one, own) && markOfIdentity(one)) || []);
    const ends = new Map<number, EpochEnd | undefined>();
    for (const run of runs)
      if (!ends.has(run.epoch))
        ends.set(run.epoch, await this.sendToLeader(signal, (leader) => this.fetchEpochEnd(leader, run)));
    this.remember(
      runs.flatMap((run) => {
        const found = ends.get(run.epoch);
        const last = Math.min(run.last, (found === undefined ? Infinity : cutOf(run, found)) - 1);
        return last < run.first ? [] : { ...run, last };
      }),
    );
    for (const { offset, log_identity } of stored)
      if (offset >= 0 && markOfIdentity(log_identity) === undefined)
        this.remember(await this.sendToLeader(signal, (leader) => this.epochAt(leader, offset)));
    const epochEnds = [...ends.values()].filter((found) => found !== undefined);
    return { ...this.stateWith(epochEnds), ...(stored.length > 0 && { end: await this.highWatermark(signal) }) };
  }

  private stateWith(epochEnds: readonly EpochEnd[]): LogState {
    const { topicId, epochs } = this;
    return topicId === '' ? { epochs, epochEnds } : { topicId, epochs, epochEnds };
  }

  /** The first offset that exists. */
  start(signal: AbortSignal): Promise<number> {
    return this.sendToLeader(signal, (leader) => this.listOffsets(leader, LOG_START));
  }

  /** The offset after the last visible record: the last stable offset, or the high watermark for uncommitted reads. */
  end(signal: AbortSignal): Promise<number> {
    return this.sendToLeader(signal, (leader) => this.listOffsets(leader, LOG_END));
  }

  /** Past the last offset that all replicas have, whatever the isolation: an open transaction doesn't hold it back. */
  highWatermark(signal: AbortSignal): Promise<number> {
    return this.sendToLeader(signal, (leader) =>
      this.listOffsets(leader, LOG_END, { ...this.name, isCommitted: false }),
    );
  }

  async nearLast(signal: AbortSignal): Promise<number> {
    return findOffsetNearLast(this, await this.start(signal), signal);
  }

  offsetAt(timeUs: number, signal: AbortSignal): Promise<number> {
    return this.sendToLeader(signal, (leader) => this.listOffsets(leader, Math.ceil(timeUs / 1000)));
  }

  /**
   * Fetches batches from `fromOffset`, or from the log's start if that is higher. Returns up to `bytesMax`, but at
   * least one batch. Refuses with `source_changed` if the log ends before `fromOffset`.
   */
  async read(fromOffset: number, bytesMax: number, signal: AbortSignal): Promise<LogChunk> {
    const fetch = (bytes: number) =>
      this.sendToLeader(signal, async (leader) => {
        await this.checkNotTruncated(leader);
        const found = await this.fetch(leader, fromOffset, bytes);
        if (found === undefined || 'throttleMs' in found || found.bytes.length > 0) return found;
        return fromOffset > found.logStart ? { ...found, epochs: await this.epochAt(leader, fromOffset - 1) } : found;
      });
    let chunk = await fetch(bytesMax);
    // A throttling broker sends nothing unless the whole reply fits the quota, so retry with smaller fetches.
    for (let bytes = bytesMax; chunk !== undefined && 'throttleMs' in chunk;) {
      await pause(Math.min(chunk.throttleMs, BROKER_THROTTLE_MS_MAX), undefined, { signal }).catch(() =>
        signal.throwIfAborted(),
      );
      bytes = Math.min(bytes, Math.max(bytes >> 1, BROKER_FIRST_CHUNK_BYTES));
      chunk = await fetch(bytes);
    }
    if (chunk !== undefined) return { ...chunk, epochs: this.remember(chunk.epochs ?? []) };
    const start = await this.start(signal);
    if (fromOffset < start) return this.read(start, bytesMax, signal);
    const end = await this.end(signal);
    return refuse(
      'source_changed',
      `Partition ${this.name.partition} of topic ${this.name.topic} ends at offset ${end}, before offset ${fromOffset}. Start at an earlier offset.`,
    );
  }

  /**
   * Fetches ahead, without retries. The result is dropped if the leader changes or the fetch fails. The caller then
   * falls back to `read`, which reports any lasting failure.
   */
  prefetch(fromOffset: number, bytesMax: number, ending: AbortSignal): Prefetch {
    const { cluster, name, topicId, leader } = this;
    if (leader === undefined || this.pace.isSlowed || this.insistsOnLeader)
      return { tookMs: Promise.resolve(0), take: async () => undefined };
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const fetch = { topicId, fromOffset, bytesMax, leaderEpoch: leader.epoch, signal: ending, ...name };
    const outcome = cluster.jointFetches
      .fetch(leader.address, fetch)
      .then((answer) => (namesReplica(answer) ? undefined : this.toFetchOutcome(answer, leader, fromOffset)))
      .catch(() => undefined);
    return {
      tookMs: outcome.then(() => PROCESS_CLOCK.nowMs() - startedAtMs),
      take: async (signal) => {
        signal.throwIfAborted();
        const chunk = await unlessAborted(signal, outcome);
        if (chunk === undefined || 'throttleMs' in chunk) return undefined;
        if (chunk.bytes.length === 0) {
          // Any broker may return no records for a fetch that shares its request, so that is no sign of slow storage.
          const isMissed = bytesMax > JOINT_FETCH_BYTES_MAX && fromOffset < chunk.end;
          if (isMissed && !this.pace.isSlowed) this.pace.noteEmpty(bytesMax);
          return undefined;
        }
        // A leader never truncates records of its own epoch, so only earlier epochs need the check.
        const isOfLeader = this.epochs.every(({ epoch }) => epoch === leader.epoch);
        if (!isOfLeader) await this.sendToLeader(signal, (now) => this.checkNotTruncated(now));
        return this.leader === leader ? { ...chunk, epochs: this.remember(chunk.epochs ?? []) } : undefined;
      },
    };
  }

  readonly restOf = restOfChunk;

  /** Like {@link fetchOnce}, but an empty chunk means the end of the log. */
  private async fetch(leader: Leader, fromOffset: number, bytesMax: number): Promise<FetchOutcome> {
    const askedBytes = Math.min(bytesMax, this.pace.bytesMax);
    const chunk = await this.fetchOnce(leader, fromOffset, askedBytes);
    if (chunk === undefined || 'throttleMs' in chunk || fromOffset >= chunk.end) return chunk;
    if (chunk.bytes.length > 0) {
      // A smaller fetch doesn't show that a larger one would come in time.
      if (askedBytes === this.pace.bytesMax) this.pace.noteRecords();
      return chunk;
    }
    const mayDoBetter = this.pace.noteEmpty(askedBytes);
    // An empty reply doesn't prove that those offsets are empty, and must not be mistaken for the end of the log.
    const localStart = await this.listOffsets(leader, LOCAL_START);
    if (fromOffset >= localStart)
      throw new BrokerFault(`sends nothing from offset ${fromOffset} on, although its log goes up to ${chunk.end - 1}`);
    if (mayDoBetter) return this.fetch(leader, fromOffset, bytesMax);
    throw new BrokerFault(REMOTE_TOO_SLOW);
  }

  /** Finds the leader epoch at `offset` by fetching its batch. Returns [] if it is already known, or can't be found. */
  private async epochAt(leader: Leader, offset: number): Promise<readonly EpochRun[]> {
    if (leader.epoch < 0 || this.epochs.some(({ first, last }) => first <= offset && offset <= last)) return [];
    const chunk = await this.fetchOnce(leader, offset, 1);
    const run = chunk !== undefined && 'epochs' in chunk ? chunk.epochs?.[0] : undefined;
    return run === undefined || run.first > offset ? [] : [{ ...run, last: Math.min(run.last, offset) }];
  }

  private async fetchOnce(leader: Leader, fromOffset: number, bytesMax: number): Promise<FetchOutcome> {
    const { cluster, name, topicId, insistsOnLeader } = this;
    const { isSlowed } = this.pace;
    const manner = { isSlowed, insistsOnLeader };
    const request = createPartitionFetchRequest({ ...name, topicId }, fromOffset, bytesMax, leader.epoch, manner);
    const answer = await (this.isOfSearch
      ? cluster.sendSearchFetch(leader.address, request, { isSlowed })
      : cluster.sendFetch(leader.address, request, isSlowed));
    if (namesReplica(answer)) {
      this.insistsOnLeader = true;
      return this.fetchOnce(leader, fromOffset, bytesMax);
    }
    if (insistsOnLeader) this.checkSameTopic(printedId(await this.fetchTopicId(leader)));
    // After a blank reply, the retry gives the broker a longer wait.
    if ('records' in answer && isBlank(answer) && !isSlowed) this.pace.noteEmpty(bytesMax);
    return this.toFetchOutcome(answer, leader, fromOffset);
  }

  /** Gets the topic's id from the leader. Another broker may not know yet that the topic was recreated. */
  private async fetchTopicId({ address }: Leader): Promise<string> {
    const [outline] = await this.cluster.send(address, topicsNamed([this.name.topic]));
    if (outline!.error !== KAFKA_ERRORS.none) throw faultOf(outline!.error);
    return outline!.id;
  }

  private toFetchOutcome(fetched: FetchAnswer, leader: Leader, fromOffset: number): FetchOutcome {
    if (fetched.error === KAFKA_ERRORS.offsetOutOfRange) return undefined;
    const isEmpty = !('records' in fetched) || (fetched.error === KAFKA_ERRORS.none && fetched.records.length === 0);
    if (fetched.throttleMs > 0 && isEmpty) return { throttleMs: fetched.throttleMs };
    if (fetched.error !== KAFKA_ERRORS.none || !('records' in fetched)) throw faultOf(fetched.error);
    // If this blank reply were treated as an empty log, the scan would wrongly report "no match".
    if (isBlank(fetched)) throw new BrokerFault(BLANK);
    const chunk = buildChunk(fetched, fromOffset, this.name.isCommitted);
    // Files that were copied from another cluster may have epochs that this leader has never reached.
    return { ...chunk, epochs: (chunk.epochs ?? []).filter(({ epoch }) => epoch <= leader.epoch) };
  }

  private async checkNotTruncated(leader: Leader): Promise<void> {
    const run = this.epochs.at(-1);
    const found = run && (await this.fetchEpochEnd(leader, run));
    if (run === undefined || found === undefined) return;
    const cut = cutOf(run, found);
    if (cut > run.last) return;
    refuse(
      'source_changed',
      `A new leader has cut partition ${this.name.partition} of topic ${this.name.topic} at offset ${cut} while it was being read. Read again from that offset or an earlier one.`,
    );
  }

  /** Asks the leader where an epoch ends. Undefined if it is the current epoch, or the leader can't tell. */
  private async fetchEpochEnd(leader: Leader, { epoch, first }: EpochRun): Promise<EpochEnd | undefined> {
    const { address, epoch: current, ends } = leader;
    if (current < 0 || current === epoch) return undefined;
    if (current < epoch) {
      const advice = 'Try again. If the topic was created again, start a new scan or reset the group';
      throw new BrokerFault(`is at leader epoch ${current}, but records of epoch ${epoch} were read. ${advice}`);
    }
    if (ends.has(epoch)) return ends.get(epoch);
    let found = await this.cluster.send(address, epochEnd(this.name, current, epoch));
    if (found !== undefined && found.epoch < epoch && found.end > first) {
      // A missing epoch needn't mean truncation: a replica that was created after compaction emptied the epoch lacks it
      // too. Only after a truncation are there records of an older epoch at those offsets.
      const there = await this.fetch(leader, first, 1);
      if (there !== undefined && 'throttleMs' in there) throw new BrokerFault("holds records back for Winnow's quota");
      if ((there?.epochs?.[0]?.epoch ?? epoch) >= epoch) found = { ...found, epoch };
    }
    ends.set(epoch, found);
    return found;
  }

  /** Merges runs (offset ranges of one leader epoch) into the known ones, and returns them all. */
  private remember(more: readonly EpochRun[]): readonly EpochRun[] {
    if (this.epochs.length === 0 && more.length <= 1) return (this.epochs = more);
    const runs = new Map<number, EpochRun>();
    for (const { epoch, first, last } of [...this.epochs, ...more]) {
      const known = runs.get(epoch) ?? { first, last };
      runs.set(epoch, { epoch, first: Math.min(first, known.first), last: Math.max(last, known.last) });
    }
    return (this.epochs = [...runs.values()].toSorted((a, b) => a.first - b.first).slice(-EPOCHS_KEPT));
  }

  private async listOffsets(leader: Leader, time: number, name: KafkaPartition = this.name): Promise<number> {
    const offsetOf = await this.cluster.sendListOffsets(leader.address, offsetsAt(name, [name.partition], time));
    const { error, offset } = offsetOf(name.partition);
    if (error !== KAFKA_ERRORS.none) throw faultOf(error);
    return offset;
  }

  /** Sends a request to the leader, and looks the leader up again after a failure. */
  private sendToLeader<Result>(signal: AbortSignal, send: (leader: Leader) => Promise<Result>): Promise<Result> {
    return this.cluster.withRetries(signal, async () => {
      this.leader ??= await this.findLeader();
      try {
        return await send(this.leader);
      } catch (thrown) {
        this.leader = undefined;
        throw thrown;
      }
    });
  }

  private async findLeader(): Promise<Leader> {
    const { topicId, leader } = await lookUpLeader(this.cluster, this.name);
    this.checkSameTopic(topicId);
    return leader;
  }

  private checkSameTopic(topicId: string): void {
    if (topicId === this.topicId) return;
    refuse(
      'source_changed',
      `Topic ${this.name.topic} was deleted and recreated while it was being read. Start a new scan.`,
    );
  }
}

function namesReplica(answer: FetchAnswer): boolean {
  return 'records' in answer && answer.preferredReplica >= 0;
}

function leaderIn({ leaders, leaderEpochs }: TopicOutline, partition: number): Leader | undefined {
  const address = leaders[partition];
  return address && { address, epoch: leaderEpochs?.[partition] ?? -1, ends: new Map() };
}

async function lookUpLeader(
  cluster: Cluster,
  { topic, partition }: KafkaPartition,
  isOneOfMany: boolean = false,
): Promise<{ readonly topicId: string; readonly leader: Leader }> {
  const outline = await (isOneOfMany ? cluster.sharedTopic(topic) : cluster.topic(topic));
  const { error, id, leaders } = outline;
  const [partitions, leader] = [leaders.length, leaderIn(outline, partition)];
  if (isNoTopic(error)) {
    refuse('not_found', `${brokerTitle(cluster.name)} has no topic ${topic}.`, { field: '/source/topic' });
  }
  if (error !== KAFKA_ERRORS.none) throw faultOf(error);
  if (partition >= partitions) {
    const has = `it has ${partitions}, numbered from 0`;
    refuse('not_found', `Topic ${topic} of broker ${cluster.name} has no partition ${partition}: ${has}.`, {
      field: '/partition_id',
      limit: partitions - 1,
      given: partition,
    });
  }
  if (leader === undefined) throw new BrokerFault(`has no leader for partition ${partition} of topic ${topic}`);
  return { topicId: printedId(id), leader };
}
