/** Warns an assistant when its matches come from a compacted topic, and so may be outdated values of their keys. */
import type { Winnow } from '../../client/winnow.js';
import type { LocatedTopic } from './topic-places.js';
import { shortList } from '../../core/short-list.js';

/** Beyond this many topics, the whole list takes fewer requests than asking about each. */
const SINGLE_TOPICS_MAX = 20;

/** The timeout of the lookup, which follows the search. With the search's 20 s, it stays under an MCP host's 30 s. */
const LOOKUP_MS_MAX = 6_000;

/** The most topic names in one note. */
const NAMED_TOPICS_MAX = 10;

/** It serves one search with all its continuations, and asks about a topic only once. */
export class CompactedTopics {
  readonly #candidates: readonly LocatedTopic[];
  readonly #clientFor: (signal: AbortSignal) => Winnow;
  /** By topic name. A topic is absent until the service has answered about it. */
  readonly #isCompacted = new Map<string, boolean>();

  /** All topics must be of one source. */
  constructor(topics: readonly LocatedTopic[], clientFor: (signal: AbortSignal) => Winnow) {
    // The service reports no cleanup policy for a file or a view.
    this.#candidates = topics.filter(({ source, is_view }) => source.kind === 'broker' && !is_view);
    this.#clientFor = clientFor;
  }

  /** `names` are the topics that have matches. */
  async notesOn(names: readonly string[], signal: AbortSignal): Promise<string[]> {
    const wanted = new Set(names);
    const topics = this.#candidates.filter(({ topic }) => wanted.has(topic));
    const winnow = this.#clientFor(AbortSignal.any([signal, AbortSignal.timeout(LOOKUP_MS_MAX)]));
    await this.#lookUp(winnow, this.#withCompaction(topics, undefined));
    const [compacted, unknown] = [this.#withCompaction(topics, true), this.#withCompaction(topics, undefined)];
    const advice =
      'so old states and deleted keys may be among the matches. For the present states, give latest: true.';
    return [
      compacted.length > 0 && `${namesOf(compacted)} ${compacted.length === 1 ? 'is' : 'are'} compacted, ${advice}`,
      unknown.length > 0 && `The broker didn't answer about ${namesOf(unknown)}. A topic may be compacted, ${advice}`,
    ].filter((note) => note !== false);
  }

  #withCompaction(topics: readonly LocatedTopic[], isCompacted: boolean | undefined): LocatedTopic[] {
    return topics.filter(({ topic }) => this.#isCompacted.get(topic) === isCompacted);
  }

  /** Errors are ignored: the topics stay unknown, and the search's result is still returned. */
  async #lookUp(winnow: Winnow, topics: readonly LocatedTopic[]): Promise<void> {
    if (topics.length === 0) return;
    const { source, stream } = topics[0]!;
    const lists = topics.length > SINGLE_TOPICS_MAX ? [{ stream }] : topics.map(({ topic }) => ({ stream, topic }));
    await Promise.allSettled(
      lists.map(async (list) => {
        for await (const entry of winnow.topics(source, list))
          this.#isCompacted.set(entry.topic, entry.is_compacted === true);
      }),
    );
  }
}

function namesOf(topics: readonly LocatedTopic[]): string {
  return shortList(topics, NAMED_TOPICS_MAX, ({ topic }) => topic);
}
