/** What `winnow grep` asks a broker about the topics of an address: which they are, and whether they are views or compacted. */
import { asRefusal, Refusal, refuse } from '../../../core/error-codes.js';
import { pathPart } from '../../../api/service-path.js';
import { viewCaveat } from '../../../search/latest/view-caveat.js';
import type { SearchEnd, TopicChoice } from '../../../search/query.js';
import { logOf, NO_TOPIC, type TopicInput } from '../../input/list.js';
import { troubleText } from '../../input/trouble.js';
import { createCliContext, type LocalEngine } from '../../local-engine.js';
import type { GrepArguments } from './arguments.js';
import type { Origin } from './print.js';
import type { GrepInput } from './run-share.js';
import type { GrepLog } from './search.js';

/** The timeout of the lookup for a hint. It is short, because it only delays a result that is already complete. */
const HINT_MS_MAX = 1000;

const SPLIT_TOPIC =
  "may be parts of one topic, whose keys --latest can't compare. Name the whole topic, or copy its partitions' folders into one folder and name that. Search different topics separately.";

/** Gives an address its `topics` if it has a list, a pattern or no topic. Any other input stays as it is. */
export async function withTopics(engine: LocalEngine, input: GrepInput): Promise<GrepInput> {
  if (input.kind !== 'topic' && input.kind !== 'partition') return input;
  const log = input.kind === 'topic' ? input.log : logOf(input.place);
  const text = log.source.topic;
  if (log.broker === undefined || !mayNameSeveral(text)) return input;
  try {
    const topics = topicChoiceOf(text, await freeFormNames(engine, log));
    return topics === undefined ? input : { kind: 'topic', name: input.name, log, topics };
  } catch (thrown) {
    return { kind: 'unreadable', name: input.name, why: troubleText(thrown) };
  }
}

/** `--latest` compares keys only within one input. So this refuses two inputs that may hold parts of the same topic. */
export function refuseSplitTopics(inputs: readonly GrepInput[]): void {
  const parts = inputs.map((input) => {
    const log = input.kind === 'topic' ? input.log : input.kind === 'partition' ? logOf(input.place) : undefined;
    // A file, a pipe or a pattern may have any topic.
    const topic = 'topics' in input ? undefined : log?.source.topic;
    // Brokers have whole topics. Two stores may each have some of the partitions, as Kafka's `log.dirs` do.
    return { name: input.name, topic, source: log && !log.partitions ? log.store : input };
  });
  for (const a of parts) {
    const b = parts.find(({ topic, source }) => source !== a.source && (topic ?? a.topic) === (a.topic ?? topic));
    if (b !== undefined) refuse('invalid_request', `${a.name} and ${b.name} ${SPLIT_TOPIC}`);
  }
}

function mayNameSeveral(text: string): boolean {
  return text === NO_TOPIC || /[,*]/.test(text);
}

/** Parses a list or pattern of topics. Undefined if the text names one topic. `taken` are the existing names. */
export function topicChoiceOf(text: string, taken: readonly string[]): TopicChoice | undefined {
  if (!mayNameSeveral(text) || taken.includes(text)) return undefined;
  const names = text === NO_TOPIC ? [patternForAll(taken)] : text.split(',');
  if (names.includes(''))
    refuse('invalid_request', 'A name in the list is empty. Join the topics with a comma and no space.');
  return { names };
}

/** Lists the topics of a broker that allows commas and stars in their names. */
async function freeFormNames({ runner, clock }: LocalEngine, log: GrepLog): Promise<string[]> {
  if (!runner.logs.hasStreams(log.broker!)) return [];
  const call = { ...createCliContext(clock), signal: runner.stopped };
  const topics = await runner.logs.topics(log, { stream: log.source.stream }, call);
  return topics.map(({ topic }) => topic);
}

/** Returns `*`, or `**` and so on if a topic has that name, because an exact name would select only that topic. */
function patternForAll(taken: readonly string[]): string {
  let pattern = '*';
  while (taken.includes(pattern)) pattern += '*';
  return pattern;
}

/** Labels a topic in the output. With several inputs it is the whole address, since brokers can share topic names. */
export function originOfTopic({ name, log }: TopicInput, topic: string, isOnlyInput: boolean): Origin {
  const parts = name.split('/');
  if (log.source.topic === NO_TOPIC) parts.push(pathPart(topic));
  else parts.splice(log.partitions === undefined ? -1 : -2, 1, pathPart(topic));
  const file = parts.join('/');
  return { name: isOnlyInput ? topic : file, file, topic, hasPartitions: true };
}

function topicsWithMatches(log: GrepLog, end: SearchEnd): string[] {
  const searched = end.topics ?? [{ topic: log.source.topic, totals: end.totals }];
  return searched.filter(({ totals }) => totals.matched > 0).map(({ topic }) => topic);
}

/** Warns for each searched view that the matches of `--latest` may be outdated values of their keys. */
export async function latestCaveats({ runner }: LocalEngine, log: GrepLog, end: SearchEnd): Promise<string[]> {
  const views = await runner.logs.of(log).servedViews?.(topicsWithMatches(log, end), runner.stopped).catch(asRefusal);
  return views === undefined || views instanceof Refusal ? [] : views.map(viewCaveat);
}

/** Warns a user at a terminal that a count on a compacted topic may include old versions of a key. */
export async function compactionHint(
  { runner }: LocalEngine,
  log: GrepLog,
  end: SearchEnd,
  options: GrepArguments,
): Promise<string | undefined> {
  const counts = options.count === true || options.countBy !== undefined;
  if (!counts || options.latest === true || !process.stderr.isTTY) return undefined;
  const counted = topicsWithMatches(log, end).map((topic) => ({ ...log.source, topic }));
  if (counted.length === 0) return undefined;
  const storage = await runner.logs.of(log).storage?.(counted, AbortSignal.timeout(HINT_MS_MAX));
  const [first, ...more] = counted.filter((_, at) => storage?.[at]?.isCompacted === true);
  if (first === undefined) return undefined;
  const subject = more.length === 0 ? `${first.topic} is` : `${first.topic} and ${more.length} more are`;
  return `${subject} compacted, so old versions of a key may be in the count. To count each key once, add --latest.`;
}
