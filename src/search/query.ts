/** What a search is asked, and the events that it answers with. Offset ranges are half-open. */
import type { Problem } from '../core/error-codes.js';
import type { TimeCounts } from '../core/histogram.js';
import type { ScanCaller } from '../server/run/run-request.js';
import type { CountedRun } from '../engine/scan/pages/plain-page.js';
import type { QueryFilter, ScanQuery } from '../engine/scan/plan/query.js';
import type { LineSpec, RowSpec, ScanSpec } from '../engine/scan/plan/spec.js';
import type { FilterPolicy, FoundRecord, SliceKeys } from '../engine/scan/task.js';
import type { RemoteView } from '../connectors/remote/remote-log.js';
import type { LeftOut } from '../api/page.js';
import type { Warning } from '../api/warnings.js';
import type { Outage } from './outage.js';
import type { SearchedLog, TimeRange } from '../server/samples/ranges.js';

type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined };

export type SearchQuery = TimeRange &
  Pick<ScanCaller, 'mayRead' | 'checkOwner'> &
  Pick<ScanQuery, 'schemas' | 'wantsHints'> & {
    readonly log: SearchedLog;
    /** The fault policy `stop` acts as `pass`: the record becomes a `problem` event. */
    readonly filter: Omit<QueryFilter, 'id' | 'start'>;
  } & Optional<SearchOptions>;

/** Selects several topics of one stream. Without the hooks, all topics are allowed, and only the broker knows views. */
export interface TopicChoice {
  /** Names, and patterns with `*` for any text. A text that is exactly a topic's name is no pattern. */
  readonly names: readonly string[];
  /** Throws `forbidden` unless the caller may read the topic. Returns a function that checks the permission again. */
  access?(topic: string): () => boolean;
  /** Asked of each topic that fits a pattern. */
  isView?(topic: string): Promise<boolean>;
  /** Asked of each topic that is named, after `access`. Returns undefined unless it is a view. */
  openView?(topic: string): Promise<{ readonly log: RemoteView; mayRead(): boolean } | undefined>;
}

/** Names the topic of a record, problem or report. Set only in a search with `topics`. */
export interface OfTopic {
  readonly topic?: string;
}

interface SearchOptions {
  /**
   * Replaces the topic in `log`, which is then ignored. `log.partitions` applies where a topic has those partitions.
   */
  topics: TopicChoice;
  /** Default `oldest`. */
  order: 'oldest' | 'newest';
  /** Narrows the range of every partition. */
  offsets: Optional<{ start: number; end: number }>;
  /** Narrows each partition's range further, to this many offsets from where the search starts reading. */
  offsetsEach: number;
  /** Filters only the records with this key, and reads the partitions that common clients hash it to first. */
  key: string;
  /** True for a search that another search runs. It samples no keys, waits for no transaction, and explains nothing. */
  isInner: boolean;
  /** Goes on with new records after the range. */
  follow: boolean;
  /**
   * Looks for records before `until` up to the end of every partition. By default it does so unless the broker sets the
   * times. With false, it stops after a stretch of later records, and the search is then incomplete.
   */
  readsToEnd: boolean;
  /** How long to wait for open transactions that hide records. Default TRANSACTION_WAIT_MS. */
  transactionWaitMs: number;
  /** The most matches. */
  limit: number;
  /** Default: none. Times count from the request's arrival. After `leaderWaitMs` it waits for no new leader. */
  budgets: Optional<{ examined: number; bytes: number; deadlineMs: number; leaderWaitMs: number }>;
  /** If set, the search waits for an unreachable cluster to come back, whatever its budgets. */
  outage: Outage;
  /** The token of an earlier search. It contains `sinceUs` and `untilUs`, so those can be left out. */
  continuation: string;
  /** Selects the records that the filter rejects. */
  isInverted: boolean;
  /** Matches are only counted, and broken records come without `record`. */
  countsOnly: boolean;
  /**
   * Workers count the matches grouped by `rows`. `take` gets each run (the counts for an offset range) once, in
   * delivery order. Any match may still arrive as a record instead. All matches do so with a `limit`, which could end
   * inside a run, and in a view, whose broken records are reported separately. Don't combine it with `countsOnly`,
   * which would lose the rows of those records. With `isUnordered`, a run waits for no other partition, so the counts
   * keep up with what was examined.
   */
  countBy: { readonly rows: RowSpec; readonly isUnordered?: boolean; take(run: CountedRun): void };
  /** Workers print the frames of `select`, or grep's lines. Any match may still arrive as a record, and in a view all do. */
  lines: LineSpec;
  wantsHistogram: boolean;
  /** Judges only each key's latest record in its topic, within the range. The budgets don't cover finding those. */
  latest: boolean;
  /** What `latest` may read for the keys, in all partitions. A search that needs more fails. Default: no bound. */
  keyBudgets: { readonly examined: number; readonly bytes: number };
  /** If set, no record is filtered. Instead this gets the keys of each scanned range once, with their partition. */
  takeKeys: (slices: readonly SliceKeys[], place: KeysPartition) => void;
}

export interface KeysPartition {
  readonly topic: { readonly name: string };
  readonly partition: number;
  /** The log's identity (`core/log-identity.ts`) at the end of the scanned range. */
  readonly identity: string | undefined;
}

export type { FoundRecord };

export interface PartitionReport extends OfTopic {
  readonly partition: number;
  /** Absent if it couldn't be measured. A range without `end` is read to wherever the log ends. */
  readonly range?: { readonly start: number; readonly end?: number };
  /** The part of `range` whose matches were all delivered, by this search and those that it continues. */
  readonly read?: { readonly start: number; readonly end: number };
  /** The offsets in `read` that were deleted before the search got to them. */
  readonly deleted?: number;
  /** Set if the search has stopped looking past `until`: these offsets may hold more of its time range. */
  readonly unread?: { readonly start: number; readonly end?: number };
  /** With `unread`: true if the times that were read are out of order, so that more matches are likely. */
  readonly isDisordered?: boolean;
  readonly problem?: Problem;
}

/** The totals of a search and of its continuations add up: each record is counted once. */
export interface SearchTotals {
  /** The records in the time range. It may include some that were read ahead of the last match. */
  examined: number;
  examinedBytes: number;
  /** Matches that were delivered or, with `countsOnly`, counted. */
  matched: number;
  /** Records in `problem` events. */
  broken: number;
  /** Offsets in `problem` events. */
  deleted: number;
  /** As in a page. Broken records are not among them. */
  leftOut: LeftOut;
  /** As in a page. */
  unvalidated?: number;
  torn_bytes?: number;
}

export interface TopicReport {
  readonly topic: string;
  readonly totals: SearchTotals;
  /** Its partitions in which an open transaction hides the newest records. */
  readonly heldBack: readonly number[];
  /** Why the topic, or else the first of its partitions that has failed, can't be read. */
  readonly problem?: Problem;
}

export interface SearchStatus {
  /** Only with `topics`, in the order of their names. */
  readonly topics?: readonly TopicReport[];
  readonly totals: SearchTotals;
  /** From 0 to 1, by offsets. Undefined while an end is unknown. */
  readonly shareRead: number | undefined;
  /** Like `shareRead`, but includes what was read past undelivered matches. It grows evenly, so it shows the speed. */
  readonly shareExamined: number | undefined;
  /** About the time that all partitions have been searched up to. Undefined while one hasn't been read. */
  readonly reachedUs: number | undefined;
  /** Of the records in `totals.examined`. */
  readonly histogram: TimeCounts | undefined;
  /** The partitions in which an open transaction hides the newest records. With `topics`, each topic lists its own. */
  readonly heldBack: readonly number[];
  /** Set if the ranges and totals leave out the partitions and offsets that the filter rules out. */
  readonly isNarrowed?: true;
  /** What `key` has found out and, at the end, what the search couldn't have found. */
  readonly warnings?: readonly Warning[];
}

export interface SearchBegin extends Omit<FilterPolicy, 'id'>, Pick<SearchStatus, 'heldBack' | 'topics'> {
  readonly kind: 'begin';
  readonly ranges: readonly PartitionReport[];
  /** The filter and its schemas as workers get them. */
  readonly spec: Pick<ScanSpec, 'filters' | 'schemas' | 'registry'>;
  /** The same for one of `topics`, whose records may bring their own schemas. */
  specOf(this: void, topic: string): SearchBegin['spec'];
}

export type SearchProblem = OfTopic & { readonly kind: 'problem' } & (
    | /** A record that the filter can't judge. One that is too large to send has no `record`. */
      {
        readonly partition: number;
        readonly offset: number;
        readonly reason: string;
        readonly record?: FoundRecord | undefined;
      }
    /** So many offsets from `offset` on were deleted before they were read. */
    | { readonly partition: number; readonly offset: number; readonly deleted: number }
    /** The rest of the partition can't be read. Without `partition`, that is one of several topics as a whole. */
    | { readonly partition?: number; readonly problem: Problem }
  );

export interface SearchEnd extends SearchStatus {
  readonly kind: 'end';
  /** `end_of_range`: no partition has more to give. Only `isComplete` says that all of them were read. */
  readonly stop: 'end_of_range' | 'limit' | 'budget' | 'deadline' | 'cancelled' | 'failed';
  /** Why the whole search `failed`. */
  readonly problem?: Problem;
  /** If the warnings have hints, the number of records that these rest on. */
  readonly sampledForHints?: number;
  readonly isComplete: boolean;
  readonly partitions: readonly PartitionReport[];
  readonly continuation: string;
}

export type SearchEvent =
  | SearchBegin
  | { readonly kind: 'records'; readonly records: readonly FoundRecord[] }
  | SearchProblem
  /**
   * Also comes while nothing happens. Call `continuation` before you ask for the next event. `waiting` counts the
   * matches that are held until their turn, as far as the limit allows them. `keysRead` is set while a search
   * with `latest` reads only keys.
   */
  | ({
      readonly kind: 'progress';
      readonly waiting: number;
      readonly keysRead?: number;
      continuation(): string;
    } & SearchStatus)
  | SearchEnd;

/** Runs another search for the same caller. It is cancelled when the outer search ends. */
export type InnerSearch = (query: SearchQuery) => AsyncGenerator<SearchEvent, void, void>;

/**
 * True if records that a transaction hides may change the result of a search that stopped like this. The first few
 * matches of an oldest-first search don't depend on them.
 */
export function needsHiddenRecords(stop: SearchEnd['stop'], query: Pick<SearchQuery, 'order' | 'latest'>): boolean {
  return stop === 'end_of_range' || (stop === 'limit' && beginsAtEnd(query));
}

/** True if the first match already depends on the partitions' last records. */
export function beginsAtEnd({ order, latest }: Pick<SearchQuery, 'order' | 'latest'>): boolean {
  return order === 'newest' || latest === true;
}

/** Says what a search needs of its matches. Counting up to a limit needs their offsets, to know where to go on. */
export function replyOf({ countsOnly, limit }: SearchQuery): 'records' | 'offsets' | 'count' {
  return countsOnly !== true ? 'records' : limit === undefined ? 'count' : 'offsets';
}
