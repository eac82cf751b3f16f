/** Checks that the frames of a segment begin with the offset in its name, and leave no offset out. */
import type { FrameFault } from '../segment/frame.js';

/** No particular offset is required. */
const ANY = -1;

export class GaplessOrder {
  /** False if the log may have gaps. Also for batches: the feed checks those, since it leaves out unwanted records. */
  isChecked = false;
  /** The offset that the first frame must have. ANY after that frame, or when starting mid-file. */
  #firstOffset = ANY;

  begin(isChecked: boolean, firstOffset: number = ANY): void {
    this.isChecked = isChecked;
    this.#firstOffset = isChecked ? firstOffset : ANY;
  }

  /** True until the segment has shown the offset in its name. */
  get lacksFirst(): boolean {
    return this.#firstOffset !== ANY;
  }

  /** The offset that the frame after `previousOffset` must have; −1 if that is unknown. */
  expectedAfter(previousOffset: number): number {
    if (this.lacksFirst) return this.#firstOffset;
    return this.isChecked && previousOffset >= 0 ? previousOffset + 1 : ANY;
  }

  /** Takes the next frame's offset. Returns why it doesn't fit, or ''. */
  faultOf(offset: number, previousOffset: number): FrameFault {
    const named = this.#firstOffset;
    this.#firstOffset = ANY;
    if (named !== ANY && offset !== named) return 'name';
    return previousOffset < 0 || offset === previousOffset + 1 ? '' : 'gap';
  }
}
