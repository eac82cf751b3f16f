/**
 * The input and result of listing a partition in a store. Both are plain data, because they cross threads. A listing
 * may take several turns (worker tasks, each with a time limit). A stamp is a record's offset, position, fingerprint
 * and time, and shows whether a log is still the one that a reader knew (`core/log-identity.ts`).
 */
import type { RecordStamp } from '../../../core/log-identity.js';
import type { StoreLayout } from '../../../core/store-root.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { OpenTransaction } from '../../segment/kafka/side-files.js';
import type { CursorMark } from '../cursor-place.js';
import type { OpenedBefore } from '../segment-source.js';

/** A partition's name in a request. The parts become a path, so they have no separators and aren't `.` or `..`. */
export interface PartitionName {
  readonly stream: string;
  readonly topic: string;
  readonly partition: number;
}

export type TopicName = Omit<PartitionName, 'partition'>;

export interface FoundTopic extends TopicName {
  /** The ids of the topic's partitions, ascending. */
  readonly ids: readonly number[];
}

/** Which records of a log with transactions are visible. */
export type Isolation = 'committed' | 'uncommitted';

/** The records that a scan needs. If its filters start in different ways, the earliest start counts. */
export interface WantedRecords {
  readonly isolation: Isolation;
  /** From this offset on; 0 for the first record. */
  readonly offset?: number;
  /** From the first record at or after this time, in milliseconds. */
  readonly timestamp?: number;
  /** The last record, and what comes after it. */
  readonly isLast?: boolean;
  /** True for a continued scan, which may refer to a segment by its index in the full list. */
  readonly isContinued?: boolean;
  /** The records that identify the log to its readers. Kafka logs have an id instead. */
  readonly stamps?: readonly WantedStamp[];
  /** For each start without a stamp, the offset just before it. A reader that finds no new record gets that stamp. */
  readonly before?: readonly number[];
}

/** A record to stamp, given by its last known stamp or just its offset. */
export type WantedStamp = RecordStamp | { readonly offset: number };

/** How far a search for stamps has come. */
export interface StampSearch {
  /** How many of the wanted records were looked for. */
  readonly done: number;
  /** The stamps of the records that were found. */
  readonly stamps: readonly RecordStamp[];
  /** The offset after the log's last record, if a wanted record lies beyond it. */
  readonly end?: number | undefined;
  /** Where the search for the next record goes on, and the identity of that file. */
  readonly pause?: { readonly file: string; readonly mark: CursorMark } | undefined;
}

/** A segment file in a partition's folder, as it was when the folder was listed. */
export interface SegmentFile extends OpenedBefore {
  readonly baseOffset: number;
  /** If Iggy has left a gap before this file on purpose: the last offset before that gap. */
  readonly followsOffset?: number;
}

/** A segment that a scan has to read. */
export interface ListedSegment extends SegmentFile {
  /** False for the one that the broker writes to. */
  readonly isSealed: boolean;
  /** Base offset of the next file. */
  readonly endsBefore?: number;
  /** Position of a frame or batch at or before the first wanted record. Default 0. */
  readonly startsAt?: number;
  /** Transactions to leave out. */
  readonly aborted?: readonly AbortedTransaction[];
}

/** The identity and bounds of a log, from the broker's files. */
export interface ListedLog {
  /** The topic's id, if the broker has ids. A recreated topic gets a new one. */
  readonly topicId?: string;
  /** Lowest offset that exists. */
  readonly start: number;
  /** The offset after the last complete record, visible or not. */
  readonly end: number;
  /** The offset after the last visible record. */
  readonly visibleEnd: number;
  /** How many offsets from `visibleEnd` on are hidden by an open transaction. Absent if none. */
  readonly heldBack?: number;
}

export interface ListedPartition {
  readonly store: string;
  /** Relative to the store, for example `orders-3`. */
  readonly folder: string;
  readonly layout: StoreLayout;
  /** Sorted by base offset. Segments before the first wanted record may be left out. */
  readonly segments: readonly ListedSegment[];
  /** Kafka only. */
  readonly log?: ListedLog;
  /** Other layouts only: the first file's base offset, the stamps that were found, and the offsets that lie in gaps. */
  readonly stamped?: Pick<StampSearch, 'stamps' | 'end'> & {
    readonly start: number;
    readonly lost?: readonly number[];
  };
}

/** Identifies a batch, so that a later turn can find it again. */
export interface BatchMark {
  /** Base offset of the batch's segment. */
  readonly baseOffset: number;
  readonly position: number;
  readonly checksum: number;
}

/** The progress of a search for open transactions in a Kafka partition. */
export interface TransactionsSeen {
  /** The last batch that was read, if any. */
  readonly mark?: BatchMark;
  /** All batches below this offset were read. */
  readonly nextOffset: number;
  /** The transactions that have no marker below `nextOffset`. */
  readonly open: readonly OpenTransaction[];
}

/** The progress of listing a large log. A later turn or request continues from it, in any thread. */
export interface PartitionSeen {
  readonly transactions?: TransactionsSeen;
  /** A batch near the end of the newest segment, if its index doesn't lead there. */
  readonly tail?: BatchMark;
  /** The last batch that a search for a timestamp has read. */
  readonly time?: BatchMark;
  readonly stamps?: StampSearch;
}

/** The result of one turn: the partition if the listing is complete, and the progress to continue from. */
export interface PartitionListing {
  readonly partition?: ListedPartition;
  readonly seen: PartitionSeen;
}
