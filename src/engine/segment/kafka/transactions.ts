/**
 * The aborted transactions of a Kafka partition, which come from a Fetch reply or from `.txnindex` files. An entry of
 * such a file has 34 bytes, big-endian:
 *
 *   0  version i16, 0
 *   2  producer id i64
 *  10  first offset i64: of the transaction's first record
 *  18  last offset i64: of its abort marker
 *  26  last stable offset i64 when the marker was written
 *
 * An entry belongs to the segment of the abort marker, not of the data. So reading a segment with `isolation:
 * "committed"` needs the entries of that segment and all later ones. The broker writes an entry before it moves the
 * last stable offset past the transaction, so read that offset first and then these files.
 */
import type { AbortedTransaction } from '../frame.js';
import { RECORDS_AT } from './layout.js';

/** Bytes of an entry. */
export const TRANSACTION_BYTES = 34;

/**
 * Returns all entries in stored order, or undefined if the index is invalid. An incomplete last entry is still being
 * written, and is left out.
 */
export function readTransactionIndex(bytes: Uint8Array): AbortedTransaction[] | undefined {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const aborted: AbortedTransaction[] = [];
  for (let at = 0; at + TRANSACTION_BYTES <= bytes.length; at += TRANSACTION_BYTES) {
    const firstOffset = Number(view.getBigInt64(at + 10));
    const lastOffset = Number(view.getBigInt64(at + 18));
    // A transaction has at least one record before its marker.
    if (view.getInt16(at) !== 0 || firstOffset < 0 || lastOffset <= firstOffset || !Number.isSafeInteger(lastOffset)) {
      return undefined;
    }
    aborted.push({ producerId: view.getBigInt64(at + 2), firstOffset, lastOffset });
  }
  return aborted;
}

/** Finds out whether a batch belongs to an aborted transaction. */
export class AbortedBatches {
  /** Transactions of each producer, in order: one has to end before the next begins. */
  readonly #byProducer = new Map<bigint, AbortedTransaction[]>();

  constructor(aborted: readonly AbortedTransaction[]) {
    for (const transaction of aborted) {
      // The scan's spec crosses threads as MessagePack, which decodes a small bigint as a number.
      const producerId = BigInt(transaction.producerId);
      this.#byProducer.getOrInsert(producerId, []).push(transaction);
    }
    for (const known of this.#byProducer.values()) known.sort((a, b) => a.firstOffset - b.firstOffset);
  }

  /** True for the transactional batch of that producer whose first offset is `offset`. */
  has(producerId: bigint, offset: number): boolean {
    const known = this.#byProducer.get(producerId) ?? [];
    let low = 0;
    for (let high = known.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (known[middle]!.firstOffset <= offset) low = middle + 1;
      else high = middle;
    }
    return low > 0 && known[low - 1]!.lastOffset >= offset;
  }
}

/** A Fetch reply says where an aborted transaction begins, but not where it ends. */
export type AbortedFrom = Omit<AbortedTransaction, 'lastOffset'>;

/** Finds where aborted transactions end. A producer has one transaction at a time, so its next marker is the end. */
export class OpenTransactions {
  readonly #ended: AbortedTransaction[] = [];
  /** The first offsets of each producer's transactions, the lowest last. */
  readonly #open = new Map<bigint, number[]>();

  constructor(aborted: readonly AbortedFrom[]) {
    for (const { producerId, firstOffset } of aborted.toSorted((one, other) => other.firstOffset - one.firstOffset)) {
      this.#open.getOrInsert(BigInt(producerId), []).push(firstOffset);
    }
  }

  /** Call it for each marker, in order. */
  endAt(producerId: bigint, markerOffset: number): void {
    const open = this.#open.get(producerId) ?? [];
    while (open.at(-1)! < markerOffset)
      this.#ended.push({ producerId, firstOffset: open.pop()!, lastOffset: markerOffset });
  }

  /** Returns the transactions that begin at or before `lastOffset`. One without a marker yet ends at `lastOffset`. */
  upTo(lastOffset: number): AbortedTransaction[] {
    for (const [producerId, open] of this.#open) {
      while (open.at(-1)! <= lastOffset) this.#ended.push({ producerId, firstOffset: open.pop()!, lastOffset });
    }
    return this.#ended;
  }
}

/**
 * Position of a control record's type in its batch. The record's length, attributes, two deltas and key length take one
 * byte each, and the key begins with an i16 version.
 */
const CONTROL_TYPE_AT = RECORDS_AT + 7;
const OUTCOMES = ['abort', 'commit'] as const;

/** Reads the marker in the control batch at `start`…`end`. Compaction may have emptied that batch. */
export function outcomeOf(view: DataView, start: number, end: number): 'abort' | 'commit' | undefined {
  return end > start + CONTROL_TYPE_AT + 1 ? OUTCOMES[view.getInt16(start + CONTROL_TYPE_AT)] : undefined;
}
