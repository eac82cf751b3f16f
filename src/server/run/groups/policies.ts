/**
 * Looks up the filter for each entry of a request's `filters` that names a consumer group or a revision of a saved
 * filter (docs/contract/catalog.md §3). Both are stored in the catalog database, and a group's "policy" says which
 * filter it runs, if any. The lookup happens once, when the request starts; the filters are then planned as if they had
 * been sent.
 *
 * Answers are cached, because groups are read far more often than they change. A cached answer is used only after
 * confirming that the catalog's position, which every change advances, hasn't moved. One confirmation serves a whole
 * request, and all other requests that ask before its query starts. A view's answer stays cached until that view
 * changes.
 *
 * Invariants:
 * - A group runs unfiltered only if the catalog said so at its current position.
 * - If a lookup fails, times out or isn't understood, the request is refused.
 */
import type {
  Catalog,
  GroupKey,
  GroupPolicy,
  ProxyStops,
  NotedReader,
  Revision,
  StoredOffset,
  StreamTopics,
} from '../../catalog/catalog.js';
import { ownerKey } from '../../catalog/filter-use.js';
import type { StoredView } from '../../catalog/views/view.js';
import { indexTopics, type KafkaTopics, refuseMissingView } from '../../catalog/views/views.js';
import { LIST_PAGE_MAX } from '../../../core/limits/catalog-limits.js';
import { SOURCE_NAME_BYTES_MAX } from '../../../core/limits/limits.js';
import type { Clock } from '../../../core/clock.js';
import { type Problem, Refusal, refuse } from '../../../core/error-codes.js';
import { JointRequests } from '../../../core/joint-requests.js';
import { identityOfTopic } from '../../../core/log-identity.js';
import { LoopShare } from '../../../core/loop-share.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { type FieldLists, rewritesRecords } from '../../../core/options/filter-options.js';
import { commandText } from '../../../core/shell-word.js';
import type { Metrics } from '../../metrics/metrics.js';
import { type ResolvedEntry, catalogNameOf, startInputOf } from '../../../engine/scan/plan/plan-resolved.js';
import { isRefusalOfEntry, refuseWithoutCatalog } from '../../../engine/scan/plan/plan-entries.js';
import type { QueryFilter, ScanQuery } from '../../../engine/scan/plan/query.js';
import { checkStoredOffset, identityAt, type LogState } from '../../../core/same-log.js';
import { isViewKey, viewKey } from '../../../core/view-key.js';
import type { ResolvedRevision } from '../../../api/policy.js';
import { CatalogReads, type CatalogReadsOptions, checkPosition } from './catalog-reads.js';
import { type Answer, PolicyCache, type PolicyCacheBounds } from './policy-cache.js';

export interface PoliciesOptions extends CatalogReadsOptions {
  readonly metrics: Pick<Metrics, 'recordCatalogRead' | 'recordPolicy'>;
  readonly clock: Clock;
  readonly cache: PolicyCacheBounds;
}

/** By index of the filter in the request. */
export type ResolvedEntries = ReadonlyMap<number, ResolvedEntry>;

/** Throws if the caller may not run a saved filter with this owner. The owner is a group, or undefined. */
export type CheckOwner = (owner: ResolvedEntry['owner']) => void;

/** Returns the catalog's position, or null if the catalog didn't answer. Only the first call asks the catalog. */
export type Confirmation = () => Promise<number | null>;

/** Throws if a view with these field lists must not deliver now. `topics` is the catalog as the read has confirmed it. */
export type ViewGuard = (view: StoredView, lists: FieldLists, topics: KafkaTopics) => Promise<void>;

export interface KafkaGroup {
  readonly entry: ResolvedEntry;
  readonly reader: NotedReader;
}

/**
 * The cache entry for a group that the catalog doesn't have. It expires like an unfiltered group's entry, and callers
 * never get it.
 */
const NO_GROUP: ResolvedEntry = { policy: { group: { group_id: 0, policy_generation: 0 } }, definition: null };

/** Stands in for `Policies.resolve` in a service without a catalog. Throws `unsupported` if the request needs one. */
export function resolveWithoutCatalog(query: ScanQuery): ResolvedEntries {
  if (query.min_catalog_position !== undefined) refuseWithoutCatalog('/min_catalog_position');
  // Entries that name a group or a revision are refused by the planner, which finds no answer for them.
  return collectResolvedEntries(query);
}

function collectResolvedEntries({ filters }: ScanQuery): Map<number, ResolvedEntry> {
  const entries = new Map<number, ResolvedEntry>();
  for (let index = 0; index < filters.length; index += 1) {
    const { resolved } = filters[index]!;
    if (resolved !== undefined) entries.set(index, resolved);
  }
  return entries;
}

export class Policies {
  private readonly clock: Clock;
  private readonly metrics: PoliciesOptions['metrics'];
  private readonly reads: CatalogReads;
  private readonly cache: PolicyCache;
  /** By stream: the running lookup of its topics, and the catalog's position when that lookup began. */
  private readonly topicLookups = new Map<string, { position: number; topics: Promise<KafkaTopics> }>();
  private readonly lastTopics = new Map<string, { snapshot: StreamTopics; topics: KafkaTopics }>();
  /** An entry lives as long as its `StoredView` object, so the catalog's limit on views bounds this cache. */
  private readonly viewAnswers = new WeakMap<StoredView, KafkaGroup>();
  private readonly stopLookups = new JointRequests<string, ProxyStops>((names) => names.length < LIST_PAGE_MAX);
  /** Reads the position again after a confirmation failed. Callers that shared the confirmation share the retry. */
  private readonly retryPosition = onceForEach((_failed: ReturnType<Confirmation>) =>
    this.reads.lookUp('', (catalog) => catalog.position()),
  );
  private viewGuard: ViewGuard | undefined;

  constructor(options: PoliciesOptions) {
    this.clock = options.clock;
    this.metrics = options.metrics;
    this.reads = new CatalogReads(options);
    this.cache = new PolicyCache(options.cache, options.clock);
  }

  /** Makes every {@link resolveView} pass this check. */
  guardViews(guard: ViewGuard): void {
    this.viewGuard = guard;
  }

  /** Creates a `Confirmation` that all lookups of one request share. */
  confirmation(): Confirmation {
    let position: ReturnType<Confirmation> | undefined;
    return () => (position ??= this.reads.confirm());
  }

  /**
   * Resolves the groups and revisions of a request. A refusal points at the member that caused it: `not_found`,
   * `source_changed`, `revision_disabled`, `conflict` for an archived filter, or `catalog_unavailable` if the catalog
   * times out or is behind `min_catalog_position`. If `refusals` is given, a refusal that concerns only one entry is
   * added to that map instead of being thrown.
   */
  async resolve(
    query: ScanQuery,
    checkOwner: CheckOwner = () => undefined,
    refusals?: Map<number, Problem>,
  ): Promise<ResolvedEntries> {
    const resolved = collectResolvedEntries(query);
    const confirmed = this.confirmation();
    const least = query.min_catalog_position === undefined ? undefined : Number(query.min_catalog_position);
    if (least !== undefined) checkPosition(await confirmed(), least);
    // Thousands of entries may name the same group. Look it up once.
    const known = new Map<string, ResolvedEntry>();
    let unfiltered: string | undefined;
    const share = new LoopShare(this.clock);
    const lookUp = async (entry: QueryFilter, field: string): Promise<ResolvedEntry> => {
      const name = catalogNameOf(entry, field)!;
      const needsOffset = needsStoredOffset(query, entry);
      const asked = JSON.stringify([name, needsOffset]);
      let answer = known.get(asked);
      if (answer !== undefined) return answer;
      await share.yieldIfDue();
      answer =
        'revision' in name
          ? await this.resolveRevision(name.revision, `${field}/revision`, confirmed, checkOwner)
          : await this.resolveGroup(name.group, needsOffset, query, `${field}/group`, confirmed);
      if ('revision' in name) checkOwner(answer.owner);
      known.set(asked, answer);
      return answer;
    };
    for (let index = 0; index < query.filters.length; index += 1) {
      const entry = query.filters[index]!;
      if ((entry.group ?? entry.revision) === undefined || resolved.has(index)) continue;
      let answer: ResolvedEntry;
      try {
        answer = await lookUp(entry, `/filters/${index}`);
      } catch (thrown) {
        if (refusals === undefined || !isRefusalOfEntry(thrown, index)) throw thrown;
        refusals.set(index, thrown.problem);
        continue;
      }
      resolved.set(index, answer);
      // A continued read needs no check for a lost catalog change: its token is valid only under the policy that it was
      // issued for, so its filter can't widen.
      if (answer.definition === null && !isContinued(query, entry)) unfiltered ??= entry.group;
    }
    if (unfiltered !== undefined) await this.reads.checkKept(least ?? 0, unfiltered);
    return resolved;
  }

  /**
   * Refuses with `source_changed` if a group's stored offset doesn't fit the log. If the offset fits but lacks the
   * log's current identity (for example, an older release stored it), the identity is saved with the offset. Nothing is
   * saved for a group that the caller may only read (`consumes` returns false).
   */
  async checkLog(
    { place: { source, partition_id }, filters }: ScanQuery,
    resolved: ResolvedEntries,
    log: LogState,
    consumes: (group: GroupKey) => boolean = () => true,
  ): Promise<void> {
    const checked = new Set<string>();
    for (const [index, { stored = null }] of resolved) {
      const { group } = filters[index]!;
      if (stored === null || group === undefined || checked.has(group)) continue;
      checked.add(group);
      const field = `/filters/${index}/group`;
      checkStoredOffset(log, stored, group, field);
      const log_identity = identityAt(log, stored.offset);
      if (log_identity === undefined || log_identity === stored.log_identity) continue;
      // The stored identity already has a leader epoch. It needs an update only if the topic has got an id since.
      if (stored.log_identity?.startsWith(`${identityOfTopic(log.topicId ?? '')}/`)) continue;
      const finding = {
        group: { stream: source.stream, topic: source.topic, group },
        partition_id,
        stored,
        log_identity,
      };
      if (!consumes(finding.group)) continue;
      await this.reads.lookUp(field, (catalog) => catalog.adoptIdentity(finding));
    }
  }

  /**
   * Resolves a group that reads through the Kafka proxy, or returns undefined if the catalog has no such group. A
   * Kafka client names no source generation, so the group's stored generation is used. `reader` stays the same object
   * while it is cached.
   *
   * The key of a view always resolves to a filter. A missing or deleted view is `not_found`.
   */
  async resolveKafkaGroup(key: GroupKey, confirmed = this.confirmation()): Promise<KafkaGroup | undefined> {
    const { entry, reader } = await this.getOrLookUp(
      JSON.stringify([key.stream, key.topic, key.group]),
      confirmed,
      () => this.lookUpKafkaGroup(key, confirmed),
    );
    return reader && { entry, reader };
  }

  /**
   * Resolves the filter of a view from {@link kafkaTopics}. The result must run only on that view's source topic.
   * Throws `conflict` if the view is paused, deleted or stopped by its guard, or is a view of faults with no view to
   * follow.
   */
  async resolveView(view: StoredView, confirmed = this.confirmation()): Promise<KafkaGroup> {
    const { name, state, binding } = view;
    if (state === 'deleted') refuse('conflict', `The view ${name} is deleted.`);
    if (state === 'paused') {
      const remedy = { cli: commandText('winnow view resume', [name]), console: `press "Resume" on the view's page.` };
      refuse('conflict', `The view ${name} is paused. To resume it: ${remedy.cli}`, { remedy });
    }
    const topics = await this.kafkaTopics(view.stream, confirmed);
    const current = topics.viewNamed(name) ?? refuseMissingView(name);
    const kept = this.getCachedView(current);
    const found = kept ?? (await this.lookUpView(current));
    this.metrics.recordPolicy('filtered', kept === undefined ? 'catalog' : 'cache');
    const { policy, definition } = found.entry;
    const isNewer = policy.revision!.filter_id !== binding?.filter_id || policy.revision!.revision !== binding.revision;
    // The filter was looked up later than `view`, so it may belong to a newer version of the view. That version may no
    // longer be private, or may have another source topic.
    if (isNewer && (view.private || rewritesRecords(definition!.beside)))
      refuse('conflict', 'The view has just changed. The next read has its new filter.');
    if (view.private) await this.viewGuard?.(view, definition!.beside, topics);
    return found;
  }

  /**
   * Returns the cached result of {@link resolveView} for this object, without checking whether the view has changed.
   */
  getCachedView(view: StoredView): KafkaGroup | undefined {
    return this.viewAnswers.get(view);
  }

  /**
   * Returns the views and filtered topics of a stream as they are now, or throws `catalog_unavailable`. It is the same
   * object until the catalog changes, and all callers then share one lookup.
   */
  async kafkaTopics(stream: string, confirmed = this.confirmation()): Promise<KafkaTopics> {
    const position = await this.position(confirmed);
    const last = this.lastTopics.get(stream);
    if (last !== undefined && last.snapshot.position >= position) return last.topics;
    const known = this.topicLookups.get(stream);
    if (known !== undefined && known.position >= position) return known.topics;
    const lookup = { position, topics: this.lookUpTopics(stream, last?.snapshot) };
    this.topicLookups.set(stream, lookup);
    try {
      return await lookup.topics;
    } finally {
      if (this.topicLookups.get(stream) === lookup) this.topicLookups.delete(stream);
    }
  }

  /**
   * Returns the catalog's position. If the confirmation fails, retries with the longer timeout of a lookup. Throws
   * `catalog_unavailable` if the retry fails too.
   */
  async position(confirmed: Confirmation): Promise<number> {
    const confirmation = confirmed();
    return (await confirmation) ?? this.retryPosition(confirmation);
  }

  /** Returns the latest answer of {@link kafkaTopics} without asking the catalog. It may be out of date. */
  lastKafkaTopics(stream: string): KafkaTopics | undefined {
    return this.lastTopics.get(stream)?.topics;
  }

  /** Resolves the latest revision of a saved filter. */
  async resolveFilterByName(name: string, confirmed: Confirmation): Promise<ResolvedEntry> {
    const { entry } = await this.getOrLookUp(JSON.stringify(name), confirmed, async () => {
      // Read the position before the lookup, for the reason given in `lookUpRevision`.
      await confirmed();
      const latest = await this.reads.lookUp('', (catalog) => findLatestRevision(catalog, name));
      return this.lookUpRevision(latest, '', confirmed, () => undefined);
    });
    return entry;
  }

  /**
   * Looks up where the Kafka proxy has stopped a group or a view. Lookups for views are batched, because thousands
   * of readers that started together also ask at the same time.
   */
  proxyStops(key: GroupKey): Promise<ProxyStops> {
    if (!isViewKey(key)) return this.reads.lookUp('', ({ progress }) => progress.proxyStops(key));
    return this.stopLookups.request(key.stream, key.topic, (names) =>
      this.reads.lookUp('', ({ progress }) => progress.stopsOfViews(key.stream, names)),
    );
  }

  /**
   * Runs `work` on the catalog's records of where groups started, with the timeout of a lookup. Throws only a
   * `Refusal`.
   */
  withStarts<Result>(work: (starts: Catalog['starts']) => Promise<Result>): Promise<Result> {
    return this.reads.lookUp('', ({ starts }) => work(starts));
  }

  /** Lookups can finish out of order, so the snapshot with the higher position is kept. */
  private async lookUpTopics(stream: string, known: StreamTopics | undefined): Promise<KafkaTopics> {
    const snapshot = await this.reads.lookUp('', (catalog) => catalog.kafkaTopics(stream, known));
    if (snapshot.position > (this.lastTopics.get(stream)?.snapshot.position ?? -1))
      this.lastTopics.set(stream, { snapshot, topics: indexTopics(snapshot) });
    return this.lastKafkaTopics(stream)!;
  }

  /** Bypasses the cache of groups, because the answer must be at least as new as the `view` object. */
  private async lookUpView(view: StoredView): Promise<KafkaGroup> {
    const group = await this.lookUpGroupWithReader(viewKey(view.stream, view.name), '');
    const entry = view.private ? markAsPrivate(group.entry) : group.entry;
    const found = { ...group, entry: view.tenant === undefined ? entry : markAsTenant(entry) };
    if (this.cache.isOn && !this.viewAnswers.has(view)) this.viewAnswers.set(view, found);
    return this.getCachedView(view) ?? found;
  }

  private async resolveRevision(
    revision: ResolvedRevision,
    field: string,
    confirmed: Confirmation,
    checkOwner: CheckOwner,
  ): Promise<ResolvedEntry> {
    const { entry } = await this.getOrLookUp(JSON.stringify(revision), confirmed, () =>
      this.lookUpRevision(revision, field, confirmed, checkOwner),
    );
    return entry;
  }

  /** Resolves the policy of a group, and also its stored offset if `needsOffset` is true. */
  private async resolveGroup(
    group: string,
    needsOffset: boolean,
    query: ScanQuery,
    field: string,
    confirmed: Confirmation,
  ): Promise<ResolvedEntry> {
    const { stream, topic, generation = '' } = query.place.source;
    const key = { stream, topic, group };
    const least = Number(query.min_catalog_position ?? 0);
    const { entry } = await this.getOrLookUp(JSON.stringify([key, generation]), confirmed, () =>
      this.lookUpGroup(key, generation, field, least),
    );
    if (!needsOffset) return entry;
    // The offset is never cached, because every acknowledgment moves it.
    const stored = await this.reads.lookUp(field, (catalog) => catalog.offset(key, query.place.partition_id));
    return { ...entry, stored };
  }

  /** Returns the cached answer if it is still valid, and otherwise looks it up. */
  private async getOrLookUp(name: string, confirmed: Confirmation, lookUp: () => Promise<Answer>): Promise<Answer> {
    const at = this.cache.has(name) ? await confirmed() : null;
    const kept = at === null ? undefined : this.cache.take(name, at);
    const askedAtMs = this.clock.nowMs();
    const answer = kept ?? (await lookUp());
    if (kept === undefined) this.cache.keep(name, answer, askedAtMs);
    if (answer.entry === NO_GROUP) return answer;
    this.metrics.recordPolicy(
      answer.entry.definition === null ? 'unfiltered' : 'filtered',
      kept === undefined ? 'catalog' : 'cache',
    );
    return answer;
  }

  private async lookUpKafkaGroup(key: GroupKey, confirmed: Confirmation): Promise<Answer> {
    // "Not found" is cached too, but a refusal carries no position, so read the position first. A name that is too long
    // for any group (a client can send 32 KiB) gets no position, and so isn't cached.
    const position = this.cache.isOn && key.group.length <= SOURCE_NAME_BYTES_MAX ? await confirmed() : null;
    try {
      return await this.lookUpGroupWithReader(key, '');
    } catch (thrown) {
      const code = thrown instanceof Refusal ? thrown.code : undefined;
      if (code === 'not_found' && !isViewKey(key)) return { entry: NO_GROUP, position };
      if (code !== 'source_changed') throw thrown;
      const { identity } = await this.reads.lookUp('', (catalog) => catalog.group(key));
      return this.lookUpGroupWithReader(key, identity.source_generation);
    }
  }

  private async lookUpGroupWithReader(key: GroupKey, generation: string): Promise<Answer & KafkaGroup> {
    const answer = await this.lookUpGroup(key, generation, '', 0);
    const { group: policy, revision } = answer.entry.policy;
    return { ...answer, reader: { group: key, generation, policy, revision } };
  }

  private async lookUpGroup(key: GroupKey, generation: string, field: string, least: number): Promise<Answer> {
    const policy = await this.reads.lookUp(field, (catalog) => catalog.policy(key, generation));
    checkPosition(policy.catalog_position, least);
    return { entry: toResolvedEntry(key, policy, field), position: policy.catalog_position };
  }

  private async lookUpRevision(
    { filter_id: id, revision: number }: ResolvedRevision,
    field: string,
    confirmed: Confirmation,
    checkOwner: CheckOwner,
  ): Promise<Answer> {
    // Take the position first. If the catalog changes during the lookup, the cached answer then fails confirmation.
    const position = this.cache.isOn ? await confirmed() : null;
    const filter = await this.reads.lookUp(field, (catalog) => catalog.filter(id));
    const [state, owner] = [filter.state, ownerKey(filter)];
    // Check access first: the refusals below reveal the filter's state, which only its owner's readers may know.
    checkOwner(owner);
    if (state === 'dropped') refuse('not_found', `Filter ${id} was dropped. Use another filter.`, { field });
    if (state === 'archived') {
      refuse(
        'conflict',
        `Filter ${id} is archived, so only groups that are already bound to it can run it. Read through such a group, or use another filter.`,
        { field },
      );
    }
    const revision = await this.reads.lookUp(field, (catalog) => catalog.revision(id, number));
    const policy = { revision: toResolvedRevision(revision, field) };
    return { entry: { policy, definition: revision, ...(owner === undefined ? {} : { owner }) }, position };
  }
}

/**
 * True if the entry starts after its group's stored offset, or if that offset must be checked against the log. A
 * continued read needs no such check, because its token is checked instead.
 */
function needsStoredOffset(query: ScanQuery, entry: QueryFilter): boolean {
  return startInputOf(query, entry) === 'next' || (query.place.segments === undefined && !isContinued(query, entry));
}

function isContinued(query: ScanQuery, entry: QueryFilter): boolean {
  const start = startInputOf(query, entry);
  return typeof start === 'object' && 'continue' in start;
}

/** Returns the stored offsets of the groups in a request. */
export function listStoredOffsets(resolved: ResolvedEntries): StoredOffset[] {
  return [...resolved.values()].flatMap(({ stored }) => stored ?? []);
}

async function findLatestRevision(catalog: Catalog, name: string): Promise<ResolvedRevision> {
  for (let before_id = Number.MAX_SAFE_INTEGER; ;) {
    const page = await catalog.listFilters({ page_size: LIST_PAGE_MAX, name_contains: name, before_id });
    const filter = page.find((one) => one.name === name);
    if (filter !== undefined) return { filter_id: filter.id, revision: filter.revision };
    if (page.length < LIST_PAGE_MAX) refuse('not_found', `No saved filter is called ${JSON.stringify(name)}.`);
    before_id = page.at(-1)!.id;
  }
}

/** Converts a group's policy into a resolved entry. Refuses if the group's revision is paused. */
export function toResolvedEntry(key: GroupKey, policy: GroupPolicy, field: string): ResolvedEntry {
  const group = { group_id: policy.identity.group_id, policy_generation: policy.policy_generation };
  if (policy.mode === 'unfiltered') return { policy: { group }, definition: null };
  const { revision, followed } = policy;
  return {
    policy: { revision: toResolvedRevision(revision, field), group },
    definition: followed ?? revision,
    ...(isViewKey(key) && { view: followed === undefined ? 'matches' : 'faults' }),
  };
}

/** Returns the id and number of a revision. Refuses a paused one. */
function toResolvedRevision({ filter_id, revision, enabled }: Revision, field: string): ResolvedRevision {
  if (!enabled)
    refuse('revision_disabled', 'This revision of the filter is paused. Try again once it has been enabled.', {
      field,
    });
  return { filter_id, revision };
}

/** The proxy recognises a filter by the identity of its entry object, so each entry is copied only once. */
const markAsTenant = onceForEach((entry: ResolvedEntry): ResolvedEntry => ({ ...entry, isOfTenant: true }));
export const markAsPrivate = onceForEach((entry: ResolvedEntry): ResolvedEntry => ({ ...entry, isPrivate: true }));
