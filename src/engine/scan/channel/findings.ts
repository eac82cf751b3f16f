/** Collects what the slices of one batch have found, over all lists of the channel, and makes the batch's reply of it. */
import { sharedCopyOf } from '../../../core/copy-bytes.js';
import { decodeFromThread, packedForThread } from '../../../api/msgpack.js';
import { offsetsOf } from '../pages/page.js';
import { addLeftOutFilters, type LeftOutRecord, type MatchPairs } from '../sparse-slice.js';
import type { ScanState, SliceReply } from '../task.js';
import type { CompiledList } from './compiled-lists.js';
import { type EncodedMatches, encodeMatches, encodeReply } from './encode-reply.js';
import type { BatchProgress } from './task.js';

/** The estimated bytes in a reply of one offset, and of an entry in `left_out` beside its ids. */
const OFFSET_BYTES = 8;
const ENTRY_BYTES = 48;

const PAGE_STOPS: readonly string[] = ['end_of_visible', 'flushed', 'filled'];

/** What one task has found. */
interface Found {
  /** The matches of the lists that it has finished. */
  readonly encoded: EncodedMatches[];
  /** The matches so far of the list with the index `list`, which it hasn't finished. */
  pairs: MatchPairs[];
  list: number;
  readonly leftOut: LeftOutRecord[];
}

export class Findings {
  /** The size of the reply so far, which is an estimate until it is complete. */
  replyBytes: number;
  /** The number of offsets in the reply so far. */
  matched: number;
  readonly #isMsgpack: boolean;
  readonly #saved: BatchProgress['found'];
  #earlier: Found[] | undefined;
  readonly #found: Found;

  constructor(progress: BatchProgress | undefined, isMsgpack: boolean) {
    this.replyBytes = progress?.replyBytes ?? 0;
    this.matched = progress?.matched ?? 0;
    this.#isMsgpack = isMsgpack;
    this.#saved = progress?.found ?? [];
    this.#found = { encoded: [], pairs: [], list: progress?.list ?? 0, leftOut: [] };
  }

  /**
   * Returns the state for the list's next slice, or null if the list is finished. Throws if a filter hasn't judged all of
   * the slice's records, so that a cut-off scan never looks like no match.
   */
  addSlice(list: CompiledList, { pages, sparse, damage, done, state }: SliceReply): ScanState | null {
    const { leftOut, matches, refused = [], others } = sparse!;
    if (damage !== undefined || refused.length > 0 || pages.some(({ stop }) => !PAGE_STOPS.includes(stop)))
      throw new Error('a filter of a channel has stopped');
    if (matches !== undefined) this.#addPairs(list, matches);
    const add = (filter: number, offsets: number[]): void =>
      this.#addPairs(list, { filters: offsets.map(() => filter), offsets });
    for (const { filter, plain } of pages) add(filter, plain!.offsets as number[]);
    for (const { filter, offsets } of others?.matches ?? []) add(filter, offsets!);
    // Carrying an open page to the next slice is slow.
    if (!done) for (const page of state.pages) add(page.filter, offsetsOf(page));
    for (const record of leftOut) {
      this.#found.leftOut.push(record);
      this.replyBytes += (record.ids ?? []).reduce((sum, id) => sum + id.length, ENTRY_BYTES);
    }
    if (!done) return { ...state, pages: [] };
    this.#finishList(list);
    return null;
  }

  /** Returns the findings for the task that goes on with the batch. */
  save(): Pick<BatchProgress, 'found' | 'replyBytes' | 'matched'> {
    const { encoded, pairs, leftOut } = this.#found;
    const isEmpty = encoded.length + pairs.length + leftOut.length === 0;
    const found = isEmpty ? this.#saved : [...this.#saved, sharedCopyOf(packedForThread(this.#found))];
    return { found, replyBytes: this.replyBytes, matched: this.matched };
  }

  toReply(): Uint8Array[] {
    const all = this.#all();
    const leftOut = mergeLeftOut(all.flatMap((found) => found.leftOut));
    return encodeReply(
      all.flatMap(({ encoded }) => encoded),
      leftOut,
      this.#isMsgpack,
    );
  }

  #addPairs({ removals, scan }: CompiledList, all: MatchPairs): void {
    const isKept = (_: number, at: number): boolean => !scan.spec.isRemoved!(all.filters[at]!);
    const pairs = removals === 0 ? all : { filters: all.filters.filter(isKept), offsets: all.offsets.filter(isKept) };
    if (pairs.offsets.length === 0) return;
    this.#found.pairs.push(pairs);
    this.matched += pairs.offsets.length;
    this.replyBytes += OFFSET_BYTES * pairs.offsets.length;
  }

  #finishList(list: CompiledList): void {
    const found = this.#found;
    const parts = this.#all().flatMap((one) => (one.list === found.list ? one.pairs : []));
    found.pairs = [];
    found.list += 1;
    if (parts.length === 0) return;
    const pairs = parts.length === 1 ? parts[0]! : joinPairs(parts);
    found.encoded.push(encodeMatches(list, pairs, this.#isMsgpack));
    this.replyBytes += Math.max(found.encoded.at(-1)!.bytes.length - OFFSET_BYTES * pairs.offsets.length, 0);
  }

  #all(): Found[] {
    this.#earlier ??= this.#saved.map((memory) => decodeFromThread(new Uint8Array(memory).slice()) as Found);
    return [...this.#earlier, this.#found];
  }
}

function joinPairs(parts: readonly MatchPairs[]): MatchPairs {
  const joined: MatchPairs = { filters: [], offsets: [] };
  for (const { filters, offsets } of parts) {
    for (let at = 0; at < filters.length; at++) {
      joined.filters.push(filters[at]!);
      joined.offsets.push(offsets[at]!);
    }
  }
  return joined;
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
