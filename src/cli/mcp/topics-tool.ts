/** The MCP tool `topics`. It reveals no broker address, and nothing about the source topic of a view. */
import * as z from 'zod';
import type { Winnow } from '../../client/winnow.js';
import { regexHint } from '../../server/samples/topic-hint.js';
import type { Tool } from './tool.js';
import { fitting, listTopics, type LocatedTopic } from './topic-places.js';

/** The most topics that get record counts. Each takes a request that queries every partition, or reads a file. */
const MEASURED_TOPICS_MAX = 20;

const INPUT = z.object({
  pattern: z.string().default('*').describe('Only these names. * stands for any text, as in "*order*".'),
});

export const TOPICS: Tool<typeof INPUT> = {
  name: 'topics',
  title: 'List topics',
  description:
    'Lists the topics that you can search. A file counts as a topic. So does a view, which is a filtered topic that ' +
    `may hide fields. If at most ${MEASURED_TOPICS_MAX} are listed, topics also have their approximate number of ` +
    'records, and the time of the newest.',
  input: INPUT,
  async run({ pattern }, { clientFor }, signal) {
    const winnow = clientFor(signal);
    const { topics, problems } = await listTopics(winnow);
    const listed = fitting(topics, pattern);
    const items: string[] = [];
    for (const one of listed) {
      const { topic, label, partition_count, is_view } = one;
      // The figures of a view would include the records that it rejects.
      const figures = is_view || listed.length > MEASURED_TOPICS_MAX ? {} : await figuresOf(winnow, one);
      items.push(JSON.stringify({ topic, source: label, partition_count, is_view, ...figures }));
    }
    const hint = listed.length === 0 ? regexHint(pattern) : undefined;
    const notes = hint === undefined ? problems : [...problems, hint];
    return { items, isComplete: problems.length === 0, totals: { topics: listed.length }, notes };
  },
};

async function figuresOf(winnow: Winnow, { source, stream, topic }: LocatedTopic): Promise<object> {
  const found = await winnow.topics(source, { stream, topic }).next();
  if (found.done) return {};
  const { records, newest_timestamp: newestUs, is_compacted, problem } = found.value;
  const newest_time = newestUs ? new Date(Number(newestUs) / 1000) : undefined;
  return { records, newest_time, is_compacted, problem: problem?.detail };
}
