/**
 * Finds out which records of a topic a reader gets (docs/contract/kafka-listener.md).
 *
 * Invariant: a reader gets everything only if the configuration says so, or the catalog has just answered that its
 * group has no filter for the topic. Any failure is a problem.
 */
import { type Problem, Refusal } from '../../core/error-codes.js';
import { LISTENER_GROUPS_KEPT } from '../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { FetchFilterRequest } from './filter-request.js';
import type { Reader } from '../exchange.js';
import { GroupStops } from './group-stops.js';
import type { FilteringOptions } from './options.js';

export type KnownReader = Extract<Reader, { is: 'group' | 'named' }>;

export interface Filtered {
  readonly is: 'filtered';
  /** What the requests for all partitions of the topic share. */
  readonly common: Pick<FetchFilterRequest, 'stream' | 'topic' | 'entry' | 'keepsCodec'>;
  /** Absent for a client without a group. */
  readonly stops?: GroupStops;
}

export type Selection =
  Filtered | { readonly is: 'everything' } | { readonly is: 'problem'; readonly problem: Problem };

const NO_FILTER: Problem = {
  code: 'not_found',
  detail: 'The group has no filter for this topic, and kafka.require_filter is set. Give it one.',
};

export class Selections {
  readonly #options: FilteringOptions;
  readonly #stops = new RecentlyUsed<GroupStops>(LISTENER_GROUPS_KEPT, Infinity);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  /** For topics that the broker hasn't been asked for yet. The client may not even have logged in. */
  ofAsked(reader: KnownReader, topics: readonly string[]): Promise<ReadonlyMap<string, Selection>> {
    return this.#byTopic(reader, topics, false);
  }

  /** For topics of which the broker has sent records. The catalog learns that the group reads through the listener. */
  ofFetched(reader: KnownReader, topics: readonly string[]): Promise<ReadonlyMap<string, Selection>> {
    return this.#byTopic(reader, topics, true);
  }

  async #byTopic(
    reader: KnownReader,
    topics: readonly string[],
    isFetched: boolean,
  ): Promise<ReadonlyMap<string, Selection>> {
    const selections = new Map<string, Selection>();
    let outage: Selection | undefined;
    for (const topic of new Set(topics)) {
      const selection = outage ?? (await this.#lookUp(reader, topic, isFetched).catch(asProblem));
      // Each further topic would wait for the catalog's timeout again.
      if (selection.is === 'problem' && selection.problem.code === 'catalog_unavailable') outage = selection;
      selections.set(topic, selection);
    }
    return selections;
  }

  async #lookUp(reader: KnownReader, topic: string, isFetched: boolean): Promise<Selection> {
    const {
      settings: { stream, compression, require_filter },
      policies,
      groupMonitor,
    } = this.#options;
    const shared = { stream, topic, keepsCodec: compression === 'keep' };
    if (reader.is === 'named') {
      if (reader.filter === null) return { is: 'everything' };
      return { is: 'filtered', common: { ...shared, entry: await policies.ofFilterNamed(reader.filter) } };
    }
    const group = { stream, topic, group: reader.group };
    const found = await policies.ofKafkaGroup(group);
    const unfiltered: Selection = require_filter ? { is: 'problem', problem: NO_FILTER } : { is: 'everything' };
    if (found === undefined) return unfiltered;
    const { entry, generation } = found;
    const noted = { group, generation, policy: entry.policy.group };
    if (isFetched) groupMonitor.takeListenerRead(noted);
    if (entry.definition === null) return unfiltered;
    const key = JSON.stringify([group, generation, entry.policy]);
    const stops = this.#stops.get(key) ?? new GroupStops(noted, this.#options);
    this.#stops.set(key, stops, 0);
    await stops.refresh();
    return { is: 'filtered', common: { ...shared, entry }, stops };
  }
}

function asProblem(thrown: unknown): Selection {
  if (!(thrown instanceof Refusal)) throw thrown;
  return { is: 'problem', problem: thrown.problem };
}
