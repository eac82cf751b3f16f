/**
 * Finds the partition for which a Fetch should have returned records but didn't, as when remote storage is too slow.
 */
import { isBlank, readableEnd } from '../../connectors/kafka/client/fetch-ends.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { type RequestedPartition, type FetchedPartition, inOrderOf } from './fetch-messages.js';

type Asked = Pick<RequestedPartition, 'topic' | 'index' | 'offset'>;

interface Reply {
  readonly throttleMs: number;
  readonly partitions: readonly FetchedPartition[];
}

/**
 * Returns that partition's index in `asked`, or −1. A broker guarantees a batch only for the first partition that has
 * records at the fetch offset, and for none while it throttles the client. A partition for which the broker reports no
 * end offset is assumed to have records.
 */
export function firstMissed(asked: readonly Asked[], { throttleMs, partitions }: Reply, isCommitted: boolean): number {
  if (throttleMs > 0 || partitions.every(({ records }) => records.length > 0)) return -1;
  const answers = inOrderOf(asked, partitions);
  for (const [at, one] of asked.entries()) {
    const answer = answers[at];
    if (answer?.error !== KAFKA_ERRORS.none || answer.preferredReplica >= 0) continue;
    if (answer.records.length > 0) break;
    if (isBlank(answer) || one.offset < readableEnd(answer, isCommitted)) return at;
  }
  return -1;
}
