/**
 * The interface to every source of records: a broker, a store (a folder of log files), the segments sent in a request,
 * or a command's files. Scans, searches, samples, topic lists and lag use only this interface.
 *
 * A log needs three methods: `topics`, `partitions` and `open`. The other members are optional capabilities, and
 * callers test for those, not for the kind of log. For example, without `measure` the offset ranges are found with
 * scans (`scanned-ranges.ts`), and without `wait` the log is polled.
 *
 * Invariant: a method throws a `Refusal`, or the reason of its caller's signal.
 *
 * To add a kind of log, pass it to `startRuntime` or `startService` in `inputs`, as in
 * `test/server/run/own-log.test.ts`. It then replaces all stores. To serve it beside the stores, add it to `Logs.of`.
 * Note that the list in `src/search/http/topics.ts`, `defaultLogOf` and `findLog` take the names of logs from the
 * configuration.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { Path } from '../../../core/record/path.js';
import type { LogState, ReaderPosition } from '../../../core/same-log.js';
import type { PlannedPartition } from '../../../engine/scan/plan/plan-segments.js';
import type { PartitionLocation, TopicLocation } from '../../../engine/scan/plan/query.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import type { FetchedLog } from '../../../connectors/remote/log-reading.js';
import type { Range, RemoteLog, RemotePartition, WantedRanges } from '../../../connectors/remote/remote-log.js';
import type { Storage } from '../../../connectors/remote/storage.js';
import type { SchemaInput, StartInput } from '../../../api/scan-request.js';
import type { RequestContext } from '../run-request.js';

export interface Log extends Pick<RemoteLog, 'byteRate' | 'hasLongRoundTrip'> {
  /** Such as `Store data`, to begin a message with. */
  readonly title: string;
  /** True if a call needs a network round trip, but no worker. Callers then make several calls concurrently. */
  readonly isDistant?: boolean;
  /** True if all topics are in one stream, as in Kafka. Topics whose names begin with `__` are then internal. */
  readonly hasOneStream?: boolean;
  /** True if an offset or the end can only be found by reading the records, as in a single file. */
  readonly lacksIndex?: boolean;
  /** True if the log never reports that an open transaction hides records. */
  readonly neverHoldsBack?: boolean;
  /** True if `topics` lists a topic that has an error, without partitions. `measure` then reports the error. */
  readonly listsFaultyTopics?: boolean;
  /** Lists the topics in any order. `wanted` is only a hint to save work, so other topics may be listed too. */
  topics(wanted: WantedTopics, call: LogCall): Promise<FoundTopic[]>;
  /** Returns the ids of a topic's partitions, ascending. A topic that isn't there yet has none. */
  partitions(topic: TopicName, call: LogCall): Promise<readonly number[]>;
  /** Finds what one scan has to read. */
  open(wanted: WantedPartition, call: LogCall): Promise<OpenPartition>;
  /** Returns the writer schemas that come with a topic's records, as in an Avro file. */
  schemasOf?(topic: TopicName): Promise<readonly SchemaInput[]>;
  /** For a topic of JSON lines, which have no timestamps: returns the field from which a search reads their times. */
  findTimePath?(topic: TopicName): Promise<Path | undefined>;
  /** Returns a function that finds the offset ranges of topics, for one topic list, metrics scrape or search. */
  measure?(call: LogCall): MeasureTopic;
  /** Resolves once a partition has a record at its offset in `ends`, or `signal` aborts. It may also resolve early. */
  wait?(topic: TopicLocation, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void>;
  /** Returns a cheap lookup of end offsets for a live search. Without it, the search scans the partitions. */
  ends?(call: LogCall): FindEnds;
  /** Opens a partition whose bytes arrive in chunks, so that several scans can share it and fetch ahead. */
  openChunks?(
    topic: TopicLocation,
    partition: number,
    signal: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<RemotePartition>;
  /** True if a replica can take over from a leader of the topic that has died. */
  mayElect?(topic: TopicLocation, signal: AbortSignal): Promise<boolean>;
  /** True if the broker's quota has throttled Winnow since `atMs` on the process clock. */
  wasThrottledSince?(atMs: number): boolean;
  /** Returns those of the topics that are views, if this is the address of Winnow's Kafka proxy. */
  servedViews?(topics: readonly string[], signal: AbortSignal): Promise<string[]>;
  /** Returns the topics' sizes and settings in the order of `topics`, as far as they are known when `until` aborts. */
  storage?(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]>;
}

/**
 * Returns the end offsets by partition. An entry is undefined if it isn't available at once. All are undefined if the
 * topic no longer has that `identity`, for example because it was recreated.
 */
export type FindEnds = (topic: TopicLocation, identity: string | undefined) => Promise<(number | undefined)[]>;

/** The caller of a log's method, and the signal that aborts when that caller disconnects. */
export interface LogCall extends RequestContext {
  readonly signal: AbortSignal;
}

export interface WantedTopics {
  readonly stream?: string | undefined;
  readonly topic?: string | undefined;
}

export interface WantedPartition {
  readonly place: PartitionLocation;
  /** Where the scan's filters start. Never `next`, which has been resolved to a position by now. */
  readonly starts: readonly StartInput[];
  /** The offsets that the scan's groups have stored or its caller has read, to be checked against the log's state. */
  readonly stored: readonly ReaderPosition[];
}

export interface OpenPartition extends PlannedPartition {
  /**
   * Set if the bytes arrive in chunks. It is called only for a scan that could be planned, so a bad request never
   * waits for the network. It uses `fetching` if the caller has connected already.
   */
  connect?(fetching: FetchedLog | undefined): Promise<FetchedLog>;
}

/**
 * Finds a topic's offset ranges. Throws {@link MissingTopic} if the topic doesn't exist. With `wanted`, it keeps trying
 * for a partition that is slow or has failed. Without `wanted`, it gives up early, as a metrics scrape must.
 */
export type MeasureTopic = (topic: TopicLocation, wanted?: WantedRanges) => Promise<MeasuredTopic>;

export interface MeasuredTopic {
  /** Ascending. */
  readonly ids: readonly number[];
  /** The log's identity, against which stored offsets of all partitions are checked. Absent if only a scan can tell. */
  readonly state?: LogState | undefined;
  /** Returns a partition's offset range, or throws why it is unknown. The lookup may be lazy, and repeated per call. */
  rangeOf(this: void, partition: number): Promise<Range>;
}

export class MissingTopic extends Refusal {}
