/**
 * Blocks in one piece of shared memory. The main thread writes, and workers read without a lock, so a worker that is
 * killed can't hold anybody up.
 *
 *     | CELLS Int32 cells for each chunk | the chunks, BLOCK_CHUNK_BYTES each |
 *
 * A block is a chain of chunks, found through a hash table with one bucket for each chunk. Chunks count from 1, so
 * zeroed memory is an empty store, and the system only provides the pages that were used.
 *
 * Invariant: a block's first chunk has a stamp that is set after everything else, and cleared before anything changes.
 * A reader that sees the same stamp before and after its copy has the whole block. One that races with the writer may
 * miss a block, but never gets wrong bytes.
 */
import type { BlockName } from '../../engine/scan/columns/exchange.js';
import { BLOCK_CHUNK_BYTES } from './limits.js';
import type { BlockLocation, BlockStore } from './block-store.js';

/** The cells of a chunk. In chunk N, this cell is the head of hash bucket N: the first chunk of its first block. */
const BUCKET = 0;
/** The next chunk of the block, or of the free list. */
const NEXT_CHUNK = 1;
/** The other cells are used only in a block's first chunk. */
const NEXT_IN_BUCKET = 2;
const STAMP = 3;
const LENGTH = 4;
/** Four cells of the segment's key, and the block's index. */
const NAME = 5;
const CELLS = 10;

const NONE = 0;
const STAMP_MAX = 2 ** 31 - 1;
const CHUNK_SPACE = BLOCK_CHUNK_BYTES + CELLS * Int32Array.BYTES_PER_ELEMENT;

export class MemoryReader {
  protected readonly cells: Int32Array;
  private readonly chunks: Uint8Array;
  private readonly count: number;

  constructor(memory: SharedArrayBuffer) {
    this.count = Math.floor(memory.byteLength / CHUNK_SPACE);
    this.cells = new Int32Array(memory, 0, this.count * CELLS);
    this.chunks = new Uint8Array(memory, this.cells.byteLength);
  }

  read(name: BlockName): Uint8Array | undefined {
    const words = wordsOf(name);
    const first = this.find(words)?.first;
    if (first === undefined) return undefined;
    const stamp = this.load(first, STAMP);
    // The chunk may have gone to another block since it was found.
    if (stamp === NONE || !this.isNamed(first, words)) return undefined;
    const bytes = new Uint8Array(this.load(first, LENGTH));
    for (let at = 0, chunk = first; at < bytes.length && chunk !== NONE; at += BLOCK_CHUNK_BYTES) {
      bytes.set(this.bytesOf(chunk, bytes.length - at), at);
      chunk = this.load(chunk, NEXT_CHUNK);
    }
    // Atomics.add of 0 is a write, so the CPU must finish the copy before it. Atomics.load wouldn't guarantee that.
    return Atomics.add(this.cells, cellOf(first, STAMP), 0) === stamp ? bytes : undefined;
  }

  /** Returns a block's first chunk, and the cell that points to it. */
  protected find(words: readonly number[]): { readonly first: number; readonly link: number } | undefined {
    let link = this.bucketOf(words);
    // Bound the steps: a concurrent write can make a reader follow the links in a cycle.
    for (let step = 0; step < this.count; step++) {
      const first = Atomics.load(this.cells, link);
      if (first === NONE) break;
      if (this.isNamed(first, words)) return { first, link };
      link = cellOf(first, NEXT_IN_BUCKET);
    }
    return undefined;
  }

  /** A segment's key is a hash already. */
  protected bucketOf(words: readonly number[]): number {
    return cellOf(1 + (((words[0]! + words.at(-1)!) >>> 0) % this.count), BUCKET);
  }

  protected load(chunk: number, cell: number): number {
    return Atomics.load(this.cells, cellOf(chunk, cell));
  }

  protected bytesOf(chunk: number, lengthMax: number = BLOCK_CHUNK_BYTES): Uint8Array {
    const start = (chunk - 1) * BLOCK_CHUNK_BYTES;
    return this.chunks.subarray(start, start + Math.min(lengthMax, BLOCK_CHUNK_BYTES));
  }

  private isNamed(first: number, words: readonly number[]): boolean {
    return words.every((word, at) => this.load(first, NAME + at) === word);
  }
}

export class MemoryBlocks extends MemoryReader implements BlockStore {
  readonly place: BlockLocation;
  readonly bytesMax: number;
  readonly isReady = true;
  private firstFree = NONE;
  /** Chunks above this have never been used. */
  private lastUsed = NONE;
  private stamp = NONE;

  constructor(memory: SharedArrayBuffer) {
    super(memory);
    this.place = { memory };
    this.bytesMax = memory.byteLength;
  }

  spaceFor(length: number): number {
    return Math.max(1, Math.ceil(length / BLOCK_CHUNK_BYTES)) * CHUNK_SPACE;
  }

  write(name: BlockName, bytes: Uint8Array): Promise<boolean> {
    this.remove(name);
    const first = this.takeChunk();
    for (let at = 0, chunk = first; chunk !== NONE; chunk = this.load(chunk, NEXT_CHUNK)) {
      this.bytesOf(chunk).set(bytes.subarray(at, at + BLOCK_CHUNK_BYTES));
      at += BLOCK_CHUNK_BYTES;
      this.store(chunk, NEXT_CHUNK, at < bytes.length ? this.takeChunk() : NONE);
    }
    const words = wordsOf(name);
    const bucket = this.bucketOf(words);
    words.forEach((word, at) => this.store(first, NAME + at, word));
    this.store(first, LENGTH, bytes.length);
    this.store(first, NEXT_IN_BUCKET, Atomics.load(this.cells, bucket));
    this.stamp = (this.stamp % STAMP_MAX) + 1;
    this.store(first, STAMP, this.stamp);
    Atomics.store(this.cells, bucket, first);
    return Promise.resolve(true);
  }

  remove(name: BlockName): void {
    const found = this.find(wordsOf(name));
    if (found === undefined) return;
    // An exchange is a read too, so the processor can't start the writes below before it.
    Atomics.exchange(this.cells, cellOf(found.first, STAMP), NONE);
    Atomics.store(this.cells, found.link, this.load(found.first, NEXT_IN_BUCKET));
    for (let chunk = found.first; chunk !== NONE;) {
      const next = this.load(chunk, NEXT_CHUNK);
      // Values of payloads must not outlive their block.
      this.bytesOf(chunk).fill(0);
      this.store(chunk, NEXT_CHUNK, this.firstFree);
      this.firstFree = chunk;
      chunk = next;
    }
  }

  settle(): Promise<boolean> {
    return Promise.resolve(true);
  }

  private takeChunk(): number {
    const chunk = this.firstFree;
    if (chunk === NONE) return ++this.lastUsed;
    this.firstFree = this.load(chunk, NEXT_CHUNK);
    return chunk;
  }

  private store(chunk: number, cell: number, value: number): void {
    Atomics.store(this.cells, cellOf(chunk, cell), value);
  }
}

function cellOf(chunk: number, cell: number): number {
  return (chunk - 1) * CELLS + cell;
}

function wordsOf({ segmentKey, index }: BlockName): number[] {
  return [...[0, 8, 16, 24].map((at) => Number.parseInt(segmentKey.slice(at, at + 8), 16) | 0), index | 0];
}
