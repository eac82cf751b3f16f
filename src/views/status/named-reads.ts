/**
 * Remembers which topics the clients in `kafka.clients` have read through this replica, by their saved filter. A new
 * revision reaches those clients at once, and nothing else says on which records to try it first.
 */
import { RecentlyUsed } from '../../core/recently-used.js';

/** The names come from the configuration, which has far fewer. */
const FILTERS_MAX = 1024;

/** A check takes a sample of each, within one request. */
const TOPICS_MAX = 8;

export class NamedReads {
  readonly #topics = new RecentlyUsed<RecentlyUsed<true>>(FILTERS_MAX, Infinity);

  note(filter: string, topic: string): void {
    const topics = this.#topics.get(filter) ?? new RecentlyUsed<true>(TOPICS_MAX, Infinity);
    topics.set(topic, true, 0);
    this.#topics.set(filter, topics, 0);
  }

  topicsOf(filter: string): string[] {
    return this.#topics.get(filter)?.keys() ?? [];
  }
}
