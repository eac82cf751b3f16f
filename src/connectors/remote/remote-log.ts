/**
 * What Winnow needs of a broker whose logs it reads over the network. Scans, searches, lists and lag know only this.
 *
 * Invariants:
 * - Nothing here changes the broker: no offset is stored there, and no group is joined.
 * - A method throws a `Refusal`, after retries where they can help, or the reason of its signal.
 * - Partitions are numbered from 0, and times are microseconds.
 */
import type { Refusal } from '../../core/error-codes.js';
import type { LogState, ReaderPlace } from '../../core/same-log.js';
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
  /**
   * Lists the topics in any order. `only` is a topic's name. It and `stream` may save work: others may still be listed.
   */
  topics(only: string | undefined, signal: AbortSignal, stream?: string): Promise<FoundTopic[]>;
  /** A topic that isn't there yet has none. */
  partitionCount(topic: TopicName, signal: AbortSignal): Promise<number>;
  offsetLookup(signal: AbortSignal): OffsetLookup;
  /**
   * Refuses `not_found` where there is no such partition. With `isOfSearch`, what was learnt a moment ago will do, and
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
   * Only for a broker that can have views: true if the topic is the empty one of a view, and undefined if the broker
   * doesn't say just now. If a catalog knows that it is (`isListed`), it only has to be without records.
   */
  isViewTopic?(topic: string, isListed: boolean, signal: AbortSignal): Promise<boolean | undefined>;
  /** Returns those of the topics that are views, if this is the address of Winnow's Kafka listener. */
  servedViews?(topics: readonly string[], signal: AbortSignal): Promise<string[]>;
  /** Answers in the order of `topics`, with what the broker has told when `until` aborts. It never refuses. */
  storage?(topics: readonly TopicName[], until: AbortSignal): Promise<Storage[]>;
  close(): Promise<void>;
}

/** A log whose only topic is one view, as its consumers get it (`views/proxy/by-name/view-source.ts`). */
export interface RemoteView extends RemoteLog {
  /** Changes with the view, and tells nothing about it. */
  readonly version: string;
  readonly hidesFields: boolean;
  /** Only for the audit. The caller may not be allowed to know either. */
  readonly origin: { readonly base: string; readonly filterDigest: string | undefined };
  /** Refuses `conflict` if the view has been changed, paused or deleted. Call it before records are handed out. */
  confirm(): Promise<void>;
}

export interface RemoteTopic extends TopicName {
  /** True if open and aborted transactions are hidden. */
  readonly isCommitted: boolean;
}

/** Measures topics for one list, scrape or search. A broker that is down delays it once, and briefly. */
export interface OffsetLookup {
  /** Refuses `not_found` for a missing topic. With `wanted`, it asks again for a moment about what has failed. */
  ranges(topic: RemoteTopic, wanted?: WantedRanges): Promise<TopicRanges>;
  /**
   * Tells a live search where each partition ends now. It never refuses: an end that isn't told at once is undefined,
   * and so are all if {@link TopicRanges.log} no longer has that `identity`.
   */
  ends(topic: RemoteTopic, identity: string | undefined): Promise<(number | undefined)[]>;
}

/** A part of a topic. A time stands for the first offset at or after it, which may be a marker, or else for the end. */
export interface WantedRanges {
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
  /** The entries of other partitions mean nothing. These may not exist. */
  readonly indexes?: readonly number[] | undefined;
  readonly wantsNewest?: true;
  readonly wantsIdentity?: true | undefined;
  readonly wantsVisibleEnd?: true;
  readonly wantsLoss?: boolean;
}

export interface TopicRanges {
  /** Kafka's id of the topic as 32 hex digits, by which views know it. */
  readonly id?: string;
  /** What the offsets of all partitions must fit. Absent if records identify each log, so that only a scan can tell. */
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
  /** Of the log that was measured. Only if it was wanted, and the partition's last record identifies the log. */
  readonly identity?: string;
  /**
   * Only if it was wanted: the `end` without regard to times, and whether an open transaction hides records from there.
   */
  readonly visibleEnd?: number;
  readonly isHeldBack?: boolean;
  /** Only if it was wanted, and all records before `start` are deleted: the time of the one there, or 0 if unknown. */
  readonly lostBeforeUs?: number;
}

/** All its chunks come from the same log. Once that is cut, purged or created again, reads refuse `source_changed`. */
export interface RemotePartition {
  /**
   * Returns what is needed to check the groups that have `stored` offsets, and the tokens that have `continued`
   * identities (`core/same-log.ts`). It has the log's `end` at least if an offset is stored, and its epoch. If records
   * identify the log, it also has the stamps of the offsets `before` the starts, so that a token which has read nothing
   * has one.
   */
  stateFor(
    stored: readonly ReaderPlace[],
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
  /** Begins a fetch that a `read` would make later. Only a log whose chunks may overlap has it. */
  prefetch?(fromOffset: number, bytesMax: number, signal: AbortSignal): Prefetch;
  /** Returns a prefetched chunk without its batches before the one that has `offset`. The memory stays the same. */
  restOf?(chunk: LogChunk, offset: number): LogChunk;
}

export interface Prefetch {
  /** The time from its request to its reply, however late it is taken. */
  readonly tookMs: Promise<number>;
  /** Call it in place of that `read`. Returns undefined unless it has records that a `read` could give now. */
  take(signal: AbortSignal): Promise<LogChunk | undefined>;
}
