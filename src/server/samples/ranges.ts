/**
 * Finds the offsets that a time range covers in each partition of a topic.
 *
 * Invariant: every wanted partition that exists is in the result. If it can't be measured, it has a `problem`, never an
 * empty range.
 */
import { asRefusal, type Problem, Refusal, refuse } from '../../core/error-codes.js';
import { identityAt } from '../../core/same-log.js';
import { nearestWord } from '../../engine/filter/dialect/nearest-word.js';
import { refuseClientGone } from '../run/acquire.js';
import { type Log, type LogCall, type MeasuredTopic, MissingTopic } from '../run/logs/log.js';
import type { FoundTopic } from '../run/logs/logs.js';
import type { RequestContext } from '../run/run-request.js';
import type { Runner } from '../run/runner.js';
import type { LogName, TopicLocation } from '../../engine/scan/plan/query.js';
import type { Range, WantedRanges } from '../../connectors/remote/remote-log.js';
import { nameHint } from './topic-hint.js';

export interface SearchedLog extends TopicLocation {
  /** Default: all. */
  readonly partitions?: readonly number[] | undefined;
}

/** Microseconds, half-open. */
export interface TimeRange {
  readonly sinceUs?: number | undefined;
  readonly untilUs?: number | undefined;
}

/** Half-open offsets, with `start <= end`. */
export interface PartitionRange extends Range {
  readonly partition: number;
}

export interface PartitionProblem {
  readonly partition: number;
  readonly problem: Problem;
}

export interface LogRanges {
  /**
   * The topic's log identity (`core/log-identity.ts`). If undefined, each partition has its own, in its range or pages.
   */
  readonly identity: string | undefined;
  /** Ascending. */
  readonly partitions: readonly (PartitionRange | PartitionProblem)[];
}

/** Throws `not_found` for a missing topic or partition, and what a scan throws if the source as a whole fails. */
export async function rangesOf(
  runner: Runner,
  log: SearchedLog,
  times: Omit<WantedRanges, 'indexes'>,
  context: RequestContext,
  signal: AbortSignal,
): Promise<LogRanges> {
  const measure = runner.logs.measure(logOf(runner, log), { ...context, signal });
  const topic = await measure(log, { ...times, indexes: log.partitions }).catch(asRefusal);
  if (signal.aborted) refuseClientGone();
  if (topic instanceof MissingTopic) return refuseMissing(runner, log, context, signal);
  if (topic instanceof Refusal) throw topic;
  return rangesIn(topic, wantedOf(log, topic.ids), signal);
}

export type FindRanges = (log: SearchedLog, times: Omit<WantedRanges, 'indexes'>) => Promise<LogRanges>;

/**
 * Returns a function that finds the ranges of several topics of one store or broker. Topics differ in their number of
 * partitions, so wanted partitions that a topic doesn't have are left out.
 */
export function sharedRanges(runner: Runner, place: SearchedLog, call: LogCall): FindRanges {
  const shared = runner.logs.measure(logOf(runner, place), call);
  return async (log, times) => {
    const measure = log.view === undefined ? shared : runner.logs.measure(logOf(runner, log), call);
    const topic = await measure(log, { ...times, indexes: log.partitions });
    const wanted = new Set(log.partitions ?? topic.ids);
    const ids = topic.ids.filter((id) => wanted.has(id));
    return rangesIn(topic, ids, call.signal);
  };
}

async function rangesIn(topic: MeasuredTopic, ids: readonly number[], signal: AbortSignal): Promise<LogRanges> {
  const partitions: (PartitionRange | PartitionProblem)[] = [];
  for (const partition of ids) {
    const range = await topic.rangeOf(partition).catch(asRefusal);
    if (signal.aborted) refuseClientGone();
    partitions.push(range instanceof Refusal ? { partition, problem: range.problem } : { partition, ...range });
  }
  return { identity: topic.state && identityAt(topic.state, -1), partitions };
}

/** Throws unless the search names exactly one log that exists. */
export function logOf(runner: Runner, searched: SearchedLog): Log {
  const { store, broker, segments } = searched;
  if ([store, broker, segments].filter((given) => given !== undefined).length !== 1)
    refuse('invalid_request', 'Give either `store` or `broker`.', { field: '/broker' });
  return runner.logs.of(searched);
}

function wantedOf({ source, partitions }: SearchedLog, ids: readonly number[]): readonly number[] {
  if (partitions === undefined) return ids;
  const [known, wanted] = [new Set(ids), new Set(partitions)];
  const given = partitions.find((id) => !known.has(id));
  if (given === undefined) return ids.filter((id) => wanted.has(id));
  const has = `it has ${ids.length}, numbered from ${ids[0]}`;
  return refuse('not_found', `Topic ${source.topic} has no partition ${given}: ${has}.`, { given });
}

/** Returns an empty list if the caller may not know all topics, or if they can't be listed. */
async function topicsToSuggest(
  runner: Runner,
  name: LogName,
  context: RequestContext,
  signal: AbortSignal,
): Promise<FoundTopic[]> {
  return context.mayList?.() ? runner.logs.topics(name, {}, { ...context, signal }).catch(() => []) : [];
}

/** For a missing Kafka topic, returns the most similar existing name that isn't in `excluded`. */
export async function similarTopic(
  runner: Runner,
  log: SearchedLog,
  context: RequestContext,
  signal: AbortSignal,
  excluded: ReadonlySet<string>,
): Promise<string | undefined> {
  const { source, ...place } = log;
  const names = (await topicsToSuggest(runner, place, context, signal)).map(({ topic }) => topic);
  return nearestWord(
    source.topic,
    names.filter((name) => name !== source.topic && !excluded.has(name)),
  );
}

/** Throws `not_found` for a topic, and names a similar one. */
export async function refuseMissing(
  runner: Runner,
  log: SearchedLog,
  context: RequestContext,
  signal: AbortSignal,
): Promise<never> {
  const { source, ...name } = log;
  const { title, hasOneStream } = runner.logs.of(name);
  const all = await topicsToSuggest(runner, name, context, signal);
  const inStream = all.filter(({ stream }) => stream === source.stream);
  const isStreamMissing = hasOneStream === false && all.length > 0 && inStream.length === 0;
  const near = isStreamMissing
    ? nearestWord(
        source.stream,
        all.map(({ stream }) => stream),
      )
    : nearestWord(
        source.topic,
        inStream.map(({ topic }) => topic),
      );
  const where = hasOneStream === false ? ` in stream ${source.stream}` : '';
  const meant =
    isStreamMissing && near !== undefined ? `Did you mean the stream ${near}?` : nameHint(source.topic, near);
  const hint = source.topic.includes('*') ? 'A pattern works only in the `topics` of a search.' : (meant ?? '');
  const detail = `${title} has no topic ${source.topic}${where}. ${hint}`.trimEnd();
  return refuse('not_found', detail, { field: '/source/topic' });
}
