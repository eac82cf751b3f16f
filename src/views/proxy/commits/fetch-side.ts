/**
 * Follows one connection's Fetch and ListOffsets requests for filtered partitions (docs/contract/kafka-progress.md). It
 * tells the catalog of the first Fetch in each partition, and of times without a match, and holds a partition while a
 * commit is due.
 *
 * PERF: a Fetch that just continues reading costs one map lookup for each partition.
 */
import { randomUUID } from 'node:crypto';
import type { NotedClient, NotedFetch } from '../../../server/catalog/groups/start-note.js';
import { renewMsOf } from '../../../server/catalog/groups/start-rules.js';
import { type Lookup, noteFetches, noteLookups, noteMatches } from '../../../server/catalog/groups/start-steps.js';
import type { Clock } from '../../../core/clock.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { GRACE_START_MS, REPLY_HELD_MS_MAX, SECOND_CHECK_MS } from '../../../core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { tryRequest } from '../../../connectors/remote/retries.js';
import type { FetchCall, FollowsFetches } from '../exchange.js';
import { type FetchRequest, keyOf, type ReplyTopic, type RequestedPartition } from '../fetch-messages.js';
import { libraryOf, mayCheckCommit } from '../libraries.js';
import { LOG_END, LOG_START } from '../views/offsets.js';
import type { ClientOfConnection, GroupKeeper } from './group-keeper.js';
import { Overtaken } from './overtaken.js';

export interface FetchSideOptions {
  readonly keeper: GroupKeeper;
  readonly clock: Clock;
  readonly client: ClientOfConnection;
  /** Resolves once the broker has answered the client's connection, so that its login counts. */
  confirmLogin(): Promise<unknown>;
  /** Lets Winnow commit on this connection until `waited` settles. */
  lendDuring(waited: Promise<unknown>): Promise<void>;
}

/** One partition of a ListOffsets request, with the broker's answer. */
export interface ListedOffset {
  readonly topic: string;
  readonly index: number;
  readonly timeMs: bigint;
  readonly offset: number;
}

/** What the connection has done in one partition. */
interface Reading {
  readonly topic: string;
  readonly partition: number;
  /** True until the catalog knows of a first Fetch. `isUnseen` if `catalog.grace` lets the partition go on anyway. */
  isFirst: boolean;
  isUnseen?: boolean;
  firstAtMs?: number;
  /** When the catalog is next told about the partition, unless it has had a match by then. */
  checkAtMs: number;
  hasMatch: boolean;
  /** Set while the partition waits for the catalog or for a commit. It resolves when that wait is over. */
  held?: Promise<void> | undefined;
  /** The last answer to a ListOffsets for anything but the log's start. */
  listedEnd?: number;
  overtaken?: Overtaken | undefined;
  /** What the catalog must be told of `overtaken` before the partition goes on. */
  recovery?: NotedFetch['recovery'];
}

/** A partition of a reply that has OFFSET_OUT_OF_RANGE, and the offset that was asked for. */
interface Refused {
  readonly offset: number;
  readonly answer: ReplyTopic['partitions'][number];
}

const NONE_HELD: ReadonlySet<string> = new Set();

export class FetchSide implements FollowsFetches {
  held = NONE_HELD;
  readonly mayBeFiltered: (topic: string, group?: string) => boolean;
  readonly #options: FetchSideOptions;
  readonly #id = randomUUID();
  readonly #noted: NotedClient;
  /** By topic and partition. */
  readonly #readings = new Map<string, Map<number, Reading>>();
  #count = 0;

  constructor(options: FetchSideOptions) {
    this.#options = options;
    this.#noted = options.keeper.notedOf(options.client);
    this.mayBeFiltered = options.keeper.createFilterTest(options.client.clientId);
  }

  noteFetch(call: FetchCall, request: FetchRequest): Promise<void> | undefined {
    const nowMs = this.#options.clock.nowMs();
    let unsure: Map<RequestedPartition, Reading> | undefined;
    for (const named of request.topics) {
      const topic = nameOf(call, named);
      if (!this.mayBeFiltered(topic)) continue;
      for (const asked of named.partitions as readonly RequestedPartition[]) {
        const reading = this.#readingOf(topic, asked.index);
        if (reading.overtaken !== undefined && nowMs >= reading.overtaken.untilMs)
          Object.assign(reading, {
            overtaken: undefined,
            checkAtMs: Math.min(reading.checkAtMs, nowMs),
            hasMatch: false,
          });
        followReset(reading, asked);
        if (reading.held === undefined && reading.recovery === undefined && nowMs < reading.checkAtMs) continue;
        (unsure ??= new Map()).set(asked, reading);
      }
    }
    this.held = NONE_HELD;
    return unsure && this.#hold(call, request, unsure);
  }

  noteReply(call: FetchCall, request: FetchRequest, reply: readonly ReplyTopic[]): Promise<void> | undefined {
    let refused: Map<Reading, Refused> | undefined;
    for (const [at, named] of request.topics.entries()) {
      const readings = this.#readings.get(nameOf(call, named));
      if (readings === undefined) continue;
      for (const [place, { index, offset }] of named.partitions.entries()) {
        const { error, records } = reply[at]!.partitions[place]!;
        const isOutOfRange = error === KAFKA_ERRORS.offsetOutOfRange;
        const reading = isOutOfRange || hasMatch(records) ? readings.get(index) : undefined;
        if (reading === undefined) continue;
        if (!isOutOfRange) reading.hasMatch = true;
        else if (reading.overtaken !== undefined) reading.overtaken.noteError();
        else if (this.#recovers(call, reading.topic)) {
          reading.overtaken = new Overtaken({ offset: Number(offset) }, this.#options.clock.nowMs());
          reading.recovery = 'begins';
          (refused ??= new Map()).set(reading, { offset: clamp(offset), answer: reply[at]!.partitions[place]! });
        }
      }
    }
    return refused && this.#noteErrors(refused);
  }

  /** An error is sent only once the catalog knows of it. Otherwise the partition is held, and a later Fetch gets it. */
  async #noteErrors(refused: ReadonlyMap<Reading, Refused>): Promise<void> {
    const { keeper } = this.#options;
    const fetches = Array.from(refused, ([reading, { offset }]) => this.#fetchOf(reading, offset));
    const step = noteFetches(this.#noted, fetches, keeper.retentionMs);
    const found = await tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), () => keeper.run(step));
    for (const [at, [reading, { answer }]] of [...refused].entries()) {
      if (found?.[at]!.due.length === 0) reading.recovery = undefined;
      else Object.assign(answer, { error: KAFKA_ERRORS.none });
    }
  }

  #fetchOf({ topic, partition, isFirst, listedEnd, recovery }: Reading, offset: number): NotedFetch {
    return { topic, partition, isFirst, isListed: offset === listedEnd, offset, connection: this.#id, recovery };
  }

  /**
   * Returns, for each of `listed`, a lower offset that the client must be told instead, if there is one. Returns
   * undefined if the catalog fails, so that the client must ask again.
   */
  async noteListOffsets(listed: readonly ListedOffset[]): Promise<(number | undefined)[] | undefined> {
    const { keeper, clock, client } = this.#options;
    const readings = listed.map(({ topic, index }) => this.#readingOf(topic, index));
    const lookups = listed.map(({ topic, index, timeMs, offset }, at): Lookup => {
      const reading = readings[at]!;
      if (timeMs !== LOG_START) reading.listedEnd = offset;
      const isStart = reading.isFirst && reading.listedEnd === undefined;
      return {
        topic,
        partition: index,
        logStart: isStart ? offset : undefined,
        end: timeMs === LOG_START ? undefined : offset,
      };
    });
    const found = await keeper.run(noteLookups(this.#noted, this.#id, lookups));
    if (found === undefined && (!keeper.isInGrace || readings.some(({ overtaken }) => overtaken))) return undefined;
    return listed.map(({ timeMs, offset }, at) => {
      const reading = readings[at]!;
      // A connection can outlive a group's commit, or go on to read for another group.
      if (found?.[at]!.awaitsStart && !reading.isFirst) Object.assign(reading, { isFirst: true, checkAtMs: 0 });
      const { resumeOffset, overtaken, toldOffset = Infinity } = found?.[at] ?? {};
      // The client then takes its commit for valid, and fetches there. That Fetch is moved into the log.
      if (timeMs === LOG_START) return toldOffset < offset && mayCheckCommit(client.software) ? toldOffset : undefined;
      if (overtaken) reading.overtaken ??= new Overtaken(overtaken, clock.nowMs());
      return reading.overtaken?.noteAnswer(offset) ?? (timeMs === LOG_END ? resumeOffset : undefined);
    });
  }

  /** True if the client's own error leads it back to the log's start (`overtaken.ts`). */
  #recovers(call: FetchCall, topic: string): boolean {
    const reader = call.reader();
    return (
      libraryOf(call.software).reportsLoss === true &&
      this.mayBeFiltered(topic, reader.is === 'group' ? reader.group : undefined)
    );
  }

  async #hold(call: FetchCall, request: FetchRequest, unsure: ReadonlyMap<RequestedPartition, Reading>): Promise<void> {
    const { keeper, clock, client, confirmLogin, lendDuring } = this.#options;
    await confirmLogin();
    const reader = call.reader();
    const isUnfiltered = reader.is === 'named' && reader.filter === null;
    // Without a principal, a client id is all that links a Fetch to a group. So a client without rights must not count.
    const topics = client.principal === undefined ? [...new Set([...unsure.values()].map(({ topic }) => topic))] : [];
    const rights = topics.length > 0 ? await call.mayRead(topics) : undefined;
    const [checked, renewMs] = [new Map<Reading, number>(), renewMsOf(keeper.retentionMs)];
    const matched: Reading[] = [];
    for (const [asked, reading] of unsure) {
      if (reading.held !== undefined) continue;
      const needsNoCheck =
        (isUnfiltered && keeper.viewNamed(reading.topic) === undefined) || rights?.get(reading.topic) === 'denied';
      const isBusy = reading.hasMatch && !reading.isFirst && reading.recovery === undefined;
      if (isBusy) matched.push(reading);
      if (needsNoCheck || isBusy) Object.assign(reading, { checkAtMs: clock.nowMs() + renewMs, recovery: undefined });
      else checked.set(reading, clamp(asked.offset));
      reading.hasMatch = false;
    }
    if (matched.length > 0) keeper.run(noteMatches(this.#noted, matched, renewMs)).catch(keeper.options.onFault);
    if (checked.size > 0) this.#check(checked);
    const waits = [...unsure.values()].flatMap(({ held }) => held ?? []);
    // A partition that was held before doesn't delay the others again.
    if (waits.length > 0 && (checked.size > 0 || waits.length === request.partitions.length))
      await lendDuring(tryRequest(AbortSignal.timeout(REPLY_HELD_MS_MAX), () => Promise.all(waits)));
    for (const [asked, reading] of unsure) followReset(reading, asked);
    const isHeld = ({ held, recovery, isFirst, isUnseen, checkAtMs }: Reading): boolean =>
      held !== undefined || recovery !== undefined || (isFirst && !isUnseen && checkAtMs === 0);
    this.held = new Set([...unsure].flatMap(([asked, reading]) => (isHeld(reading) ? keyOf(asked) : [])));
  }

  /** Tells the catalog about these partitions, and holds each one until its commits are made. */
  #check(offsets: ReadonlyMap<Reading, number>): void {
    const { keeper, clock } = this.#options;
    const { retentionMs } = keeper;
    const fetches = Array.from(offsets, ([reading, offset]) => this.#fetchOf(reading, offset));
    const noting = keeper.run(noteFetches(this.#noted, fetches, retentionMs)).catch(keeper.options.onFault);
    for (const [at, [reading, offset]] of [...offsets].entries()) {
      const wait = async (): Promise<void> => {
        const found = (await noting)?.[at];
        if (found === undefined) {
          // During `catalog.grace`, only a client that has just reset to the end can be known to need a commit.
          reading.firstAtMs ??= clock.nowMs();
          const hasWaited = clock.nowMs() >= reading.firstAtMs + GRACE_START_MS;
          reading.isUnseen ||= hasWaited && keeper.isInGrace && offset !== reading.listedEnd;
          return;
        }
        reading.checkAtMs =
          clock.nowMs() +
          Math.min(renewMsOf(retentionMs), reading.isFirst || found.isUnsaved ? SECOND_CHECK_MS : Infinity);
        if (found.overtaken) reading.overtaken ??= new Overtaken(found.overtaken, clock.nowMs());
        if (reading.recovery === fetches[at]!.recovery) reading.recovery = undefined;
        Object.assign(reading, { isFirst: false, isUnseen: false, firstAtMs: undefined });
        if (found.due.length > 0) await keeper.due.wait(found.due);
      };
      reading.held = wait().then(() => (reading.held = undefined));
    }
  }

  #readingOf(topic: string, partition: number): Reading {
    const known = this.#readings.get(topic)?.get(partition);
    if (known !== undefined) return known;
    // Every partition of one request fits, so only a client that invents partitions gets here.
    if (++this.#count > REQUEST_ITEMS_MAX) {
      this.#readings.clear();
      this.#count = 1;
    }
    const reading: Reading = { topic, partition, isFirst: true, checkAtMs: 0, hasMatch: false };
    this.#readings.set(topic, (this.#readings.get(topic) ?? new Map<number, Reading>()).set(partition, reading));
    return reading;
  }
}

function clamp(offset: bigint): number {
  return Math.max(Math.min(Number(offset), Number.MAX_SAFE_INTEGER), 0);
}

function followReset(reading: Reading, asked: RequestedPartition): void {
  if (reading.overtaken?.staysOutOfRange(asked) === false)
    Object.assign(reading, { overtaken: undefined, recovery: 'ends' });
}

/** A marker comes after all matches. It is a control batch (bit 5 of byte 22), or only a batch's header of 61 bytes. */
function hasMatch(records: Uint8Array | undefined): boolean {
  return records !== undefined && records.length > 61 && (records[22]! & 0x20) === 0;
}

function nameOf(call: FetchCall, { name, id }: { readonly name: string; readonly id: string }): string {
  return call.version >= FETCH_TOPIC_IDS_FROM ? (call.topicNamed(id) ?? '') : name;
}
