/**
 * What Winnow needs of a broker whose logs it reads over the network. Scans, searches, lists and lag know only this.
 *
 * Invariants:
 * - Nothing here changes the broker: no offset is stored there, and no group is joined.
 * - A method throws a `Refusal`, after retries where they can help, or the reason of its signal.
 * - Partitions are numbered from 0, and times are microseconds.
 */
import type { Refusal } from '../../core/error-codes.js';
import type { LogState, ReaderPosition } from '../../core/same-log.js';
import type { SegmentFormatName } from '../../engine/segment/formats.js';
import type { FoundTopic, TopicName } from '../../engine/source/files/listed-partition.js';
import type { ByteRate } from './byte-rate.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { Storage } from './storage.js';

export interface RemoteLog {
  /** The format of all its chunks. A scan must know it before the first one, to begin its pages. */
  readonly format: SegmentFormatName;
  /** If false, all topics are in one stream that has the broker's name, and callers have checked that. */
  readonly hasStreams: boolean;
  /** If false, {@link RemoteTopic.isCommitted} changes nothing. */
  readonly hasTransactions: boolean;
  /** When the latest wait for a quota ends, on the process clock. */
  readonly throttledUntilMs: number;
  /** The limit that all its searches share. */
  readonly byteRate?: ByteRate | undefined;
  /** True if it is so far away that only many small fetches at once fill the link. */
  readonly hasLongRoundTrip?: boolean;
  /** Lists the topics in any order. `only` (a topic's name) and `stream` are hints: others may still be listed. */
  topics(only: string | undefined, signal: AbortSignal, stream?: string): Promise<FoundTopic[]>;
  /** Returns 0 for a topic that doesn't exist yet. */
  partitionCount(topic: TopicName, signal: AbortSignal): Promise<number>;
  offsetLookup(signal: AbortSignal): OffsetLookup;
  /**
   * Throws `not_found` if there is no such partition. With `isOfSearch`, recently cached metadata may be used, and
   * reads count against `byteRate`.
   */
  open(topic: RemoteTopic, partition: number, signal: AbortSignal, isOfSearch?: boolean): Promise<RemotePartition>;
  /**
   * Resolves once a partition has a record at its offset in `ends`, or `signal` aborts. It may end without a record,
   * and does so after a failure: the scan that follows finds out.
   */
  wait(topic: RemoteTopic, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void>;
  /** Only for a cluster: true if a replica can take over from a leader of the topic that has died. It never refuses. */
  mayElect?(topic: RemoteTopic, signal: AbortSignal): Promise<boolean>;
  /**
   * Only for a broker that can have views: true if the topic is a view's empty placeholder topic, and undefined if the
   * broker can't tell right now. If the catalog lists it as a view (`isListed`), only its emptiness is checked.
   */
  isViewTopic?(topic: string, isListed: boolean, signal: AbortSignal): Promise<boolean | undefined>;
  /** Returns those of the topics that are views, if this is the address of Winnow's Kafka proxy. */
  servedViews?(topics: readonly string[], signal: AbortSignal): Promise<string[]>;
  /** Returns each topic's storage, in order, as far as it is known when `until` aborts. It never fails. */
  storage?(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]>;
  close(): Promise<void>;
}

/** A log whose only topic is one view, as its consumers get it (`views/proxy/by-name/view-source.ts`). */
export interface RemoteView extends RemoteLog {
  /** An opaque value that changes whenever the view does. */
  readonly version: string;
  readonly hidesFields: boolean;
  /** Only for the audit log. The caller may not be allowed to know the source topic or the filter. */
  readonly origin: { readonly base: string; readonly filterDigest: string | undefined };
  /** Refuses `conflict` if the view has been changed, paused or deleted. Call it before records are handed out. */
  confirm(): Promise<void>;
}

export interface RemoteTopic extends TopicName {
  /** True if open and aborted transactions are hidden. */
  readonly isCommitted: boolean;
}

/** Looks up topics' offsets for one listing, metrics scrape or search. A dead broker delays it once, and briefly. */
export interface OffsetLookup {
  /** Throws `not_found` for a missing topic. With `wanted`, failed partitions are retried briefly. */
  ranges(topic: RemoteTopic, wanted?: WantedRanges): Promise<TopicRanges>;
  /**
   * Returns each partition's current end, for a live search. It never fails: an end that isn't available at once is
   * undefined. All are undefined if {@link TopicRanges.log} no longer has that `identity`, as after recreating the
   * topic.
   */
  ends(topic: RemoteTopic, identity: string | undefined): Promise<(number | undefined)[]>;
}

/**
 * Selects a part of a topic. A time means the first offset at or after it (maybe a transaction marker), or else the
 * end.
 */
export interface WantedRanges {
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
  /** The partitions to look up, which needn't exist. The results for other partitions are meaningless. */
  readonly indexes?: readonly number[] | undefined;
  readonly wantsNewest?: true;
  readonly wantsIdentity?: true | undefined;
  readonly wantsVisibleEnd?: true;
  readonly wantsLoss?: boolean;
}

export interface TopicRanges {
  /** Kafka's id of the topic as 32 hex digits, by which views know it. */
  readonly id?: string;
  /** The log's identity, to check stored offsets against. Absent if only records identify a log, as in Iggy. */
  readonly log?: LogState;
  /** One for each partition: its range, or why that is unknown. */
  readonly partitions: readonly (Range | Refusal)[];
}

/** The first offset that exists, and the one after the last that may be seen. */
export interface Range {
  readonly start: number;
  readonly end: number;
  /** The highest time of a record. Only if it was wanted, and the broker knows it. */
  readonly newestUs?: bigint;
  /** With `wantsIdentity`: the log's identity, if it is derived from the partition's last record, as in Iggy. */
  readonly identity?: string;
  /**
   * With `wantsVisibleEnd`: the end regardless of `untilUs`, and how many offsets after it an open transaction hides.
   */
  readonly visibleEnd?: number;
  readonly heldBack?: number;
  /**
   * With `wantsLoss`, if all records before `start` are deleted: the time of the record at `start`, or 0 if unknown.
   */
  readonly lostBeforeUs?: number;
}

/** All chunks come from the same log. Once it is truncated, purged or recreated, reads throw `source_changed`. */
export interface RemotePartition {
  /**
   * Returns what is needed to check that this is still the log that its readers know (`core/same-log.ts`). `stored` has
   * groups' stored offsets, and `continued` the log identities from continuation tokens. If an offset is stored, the
   * result has the log's `end` and that offset's epoch. If records identify the log, as in Iggy, it also has the stamps
   * (fingerprints) of the records at `before`, just before each start, for a token that has read nothing yet.
   */
  stateFor(
    stored: readonly ReaderPosition[],
    continued: readonly (string | undefined)[],
    signal: AbortSignal,
    before?: readonly number[],
  ): Promise<LogState>;
  /** The offset after the last visible record. */
  end(signal: AbortSignal): Promise<number>;
  /** An offset at or shortly before the last visible record, or the log's start if there is none. */
  nearLast(signal: AbortSignal): Promise<number>;
  /** The offset of the first record at or after a time, or −1. */
  offsetAt(timeUs: number, signal: AbortSignal): Promise<number>;
  /**
   * Fetches from `fromOffset`, or from the log's start if that is higher. Returns about `bytesMax`, but at least one
   * record unless it is at the end. Refuses `source_changed` if the log ends before `fromOffset`.
   */
  read(fromOffset: number, bytesMax: number, signal: AbortSignal): Promise<LogChunk>;
  /** Starts a fetch for a later `read`. Only logs whose chunks may overlap, such as Kafka's, have this method. */
  prefetch?(fromOffset: number, bytesMax: number, signal: AbortSignal): Prefetch;
  /** Drops the batches of a prefetched chunk that end before `offset`, without copying. */
  restOf?(chunk: LogChunk, offset: number): LogChunk;
}

export interface Prefetch {
  /** The time from its request to its reply, however late it is taken. */
  readonly tookMs: Promise<number>;
  /** Call this instead of the `read`. Returns undefined if the prefetch has no usable records. */
  take(signal: AbortSignal): Promise<LogChunk | undefined>;
}
