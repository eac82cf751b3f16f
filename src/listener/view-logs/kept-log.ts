/**
 * What is known and kept of one partition of a base, as one broker gave it under one leader epoch.
 *
 * Invariants:
 * - Its pieces ascend, and don't overlap.
 * - A log that serves both isolation levels has shown no transaction.
 * - A log that has ended gets no further batches. So no reader ever takes results from two histories of a partition.
 */
import { FetchPace } from '../../kafka/client/fetch-pace.js';
import { FetchedBatches } from '../../kafka/client/fetched-batches.js';
import { NO_BYTES } from '../../kafka/protocol/fields.js';
import type { Compression } from '../../scan/fetch/fetch-task.js';
import type { FetchedPartition } from '../fetch-messages.js';
import type { BatchMemory, Block } from './batch-memory.js';
import { JOINED_BYTES_MAX } from './limits.js';
import type { Followers } from '../passes/pass.js';

/** The readers that a log serves. */
export type Isolation = 'both' | 'committed' | 'uncommitted';

/** The batches of one answer or of some small ones, for the offsets from `from` up to `next`. */
export interface Piece {
  readonly from: number;
  readonly next: number;
  readonly batches: FetchedBatches;
  readonly block: Block;
  /** True until the filters of the expected readers have run over it. */
  isFiltering: boolean;
}

export class KeptLog {
  readonly index: number;
  readonly leaderEpoch: number;
  readonly isolation: Isolation;
  /** The broker's offsets, as a reader gets them. */
  offsets!: FetchedPartition;
  /** The first offset that can't be read yet. */
  end = 0;
  /** When the broker last answered for it, and when it last had its turn: it got batches, or was the first to get none. */
  answeredAtMs = -Infinity;
  turnAtMs = -Infinity;
  readonly pace = new FetchPace();
  /** When a reader last looked at it, and last came to its end. */
  readAtMs = -Infinity;
  awaitedAtMs = -Infinity;
  /** Where the loop began, and what it fetches next. Undefined while the loop leaves this log out. */
  tail: { readonly from: number; next: number; isBusy: boolean } | undefined;
  hasEnded = false;
  /** The offsets before the end that are to be fetched, or being fetched. */
  readonly coming = new Set<number>();
  /** The Fetches that wait for it. They are called whenever it has changed. */
  readonly waiters = new Set<() => void>();
  readonly followers = new Map<Compression, Followers>();
  readonly #pieces: Piece[] = [];

  constructor(index: number, leaderEpoch: number, isolation: Isolation) {
    this.index = index;
    this.leaderEpoch = leaderEpoch;
    this.isolation = isolation;
  }

  /** Takes the offsets of an answer without an error. Answers on different connections can overtake each other. */
  noteAnswer(answer: FetchedPartition, next: number, nowMs: number): void {
    const before = this.offsets ?? answer;
    // A broker reads its offsets first, so its batches can go further.
    const reached = BigInt(next);
    const highWatermark = highest(answer.highWatermark, before.highWatermark, reached);
    const stable = highest(
      answer.lastStableOffset,
      before.lastStableOffset,
      this.isolation === 'uncommitted' ? -1n : reached,
    );
    this.offsets = {
      topic: answer.topic,
      index: this.index,
      error: answer.error,
      highWatermark,
      lastStableOffset: stable,
      logStart: highest(answer.logStart, before.logStart, -1n),
      aborted: [],
      preferredReplica: -1,
      records: NO_BYTES,
    };
    this.end = Number(this.isolation === 'committed' ? stable : highWatermark);
    this.answeredAtMs = nowMs;
  }

  followersOf(compression: Compression): Followers {
    let followers = this.followers.get(compression);
    if (followers === undefined) this.followers.set(compression, (followers = new Map()));
    return followers;
  }

  pieceAt(offset: number): Piece | undefined {
    const piece = this.#pieces[this.#indexAfter(offset) - 1];
    return piece !== undefined && offset < piece.next ? piece : undefined;
  }

  /** Where the next piece behind this offset begins. */
  nextFrom(offset: number): number {
    return this.#pieces[this.#indexAfter(offset)]?.from ?? Infinity;
  }

  /** Guesses the bytes from this offset to the next piece, by the size of that piece's records. A batch can span both. */
  gapBytes(offset: number): number {
    const piece = this.#pieces[this.#indexAfter(offset)];
    if (piece === undefined || piece.batches.isBroken) return Infinity;
    const { from, next, batches } = piece;
    return Math.ceil(((from - offset) * batches.bytes.length) / (next - from)) + batches.endOf(0);
  }

  add(piece: Piece): void {
    this.#pieces.splice(this.#indexAfter(piece.from), 0, piece);
  }

  remove(piece: Piece): void {
    const index = this.#indexAfter(piece.from) - 1;
    if (this.#pieces[index] === piece) this.#pieces.splice(index, 1);
  }

  /**
   * Returns the piece for a reader's own pass, with its block held. The loop's pieces are small, and with a pass for each
   * a reader that lags might never catch up. So they are joined first, if that at least doubles the largest.
   * None is joined that goes past `end`.
   */
  hold(first: Piece, end: number, memory: BatchMemory): Piece {
    const parts = this.#joinable(first, end);
    const sizes = parts.map(({ batches }) => batches.bytes.length);
    const bytes = sizes.reduce((sum, size) => sum + size);
    if (parts.length === 1 || sizes.some((size) => 2 * size > bytes)) {
      memory.hold(first.block);
      return first;
    }
    for (const part of parts) memory.hold(part.block);
    const block = memory.allocate(bytes, first.block.atMs);
    const batches = FetchedBatches.join(
      parts.map((part) => part.batches),
      block.bytes,
    );
    const joined = { from: first.from, next: parts.at(-1)!.next, batches, block, isFiltering: false };
    this.#pieces.splice(this.#indexAfter(first.from) - 1, parts.length, joined);
    block.onDrop = () => this.remove(joined);
    for (const part of parts) memory.release(part.block);
    return joined;
  }

  /** Returns the piece, and those behind it whose batches simply go on. */
  #joinable(first: Piece, end: number): Piece[] {
    const parts = [first];
    let bytes = first.batches.bytes.length;
    for (let index = this.#indexAfter(first.from); index < this.#pieces.length; index++) {
      const [before, piece] = [parts.at(-1)!, this.#pieces[index]!];
      bytes += piece.batches.bytes.length;
      if (bytes > JOINED_BYTES_MAX || piece.isFiltering || piece.from !== before.next) break;
      if (piece.next > end || !piece.batches.follow(before.batches)) break;
      parts.push(piece);
    }
    return parts;
  }

  #indexAfter(offset: number): number {
    let low = 0;
    for (let high = this.#pieces.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#pieces[middle]!.from <= offset) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Calls each Fetch that waits for these logs once, and returns how many there are. */
export function wake(logs: Iterable<KeptLog>): number {
  const waiters = new Set<() => void>();
  for (const log of logs) for (const waiter of log.waiters) waiters.add(waiter);
  for (const waiter of waiters) waiter();
  return waiters.size;
}

function highest(first: bigint, second: bigint, third: bigint): bigint {
  const higher = first > second ? first : second;
  return higher > third ? higher : third;
}
