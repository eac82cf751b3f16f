/** What a search covers: one topic, or the topics of a stream that some names and patterns fit. */
import type { SearchOptions } from '../../client/client.js';
import type { Params } from '../parts/address.js';
import { toRequestFields, parseTopicLocation, type TopicLocation } from '../parts/place.js';

export type ShownStream = Omit<TopicLocation, 'topic'>;

export type SearchScope = TopicLocation | (ShownStream & { readonly topics: readonly string[] });

export const ALL_TOPICS = '*';

/** `topics` has a name or pattern on each line, since a name may hold a comma. With no topic, all are meant. */
export function scopeOf(params: Params): SearchScope | undefined {
  const place = parseTopicLocation({ ...params, topic: params['topic'] ?? ALL_TOPICS });
  if (place === undefined || params['topic'] !== undefined) return place;
  const { kind, name, stream } = place;
  return { kind, name, stream, topics: (params['topics'] || ALL_TOPICS).split('\n') };
}

export function namesOf(scope: SearchScope): readonly string[] {
  return 'topics' in scope ? scope.topics : [scope.topic];
}

export function scopeText(scope: SearchScope): string {
  return 'topics' in scope && scope.topics.join() === ALL_TOPICS ? 'All topics' : namesOf(scope).join(', ');
}

export function scopeMembers(scope: SearchScope): Pick<SearchOptions, 'source' | 'topics' | 'broker' | 'store'> {
  if ('topic' in scope) return toRequestFields(scope);
  return { source: { stream: scope.stream }, topics: [...scope.topics], [scope.kind]: scope.name };
}

export function locateTopic({ kind, name, stream }: ShownStream, topic: string): TopicLocation {
  return { kind, name, stream, topic };
}

/** The search parameters to keep in the topic list's URL. `q` becomes `filter`, since there `q` finds a topic. */
export function carriedToTopics({ q, as, since, until }: Params): Params {
  return { filter: q, as, since, until };
}

export function carriedToSearch({ filter, as, since, until, codec }: Params): Params {
  return { q: filter, as, since, until, codec };
}
