/**
 * Finds out which records of a topic a reader gets (docs/guides/kafka-listener.md "Which filter").
 *
 * Invariants:
 * - A reader gets unfiltered records only if it is in no group, or the catalog has just answered that its group has no
 *   filter for the topic. A view is always filtered. Any failure gives a `problem`.
 * - A reader gets a group's filter only if it is proven to be in that group.
 */
import type { NotedReader } from '../../../server/catalog/catalog.js';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { type Problem, Refusal } from '../../../core/error-codes.js';
import { PROXY_GROUPS_KEPT } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { isViewKey } from '../../../core/view-key.js';
import { CATALOG_AWAY, type GraceViews } from '../../../server/run/groups/catalog-grace.js';
import { keyOfReader } from '../../../server/status/group-monitor.js';
import type { Confirmation, KafkaGroup } from '../../../server/run/groups/policies.js';
import type { FetchFilterRequest } from '../passes/filter-request.js';
import type { Reader } from '../exchange.js';
import { GroupStops } from './group-stops.js';
import type { FilteringOptions } from '../fetch-options.js';

/** Whose filter applies. Every reader of a view counts as the view. */
export type KnownReader =
  | Extract<Reader, { is: 'group' | 'named' }>
  | { readonly is: 'view'; readonly view: StoredView };

export interface ReaderOfTopic {
  readonly reader: KnownReader;
  /**
   * The topic that has the records. For a view it is the source topic, whose readers share filter passes and schemas.
   */
  readonly topic: string;
}

export interface FilteredSelection {
  readonly is: 'filtered';
  /** What the requests for all partitions of the topic share. */
  readonly common: Pick<FetchFilterRequest, 'stream' | 'topic' | 'entry'>;
  /** Absent for a client without a group. */
  readonly stops?: GroupStops;
}

export type Selection =
  | FilteredSelection
  | { readonly is: 'everything' }
  | { readonly is: 'problem'; readonly problem: Problem };

const NO_FILTER: Problem = {
  code: 'not_found',
  detail: 'The group has no filter for this topic, and kafka.require_filter is set. Give it one.',
};

const FILTER_LOST: Problem = {
  code: 'not_found',
  detail:
    "The catalog has lost the group's filter in a restore or failover. Give the group its filter again. To let it " +
    'read every record instead, restart Winnow.',
};

export const DEFAULT_CLIENT_ID: Problem = {
  code: 'conflict',
  detail:
    "The reader has its library's default client id, so Winnow can't tell it from a group with a filter on the same " +
    'host. Give each of these programs a client.id of its own, or let them read views.',
};

export class Selections {
  readonly #options: FilteringOptions;
  readonly #stops = new RecentlyUsed<GroupStops>(PROXY_GROUPS_KEPT, Infinity);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  /** For topics that the broker hasn't been asked for yet. The client may not even have logged in. */
  ofAsked(readings: readonly ReaderOfTopic[]): Promise<ReadonlyMap<ReaderOfTopic, Selection>> {
    return this.#selectEach(readings, false);
  }

  /**
   * For topics of which the broker has sent records. The catalog learns that the group reads through the proxy.
   * `graced` has the views that may continue during a catalog outage. With it, the catalog isn't asked, to avoid its
   * timeout.
   */
  async ofFetched(
    readings: readonly ReaderOfTopic[],
    confirmed?: Confirmation,
    graced?: GraceViews,
  ): Promise<ReadonlyMap<ReaderOfTopic, Selection>> {
    if (graced === undefined) return this.#selectEach(readings, true, confirmed);
    return new Map(readings.map((reading) => [reading, this.#withoutCatalog(reading, graced)]));
  }

  /** During a catalog outage, a view continues with its last known filter and the skips that this replica has read. */
  #withoutCatalog({ reader, topic }: ReaderOfTopic, graced: GraceViews): Selection {
    if (reader.is === 'named' && reader.filter === null) return { is: 'everything' };
    const found = reader.is === 'view' ? graced.filterOf(reader.view) : undefined;
    if (found === undefined) return { is: 'problem', problem: CATALOG_AWAY };
    const common = { stream: this.#options.settings.stream, topic, entry: found.entry };
    return { is: 'filtered', common, stops: this.#stopsOf(found.reader) };
  }

  async #selectEach(
    readings: readonly ReaderOfTopic[],
    isFetched: boolean,
    confirmed = this.#options.policies.confirmation(),
  ): Promise<ReadonlyMap<ReaderOfTopic, Selection>> {
    const selections = new Map<ReaderOfTopic, Selection>();
    let outage: Selection | undefined;
    for (const reading of new Set(readings)) {
      const selection = outage ?? (await this.#lookUp(reading, isFetched, confirmed).catch(asProblem));
      // Each further topic would wait for the catalog's timeout again.
      if (selection.is === 'problem' && selection.problem.code === 'catalog_unavailable') outage = selection;
      selections.set(reading, selection);
    }
    return selections;
  }

  async #lookUp(
    { reader, topic }: ReaderOfTopic,
    isFetched: boolean,
    confirmed: Confirmation,
    isRetry = false,
  ): Promise<Selection> {
    const { settings, policies, groupMonitor } = this.#options;
    const { stream } = settings;
    if (reader.is === 'named') return this.#selectNamed(reader.filter, topic, isFetched, confirmed);
    let found: KafkaGroup | undefined;
    let isFiltered = false;
    if (reader.is === 'view') found = await policies.resolveView(reader.view, confirmed);
    // A client can name the group '', which must not reach the filter of a view.
    else if (!isViewKey(reader)) {
      found = await policies.resolveKafkaGroup({ stream, topic, group: reader.group }, confirmed);
      const topics = await policies.kafkaTopics(stream, confirmed);
      isFiltered =
        Boolean(found?.entry.definition) || topics.hasGroupFilter(topic, reader.candidates ?? [reader.group]);
      if (isFiltered && reader.candidates !== undefined) return { is: 'problem', problem: DEFAULT_CLIENT_ID };
    }
    if (found !== undefined && isFetched) groupMonitor.noteProxyRead(found.reader);
    if (found !== undefined && found.entry.definition !== null) {
      const stops = this.#stopsOf(found.reader);
      await stops.refresh();
      return { is: 'filtered', common: { stream, topic, entry: found.entry }, stops };
    }
    // The two answers also disagree if the group was changed between them, so ask once more.
    if (isFiltered && !isRetry) return this.#lookUp({ reader, topic }, isFetched, policies.confirmation(), true);
    if (isFiltered) return { is: 'problem', problem: FILTER_LOST };
    if (reader.is === 'group' && reader.otherwise !== undefined)
      return this.#selectNamed(reader.otherwise, topic, isFetched, confirmed);
    return settings.require_filter || reader.is === 'view'
      ? { is: 'problem', problem: NO_FILTER }
      : { is: 'everything' };
  }

  async #selectNamed(
    filter: string | null,
    topic: string,
    isFetched: boolean,
    confirmed: Confirmation,
  ): Promise<Selection> {
    if (filter === null) return { is: 'everything' };
    const { settings, policies, proxyState } = this.#options;
    if (isFetched) proxyState.namedReads.note(filter, topic);
    const entry = await policies.resolveFilterByName(filter, confirmed);
    return { is: 'filtered', common: { stream: settings.stream, topic, entry } };
  }

  #stopsOf(reader: NotedReader): GroupStops {
    const key = keyOfReader(reader);
    let stops = this.#stops.get(key);
    if (stops === undefined) this.#stops.set(key, (stops = new GroupStops(reader, this.#options)), 0);
    return stops;
  }
}

/**
 * Returns a text that differs for different filters. It has the digest, because a restored catalog can give the same
 * ids to another filter. Skips don't count, because a range of rejected records ends before any stop.
 */
export function filterKeyOf({ common: { entry } }: FilteredSelection): string {
  return JSON.stringify([entry.policy, entry.definition?.digest]);
}

function asProblem(thrown: unknown): Selection {
  if (!(thrown instanceof Refusal)) throw thrown;
  return { is: 'problem', problem: thrown.problem };
}
