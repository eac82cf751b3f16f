/**
 * Plans the aborted transactions that a request lists for its segments (docs/contract/logs.md §2). Kafka keeps them in
 * separate files, so a segment that is sent alone needs this list.
 */
import { refuse } from '../../../core/error-codes.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../../core/limits/read-limits.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import { FetchedBatches } from '../../segment/kafka/fetched-batches.js';
import type { AbortedFrom } from '../../segment/kafka/transactions.js';
import type { SegmentInput } from '../../../api/scan-request.js';
import { parseRequestOffset } from './plan-offset.js';
import type { SegmentSpec } from './spec.js';

/** As in a `.txnindex` file, or without its end as in a Fetch reply. */
type Listed = AbortedTransaction | AbortedFrom;

const PRODUCER_ID_MAX = 2n ** 63n - 1n;

/** Throws `invalid_request` for numbers that can't occur in Kafka. */
export function listedAborted(inputs: NonNullable<SegmentInput['aborted']>, field: string): Listed[] {
  return inputs.map((input, index) => {
    const producerId = BigInt(input.producer_id);
    const firstOffset = parseRequestOffset(input.first_offset, `${field}/${index}/first_offset`);
    if (producerId > PRODUCER_ID_MAX) {
      refuse('invalid_request', `\`producer_id\` ${producerId} is too large. Kafka's highest is ${PRODUCER_ID_MAX}.`, {
        field: `${field}/${index}/producer_id`,
        limit: String(PRODUCER_ID_MAX),
        given: String(producerId),
      });
    }
    if (input.last_offset === undefined) return { producerId, firstOffset };
    const lastOffset = parseRequestOffset(input.last_offset, `${field}/${index}/last_offset`);
    if (lastOffset < firstOffset) {
      refuse(
        'invalid_request',
        `The transaction's \`last_offset\` (${lastOffset}) must not be below its \`first_offset\` (${firstOffset}).`,
        {
          field: `${field}/${index}/last_offset`,
          limit: firstOffset,
          given: lastOffset,
        },
      );
    }
    return { producerId, firstOffset, lastOffset };
  });
}

/** Throws `too_large` if the segments together list more than ABORTED_TRANSACTIONS_MAX transactions. */
export function checkAbortedCount(segments: readonly SegmentInput[]): void {
  const given = segments.reduce((sum, { aborted = [] }) => sum + aborted.length, 0);
  if (given <= ABORTED_TRANSACTIONS_MAX) return;
  refuse(
    'too_large',
    `The segments list ${given} aborted transactions, but the limit is ${ABORTED_TRANSACTIONS_MAX}. Scan fewer segments at a time.`,
    {
      field: '/segments',
      limit: ABORTED_TRANSACTIONS_MAX,
      given,
    },
  );
}

/** Tracks transactions across a request's segments, for aborted transactions listed without a `last_offset`. */
export class EarlierSegments {
  /**
   * By producer: the offset of its last commit or abort marker, and the start of its still open aborted transaction.
   */
  readonly #markers = new Map<bigint, number>();
  readonly #unended = new Map<bigint, number>();
  #nextOffset = 0;

  /** Returns the aborted transactions open in `bytes`: `listed`, minus those already ended, plus those carried over. */
  openIn(bytes: Uint8Array, listed: readonly AbortedFrom[]): AbortedFrom[] {
    const isUnended = ({ producerId, firstOffset }: AbortedFrom): boolean =>
      (this.#markers.get(BigInt(producerId)) ?? -1) < firstOffset;
    const open = listed.filter(isUnended);
    const batches = new FetchedBatches(bytes, []);
    if (batches.bytes.length === 0) return open;
    // A marker may lie in a gap between two segments.
    if (batches.firstOffsetOf(0) !== this.#nextOffset) this.#unended.clear();
    this.#nextOffset = batches.lastOffset + 1;
    for (let at = 0; at < batches.bytes.length; at = batches.endOf(at)) {
      const producerId = batches.producerOf(at);
      if (producerId === undefined) continue;
      const firstOffset = this.#unended.get(producerId);
      if (this.#unended.delete(producerId)) open.push({ producerId, firstOffset: firstOffset! });
      if (batches.isMarker(at)) this.#markers.set(producerId, batches.firstOffsetOf(at));
    }
    for (const one of open) if (isUnended(one)) this.#unended.set(BigInt(one.producerId), one.firstOffset);
    return open;
  }
}

/**
 * Finds the end marker of each aborted transaction listed without `last_offset`. `bytes` are the segment's Kafka
 * batches, if the request contains them.
 */
export function planAborted(
  listed: readonly Listed[],
  bytes: Uint8Array | undefined,
  field: string,
  earlier: EarlierSegments | undefined,
): Pick<SegmentSpec, 'aborted'> {
  const ended = listed.filter((one) => 'lastOffset' in one);
  const open = listed.filter((one) => !('lastOffset' in one));
  if (open.length === 0 && (bytes === undefined || earlier === undefined))
    return ended.length === 0 ? {} : { aborted: ended };
  if (bytes === undefined) {
    const detail =
      'Only Kafka batches in `bytes` are searched for the end of a transaction. For a file, give the `last_offset` from its .txnindex.';
    refuse('invalid_request', detail, { field: `${field}/${listed.indexOf(open[0]!)}` });
  }
  const { aborted } = new FetchedBatches(bytes, earlier?.openIn(bytes, open) ?? open);
  for (const one of ended) aborted.push(one);
  return aborted.length === 0 ? {} : { aborted };
}
