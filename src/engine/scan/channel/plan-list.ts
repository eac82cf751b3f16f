/**
 * One list of a channel's filters, in memory that the main thread shares with all workers. Each filter is packed by
 * itself, so merging lists only copies bytes, and a worker decodes only the filters that it hasn't compiled before.
 *
 *   list    = status:i32 count:i32 serial:f64[count] removal:i32[count] end:i32[count] filter* spec
 *   filter  = MessagePack of a `ChannelFilter`, up to its `end`
 *   spec    = MessagePack of the `ScanSpec`, without filters
 *
 * A filter's serial is unique in the process, and serials rise within a list. Its `removal` is 0, or n if it was the
 * list's nth filter to be removed.
 *
 * Invariant: only `status` and `removal` ever change, and each `removal` only once.
 */
import { copyBytes } from '../../../core/copy-bytes.js';
import { decodeFromThread, packedForThread } from '../../../api/msgpack.js';
import type { ScanSpec } from '../plan/spec.js';
import type { ChannelFilter } from './task.js';

/** The values of `status`. No batch needs a list any more once it is replaced, or its channel is closed. */
export const LIST_IN_USE = 0;
export const LIST_REPLACED = 1;
export const LIST_CLOSED = 2;

const HEAD_BYTES = 8;
const TABLE_BYTES_PER_FILTER = 16;

/** A packed filter, which lies in `bytes` from `start` to `end`. */
export interface PackedFilter {
  readonly serial: number;
  bytes: Buffer;
  start: number;
  end: number;
}

export class PackedList {
  readonly memory: SharedArrayBuffer;
  readonly count: number;
  readonly serials: Float64Array;
  readonly #head: Int32Array;
  readonly #removals: Int32Array;
  readonly #ends: Int32Array;

  constructor(memory: SharedArrayBuffer) {
    this.memory = memory;
    this.#head = new Int32Array(memory, 0, 2);
    const count = (this.count = this.#head[1]!);
    this.serials = new Float64Array(memory, HEAD_BYTES, count);
    this.#removals = new Int32Array(memory, HEAD_BYTES + 8 * count, count);
    this.#ends = new Int32Array(memory, HEAD_BYTES + 12 * count, count);
  }

  /** Packs a list. Afterwards `filters` point into it, so that they don't keep their former memory alive. */
  static create(spec: ScanSpec, filters: readonly PackedFilter[]): PackedList {
    const packedSpec = packedForThread(spec);
    let at = HEAD_BYTES + TABLE_BYTES_PER_FILTER * filters.length;
    const length = filters.reduce((sum, { start, end }) => sum + end - start, at + packedSpec.length);
    const memory = new SharedArrayBuffer(length);
    new Int32Array(memory, 0, 2)[1] = filters.length;
    const [list, bytes] = [new PackedList(memory), Buffer.from(memory)];
    for (const [index, filter] of filters.entries()) {
      const end = at + filter.bytes.copy(bytes, at, filter.start, filter.end);
      filter.bytes = bytes;
      filter.start = at;
      at = filter.end = list.#ends[index] = end;
      list.serials[index] = filter.serial;
    }
    copyBytes(packedSpec, bytes, at);
    return list;
  }

  get status(): number {
    return Atomics.load(this.#head, 0);
  }

  set status(status: number) {
    Atomics.store(this.#head, 0, status);
  }

  /** Notes that the filter with this index is the list's `removal`th to be removed, counted from 1. */
  remove(index: number, removal: number): void {
    Atomics.store(this.#removals, index, removal);
  }

  /** True if the filter is among the first `removals` that were removed. */
  isRemoved(index: number, removals: number): boolean {
    const removal = Atomics.load(this.#removals, index);
    return removal > 0 && removal <= removals;
  }

  readFilter(index: number): ChannelFilter {
    return this.#decode(index, this.#ends[index]!) as ChannelFilter;
  }

  readSpec(): ScanSpec {
    return this.#decode(this.count, this.memory.byteLength) as ScanSpec;
  }

  /** Copies the bytes first, because text can't be decoded from shared memory. */
  #decode(index: number, end: number): unknown {
    const start = this.#ends[index - 1] ?? HEAD_BYTES + TABLE_BYTES_PER_FILTER * this.count;
    return decodeFromThread(Buffer.from(new Uint8Array(this.memory, start, end - start)));
  }
}
