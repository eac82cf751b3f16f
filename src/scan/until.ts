/** The time at which a scan ends (docs/contract/scan-protocol.md §1 "Stops"). It is kept in halves, as frames have it. */
import type { FrameTable } from '../core/kernel.js';

export class Until {
  private readonly high: number;
  private readonly low: number;

  /** `micros` is decimal text. */
  constructor(micros: string) {
    this.high = Number(BigInt(micros) >> 32n);
    this.low = Number(BigInt.asUintN(32, BigInt(micros)));
  }

  isReached(high: number, low: number): boolean {
    return high > this.high || (high === this.high && low >= this.low);
  }

  /** Returns the first row in `from`…`end` that reaches the time, or `end`. Times need not ascend. */
  firstRow({ timestampHigh, timestampLow }: FrameTable, from: number, end: number): number {
    let row = from;
    while (row < end && !this.isReached(timestampHigh[row]!, timestampLow[row]!)) row += 1;
    return row;
  }
}
