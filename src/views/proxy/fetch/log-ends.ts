/**
 * Looks up a partition's end offset, for a reader whose Fetch replies don't report it. It sends ListOffsets on one of
 * Winnow's own connections, which usually works even when fetching fails.
 *
 * Invariant: no Fetch waits for a lookup.
 */
import { Refusal } from '../../../core/error-codes.js';
import { LOG_END_REPEAT_MS, LOG_ENDS_KEPT } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { TopicRanges } from '../../../connectors/remote/remote-log.js';
import type { FilteringOptions } from '../fetch-options.js';

/** A topic. `id` is set if it is the source topic of a view, and is then the topic id that the view expects. */
export interface NamedLog {
  readonly topic: string;
  readonly id: string | undefined;
}

interface Lookup {
  isOpen: boolean;
  answer: TopicRanges | 'no topic' | 'unreported' | undefined;
  answeredAtMs: number;
}

export class LogEnds {
  readonly #options: FilteringOptions;
  readonly #lookups = new RecentlyUsed<Lookup>(LOG_ENDS_KEPT, Infinity);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  /**
   * Returns the first offset that can't be read yet, which is 0 if there is no such log. Returns `unreported` if the
   * broker doesn't say, and undefined until it has given an answer after `sinceMs`.
   */
  of(
    { topic, id }: NamedLog,
    partition: number,
    isCommitted: boolean,
    sinceMs: number,
  ): number | 'unreported' | undefined {
    const key = `${isCommitted} ${topic}`;
    const lookup = this.#lookups.get(key) ?? { isOpen: false, answer: undefined, answeredAtMs: -Infinity };
    this.#lookups.set(key, lookup, 0);
    const ageMs = this.#options.clock.nowMs() - lookup.answeredAtMs;
    if (!lookup.isOpen && ageMs >= LOG_END_REPEAT_MS) void this.#requestOffsets(lookup, topic, isCommitted);
    const answer = lookup.answeredAtMs > sinceMs ? lookup.answer : undefined;
    if (answer === undefined || answer === 'unreported') return answer;
    if (answer === 'no topic' || (id !== undefined && answer.id !== id)) return 0;
    const range = answer.partitions[partition];
    return range instanceof Refusal ? 'unreported' : (range?.end ?? 0);
  }

  async #requestOffsets(lookup: Lookup, topic: string, isCommitted: boolean): Promise<void> {
    const { clock, settings, rangesOf, onFault } = this.#options;
    lookup.isOpen = true;
    try {
      lookup.answer = await rangesOf({ stream: settings.stream, topic, isCommitted });
    } catch (thrown) {
      lookup.answer = thrown instanceof Refusal && thrown.code === 'not_found' ? 'no topic' : 'unreported';
      if (!(thrown instanceof Refusal)) onFault(thrown);
    } finally {
      lookup.answeredAtMs = clock.nowMs();
      lookup.isOpen = false;
    }
  }
}
