/**
 * Picks the filters to evaluate on a record, from the WebAssembly kernel's results for its batch (see `row-image.ts`).
 *
 * For each filter the kernel says that it rejects the row, selects it, or is undecided. Only undecided filters run
 * their closures. The answers are used only if the payload loads just as an evaluation would load it. A record that is
 * broken, in another codec, a tombstone, has a schema or registry prefix, or is in no batch goes to the index,
 * so no policy is applied here. After one record has loaded, `skipAlike` skips the rejected records that would load in
 * the same way, so that no JavaScript runs for them.
 */
import type { RowJudge } from '../../codec/walker.js';
import type { Steps } from '../../../core/steps.js';
import type { FilterIndex } from './filter-index.js';
import { COUNT_MASK, type ProgramRecord } from './record.js';
import type { FilterGroup, RowImage } from './row-image.js';

/** The kernel has no answers for the record. */
export const NOT_JUDGED = -1;

/** A filter group's answers: for each row its candidates, then for each row the filters that select it. */
const ROWS = 32;
const GROUP_WORDS = 2 * ROWS;

export class RowSelector {
  /** False if some filter has to be evaluated on every record. */
  readonly maySkipRejected: boolean;
  /** True if the kernel judges only one filter. */
  readonly isSingle: boolean;
  private readonly payloadBytesMax: number;
  private readonly record: ProgramRecord;
  private readonly judge: RowJudge;
  private readonly words: Int32Array;
  private readonly filterGroups: readonly FilterGroup[];
  /** The index of the filters that are in no group, if there are any. */
  private readonly others: FilterIndex | null;
  /** For each filter: 32 × its group + its bit, or −1. */
  private readonly bitPositions: Int32Array;
  /** For each group: its active filters, and those that select the record with the number `serial`. */
  private readonly active: Int32Array;
  private readonly selecting: Int32Array;
  private serial = -1;
  /** That record's row in the kernel's answers. */
  private row = 0;

  /** The program has `count` filters. `createIndex` builds an index of some of them. */
  static *create(
    record: ProgramRecord,
    image: RowImage,
    count: number,
    createIndex: (members: readonly number[]) => Steps<FilterIndex>,
  ): Steps<RowSelector> {
    const bitPositions = new Int32Array(count).fill(-1);
    for (const [filterGroup, { filters }] of image.filterGroups.entries()) {
      for (const [bit, filter] of filters.entries()) bitPositions[filter] = 32 * filterGroup + bit;
    }
    const others = [...bitPositions.keys()].filter((filter) => bitPositions[filter]! < 0);
    return new RowSelector(record, image, bitPositions, others.length === 0 ? null : yield* createIndex(others));
  }

  private constructor(
    record: ProgramRecord,
    { judge, words, filterGroups, isSingle, payloadBytesMax }: RowImage,
    bitPositions: Int32Array,
    others: FilterIndex | null,
  ) {
    this.isSingle = isSingle;
    this.payloadBytesMax = payloadBytesMax;
    this.record = record;
    this.judge = judge;
    this.words = words;
    this.filterGroups = filterGroups;
    this.active = new Int32Array(filterGroups.length);
    this.selecting = new Int32Array(filterGroups.length);
    this.bitPositions = bitPositions;
    this.others = others;
    this.maySkipRejected = this.others?.maySkipRejected ?? true;
  }

  setActive(filter: number, isActive: boolean): void {
    const bitPosition = this.bitPositions[filter]!;
    if (bitPosition < 0) this.others!.setActive(filter, isActive);
    else if (isActive) this.active[bitPosition >> 5]! |= 1 << (bitPosition & 31);
    else this.active[bitPosition >> 5]! &= ~(1 << (bitPosition & 31));
  }

  /** Like `Program.select`, but may return NOT_JUDGED. */
  select(candidates: Int32Array): number {
    const { filterGroups, active, selecting, judge, others } = this;
    const row = this.loadPayload() ? judge.judgeRows(this.words) : NOT_JUDGED;
    if (row < 0) return NOT_JUDGED;
    const { rowAnswers } = judge;
    let count = 0;
    for (let filterGroup = 0; filterGroup < filterGroups.length; filterGroup++) {
      const { filters } = filterGroups[filterGroup]!;
      const at = filterGroup * GROUP_WORDS + row;
      selecting[filterGroup] = rowAnswers[at + ROWS]! & active[filterGroup]!;
      for (let left = rowAnswers[at]! & active[filterGroup]!; left !== 0; left &= left - 1) {
        candidates[count++] = filters[31 - Math.clz32(left & -left)]!;
      }
    }
    this.serial = this.record.serial;
    this.row = row;
    if (others === null) return count;
    const more = others.select();
    for (let at = 0; at < more; at++) candidates[count++] = others.candidates[at]!;
    return count;
  }

  /**
   * Call it after `select` has found no candidate. Skips the following rows that have no candidate either, at most `rowsMax`,
   * and returns their number. It may stop early, even at 0.
   */
  skipAlike(rowsMax: number): number {
    const { judge, active, record } = this;
    if (this.others !== null || this.serial !== record.serial) return 0;
    const { rowAnswers } = judge;
    let rejected = Math.min(rowsMax, judge.judgedAhead);
    for (let filterGroup = 0; filterGroup < active.length; filterGroup++) {
      const next = filterGroup * GROUP_WORDS + this.row + 1;
      const filters = active[filterGroup]!;
      let count = 0;
      while (count < rejected && (rowAnswers[next + count]! & filters) === 0) count += 1;
      rejected = count;
    }
    const skipped = rejected === 0 ? 0 : judge.skipAlikeRows(rejected, this.payloadBytesMax);
    record.payloadReads = (record.payloadReads + skipped) & COUNT_MASK;
    return skipped;
  }

  /** True if `select` has found that the filter selects the current record. */
  selects(filter: number): boolean {
    const bitPosition = this.bitPositions[filter] ?? -1;
    if (bitPosition < 0) return this.others?.selects(filter) === true;
    return this.serial === this.record.serial && ((this.selecting[bitPosition >> 5]! >> (bitPosition & 31)) & 1) === 1;
  }

  /** Returns true if some group is active, and all that are read the whole payload as valid JSON. */
  private loadPayload(): boolean {
    const { record, filterGroups, active } = this;
    if (record.isPayloadNull) return false;
    let isLoaded = false;
    for (let filterGroup = 0; filterGroup < filterGroups.length; filterGroup++) {
      if (active[filterGroup] === 0) continue;
      const { source, heedsHeaders } = filterGroups[filterGroup]!;
      isLoaded =
        (!heedsHeaders || record.isContentTypeJudged()) && (source.isReady || source.load()) && source.isPlainJson;
      if (!isLoaded) return false;
    }
    return isLoaded;
  }
}
