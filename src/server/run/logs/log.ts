/**
 * The one way to records: a broker, a store, the segments that a request brings, or a command's files. Scans, searches,
 * samples, lists and lag know only this.
 *
 * A log needs three methods: `topics`, `partitions` and `open`. The other members say what more it can do, and callers
 * ask for those, not for its kind. For example, one that can't measure itself is measured with scans
 * (`scanned-ranges.ts`), and one that can't wait is polled.
 *
 * Invariant: a method throws a `Refusal`, or the reason of its caller's signal.
 *
 * A new log answers in place of all stores if `startRuntime` or `startService` gets it in `inputs`, as in
 * `test/server/run/own-log.test.ts`. To serve it beside them, add it to `Logs.of`. The list in `src/search/http/topics.ts`,
 * `defaultLogOf` and `findLog` take their names from the configuration.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { LogState, ReaderPlace } from '../../../core/same-log.js';
import type { PlannedPartition } from '../../../engine/scan/plan/plan-segments.js';
import type { PartitionPlace, TopicPlace } from '../../../engine/scan/plan/query.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import type { FetchedLog } from '../../../connectors/remote/log-reading.js';
import type { Range, RemoteLog, RemotePartition, WantedRanges } from '../../../connectors/remote/remote-log.js';
import type { Storage } from '../../../connectors/remote/storage.js';
import type { SchemaInput, StartInput } from '../../../api/scan-request.js';
import type { RequestContext } from '../run-request.js';

export interface Log extends Pick<RemoteLog, 'byteRate' | 'hasLongRoundTrip'> {
  /** Such as `Store data`, to begin a message with. */
  readonly title: string;
  /** True if its answers take a round trip, but no worker. Callers then ask several things at once. */
  readonly isDistant?: boolean;
  /** True if all its topics are in one stream, as in Kafka. Those whose names begin with `__` are then its own. */
  readonly hasOneStream?: boolean;
  /** True if only reading finds an offset or the end, as in a single file. */
  readonly lacksIndex?: boolean;
  /** True if it never says that an open transaction hides records. */
  readonly neverHoldsBack?: boolean;
  /** True if it lists a topic that has a fault, without partitions. Measuring that topic tells the fault. */
  readonly listsFaultyTopics?: boolean;
  /** Lists the topics in any order. The names in `wanted` may save work: other topics may still be listed. */
  topics(wanted: WantedTopics, call: LogCall): Promise<FoundTopic[]>;
  /** Returns the ids of a topic's partitions, ascending. A topic that isn't there yet has none. */
  partitions(topic: TopicName, call: LogCall): Promise<readonly number[]>;
  /** Finds what one scan has to read. */
  open(wanted: WantedPartition, call: LogCall): Promise<OpenPartition>;
  /** Returns the writer schemas that come with a topic's records, as in an Avro file. */
  schemasOf?(topic: TopicName): Promise<readonly SchemaInput[]>;
  /** Returns what measures the topics for one list, scrape or search. */
  measure?(call: LogCall): MeasureTopic;
  /** Resolves once a partition has a record at its offset in `ends`, or `signal` aborts. It may end without one. */
  wait?(topic: TopicPlace, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void>;
  /** Returns what tells a live search cheaply where partitions end. Without it, they are scanned to find out. */
  ends?(call: LogCall): FindEnds;
  /** Opens a partition whose bytes arrive in chunks, so that several scans can share it and fetch ahead. */
  openChunks?(
    topic: TopicPlace,
    partition: number,
    signal: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<RemotePartition>;
  /** True if a replica can take over from a leader of the topic that has died. */
  mayElect?(topic: TopicPlace, signal: AbortSignal): Promise<boolean>;
  /** True if a quota has held Winnow back since that time on the process clock. */
  wasThrottledSince?(atMs: number): boolean;
  /** Returns those of the topics that are views, if this is the address of Winnow's Kafka listener. */
  servedViews?(topics: readonly string[], signal: AbortSignal): Promise<string[]>;
  /** Tells sizes and settings in the order of `topics`, as far as they are known when `until` aborts. */
  storage?(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]>;
}

/** An end that isn't told at once is undefined, and so are all if the topic no longer has that `identity`. */
export type FindEnds = (topic: TopicPlace, identity: string | undefined) => Promise<(number | undefined)[]>;

/** Who asks a log, and the signal that aborts when that caller is gone. */
export interface LogCall extends RequestContext {
  readonly signal: AbortSignal;
}

export interface WantedTopics {
  readonly stream?: string | undefined;
  readonly topic?: string | undefined;
}

export interface WantedPartition {
  readonly place: PartitionPlace;
  /** Where the scan's filters start. None is `next`. */
  readonly starts: readonly StartInput[];
  /** The offsets that its groups have stored, or that its caller has read. The log's state must tell if they fit. */
  readonly stored: readonly ReaderPlace[];
}

export interface OpenPartition extends PlannedPartition {
  /**
   * Set if the bytes arrive in chunks. It is called only for a scan that could be planned, so a bad request never
   * waits for the network. It uses `fetching` if the caller has connected already.
   */
  connect?(fetching: FetchedLog | undefined): Promise<FetchedLog>;
}

/**
 * Throws {@link MissingTopic} for a topic that isn't there. With `wanted` it takes time over a partition that is slow
 * or has failed. Without it, it gives up early, as a scrape must.
 */
export type MeasureTopic = (topic: TopicPlace, wanted?: WantedRanges) => Promise<MeasuredTopic>;

export interface MeasuredTopic {
  /** Ascending. */
  readonly ids: readonly number[];
  /** What the offsets of all partitions must fit. Absent if only a scan can tell. */
  readonly state?: LogState | undefined;
  /** May do its work only now, and again at each call. Throws why the partition can't be measured. */
  rangeOf(this: void, partition: number): Promise<Range>;
}

export class MissingTopic extends Refusal {}
