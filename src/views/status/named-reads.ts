/**
 * Remembers which topics the clients in `kafka.clients` have read through this replica, by their saved filter. A new
 * revision of a filter applies to those clients at once, so it is first tested on these topics.
 */
import { RecentlyUsed } from '../../core/recently-used.js';

/** The names come from the configuration, which has far fewer. */
const FILTERS_MAX = 1024;

/** Topics per filter. The test of a revision samples each of them within one request. */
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
