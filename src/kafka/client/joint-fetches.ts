/**
 * Sends small fetches that begin together as one request for each leader, so that a topic of many partitions doesn't
 * cost a request for each.
 *
 * A broker guarantees a whole batch only to a request's first partition. So an answer may have less than a fetch of its
 * own would get, even nothing.
 */
import type { BrokerAddress } from '../../config/broker-url.js';
import { copyBytes } from '../../core/copy-bytes.js';
import { BROKER_CHUNK_BYTES, JOINT_FETCH_BYTES_MAX } from '../../core/limits/broker-limits.js';
import { replyMemory, reuseReplyMemory } from '../../source/remote/reply-memory.js';
import {
  batchesOfEach,
  type BrokerQuestion,
  type FetchAnswer,
  type FetchedTopic,
  type PartitionFetch,
} from './questions.js';

type Send = <Answer>(leader: BrokerAddress, question: BrokerQuestion<Answer>) => Promise<Answer>;

interface OpenRequest {
  readonly fetches: PartitionFetch[];
  bytes: number;
  readonly answers: Promise<FetchAnswer[]>;
}

export class JointFetches {
  readonly #send: Send;
  /** The requests that aren't sent yet, by leader and topic. */
  readonly #open = new Map<string, OpenRequest>();

  constructor(send: Send) {
    this.#send = send;
  }

  /** The answer's records share their memory with no other's. Throws a `BrokerFault`. */
  async fetch(leader: BrokerAddress, topic: FetchedTopic, fetch: PartitionFetch): Promise<FetchAnswer> {
    if (fetch.bytesMax > JOINT_FETCH_BYTES_MAX) return (await this.#send(leader, batchesOfEach(topic, [fetch])))[0]!;
    const key = [leader.host, leader.port, topic.topic, topic.topicId, topic.isCommitted].join(' ');
    const open = this.#open.get(key);
    const request = open !== undefined && hasRoomFor(open, fetch) ? open : this.#begin(key, leader, topic);
    request.bytes += fetch.bytesMax;
    const at = request.fetches.push(fetch) - 1;
    return (await request.answers)[at]!;
  }

  #begin(key: string, leader: BrokerAddress, topic: FetchedTopic): OpenRequest {
    const fetches: PartitionFetch[] = [];
    const answers = new Promise((resolve) => setImmediate(resolve)).then(async () => {
      if (this.#open.get(key) === request) this.#open.delete(key);
      return apart(await this.#send(leader, batchesOfEach(topic, fetches)));
    });
    const request: OpenRequest = { fetches, bytes: 0, answers };
    this.#open.set(key, request);
    return request;
  }
}

/** A broker answers only the last entry of a partition that is named twice. */
function hasRoomFor({ fetches, bytes }: OpenRequest, { partition, bytesMax }: PartitionFetch): boolean {
  return bytes + bytesMax <= BROKER_CHUNK_BYTES && !fetches.some((other) => other.partition === partition);
}

/** Copies each partition's records out of the reply. Otherwise one that waits for long would keep all in memory. */
function apart(answers: FetchAnswer[]): FetchAnswer[] {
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
