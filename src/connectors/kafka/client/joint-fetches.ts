/**
 * Batches small fetches that start at the same time into one Fetch request per leader, so that many partitions and
 * topics don't cost a request each.
 *
 * A broker guarantees a whole batch only to a request's first partition. So an answer may have less than a fetch of its
 * own would get, even nothing.
 */
import type { BrokerAddress } from '../../../config/broker-url.js';
import { copyBytes } from '../../../core/copy-bytes.js';
import { JointRequests } from '../../../core/joint-requests.js';
import { BROKER_CHUNK_BYTES, JOINT_FETCH_BYTES_MAX } from '../../../core/limits/broker-limits.js';
import { replyMemory, reuseReplyMemory } from '../../remote/reply-memory.js';
import { createFetchRequest, type BrokerRequest, type FetchAnswer, type PartitionFetch } from './requests.js';

/** The signal aborts when its search has ended. */
type WantedFetch = PartitionFetch & { readonly signal: AbortSignal };

interface Cluster {
  readonly hasLongRoundTrip: boolean;
  sendSearchFetch<Answer>(
    leader: BrokerAddress,
    request: BrokerRequest<Answer>,
    manner: { isFor: AbortSignal[] },
  ): Promise<Answer>;
}

export class JointFetches {
  readonly #cluster: Cluster;
  /** For a distant broker, requests are small enough to fill several connections. */
  readonly #requests = new JointRequests<WantedFetch, FetchAnswer>((fetches, more) =>
    canJoinRequest(fetches, more, this.#cluster.hasLongRoundTrip ? JOINT_FETCH_BYTES_MAX : BROKER_CHUNK_BYTES),
  );

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Fetches one partition. The returned records don't share a buffer with other partitions. Throws a `BrokerFault`. */
  async fetch(leader: BrokerAddress, fetch: WantedFetch): Promise<FetchAnswer> {
    const send = (fetches: readonly WantedFetch[]): Promise<FetchAnswer[]> =>
      this.#cluster.sendSearchFetch(leader, createFetchRequest(fetches), {
        isFor: fetches.map(({ signal }) => signal),
      });
    if (fetch.bytesMax > JOINT_FETCH_BYTES_MAX) return (await send([fetch]))[0]!;
    const key = [leader.host, leader.port, fetch.topicId === '', fetch.isCommitted].join(' ');
    return this.#requests.request(key, fetch, async (fetches) => copyRecordsOut(await send(fetches)));
  }
}

/**
 * True if the fetch can join the request: it fits `sumMax`, its topic has the same id as in the other fetches, and its
 * partition is new. A broker answers only the last entry of a partition that is named twice.
 */
function canJoinRequest(
  fetches: readonly PartitionFetch[],
  { topic, topicId, partition, bytesMax }: PartitionFetch,
  sumMax: number,
): boolean {
  const clashes = (other: PartitionFetch): boolean =>
    other.topic === topic && (other.partition === partition || other.topicId !== topicId);
  return fetches.reduce((sum, other) => sum + other.bytesMax, bytesMax) <= sumMax && !fetches.some(clashes);
}

/** Copies each partition's records out of the reply. Otherwise one slow reader would keep the whole reply in memory. */
function copyRecordsOut(answers: FetchAnswer[]): FetchAnswer[] {
  if (answers.length === 1) return answers;
  let inReply: Uint8Array | undefined;
  const copies = answers.map((answer) => {
    if (!('records' in answer)) return answer;
    const records = replyMemory(answer.records.length);
    copyBytes(answer.records, records, 0);
    if (records.length > 0) inReply = answer.records;
    return { ...answer, records };
  });
  if (inReply !== undefined) reuseReplyMemory(inReply);
  return copies;
}
