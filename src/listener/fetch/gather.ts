/**
 * Gets the answers for one Fetch from its two sources: kept logs for views, and the client's connection for all else
 * (docs/contract/kafka-fetches.md).
 *
 * Invariants:
 * - The broker has answered on the client's connection before anything is returned. It closes one that hasn't logged in.
 * - The base of a private view is never asked for on the client's connection. Without a kept log, its reader waits.
 */
import type { StoredView } from '../../catalog/views/view.js';
import { PAUSE_MS } from '../../core/limits/fetch-limits.js';
import { REMOTE_WAIT } from '../../kafka/client/fetch-pace.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { BrokenMessage } from '../../kafka/protocol/message-reader.js';
import type { Metrics } from '../../metrics/metrics.js';
import { MIXED_WAIT_MS } from '../view-logs/limits.js';
import type { FetchReply } from '../view-logs/login.js';
import type { SharedFetches } from '../view-logs/view-logs.js';
import type { SharedRead, ViewPartition } from '../view-logs/view-read.js';
import { type FetchedPartition, type FetchRequest, keyOf, type PartitionToServe } from '../fetch-messages.js';
import { readFetchReply, writeFetchRequest } from '../fetch-messages.js';
import { firstMissed } from '../missed.js';
import type { Chunk, Fetching } from './serving.js';
import type { TimedCall } from './timed-call.js';

/** `view` is set if the client names one. */
export interface Wanted extends PartitionToServe {
  readonly view: StoredView | undefined;
}

export type Answer = Wanted & Omit<Chunk, 'route'>;

export interface Gathered {
  readonly answers: readonly Answer[];
  /** How long the Fetch may wait. It is less than the client's wait if some partitions were left out. */
  readonly waitMs: number;
  /** The broker's reply on the client's connection, if it was asked. */
  readonly reply: FetchReply | undefined;
  /** The caller must end it. */
  readonly read: SharedRead | undefined;
}

/** If a kept log ends under a Fetch that has nothing else, the Fetch starts anew, and so gets the broker's own answer. */
export async function gather(
  fetching: Fetching,
  timed: TimedCall,
  wanted: readonly Wanted[],
  shared: SharedFetches | undefined,
  metrics: Metrics,
): Promise<Gathered> {
  const { call, request } = fetching;
  const views = wanted.filter((one): one is ViewPartition => one.view !== undefined);
  for (let isFirst = true; ; isFirst = false) {
    const read = views.length === 0 ? undefined : await shared?.open(call, request, views);
    try {
      const gathered = await gatherOnce(fetching, timed, wanted, read, metrics, isFirst);
      if (
        !isFirst ||
        read?.isOutdated !== true ||
        gathered.answers.some(({ fetched, kept }) => kept || isNews(fetched))
      )
        return gathered;
    } catch (thrown) {
      read?.end();
      throw thrown;
    }
    read.end();
  }
}

async function gatherOnce(
  fetching: Fetching,
  timed: TimedCall,
  wanted: readonly Wanted[],
  read: SharedRead | undefined,
  metrics: Metrics,
  isFirst: boolean,
): Promise<Gathered> {
  const { call, request, turns, sizes } = fetching;
  const kept: ReadonlyMap<Wanted, unknown> | undefined = read?.places;
  const others = wanted.filter((one) => kept?.has(one) !== true && !one.view?.private);
  const { taken, mayWait } = others.length === 0 ? { taken: [], mayWait: true } : turns.toAsk(others);
  if (taken.length < others.length) {
    const isTaken = new Set(taken);
    for (const one of others) if (!isTaken.has(one)) fetching.watch.defer(one.asked);
  }
  const isWhole = taken.length + (kept?.size ?? 0) === request.partitions.length;
  const waitMs = isWhole ? request.waitMs : Math.min(request.waitMs, PAUSE_MS);
  // A broker doesn't wait for no bytes.
  const ownWaitMs = mayWait && request.bytesMin > 0 ? waitMs : 0;
  const answers: Answer[] = [];
  let reply: FetchReply | undefined;
  if (read === undefined || taken.length > 0) {
    const limits = sizes.toAsk(call, request, taken);
    const ask = async (changes: Partial<FetchRequest>): Promise<FetchReply> =>
      readFetchReply(await timed.forward(writeFetchRequest({ ...request, ...changes }, call.version)), call.version);
    const forward = async (brokerWaitMs: number): Promise<FetchReply> => {
      const first = await ask({ waitMs: brokerWaitMs, ...limits });
      if (firstMissed(limits.partitions, first, request.isCommitted) < 0) return first;
      sizes.noteMissed();
      // Remote storage gets the client's own sizes and its whole wait, as it would without Winnow.
      if (brokerWaitMs === request.waitMs) return first;
      return ask({ bytesMin: REMOTE_WAIT.bytesMin, ...sizes.toAsk(call, request, taken) });
    };
    // A Fetch that starts anew has used some of its wait.
    const leftMs = isFirst ? waitMs : timed.leftOf(waitMs);
    reply = await (read === undefined ? forward(mayWait ? leftMs : 0) : inSteps(forward, read, timed, ownWaitMs));
    answers.push(...answersIn(reply, taken));
    for (const { records } of reply.partitions) metrics.fetches.recordFetched('client', records.length);
    if (others.length === 0 && wanted.length > 0) await timed.idle(waitMs);
  } else {
    await timed.waiting(read.wait(timed.endOf(ownWaitMs)));
  }
  call.gone.throwIfAborted();
  return { answers: read === undefined ? answers : answers.concat(await read.answers()), waitMs, reply, read };
}

/** Waits for both sources. Whichever has something first waits only briefly for the other. */
async function inSteps(
  forward: (waitMs: number) => Promise<FetchReply>,
  read: SharedRead,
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

function answersIn({ partitions }: FetchReply, taken: readonly Wanted[]): Answer[] {
  const sent = new Set(taken.map((one) => keyOf(one.sent)));
  const answers = new Map(partitions.map((one) => [keyOf(one), one]));
  for (const key of answers.keys()) if (!sent.has(key)) throw new BrokenMessage('a partition that was not asked for');
  const found: Answer[] = [];
  for (const { key, asked, sent: place, view } of taken) {
    const fetched = answers.get(keyOf(place));
    if (fetched !== undefined)
      found.push({ key, asked, sent: place, view, fetched, leaderEpoch: undefined, kept: undefined });
  }
  return found;
}

function isNews({ error, records, preferredReplica }: FetchedPartition): boolean {
  return error !== KAFKA_ERRORS.none || records.length > 0 || preferredReplica >= 0;
}
