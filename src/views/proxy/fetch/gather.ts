/**
 * Collects the partition data for one Fetch from two sources: view logs, and for all other partitions the client's own
 * connection to the broker.
 *
 * Invariants:
 * - Nothing is returned before the broker has answered on the client's connection. That proves the client's login,
 *   because a broker closes a connection that hasn't logged in.
 * - The source topic of a private view is never requested on the client's connection. Only a `ClientPartition` is, and
 *   none is created for a partition that gate.ts marks `shared only`.
 */
import { PAUSE_MS } from '../../../core/limits/fetch-limits.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { BrokenMessage } from '../../../connectors/kafka/protocol/message-reader.js';
import type { Metrics } from '../../../server/metrics/metrics.js';
import { MIXED_WAIT_MS } from '../view-logs/limits.js';
import type { FetchReply } from '../view-logs/broker-client.js';
import type { ViewRead } from '../view-logs/view-read.js';
import { type FetchedPartition, type FetchRequest, keyOf, type PartitionToServe } from '../fetch-messages.js';
import { readFetchReply, writeFetchRequest } from '../fetch-messages.js';
import { firstMissed } from '../missed.js';
import type { FetchMode } from './gate.js';
import type { Fetching } from './serving.js';
import type { TimedCall } from './timed-call.js';

/** A partition that may be asked for on the client's connection. `sent` has the broker's name for its topic. */
export interface ClientPartition extends PartitionToServe {
  readonly mode: Exclude<FetchMode, 'shared only'>;
}

export interface ClientAnswer extends PartitionToServe {
  readonly fetched: FetchedPartition;
}

/** Where the partitions of a Fetch are to come from. */
export interface Sources {
  readonly clientPartitions: readonly ClientPartition[];
  readonly read: ViewRead | undefined;
  /** The names of the views that `read` serves. */
  readonly sharedViews: ReadonlySet<string>;
  /** True if the client may read some partition, but neither source can supply it now. */
  readonly hasUnserved: boolean;
}

export interface Gathered {
  readonly answers: readonly ClientAnswer[];
  /** How long the Fetch may wait. It is less than the client's wait if some partitions were left out. */
  readonly waitMs: number;
  /** The broker's reply on the client's connection, if it was asked. */
  readonly reply: FetchReply | undefined;
}

/** With this, the broker doesn't wait for new records, but its remote storage still gets the client's whole wait. */
const AT_ONCE = { bytesMin: 0 } as const;

/**
 * Waits until a source has data, or the client's wait is over. `isFirst` is false if the Fetch is being retried, or
 * continues past rejected records (fetch-loop.ts).
 */
export async function gather(
  fetching: Fetching,
  timed: TimedCall,
  { clientPartitions, read, hasUnserved }: Sources,
  metrics: Metrics,
  isFirst: boolean,
): Promise<Gathered> {
  const { call, request, order, sizes, watch, loop } = fetching;
  const { taken, mayWait } =
    clientPartitions.length === 0 ? { taken: [], mayWait: true } : order.chooseEntries(clientPartitions);
  if (taken.length < clientPartitions.length) {
    const isTaken = new Set(taken);
    for (const { key, asked } of clientPartitions.filter((one) => !isTaken.has(one))) {
      watch.defer(asked);
      loop.noteDeferred(key);
    }
  }
  const isWhole = taken.length + (read?.size ?? 0) === request.partitions.length;
  const waitMs = isWhole ? request.waitMs : Math.min(request.waitMs, PAUSE_MS);
  // As in a broker, a Fetch with a minimum of 0 bytes doesn't wait.
  const ownWaitMs = mayWait && request.bytesMin > 0 ? waitMs : 0;
  let answers: ClientAnswer[] = [];
  let reply: FetchReply | undefined;
  if (read === undefined || taken.length > 0) {
    const limits = sizes.chooseBrokerLimits(call, request, taken);
    const sendFetch = async (changes: Partial<FetchRequest>): Promise<FetchReply> => {
      watch.notePhase('forwarding');
      const body = await timed.forward(writeFetchRequest({ ...request, ...changes }, call.version));
      watch.notePhase('fetching');
      return readFetchReply(body, call.version);
    };
    const forward = async (brokerWaitMs: number): Promise<FetchReply> => {
      const first = await sendFetch({ ...(brokerWaitMs > 0 ? { waitMs: brokerWaitMs } : AT_ONCE), ...limits });
      if (firstMissed(limits.partitions, first, request.isCommitted) < 0) return first;
      sizes.noteMissed();
      // Remote storage gets the client's own sizes and its whole wait, as it would without Winnow.
      if (brokerWaitMs <= 0 || brokerWaitMs === request.waitMs) return first;
      return sendFetch({ ...AT_ONCE, ...sizes.chooseBrokerLimits(call, request, taken) });
    };
    const leftMs = isFirst ? waitMs : timed.leftOf(waitMs);
    reply = await (read === undefined
      ? forward(mayWait ? leftMs : 0)
      : pollBothSources(forward, read, timed, ownWaitMs));
    answers = matchReplyPartitions(reply, taken);
    for (const { records } of reply.partitions) metrics.fetches.recordFetched('client', records.length);
    if (clientPartitions.length === 0 && hasUnserved) await timed.idle(waitMs);
  } else {
    watch.notePhase('fetching');
    await timed.waiting(read.wait(timed.endOf(ownWaitMs)));
  }
  call.disconnected.throwIfAborted();
  return { answers, waitMs, reply };
}

/** Waits for both sources. Whichever has something first waits only briefly for the other. */
async function pollBothSources(
  forward: (waitMs: number) => Promise<FetchReply>,
  read: ViewRead,
  timed: TimedCall,
  waitMs: number,
): Promise<FetchReply> {
  for (;;) {
    const leftMs = read.isDue ? 0 : timed.leftOf(waitMs);
    const reply = await forward(Math.min(leftMs, MIXED_WAIT_MS));
    const { error, throttleMs, partitions } = reply;
    const hasNews = error !== KAFKA_ERRORS.none || throttleMs > 0 || partitions.some(isNews);
    if (!hasNews && !read.isDue && leftMs > MIXED_WAIT_MS) continue;
    await timed.waiting(read.wait(0, hasNews ? MIXED_WAIT_MS : undefined));
    return reply;
  }
}

function matchReplyPartitions({ partitions }: FetchReply, taken: readonly ClientPartition[]): ClientAnswer[] {
  const sent = new Set(taken.map((one) => keyOf(one.sent)));
  const answers = new Map(partitions.map((one) => [keyOf(one), one]));
  for (const key of answers.keys()) if (!sent.has(key)) throw new BrokenMessage('a partition that was not asked for');
  const found: ClientAnswer[] = [];
  for (const { key, asked, sent: one } of taken) {
    const fetched = answers.get(keyOf(one));
    if (fetched !== undefined) found.push({ key, asked, sent: one, fetched });
  }
  return found;
}

function isNews({ error, records, preferredReplica }: FetchedPartition): boolean {
  return error !== KAFKA_ERRORS.none || records.length > 0 || preferredReplica >= 0;
}
