/** `winnow topics --address` lists the topics and views that the caller may read, by the names that `grep` takes. */
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { sourceWord } from '../../api/service-path.js';
import type { TopicTable } from '../browse/topic-table.js';
import { resolveRemotePath } from './places.js';
import { remoteProblem } from './problem.js';

/** Without an `argument`, it lists all sources. Returns the exit code. */
export async function listRemoteTopics(
  winnow: Winnow,
  argument: string | undefined,
  internal: boolean,
  table: TopicTable,
): Promise<number> {
  const sources = await winnow.sources();
  for (const name of argument === undefined ? sources.map((one) => sourceWord(one, sources)) : [argument]) {
    try {
      const { source, hasStreams, stream, topic } = await resolveRemotePath(winnow, sources, name);
      const entries = await Array.fromAsync(
        winnow.topics(source, { ...(stream && { stream }), ...(topic && { topic }), internal }),
      );
      if (entries.length === 0 && (hasStreams ? stream : topic) !== undefined)
        refuse('not_found', 'You have no such topic. Leave it out to see all of yours.');
      for (const entry of entries)
        table.add(entry, { source: sourceWord(source, sources), hasStream: hasStreams, isPath: true });
    } catch (thrown) {
      table.problems.push(`${name}: ${remoteProblem(thrown).detail}`);
    }
  }
  return table.end(`${argument ?? 'The service'} has no topics, or none that you may read.`, true);
}
