/**
 * Converts a page from the wire and checks it before the application sees it
 * (docs/contract/scan-protocol.md §1 "A page").
 *
 * The page must be from the requested partition, its counts must add up, and its offsets must ascend within the
 * examined range. Otherwise the service or a proxy is at fault, and the whole page is discarded.
 */
import type { StopName } from '../core/stop-names.js';
import type { LeftOut, Page, PageFault, PageFrame } from '../api/page.js';
import type { Warning } from '../api/warnings.js';
import { ReplyError } from './errors.js';
import { WinnowRecord } from './record.js';

type WirePage = Page | PageFrame;

/**
 * The policy that selected a page's records. `mode`, `filter_id` and `revision` are set for a saved filter, and
 * `group_id` and `policy_generation` for a group. An `unfiltered` group has no digest.
 */
export interface PagePolicy {
  readonly mode?: 'filtered' | 'unfiltered';
  readonly dialect?: string;
  readonly digest?: string;
  readonly filter_id?: number;
  readonly revision?: number;
  readonly group_id?: number;
  readonly policy_generation?: number;
}

export interface ScanPage {
  /** The id of its filter in the request. */
  readonly filterId: string;
  readonly partitionId: number;
  readonly generation: string;
  readonly policy: PagePolicy;
  readonly examined: number;
  readonly matched: number;
  readonly rejected: number;
  readonly unevaluatedCount: number;
  readonly dropped: number;
  /** Counts, by reason, the `rejected` and `dropped` records that weren't a plain "no match". Undefined if none. */
  readonly leftOut?: LeftOut | undefined;
  /** The offsets of the records that were dropped as `too_large`. They may match. Undefined if there are none. */
  readonly tooLargeOffsets?: readonly number[] | undefined;
  /** With `validate: 'candidates'`: those of `rejected` that weren't validated. Undefined if there are none. */
  readonly unvalidated?: number | undefined;
  /** The filter's validation warnings (on its first page), and segment warnings. */
  readonly warnings?: readonly Warning[] | undefined;
  /** Likely mistakes that the first records show. */
  readonly hints?: readonly Warning[] | undefined;
  readonly examinedBytes: number;
  /** Where the scan goes on; undefined if nothing was examined. */
  readonly nextScanOffset: number | undefined;
  /** What may be acknowledged once every record up to it is handled; undefined if nothing was examined. */
  readonly safeAckOffset: number | undefined;
  /** Distinguishes this log from a recreated one with the same name. An acknowledgment sends it back. */
  readonly logIdentity?: string | undefined;
  /** Like `logIdentity`, but also detects truncation of a broker's log. If present, an acknowledgment sends this. */
  readonly logMark?: string | undefined;
  /** Offsets that were wanted but that the broker had already deleted; undefined for none. */
  readonly skippedOffsets?: number | undefined;
  /** The highest offset that is known to exist in the log. */
  readonly frontier: number | undefined;
  /** How many offsets after `frontier` an open transaction hides; undefined for none. */
  readonly heldBack?: number | undefined;
  readonly stop: StopName;
  readonly fault: PageFault | undefined;
  /** The limits that applied to the evaluation. Undefined if every record could be evaluated. */
  readonly evaluationLimits: Page['evaluation_limits'];
  /** Empty for the replies `offsets` and `count`. */
  readonly records: readonly WinnowRecord[];
  /** Offsets of the delivered records. Empty for the reply `count`. */
  readonly offsets: readonly number[];
  readonly continuation: string;
}

/** What the request requires of a page. */
export interface ExpectedPage {
  readonly partitionId: number;
  readonly generation: string;
  /** Lowest offset that the request can return. */
  readonly from?: number | undefined;
  /** A page of the reply `count`, which counts records and lists none. */
  readonly isCountOnly?: boolean;
}

/** Reads and checks a page; throws a `ReplyError` for one that contradicts itself or the request. */
export function parsePage(wire: WirePage, wanted: ExpectedPage): ScanPage {
  const reasons = new Map(wire.unevaluated.map(({ offset, reason }) => [offset, reason]));
  const { records: stored = [] } = wire;
  if (!Array.isArray(stored))
    throw new ReplyError('The service sent stored frames in a JSON page, instead of a list of records.');
  const records = stored.map((record) => new WinnowRecord(wire.partition_id, record, reasons.get(record.offset)));
  const page: ScanPage = {
    filterId: wire.id,
    partitionId: wire.partition_id,
    generation: wire.generation,
    policy: wire.policy,
    examined: wire.examined,
    matched: wire.matched,
    rejected: wire.rejected,
    unevaluatedCount: wire.unevaluated_count,
    dropped: wire.dropped,
    leftOut: wire.left_out,
    tooLargeOffsets: wire.too_large_offsets,
    unvalidated: wire.unvalidated,
    examinedBytes: wire.examined_bytes,
    nextScanOffset: wire.next_scan_offset,
    safeAckOffset: wire.safe_ack_offset,
    logIdentity: wire.log_identity,
    logMark: wire.log_mark,
    skippedOffsets: wire.skipped_offsets,
    frontier: wire.frontier,
    heldBack: wire.held_back,
    stop: wire.stop,
    fault: wire.fault,
    evaluationLimits: wire.evaluation_limits,
    records,
    offsets: wire.offsets ?? records.map(({ offset }) => offset),
    continuation: wire.continuation,
  };
  const fault = findPageError(page, wanted, reasons);
  if (fault !== undefined)
    throw new ReplyError(`The service sent an invalid page for partition ${wanted.partitionId}: ${fault}.`);
  return page;
}

/** What is wrong with a page, if anything. */
function findPageError(page: ScanPage, wanted: ExpectedPage, reasons: ReadonlyMap<number, string>): string | undefined {
  if (page.partitionId !== wanted.partitionId) return `it belongs to partition ${page.partitionId}`;
  if (page.generation !== wanted.generation) return `it belongs to source generation "${page.generation}"`;
  const delivered = page.matched + page.unevaluatedCount;
  if (page.examined !== delivered + page.rejected + page.dropped) return 'its counts do not add up';
  if (reasons.size !== page.unevaluatedCount) return 'it does not say which records were not evaluated';
  if (wanted.isCountOnly === true) return undefined;
  const { offsets } = page;
  if (offsets.length !== delivered) return `it counts ${delivered} records and holds ${offsets.length}`;
  const known = new Set(reasons.size > 0 ? offsets : []);
  for (const offset of reasons.keys())
    if (!known.has(offset)) return `record ${offset} was not evaluated and is missing`;
  let before = (wanted.from ?? 0) - 1;
  for (const offset of offsets) {
    if (!(offset > before)) return `offset ${offset} follows ${before}`;
    before = offset;
  }
  const { nextScanOffset: next = Number.POSITIVE_INFINITY, safeAckOffset: safe } = page;
  if (before >= next) return `its next offset ${next} is not above ${before}`;
  // A diagnostic page has no safe offset.
  if (safe !== undefined && (safe < before || safe >= next))
    return `its safe offset ${safe} is not between offset ${before} and its next offset`;
  return undefined;
}
