/**
 * Reads the aborted transactions that a request lists for its Kafka segments (docs/contract/logs.md §2). Kafka keeps
 * them in separate files, so a segment that is sent alone needs this list.
 */
import { refuse } from '../../core/error-codes.js';
import { ABORTED_TRANSACTIONS_MAX } from '../../core/limits/read-limits.js';
import type { AbortedTransaction } from '../../segment/frame.js';
import type { SegmentInput } from '../../wire/scan-request.js';
import { offsetOf } from './plan-offset.js';

const PRODUCER_ID_MAX = 2n ** 63n - 1n;

/** Plans one segment's list at `field`. Throws `invalid_request` for numbers that can't occur in Kafka. */
export function planAborted(inputs: NonNullable<SegmentInput['aborted']>, field: string): AbortedTransaction[] {
  return inputs.map((input, index) => {
    const producerId = BigInt(input.producer_id);
    const firstOffset = offsetOf(input.first_offset, `${field}/${index}/first_offset`);
    const lastOffset = offsetOf(input.last_offset, `${field}/${index}/last_offset`);
    if (producerId > PRODUCER_ID_MAX) {
      refuse('invalid_request', `\`producer_id\` ${producerId} is too large. Kafka's highest is ${PRODUCER_ID_MAX}.`, {
        field: `${field}/${index}/producer_id`,
        limit: String(PRODUCER_ID_MAX),
        given: String(producerId),
      });
    }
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
export function checkAbortedCount(segments: readonly { readonly aborted?: readonly AbortedTransaction[] }[]): void {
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
