/**
 * Finds the commit and abort markers in one Kafka segment, for a reader that has no `.txnindex` file.
 *
 * A marker follows its transaction's records, so this reads batch headers ahead of the reader, as far as the wanted
 * marker. A segment without transactions costs nothing. The markers that were passed are kept for other producers and
 * for later slices, so a forward scan reads each header once.
 */
import { RecentlyUsed } from '../../../../core/recently-used.js';
import type { SegmentSource } from '../../segment-source.js';
import { BatchWalk } from './batch-walk.js';
import { findFirstIndex } from '../../../../core/binary-search.js';

/** A walk reads at least this many batches, because beginning one costs as much as reading 64 KiB. */
const STEPS_MIN = 256;

/** The markers that a thread keeps between slices, by the version of their file. A million take 8 MiB. */
const markersOfFiles = new RecentlyUsed<SegmentMarkers>(256, 2 ** 20);

export class SegmentMarkers {
  /** The offsets of the batches that were read, or −1 before the first batch. */
  firstOffset = -1;
  lastOffset = -1;
  /** True if the batches were read up to the segment's last byte. */
  isWhole = false;
  /** True if reading has ended at damage, and not at a batch that may still be being written. */
  isDamaged = false;
  /** The positions of the first batch that was read, and of the next batch to read. */
  private readonly start: number;
  private next: number;
  private readonly verifies: boolean;
  private isOver = false;
  private count = 0;
  /** Each producer's markers, ascending. An abort is stored as its negative offset. */
  private readonly byProducer = new Map<bigint, number[]>();

  private constructor(position: number, verifies: boolean) {
    this.verifies = verifies;
    this.start = this.next = position;
  }

  /** Returns the markers from the batch at `position` on. It reuses `known`, or those of the same file, if it can. */
  static from(source: SegmentSource, position: number, verifies: boolean, known?: SegmentMarkers): SegmentMarkers {
    const kept = known ?? (source.file && markersOfFiles.get(keyOf(source, verifies)));
    return kept !== undefined && kept.start <= position && position <= kept.next
      ? kept
      : new SegmentMarkers(position, verifies);
  }

  /** Returns the offset of the producer's first marker after `offset`, if there is one. It is negative for an abort. */
  markerAfter(source: SegmentSource, producerId: bigint, offset: number): number | undefined {
    const lacksMarker = (): boolean => Math.abs(this.byProducer.get(producerId)?.at(-1) ?? 0) <= offset;
    if (lacksMarker() && !this.isOver) this.readWhile(source, lacksMarker);
    if (lacksMarker()) return undefined;
    const markers = this.byProducer.get(producerId)!;
    return markers[findFirstIndex(markers.length, (index) => Math.abs(markers[index]!) > offset)];
  }

  private readWhile(source: SegmentSource, goesOn: () => boolean): void {
    // The walk isn't closed, because the source is the caller's.
    const walk = BatchWalk.within(source, this.next);
    for (let steps = 0; !this.isOver && (steps < STEPS_MIN || goesOn()); steps++) {
      const hasBatch = walk.step();
      this.isDamaged = hasBatch ? this.verifies && isDamagedMarker(walk) : walk.isDamaged;
      this.isOver = !hasBatch || this.isDamaged;
      if (!this.isOver) this.add(walk);
    }
    this.isWhole = this.next === source.length;
    if (source.file !== undefined) markersOfFiles.set(keyOf(source, this.verifies), this, this.count);
  }

  private add(walk: BatchWalk): void {
    if (this.firstOffset < 0) this.firstOffset = walk.firstOffset;
    this.lastOffset = walk.lastOffset;
    this.next = walk.next;
    const outcome = walk.isControl && walk.isTransactional ? walk.outcome : undefined;
    if (outcome === undefined) return;
    const { producerId, firstOffset } = walk;
    this.byProducer.getOrInsert(producerId, []).push(outcome === 'abort' ? -firstOffset : firstOffset);
    this.count += 1;
  }
}

/** One flipped bit can turn an abort into a commit, or hide a marker. A CRC of 0 counts as not set. */
function isDamagedMarker(walk: BatchWalk): boolean {
  return (walk.isControl || walk.mayBeMarker) && walk.checksum !== 0 && !walk.hasRightChecksum();
}

function keyOf({ file, length }: SegmentSource, verifies: boolean): string {
  return `${file!.version} ${length} ${verifies}`;
}
