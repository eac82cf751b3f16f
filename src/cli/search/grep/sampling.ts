/**
 * Gets the records that hints are made from, whether they match or not. For example, `levl == "error"` finds nothing,
 * and the sample shows that the records have `level` (`why.ts`).
 *
 * Lines are sampled as they pass. A log sends only its matches, so its sample takes a search of its own.
 */
import { Refusal } from '../../../core/error-codes.js';
import type { SearchEnd, SearchQuery } from '../../../search/query.js';
import { SAMPLE_RECORDS_MAX } from '../../../engine/scan/hints/rules.js';
import type { LineChunk } from '../../input/lines.js';
import { forEveryRecord } from './question.js';
import { foundOf, type GrepLog, type GrepMatch } from './search.js';
import type { GrepRun } from './shared.js';

/** The topics or partitions of an address that give records for hints. Each takes a search of its own. */
const SAMPLED_PARTS_MAX = 100;

/** By default, all of the log. */
interface SampledPart extends Pick<SearchQuery, 'offsets'>, Pick<GrepLog, 'partitions'> {
  readonly topic?: string | undefined;
}

export async function sampleLines(run: GrepRun, chunk: LineChunk): Promise<void> {
  const { question, search, sample, rewrittenSample } = run;
  for (let at = 0; at < chunk.lines.length && !sample.isFull; at++) sample.add(chunk.record(at));
  await rewrittenSample?.fill((await search.lines(chunk, forEveryRecord(question))).found as Iterable<GrepMatch>);
}

/** Each topic with records gives an equal share, or the hints would be about the oldest topic alone. */
export async function sampleLog(run: GrepRun, log: GrepLog, end: SearchEnd): Promise<void> {
  const { question, search, sample, rewrittenSample } = run;
  // Use a signal that never aborts: `-m` may have aborted the input's own, and the sample is bounded anyway.
  const { signal } = new AbortController();
  const parts = partsRead(end).slice(0, SAMPLED_PARTS_MAX);
  const limit = Math.floor(SAMPLE_RECORDS_MAX / parts.length);
  for (const { topic = log.source.topic, partitions = log.partitions, offsets } of parts) {
    const one = { ...log, partitions, source: { ...log.source, topic } };
    await sample.fill(search.sample(one, { limit, offsets }, signal));
    await rewrittenSample?.fill(search.sample(one, { limit, offsets }, signal, forEveryRecord(question).filter));
  }
}

/** Hints are about the examined records. So if the filter narrowed the offsets, sample only within those ranges. */
function partsRead({ topics, partitions, isNarrowed }: SearchEnd): SampledPart[] {
  if (!isNarrowed) return topics?.filter(({ totals }) => totals.examined > 0) ?? [{}];
  return partitions
    .filter(({ range }) => range?.start !== range?.end)
    .map(({ topic, partition, range }) => ({ topic, partitions: [partition], offsets: range }));
}

/** Returns the payload of the first match, for advice about a path. Workers send no record that they count. */
export async function exampleIn(
  { search, columns, payloads, question }: GrepRun,
  log: GrepLog,
  scope: Pick<SearchQuery, 'topics' | 'order'>,
  signal: AbortSignal,
): Promise<string> {
  try {
    for await (const event of search.log(log, scope, signal)) {
      for (const record of event.kind === 'records' ? event.records : []) {
        const decoded = await columns!.payloadOf(foundOf(record, log), payloads, question.isText);
        if (decoded !== undefined) return decoded.payload;
      }
    }
  } catch (thrown) {
    if (!(thrown instanceof Refusal)) throw thrown;
  }
  // The log can't be read any more. The counts are still valid, and the message about the path has no suggestion.
  return 'null';
}
