/**
 * Estimates the earliest timestamp among a partition's unread records. Other partitions' matches that are earlier can
 * be delivered without waiting for this partition. Times are kept as *ranks*: the timestamp, negated in a newest-first
 * search, so that the lowest rank is always delivered first.
 *
 * Times in a partition mostly rise, but may step back. So no single record tells what follows it, but a whole stretch of
 * STRETCH_RECORDS does. For example, if the last 4,096 records lie between 10:05 and 10:07, the unread ones are taken to
 * be from 10:05 on. After only 500 records nothing is known, and every match waits.
 */
import { type ExaminedTimes, RUN_RECORDS } from '../../engine/scan/task.js';
import { STRETCH_RECORDS } from '../limits.js';
import { AT_ONCE } from './findings.js';

export class UnreadTimes {
  readonly #isNewest: boolean;
  #bound = AT_ONCE;
  /** The last STRETCH_RECORDS or so records that were examined, in groups, with the lowest rank of each group. */
  #stretch: { records: number; rank: number }[] = [];
  /** From a broker's time index: all records below `offset` have at least this rank. */
  #older: { readonly offset: number; readonly rank: number } | undefined;

  constructor(isNewest: boolean) {
    this.#isNewest = isNewest;
  }

  /** The lowest rank that an unread match is assumed to have, judging by the records examined last. */
  get bound(): number {
    return this.#bound;
  }

  /** About the rank of the last record that was examined. */
  get reached(): number {
    return this.#stretch.at(-1)?.rank ?? this.#bound;
  }

  /** Like {@link bound}, with what the time index has said. `read` is the offset that the reading has come to. */
  boundAt(read: number): number {
    const older = this.#older;
    return older !== undefined && read <= older.offset ? Math.max(this.#bound, older.rank) : this.#bound;
  }

  /** Records a lookup by timestamp: all records below `offset` have at least `rank`. Only for newest-first. */
  noteOlder(offset: number, rank: number): void {
    this.#older = { offset, rank };
  }

  /** Takes in the times of a window's records. */
  noteExamined(slices: readonly ExaminedTimes[]): void {
    const [stretch, runs] = [this.#stretch, slices.flatMap((slice) => slice.runs)];
    for (const { records, lowestUs, highestUs } of this.#isNewest ? runs.toReversed() : runs) {
      const short = (stretch.at(-1)?.records ?? RUN_RECORDS) < RUN_RECORDS ? stretch.pop() : undefined;
      const rank = this.#isNewest ? -highestUs : lowestUs;
      stretch.push({ records: records + (short?.records ?? 0), rank: Math.min(short?.rank ?? rank, rank) });
    }
    let spare = stretch.reduce((sum, { records }) => sum + records, -STRETCH_RECORDS);
    while (spare >= (stretch[0]?.records ?? 0)) spare -= stretch.shift()!.records;
    this.#bound = spare < 0 ? AT_ONCE : Math.min(...stretch.map(({ rank }) => rank));
  }

  /** Forgets what was examined, because the reading goes on at a place whose rank is known. */
  restartAt(rank: number): void {
    this.#bound = rank;
    this.#stretch = [];
  }
}
