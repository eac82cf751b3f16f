/** Finds groups whose topic isn't on the listener's broker. That is no refusal, because a topic may be created later. */
import type { KafkaSummary } from '../../wire/capabilities.js';
import { type ServiceAccess, unless } from '../admin/service-command.js';
import { notCheckedLine } from '../admin/recent-records.js';
import type { Entry } from './entry.js';
import { listOf } from './read-catalog.js';

/** Returns a warning by the heading of each such group. All groups share one list of topics. */
export async function missingTopics(
  { winnow, connection, output }: ServiceAccess,
  entries: ReadonlyMap<string, Entry>,
): Promise<Map<string, string>> {
  const listener = await unless(connection.askAgain<KafkaSummary>({ path: '/v1/kafka' }), 'unsupported');
  const groups = [...entries].filter(([, { section, names }]) => section === 'groups' && names[0] === listener?.stream);
  if (listener === undefined || groups.length === 0) return new Map();
  try {
    const listed = winnow.topics({ name: listener.stream, kind: 'broker' }, { offsets: false, internal: true });
    const topics = new Set((await listOf(listed)).map(({ topic }) => topic));
    const missing = groups.filter(([, { names }]) => !topics.has(names[1]!));
    const warning = (topic: string) => `The listener's broker has no topic ${topic}, or you may not read it.`;
    return new Map(missing.map(([heading, { names }]) => [heading, warning(names[1]!)]));
  } catch (thrown) {
    // The list of topics hides a broker that the caller may not read.
    output.error(notCheckedLine("that the groups' topics exist", `${listener.stream}/*`, thrown, 'not_found'));
    return new Map();
  }
}
