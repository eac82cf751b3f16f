/**
 * Plans the aborted transactions that a request lists for its segments (docs/contract/logs.md §2). Kafka keeps them in
 * separate files, so a segment that is sent alone needs this list.
 */
import { refuse } from '../../../core/error-codes.js';
import { OFFSET_MAX } from '../../../core/limits/limits.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../../core/limits/read-limits.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import { FetchedBatches } from '../../segment/kafka/fetched-batches.js';
import type { AbortedFrom } from '../../segment/kafka/transactions.js';
import type { SegmentInput } from '../../../api/scan-request.js';
import type { Warning } from '../../../api/warnings.js';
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
 * Finds the end marker of each aborted transaction listed without `last_offset`, and warns if the list contradicts the
 * markers. `bytes` are the segment's Kafka batches, if the request contains them.
 */
export function planAborted(
  listed: readonly Listed[],
  segment: SegmentSpec,
  bytes: Uint8Array | undefined,
  field: string,
  earlier: EarlierSegments | undefined,
): Pick<SegmentSpec, 'aborted' | 'warning'> {
  const ended = listed.filter((one) => 'lastOffset' in one);
  const open = listed.filter((one) => !('lastOffset' in one));
  if (bytes === undefined) {
    if (open.length === 0) return ended.length === 0 ? {} : { aborted: ended };
    const detail =
      'Only Kafka batches in `bytes` are searched for the end of a transaction. For a file, give the `last_offset` from its .txnindex.';
    refuse('invalid_request', detail, { field: `${field}/${listed.indexOf(open[0]!)}` });
  }
  const batches = new FetchedBatches(bytes, earlier?.openIn(bytes, open) ?? open);
  const { aborted } = batches;
  for (const one of ended) aborted.push(one);
  const warning = batches.hasTransactions ? contradiction(batches, segment, field) : undefined;
  return { ...(aborted.length > 0 && { aborted }), ...(warning && { warning }) };
}

/** Warns about the first marker that aborts records missing from the list, or commits records listed as aborted. */
function contradiction(batches: FetchedBatches, segment: SegmentSpec, field: string): Warning | undefined {
  const { logStart = 0, lastOffset = OFFSET_MAX } = segment;
  // By producer: the offset of its first delivered and its first left-out batch since its last marker.
  const shown = new Map<bigint, number>();
  const hidden = new Map<bigint, number>();
  for (let at = 0; at < batches.bytes.length; at = batches.endOf(at)) {
    const producer = batches.producerOf(at);
    if (producer === undefined) continue;
    const [part, offset] = [batches.partOf(at), batches.firstOffsetOf(at)];
    if (part === 'records') {
      const firsts = batches.hasRecords(at) ? shown : hidden;
      const isVisible = batches.lastOffsetOf(at) >= logStart && offset <= lastOffset;
      if (isVisible && !firsts.has(producer) && firsts.size < ABORTED_TRANSACTIONS_MAX) firsts.set(producer, offset);
      continue;
    }
    const first = part === 'nothing' ? undefined : (part === 'abort' ? shown : hidden).get(producer);
    if (first !== undefined) {
      const marker = `The marker at offset ${offset} ${part}s the records of producer ${producer} from offset ${first} on`;
      const effect = part === 'abort' ? 'lacks them, so they are delivered' : 'has them, so they are left out';
      const hint = `${marker}, but ${field} ${effect}. Send the list that Kafka gives with these batches.`;
      return { pointer: '', reason: part === 'abort' ? 'aborted_not_listed' : 'committed_but_listed', hint };
    }
    shown.delete(producer);
    hidden.delete(producer);
  }
  return undefined;
}
