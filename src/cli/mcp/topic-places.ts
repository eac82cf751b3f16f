/**
 * Finds the broker or store and the stream of a topic, so that an assistant needs only its name.
 *
 * Invariant: a name is only ever compared with the service's list. It never becomes a path or an address.
 */
import type { Winnow } from '../../client/winnow.js';
import { matchesParts } from '../../core/access/grant-pattern.js';
import { refuse } from '../../core/error-codes.js';
import { regexHint } from '../../server/samples/topic-hint.js';
import type { Source, TopicEntry } from '../../api/browse/topics.js';
import { messageOf } from '../command-output.js';

export interface LocatedTopic extends TopicEntry {
  readonly source: Source;
  /** What the tools call a source: `broker:kafka`, or with a stream of another name, `broker:iggy/shop`. */
  readonly label: string;
}

type Log = { readonly broker: string } | { readonly store: string };

/** The members of a request that name several topics. */
export type TopicsSource = Log & { readonly source: { readonly stream: string }; readonly topics: string[] };

/** Lists the topics that the caller may read, with a problem for each source that can't be listed. */
export async function listTopics(
  winnow: Winnow,
  onlyLabel?: string,
): Promise<{ topics: LocatedTopic[]; problems: string[] }> {
  const sources = (await winnow.sources()).filter(
    (source) => onlyLabel === undefined || `${onlyLabel}/`.startsWith(`${labelOf(source)}/`),
  );
  // List the sources in parallel, so that the timeouts of unreachable brokers don't add up.
  const lists = await Promise.all(sources.map((source) => listSource(winnow, source)));
  return {
    topics: lists.flatMap(({ topics }) => topics).filter(({ label }) => label === (onlyLabel ?? label)),
    problems: lists.flatMap(({ problem }) => problem ?? []),
  };
}

async function listSource(winnow: Winnow, source: Source): Promise<{ topics: LocatedTopic[]; problem?: string }> {
  const topics: LocatedTopic[] = [];
  const head = labelOf(source);
  try {
    for await (const entry of winnow.topics(source, { offsets: false }))
      topics.push({ ...entry, source, label: entry.stream === source.name ? head : `${head}/${entry.stream}` });
    return { topics };
  } catch (thrown) {
    return { topics, problem: `The topics of ${head} can't be listed. ${messageOf(thrown)}` };
  }
}

function labelOf({ kind, name }: Source): string {
  return `${kind}:${name}`;
}

/** As in a search, `*` stands for any text, unless a topic has exactly this name. */
export function fitting(topics: readonly LocatedTopic[], pattern: string): LocatedTopic[] {
  const named = topics.filter(({ topic }) => topic === pattern);
  const parts = pattern.split('*');
  return named.length > 0 ? named : topics.filter(({ topic }) => matchesParts(parts, topic));
}

/** Returns the members of a request that name one topic. */
export async function resolveTopic(
  winnow: Winnow,
  name: string,
  label: string | undefined,
): Promise<Log & { source: { stream: string; topic: string } }> {
  const { source, stream, topic } = (await find(winnow, [name], label)).flat()[0]!;
  if (topic !== name) refuse('invalid_request', `This tool takes no pattern. Name one topic, such as ${topic}.`);
  return { ...logOf(source), source: { stream, topic } };
}

/**
 * Returns the members of a request for several topics. The service leaves views out of a pattern, because their records
 * would count twice. A pattern that matches only views, as when the API key allows nothing else, becomes their names.
 */
export async function resolveTopics(
  winnow: Winnow,
  patterns: readonly string[],
  label: string | undefined,
): Promise<{ place: TopicsSource; fits: LocatedTopic[]; viewsLeftOut: string[] }> {
  const found = await find(winnow, patterns, label);
  const topics = new Set(
    found.flatMap((fits, at) =>
      fits.every(({ is_view }) => is_view) ? fits.map(({ topic }) => topic) : patterns[at]!,
    ),
  );
  const leftOut = new Set(found.flat().filter(({ topic, is_view }) => is_view && !topics.has(topic)));
  const { source, stream } = found[0]![0]!;
  return {
    place: { ...logOf(source), source: { stream }, topics: [...topics] },
    fits: [...new Set(found.flat())],
    viewsLeftOut: Array.from(leftOut, ({ topic }) => topic),
  };
}

/** Returns the topics of each pattern. Refuses unless each has some, and one request can read them all. */
async function find(winnow: Winnow, patterns: readonly string[], label: string | undefined): Promise<LocatedTopic[][]> {
  const { topics, problems } = await listTopics(winnow, label);
  if (problems.length > 0)
    refuse(
      'unavailable',
      problems.join(' ') + (topics.length > 0 ? ' To read another source, name it in `source`.' : ''),
    );
  const found = patterns.map((pattern) => fitting(topics, pattern));
  const missing = patterns.find((_, at) => found[at]!.length === 0);
  if (missing !== undefined) {
    const where = label === undefined ? '' : ` in the source ${JSON.stringify(label)}`;
    const advice = `${regexHint(missing) ?? ''} The tool topics lists yours.`.trimStart();
    refuse('not_found', `You have no topic ${JSON.stringify(missing)}${where}. ${advice}`);
  }
  const labels = [...new Set(found.flat().map((topic) => topic.label))];
  if (labels.length > 1)
    refuse(
      'invalid_request',
      `These topics are in several sources. Call once for each \`source\`, with its topics: ${labels.join(', ')}.`,
    );
  return found;
}

function logOf({ kind, name }: Source): Log {
  return kind === 'broker' ? { broker: name } : { store: name };
}
