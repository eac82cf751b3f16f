/** What the Kafka listener asks of the fetch filter, and what it gets back (docs/contract/kafka-fetches.md). */
import type { AbortedFrom, FetchedBatches, Marker } from '../../kafka/client/fetched-batches.js';
import type { Problem } from '../../core/error-codes.js';
import type { ResolvedEntry } from '../../scan/plan/plan-resolved.js';
import type { Compression, OffsetRange, FetchPassEnd } from '../../scan/fetch/fetch-task.js';
import type { Followers } from './pass.js';
import type { FilterCounts } from './pass-results.js';
import type { SchemaQuestion } from './schema-question.js';
import type { Unjudged } from './unjudged.js';

/** Batches whose memory isn't used again until they are released. */
export interface HeldBatches {
  readonly batches: FetchedBatches;
  release(): void;
}

/** One reader's way into a kept log: a partition that is fetched once for all its readers. */
export interface KeptSource {
  readonly followers: Followers;
  /** Its key in `followers`. */
  readonly reader: unknown;
  /** Where the log ended when the reader's right was last checked. No pass for it begins there or later. */
  readonly end: number;
  /** Returns the batches at an offset, if they are in memory and no longer being filtered ahead. */
  hold(offset: number): HeldBatches | undefined;
}

/** New batches of a kept log, and the readers that want them with one compression. */
export interface Arrival extends Pick<FetchFilterRequest, 'stream' | 'topic' | 'partition' | 'compression'> {
  readonly followers: Followers;
  readonly unjudged: Unjudged;
}

/** The fetched records of one partition, to be filtered for one reader. */
export interface FetchFilterRequest {
  readonly stream: string;
  readonly topic: string;
  readonly partition: number;
  readonly entry: ResolvedEntry;
  /** As the broker sent them, so the last batch may be cut. They must not change until `filter` settles. */
  readonly records: Uint8Array;
  /** If it is given, the batches come from there, and `records` is empty. */
  readonly kept?: KeptSource | undefined;
  /** The first offset to judge. */
  readonly from: number;
  /** For ShareFetch: only these offsets are judged, and no control batch is added. The ranges ascend. */
  readonly acquired?: readonly OffsetRange[] | undefined;
  /** For `read_committed`: the broker's list of aborted transactions. Their records are left out. */
  readonly aborted?: readonly AbortedFrom[] | undefined;
  /** A record at one of these offsets is dropped if it would stop the filter. */
  readonly skips?: readonly number[] | undefined;
  /** The result is no larger, unless its first batch is: that holds only one record then, or is the control batch. */
  readonly bytesMax: number;
  readonly compression: Compression;
  /** The control batch that follows rejected records, if any. The default is `commit`. */
  readonly marker?: Marker | null;
}

export interface FilteredRecords extends Omit<FetchPassEnd, 'wanted'> {
  /** Whole batches. The caller owns them. */
  readonly records: Uint8Array;
  /** Every wanted offset up to this one was judged or has no record. It is `from − 1` if there was no progress. */
  readonly lastOffset: number;
  /**
   * The offset of the last record in `records`, and the leader epoch of the last batch that was read. Either can be −1.
   */
  readonly lastKept: number;
  readonly leaderEpoch: number;
  readonly counts: Readonly<FilterCounts>;
  /** Why the schema registry hasn't said what the next record's schema is. */
  readonly unanswered?: Problem;
  /** Present with `unanswered`, and with a `fault` that the registry can mend by getting the schema. */
  readonly question?: SchemaQuestion;
}

/** A problem means that nothing was judged: the filter can't run, no worker had time, or the client is gone. */
export type FilterResult = FilteredRecords | { readonly problem: Problem };

/** The runtime has one, as `runtime.fetchFilter`. */
export interface FiltersFetches {
  /**
   * Returns one result for each request. It never rejects, and no worker reads the requests' bytes after it resolves.
   */
  filter(requests: readonly FetchFilterRequest[], gone: AbortSignal): Promise<FilterResult[]>;
  /**
   * Runs the filters of the readers that are expected at these batches, and keeps the results for them. A reader that
   * gets none runs a pass of its own. Each part uses one worker at a time. `isLive` is true at the end of a log. It
   * never rejects.
   */
  filterAhead(parts: readonly (readonly Arrival[])[], isLive: boolean): Promise<void>;
  /** Frees the results that are kept for a reader of a kept log. */
  forget(followers: Followers, reader: unknown): void;
}
