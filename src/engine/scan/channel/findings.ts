/** Collects what the slices of one batch have found, over all lists of the channel, and makes the batch's reply of it. */
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import type { BatchReply } from '../../../api/channel.js';
import { decodeFromThread, packedForThread } from '../../../api/msgpack.js';
import { offsetsOf } from '../pages/page.js';
import type { ScanSpec } from '../plan/spec.js';
import { addLeftOutFilters, type LeftOutRecord } from '../sparse-slice.js';
import type { BatchProgress } from './task.js';
import type { ScanState, SliceReply } from '../task.js';

/** The estimated bytes in a reply of one offset, and of an entry in `matches` or `left_out` beside its ids. */
const OFFSET_BYTES = 8;
const ENTRY_BYTES = 48;

const PAGE_STOPS: readonly string[] = ['end_of_visible', 'flushed', 'filled'];

export class Findings {
  /** The estimated size of the reply so far. */
  replyBytes: number;
  readonly #earlier: BatchProgress['found'];
  readonly #found: BatchReply = { matches: [], left_out: [] };
  /** True if a filter's matches may be in several entries. */
  #isSplit: boolean;

  constructor(progress: BatchProgress | undefined) {
    this.replyBytes = progress?.replyBytes ?? 0;
    this.#earlier = progress?.found ?? [];
    this.#isSplit = progress !== undefined;
  }

  /** Throws if a filter hasn't judged all of the slice's records, so that a cut-off scan never looks like no match. */
  addSlice(spec: ScanSpec, { pages, sparse, damage, done }: SliceReply): void {
    const { leftOut, matches, refused = [], others } = sparse!;
    if (damage !== undefined || refused.length > 0 || pages.some(({ stop }) => !PAGE_STOPS.includes(stop)))
      throw new Error('a filter of a channel has stopped');
    for (const { filter, plain } of pages) this.#addMatches(spec, filter, plain!.offsets as number[]);
    matches?.forEach((offsets, filter) => this.#addMatches(spec, filter, offsets));
    const ofOthers = others?.matches ?? [];
    this.#isSplit ||= pages.length > 0 || !done || (matches !== undefined && ofOthers.length > 0);
    for (const { filter, offsets } of ofOthers) this.#addMatches(spec, filter, offsets!);
    for (const record of leftOut) {
      this.#found.left_out.push(record);
      this.replyBytes += (record.ids ?? []).reduce((sum, id) => sum + id.length, ENTRY_BYTES);
    }
  }

  /** Takes the matches on the open pages, and returns the state without those pages. Carrying one to the next slice is slow. */
  takeOpenPages(spec: ScanSpec, state: ScanState): ScanState {
    for (const page of state.pages) this.#addMatches(spec, page.filter, offsetsOf(page));
    return { ...state, pages: [] };
  }

  /** Returns the findings for the task that goes on with the batch. */
  save(): BatchProgress['found'] {
    const { matches, left_out: leftOut } = this.#found;
    if (matches.length + leftOut.length === 0) return this.#earlier;
    return [...this.#earlier, sharedCopyOf(packedForThread(this.#found))];
  }

  toReply(): BatchReply {
    if (!this.#isSplit) return { matches: this.#found.matches, left_out: mergeLeftOut(this.#found.left_out) };
    const parts = this.#earlier.map((memory) => decodeFromThread(new Uint8Array(memory).slice()) as BatchReply);
    parts.push(this.#found);
    const byId = Map.groupBy(
      parts.flatMap(({ matches }) => matches),
      ({ id }) => id,
    );
    return {
      matches: [...byId].map(([id, pieces]) => ({
        id,
        // With `fault_policy: pass`, a filter's faulty records come in pages, apart from its matches. So sort them in.
        offsets:
          pieces.length === 1 ? pieces[0]!.offsets : pieces.flatMap(({ offsets }) => offsets).sort((a, b) => a - b),
      })),
      left_out: mergeLeftOut(parts.flatMap((part) => part.left_out)),
    };
  }

  #addMatches({ filters, isRemoved }: ScanSpec, filter: number, offsets: number[]): void {
    if (offsets.length === 0 || isRemoved!(filter)) return;
    const { id } = filters[filter]!;
    this.#found.matches.push({ id, offsets });
    this.replyBytes += ENTRY_BYTES + id.length + OFFSET_BYTES * offsets.length;
  }
}

/** Returns one entry for each record and reason, in the order of the offsets. */
function mergeLeftOut(records: LeftOutRecord[]): LeftOutRecord[] {
  if (records.length < 2) return records;
  const merged: LeftOutRecord[] = [];
  for (const record of records.sort((a, b) => a.offset - b.offset || +(a.reason > b.reason) - +(a.reason < b.reason))) {
    const last = merged.at(-1);
    if (last?.offset === record.offset && last.reason === record.reason) addLeftOutFilters(last, record);
    else merged.push(record);
  }
  return merged;
}
