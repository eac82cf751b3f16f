/**
 * Builds the Kafka batches of one filter in a fetch, as `FilterPager` builds the pages of a scan. It keeps what the
 * filter's `Output` delivers, stays within its room, and notes its steps.
 */
import {
  NO_REASON,
  type Outcome,
  type Reason,
  REASON_NAMES,
  reasonOf,
  REJECTED,
  SCHEMA_PENDING,
  verdictOf,
} from '../../core/record/verdict.js';
import type { LoweredFilter } from '../../filter/ir.js';
import { FilteredBatches } from '../../segment/kafka/filtered-batches.js';
import type { FrameCursor } from '../../source/frame-cursor.js';
import { Output } from '../output.js';
import type { FetchPassEnd, FetchJob, FetchJobResult } from './fetch-task.js';

/** Where a pass is. All its batchers share this, so a rejected record costs them nothing. */
export interface FetchPlace {
  readonly cursor: FrameCursor;
  readonly fetched: DataView;
  /** The records that were judged before the current one, and how many of them weren't validated. */
  examined: number;
  unvalidated: number;
}

type Terms = Pick<FetchJob, 'from' | 'skips' | 'room' | 'isFirst' | 'compression'>;

export class FilterBatcher {
  /** Null while the filter runs. */
  end: FetchPassEnd | null = null;
  readonly filter: LoweredFilter;
  private readonly output: Output;
  private readonly place: FetchPlace;
  private readonly terms: Terms;
  private readonly batches: FilteredBatches;
  private readonly steps: number[] = [];
  private readonly leftOut: number[] = [];
  /** Where the last step ended. */
  private lastOffset: number;
  private examinedBefore = 0;
  private unvalidatedBefore = 0;
  private leftOutBefore = 0;
  /** Of the open step. */
  private lastKept = -1;
  private matched = 0;
  private unevaluated = 0;
  private dropped = 0;

  constructor(filter: LoweredFilter, place: FetchPlace, terms: Terms) {
    this.filter = filter;
    this.output = new Output(filter);
    this.place = place;
    this.terms = terms;
    this.batches = new FilteredBatches(place.fetched, terms.compression);
    this.lastOffset = terms.from - 1;
  }

  /** Handles the current record. */
  take(outcome: Outcome): void {
    if (verdictOf(outcome) === REJECTED) {
      if (reasonOf(outcome) !== NO_REASON) this.leaveOut(reasonOf(outcome));
      return;
    }
    const { bytes, frame } = this.place.cursor;
    const fate = this.output.take(outcome, bytes, frame);
    if (fate === 'pass') return this.deliver();
    const { reason } = this.output;
    // A skip doesn't apply yet, because the record may turn out to be a match.
    if (reason === SCHEMA_PENDING) return this.stop({ wanted: [] });
    if (fate === 'stop' && !this.terms.skips.includes(frame.offset)) {
      return this.stop({ fault: { offset: frame.offset, reason: REASON_NAMES[reason] } });
    }
    this.dropped += 1;
    this.leaveOut(reason);
  }

  /** Ends before the current record. */
  stop(end: FetchPassEnd): void {
    this.step(this.place.cursor.frame.offset - 1);
    this.end = end;
  }

  /** Ends the open step at `lastOffset`. */
  step(lastOffset: number, examined: number = this.place.examined): void {
    if (this.end !== null || lastOffset <= this.lastOffset) return;
    const fetchedAt = this.place.cursor.framePosition;
    this.batches.close(fetchedAt, this.lastOffset + 1, lastOffset);
    this.steps.push(fetchedAt, lastOffset, this.batches.length, this.lastKept);
    this.steps.push(examined - this.examinedBefore, this.matched, this.unevaluated, this.dropped, this.leftOut.length);
    this.steps.push(this.place.unvalidated - this.unvalidatedBefore);
    this.unvalidatedBefore = this.place.unvalidated;
    this.leftOutBefore = this.leftOut.length;
    this.lastOffset = lastOffset;
    this.examinedBefore = examined;
    this.lastKept = -1;
    this.matched = this.unevaluated = this.dropped = 0;
  }

  result(): FetchJobResult {
    return { bytes: this.batches.copy(), steps: new Float64Array(this.steps), leftOut: this.leftOut };
  }

  private leaveOut(reason: Reason): void {
    const { leftOut } = this;
    let at = this.leftOutBefore;
    while (at < leftOut.length && leftOut[at] !== reason) at += 2;
    if (at === leftOut.length) leftOut.push(reason, 0);
    leftOut[at + 1]! += 1;
  }

  private deliver(): void {
    const { batches, terms, place, output } = this;
    const { frameStart, frameEnd, offset } = output.frame;
    const mustKeep = terms.isFirst && batches.length === 0;
    if (!mustKeep && batches.lengthWith(frameEnd - frameStart) > terms.room) return this.stop({});
    if (batches.isTooFar(offset)) this.step(offset - 1);
    batches.add(output.bytes, frameStart, frameEnd, output.isAsStored);
    this.lastKept = offset;
    this.matched += 1;
    if (output.reason !== NO_REASON) this.unevaluated += 1;
    if (batches.length <= terms.room) return;
    // Not even a control batch fits after this record.
    this.step(offset, place.examined + 1);
    this.end = {};
  }
}
