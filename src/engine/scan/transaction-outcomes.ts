/**
 * Decides which transactional batches a scan reads from the Kafka segments that its request sends or names
 * (docs/contract/logs.md §2). The first of these rules that applies decides:
 *
 * 1. The producer's next marker, in the same segment or in the segments that follow without a gap.
 * 2. The segment's list `aborted`, if it has the transaction.
 * 3. The transaction is committed, if the segment has a `last_offset`.
 *
 * Otherwise the outcome is unknown, and the scan ends before the batch.
 */
import type { Problem } from '../../core/error-codes.js';
import type { Batch } from '../segment/batch.js';
import type { AbortedTransaction } from '../segment/frame.js';
import type { CursorOptions } from '../source/cursor-place.js';
import { SegmentMarkers } from '../source/files/kafka/segment-markers.js';
import type { SegmentSource } from '../source/segment-source.js';
import type { SegmentSpec } from './plan/spec.js';

/** A batch whose outcome is unknown, and how far the search for its marker got. */
export interface OpenTransaction {
  readonly segment: number;
  readonly offset: number;
  readonly seen: Pick<SegmentMarkers, 'lastOffset' | 'isWhole' | 'isDamaged'>;
}

export class TransactionOutcomes {
  /** Set if the cursor of the last `judgeOf` has ended before a batch. */
  open: OpenTransaction | undefined;
  private readonly segments: readonly SegmentSpec[];
  private readonly openLater: (index: number) => SegmentSource | undefined;
  private readonly markers = new Map<number, SegmentMarkers>();

  /** `openLater` opens a segment behind the one that is being read, or returns undefined if the scan has none there. */
  constructor(segments: readonly SegmentSpec[], openLater: (index: number) => SegmentSource | undefined) {
    this.segments = segments;
    this.openLater = openLater;
  }

  /** Returns the cursor's option for the open segment `index`. */
  judgeOf(index: number, source: SegmentSource): CursorOptions['isCommitted'] {
    const { followsMarkers, isStable, aborted = [] } = this.segments[index]!;
    this.open = undefined;
    if (followsMarkers !== true) return undefined;
    return (batch, position) => {
      const { producerId, firstOffset: offset, hasRecords } = batch;
      const { marker, seen } = this.findMarker(index, source, batch, position);
      // A transaction that is listed with an earlier end has had another marker, which the request lacks.
      const endsAt = (one: AbortedTransaction): boolean =>
        one.producerId === producerId && one.firstOffset <= offset && one.lastOffset >= marker!;
      if (marker !== undefined) return marker > 0 && (hasRecords || aborted.some(endsAt));
      if (isStable === true || !hasRecords) return hasRecords;
      this.open = { segment: index, offset, seen };
      return undefined;
    };
  }

  private findMarker(
    index: number,
    source: SegmentSource,
    { producerId, firstOffset }: Batch,
    position: number,
  ): { marker: number | undefined; seen: SegmentMarkers } {
    let seen = this.markersOf(index, source, position);
    let marker = seen.markerAfter(source, producerId!, firstOffset);
    for (let later = index + 1; marker === undefined && seen.isWhole; later++) {
      const next = this.openLater(later);
      if (next === undefined) break;
      try {
        if (next.length === 0) continue;
        const following = this.markersOf(later, next, 0);
        const found = following.markerAfter(next, producerId!, firstOffset);
        // The transaction's marker may lie in a gap between two segments.
        if (following.firstOffset !== seen.lastOffset + 1) break;
        [seen, marker] = [following, found];
      } finally {
        next.close();
      }
    }
    return { marker, seen };
  }

  private markersOf(index: number, source: SegmentSource, position: number): SegmentMarkers {
    const { verifyChecksums } = this.segments[index]!;
    const markers = SegmentMarkers.from(source, position, verifyChecksums, this.markers.get(index));
    this.markers.set(index, markers);
    return markers;
  }
}

/** The error of a scan that can't go on, because no later scan of the same segments would learn the outcome. */
export function openTransactionProblem({ segment, offset, seen }: OpenTransaction): Problem {
  const start = `The record at offset ${offset} belongs to a transaction whose commit or abort marker`;
  const field = `/segments/${segment}`;
  if (!seen.isWhole) return { code: 'source_corrupt', detail: `${start} is behind damage. Run winnow inspect.`, field };
  const detail =
    `${start} isn't among these records. ` +
    "Read the partition's folder or its broker instead. In a request, you can also add the next segment, give this " +
    'segment its `last_offset` and `aborted`, or send "isolation": "uncommitted".';
  return { code: 'invalid_request', detail, field };
}
