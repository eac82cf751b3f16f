/** Lists the views and filtered groups of the proxy's stream, each with the fields that it tests or hides. */
import type { Catalog, GroupKey, Revision } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../server/catalog/views/views.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { DRIFT_NEW_FILTERS_MAX } from '../../core/limits/drift-limits.js';
import { viewKey } from '../../core/view-key.js';
import type { FilterFields, WatchedField, WatchTask } from '../tasks/drift/drift-task.js';
import { planSavedFilter } from '../../engine/scan/plan/plan-resolved.js';
import type { FilterTextSpec } from '../../engine/scan/plan/spec.js';
import type { Binding } from '../../api/catalog.js';

export type RunTask = <Reply>(task: WatchTask) => Promise<Reply>;

/** A view or group that has a filter. */
export interface FilterUser {
  readonly key: GroupKey;
  /** The topic that it reads: a view's source topic, or the group's own. */
  readonly topic: string;
  readonly binding: Binding;
  readonly view?: StoredView;
}

interface KnownFilter {
  readonly revision: Revision;
  readonly spec: FilterTextSpec;
  /** How the filter decodes records. Filters with the same value share the checks of a topic. */
  readonly reading: string;
  /** By a key that is equal for equal fields. */
  readonly fields: ReadonlyMap<string, WatchedField>;
}

export type WatchedFilter = FilterUser & KnownFilter;

export class WatchedFilters {
  readonly #catalog: Pick<Catalog, 'progress' | 'revision'>;
  readonly #stream: string;
  readonly #run: RunTask;
  /** By {@link revisionKey} and the tenant's condition. */
  #known = new Map<string, KnownFilter>();
  #last: { readonly topics: KafkaTopics; readonly filters: readonly WatchedFilter[] } | undefined;

  constructor(catalog: Pick<Catalog, 'progress' | 'revision'>, stream: string, run: RunTask) {
    this.#catalog = catalog;
    this.#stream = stream;
    this.#run = run;
  }

  /** Returns the same array until the catalog changes. A filter that can't be compiled is retried at the next call. */
  async of(topics: KafkaTopics): Promise<readonly WatchedFilter[]> {
    if (this.#last?.topics === topics) return this.#last.filters;
    const users = await this.#usersIn(topics);
    const known = new Map<string, KnownFilter>();
    const filters: WatchedFilter[] = [];
    let left = DRIFT_NEW_FILTERS_MAX;
    for (const user of users) {
      const key = `${revisionKey(user.binding)} ${user.view?.tenant?.condition}`;
      const kept = known.get(key) ?? this.#known.get(key);
      const filter = kept ?? (left-- > 0 ? await this.#find(user).catch(asRefusal) : undefined);
      if (filter === undefined || filter instanceof Refusal) continue;
      known.set(key, filter);
      filters.push({ ...user, ...filter });
    }
    this.#known = known;
    this.#last = filters.length === users.length ? { topics, filters } : undefined;
    return filters;
  }

  async #usersIn({ views }: KafkaTopics): Promise<FilterUser[]> {
    const stream = this.#stream;
    const users = views.flatMap((view): FilterUser | [] => {
      const { name, topic, binding, faults_of } = view;
      return binding && faults_of === undefined ? { key: viewKey(stream, name), topic, binding, view } : [];
    });
    for await (const { group: key } of this.#catalog.progress.groups(undefined, { stream }))
      if (key.binding) users.push({ key, topic: key.topic, binding: key.binding });
    return users;
  }

  async #find({ binding, view }: FilterUser): Promise<KnownFilter> {
    const revision = await this.#catalog.revision(binding.filter_id, binding.revision);
    const spec = planSavedFilter(revision, '');
    const task = { filter: spec, schemas: [], tenantCondition: view?.tenant?.condition };
    const { reading, fields } = await this.#run<FilterFields>({ kind: 'filter_fields', ...task });
    return { revision, spec, reading, fields: new Map(fields.map((field) => [JSON.stringify(field), field])) };
  }
}

/** Includes the binding's time, because a restored catalog may reuse a revision number for another filter. */
function revisionKey({ filter_id, revision, bound_at_micros }: Binding): string {
  return `${filter_id} ${revision} ${bound_at_micros}`;
}
