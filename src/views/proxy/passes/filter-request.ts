/** What the Kafka proxy asks of the fetch filter, and what it gets back. */
import type { AbortedFrom, Marker } from '../../../connectors/kafka/client/fetched-batches.js';
import type { Problem } from '../../../core/error-codes.js';
import type { ResolvedEntry } from '../../../engine/scan/plan/plan-resolved.js';
import type { Compression, OffsetRange, FetchPassEnd } from '../../tasks/fetch/fetch-task.js';
import type { CostlyRecords } from './costly-records.js';
import type { PlannedFilter } from './planned-filters.js';
import type { FilterCounts } from './ready-batches.js';
import type { ResultMemory } from './result-memory.js';
import type { SchemaLookup } from './schema-lookup.js';
import type { ViewPasses } from './view-passes.js';

/** The fetched records of one partition, to be filtered for one reader. */
export interface FetchFilterRequest {
  readonly stream: string;
  readonly topic: string;
  readonly partition: number;
  readonly entry: ResolvedEntry;
  /** As the broker sent them, so the last batch may be cut. They must not change until `filter` settles. */
  readonly records: Uint8Array;
  /** The first offset to evaluate. */
  readonly from: number;
  /** For ShareFetch: only these offsets are evaluated, and no control batch is added. The ranges ascend. */
  readonly acquired?: readonly OffsetRange[] | undefined;
  /** For `read_committed`: the broker's list of aborted transactions. Their records are left out. */
  readonly aborted?: readonly AbortedFrom[] | undefined;
  /** A record at one of these offsets is dropped if it would stop the filter. */
  readonly skips?: readonly number[] | undefined;
  /** The result's size limit. Only a first batch with a single record, or the control batch, may exceed it. */
  readonly bytesMax: number;
  readonly compression: Compression;
  /** The control batch that follows rejected records, if any. The default is `commit`. */
  readonly marker?: Marker | null;
}

export interface FilteredRecords extends Omit<FetchPassEnd, 'wanted'> {
  /** Whole batches. The caller owns them. */
  readonly records: Uint8Array;
  /** Every wanted offset up to this one was evaluated or has no record. It is `from − 1` if there was no progress. */
  readonly lastOffset: number;
  /**
   * The offset of the last record in `records`, and the leader epoch of the last batch that was read. Either can be −1.
   */
  readonly lastKept: number;
  readonly leaderEpoch: number;
  readonly counts: Readonly<FilterCounts>;
  /** Why the schema registry hasn't said what the next record's schema is. */
  readonly unanswered?: Problem;
  /** Present with `unanswered`, and with a `fault` that the registry can fix by getting the schema. */
  readonly schemaLookup?: SchemaLookup;
}

/** A problem means that nothing was evaluated: the filter can't run, no worker had time, or the client is gone. */
export type FilterResult = FilteredRecords | { readonly problem: Problem };

/** The runtime has one, as `runtime.fetchFilter`. */
export interface FiltersFetches {
  /**
   * Returns one result for each request. It never rejects, and no worker reads the requests' bytes after it resolves.
   */
  filter(requests: readonly FetchFilterRequest[], disconnected: AbortSignal): Promise<FilterResult[]>;
  /** Returns the planned filter, the key of a view's cached results, or why it can't run. It never rejects. */
  plan(entry: ResolvedEntry, disconnected: AbortSignal): Promise<PlannedFilter | { readonly problem: Problem }>;
  /** Returns the filter if it is planned already. */
  find(entry: ResolvedEntry): PlannedFilter | undefined;
  readonly costly: CostlyRecords;
  readonly viewPasses: ViewPasses;
  readonly memory: ResultMemory;
}
