/**
 * Reads a search of the client as one sequence: its records, problems and progress, in the order of their frames.
 *
 * Invariants:
 * - Once a search has begun, it ends with one `end`. That has a `problem` unless the search reached its end or limit.
 * - After a lost connection it goes on from its latest progress, and gives no record twice.
 * - A slow reader slows the search.
 */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { setTimeout as pause } from 'node:timers/promises';
import { ConnectionError, ServiceError } from '../../client/errors.js';
import type { SearchProgress } from '../../client/search-progress.js';
import type { Search, SearchOptions, SearchProblem, SearchRecord } from '../../client/search.js';
import type { Winnow } from '../../client/winnow.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import { OUTAGE_PAUSE_MS } from '../../search/limits.js';
import { remoteProblem } from './problem.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

const NEW_KEYS = "The service has restarted without continuation.keys, so the search can't go on. Start it again.";

/** The most replies in a row that may be cut off without progress. More suggest a broken proxy, not an outage. */
const FUTILE_REPLIES_MAX = 3;

export type Reply = { readonly search: Search } & (
  | { readonly kind: 'record'; readonly record: SearchRecord }
  | { readonly kind: 'problem'; readonly frame: SearchProblem }
  | { readonly kind: 'progress'; readonly progress: SearchProgress }
  | { readonly kind: 'waiting'; readonly problem: Problem }
  | { readonly kind: 'end'; readonly problem: Problem | undefined }
);

/** Throws a `Refusal` if the search doesn't begin. Leaving the loop cancels it. */
export async function* repliesOf(
  winnow: Winnow,
  options: SearchOptions,
  outageMsMax: number,
): AsyncGenerator<Reply, void, void> {
  const queue = new PassThrough({ objectMode: true });
  using leaving = abortedBy([]);
  const signal = AbortSignal.any([leaving.signal, options.signal!]);
  fill(queue, winnow, { ...options, signal }, outageMsMax).then(
    () => queue.end(),
    (thrown: Error) => queue.destroy(thrown),
  );
  yield* queue;
}

async function fill(queue: PassThrough, winnow: Winnow, options: SearchOptions, outageMsMax: number): Promise<void> {
  const { signal, limit } = options;
  const send = (reply: Reply): boolean => queue.write(reply);
  const repeats = new Repeats();
  let lostAtMs: number | undefined;
  let futileReplies = 0;
  let hasBegun = false;
  for (let after: SearchProgress | undefined; ;) {
    const search: Search = winnow.search({
      ...options,
      after,
      ...(limit && { limit: limit - (after?.totals.matched ?? 0) }),
      onProblem: (frame) => void (repeats.isNew('problem', frame) && send({ kind: 'problem', search, frame })),
      onProgress: (progress) => {
        if (options.follow === true || progress.totals.examined > (after?.totals.examined ?? 0)) {
          lostAtMs = undefined;
          futileReplies = 0;
        }
        repeats.noteProgress();
        send({ kind: 'progress', search, progress });
      },
    });
    try {
      for await (const record of search)
        if (repeats.isNew('record', record) && !send({ kind: 'record', search, record }))
          await once(queue, 'drain', { signal });
      return void send({ kind: 'end', search, problem: undefined });
    } catch (thrown) {
      const problem = remoteProblem(thrown);
      hasBegun ||= search.progress !== undefined || search.partitions.length > 0;
      if (!hasBegun) throw new Refusal(problem);
      const nowMs = PROCESS_CLOCK.nowMs();
      // Without a continuation a retry starts over, and may see newer records. That is safe if nothing was delivered,
      // or if the search reads oldest first without `latest`.
      const canResume =
        search.progress !== undefined || repeats.isEmpty || (options.order !== 'newest' && options.latest !== true);
      if (lostAtMs !== undefined && problem.field === '/continuation')
        return void send({ kind: 'end', search, problem: { ...problem, detail: NEW_KEYS } });
      if (search.partitions.length > 0) futileReplies += 1;
      const shouldGiveUp = futileReplies > FUTILE_REPLIES_MAX || nowMs >= (lostAtMs ?? nowMs) + outageMsMax;
      if (!isTemporarilyUnavailable(thrown) || !canResume || signal?.aborted === true || shouldGiveUp)
        return void send({ kind: 'end', search, problem });
      if (lostAtMs === undefined) send({ kind: 'waiting', search, problem });
      lostAtMs ??= nowMs;
    }
    after = search.progress;
    repeats.noteCut();
    // Ignore an abort during the pause: the next search request reports it.
    await pause(OUTAGE_PAUSE_MS, undefined, { signal }).catch(() => undefined);
    winnow.renewPatience();
  }
}

/** True if the service can't be reached, or takes no request for now, as while it restarts. */
function isTemporarilyUnavailable(thrown: unknown): boolean {
  return (thrown instanceof ConnectionError || thrown instanceof ServiceError) && thrown.retryable;
}

/** Drops duplicates after a reconnect: a continuation repeats the frames since the last progress, about 1 s of them. */
class Repeats {
  private sinceProgress: string[] = [];
  private readonly expected = new Set<string>();

  get isEmpty(): boolean {
    return this.sinceProgress.length + this.expected.size === 0;
  }

  isNew(kind: string, { topic, partition, offset }: SearchRecord | SearchProblem): boolean {
    if (offset === undefined) return true;
    const key = `${kind} ${partition} ${offset} ${topic}`;
    this.sinceProgress.push(key);
    return !this.expected.delete(key);
  }

  noteProgress(): void {
    this.sinceProgress = [];
  }

  noteCut(): void {
    for (const key of this.sinceProgress.splice(0)) this.expected.add(key);
  }
}
