/**
 * Reads a search of the client as one sequence: its records, problems and progress, in the order of their frames.
 *
 * Invariants:
 * - Once a search has begun, it ends with one `end`. That has a `problem` unless the search reached its end or limit.
 * - A slow reader slows the search.
 */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import type { SearchProgress } from '../../client/search-progress.js';
import type { Search, SearchOptions, SearchProblem, SearchRecord } from '../../client/search.js';
import type { Winnow } from '../../client/winnow.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import { remoteProblem } from './problem.js';

export type Reply = { readonly search: Search } & (
  | { readonly kind: 'record'; readonly record: SearchRecord }
  | { readonly kind: 'problem'; readonly frame: SearchProblem }
  | { readonly kind: 'progress'; readonly progress: SearchProgress }
  | { readonly kind: 'end'; readonly problem: Problem | undefined }
);

/** Throws a `Refusal` if the search doesn't begin. Leaving the loop cancels it. */
export async function* repliesOf(winnow: Winnow, options: SearchOptions): AsyncGenerator<Reply, void, void> {
  const queue = new PassThrough({ objectMode: true });
  const leaving = new AbortController();
  const signal = AbortSignal.any([leaving.signal, options.signal!]);
  fill(queue, winnow, { ...options, signal }).then(
    () => queue.end(),
    (thrown: Error) => queue.destroy(thrown),
  );
  try {
    yield* queue;
  } finally {
    leaving.abort();
  }
}

async function fill(queue: PassThrough, winnow: Winnow, options: SearchOptions): Promise<void> {
  const send = (reply: Reply): boolean => queue.write(reply);
  const search: Search = winnow.search({
    ...options,
    onProblem: (frame) => send({ kind: 'problem', search, frame }),
    onProgress: (progress) => send({ kind: 'progress', search, progress }),
  });
  let problem: Problem | undefined;
  try {
    for await (const record of search)
      if (!send({ kind: 'record', search, record })) await once(queue, 'drain', { signal: options.signal });
  } catch (thrown) {
    problem = remoteProblem(thrown);
    if (search.progress === undefined && search.partitions.length === 0) throw new Refusal(problem);
  }
  send({ kind: 'end', search, problem });
}
