/**
 * Finds what `SOURCE[/STREAM][/TOPIC[/PARTITION]]` stands for at a service.
 *
 * Invariant: an argument is only compared with the service's lists. It never opens a file or a broker.
 */
import type { Winnow } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { unlessThrown } from '../../core/unless-thrown.js';
import { namesStreams, sourceWord } from '../../api/service-path.js';
import type { FieldsRequest } from '../../api/browse/fields.js';
import type { Source, TopicEntry } from '../../api/browse/topics.js';

export const LIST_ADVICE = 'To list your topics, run "winnow topics" with the same --address.';

export interface RemoteLocation {
  readonly source: Source;
  /** The member of a request that names the source. */
  readonly log: { readonly broker: string } | { readonly store: string };
  /** All topics of the source that the caller may read, without offsets or sizes. */
  readonly topics: readonly TopicEntry[];
  readonly hasStreams: boolean;
  readonly stream: string | undefined;
  readonly topic: string | undefined;
  readonly partition: number | undefined;
}

/** `sources` are those that the caller may read. */
export async function resolveRemotePath(
  winnow: Winnow,
  sources: readonly Source[],
  argument: string,
): Promise<RemoteLocation> {
  const [first, ...rest] = argument.replace(/\/$/, '').split('/');
  const words = sources.map((one) => sourceWord(one, sources));
  const source = sources[words.indexOf(first!)];
  if (source === undefined) {
    const yours = words.length === 0 ? 'You may read none of its sources.' : `Your sources are ${words.join(', ')}.`;
    refuse('not_found', `With --address, name a topic of the service as SOURCE/TOPIC. ${yours}`);
  }
  const topics = await Array.fromAsync(winnow.topics(source, { offsets: false }));
  const hasStreams = namesStreams(source, topics);
  const [stream, topic, partition, ...more] = [...(hasStreams ? [] : [source.name]), ...rest.map(decoded)];
  if (more.length > 0 || rest.includes('') || !/^\d{1,9}$/.test(partition ?? '0'))
    refuse('invalid_request', `Expected ${first}/${hasStreams ? 'STREAM/' : ''}TOPIC[/PARTITION]. ${LIST_ADVICE}`);
  const log = source.kind === 'broker' ? { broker: source.name } : { store: source.name };
  return { source, log, topics, hasStreams, stream, topic, partition: partition ? Number(partition) : undefined };
}

/** Returns the members of a request for a sample. */
export async function resolveOneTopic(winnow: Winnow, names: readonly string[]): Promise<FieldsRequest> {
  const place = names.length === 1 ? await resolveRemotePath(winnow, await winnow.sources(), names[0]!) : undefined;
  if (place?.topic === undefined) refuse('invalid_request', `With --address, name one SOURCE/TOPIC. ${LIST_ADVICE}`);
  const { log, stream, topic, partition } = place;
  return { ...log, source: { stream: stream!, topic }, ...(partition !== undefined && { partition_id: partition }) };
}

function decoded(part: string): string {
  return unlessThrown(() => decodeURIComponent(part)) ?? refuse('invalid_request', 'In a name, write % as %25.');
}
