/**
 * Reads the catalog of a running service into entries.
 *
 * Invariant: the result is the whole catalog. If the caller or this replica can see only a part, the read is refused.
 */
import type { FilterObject, Revision } from '../../client/change.js';
import { queryText } from '../../client/filters.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { LIST_PAGE_MAX } from '../../core/limits/catalog-limits.js';
import { beginsWith } from '../../engine/scan/plan/expression-entry.js';
import type { ViewProperties } from '../../api/catalog.js';
import type { GroupFilterList } from '../../api/groups.js';
import type { ViewStatus } from '../../api/views.js';
import { everyFilter } from '../admin/saved-filter.js';
import { type ServiceAccess, unless } from '../admin/service-command.js';
import { definitionIn, type ApplyEntry, headingOf } from './entry.js';

/** An entry as the service's catalog has it now, with what is needed to change it. */
export interface CurrentEntry extends ApplyEntry {
  readonly changedAt: number;
  /** The revision that the group or view runs. For a saved filter, its latest revision. */
  readonly revision: Revision | undefined;
  /** The saved filter itself, or the one that the group or view owns, even if it runs another. */
  readonly filter: FilterObject | undefined;
  readonly hasOffsets?: boolean;
  readonly isPaused: boolean;
}

export interface CurrentCatalog {
  /** By heading. */
  readonly entries: ReadonlyMap<string, CurrentEntry>;
  /** By name. It includes deleted views whose empty placeholder topic still exists. */
  readonly views: ReadonlyMap<string, ViewStatus>;
}

/** The most attempts. Reading takes several requests, and another caller may change the catalog between them. */
const READS_MAX = 3;

const CHANGING = new Refusal({
  code: 'conflict',
  detail: 'The catalog changed while it was read. Run the command again.',
});

export async function readCatalog(access: ServiceAccess): Promise<CurrentCatalog> {
  for (let reads = 1; ; reads++) {
    try {
      return await readOnce(access);
    } catch (thrown) {
      // A saved filter that was dropped meanwhile is `not_found`.
      const hasChanged = thrown === CHANGING || (thrown as { code?: string }).code === 'not_found';
      if (!hasChanged || reads === READS_MAX) throw thrown;
    }
  }
}

async function readOnce(access: ServiceAccess): Promise<CurrentCatalog> {
  const { winnow } = access;
  // List the groups first: that request is refused if the caller may see only a part of the catalog.
  const groups = await everyGroup(access);
  const views = new Map(
    (await unless(Array.fromAsync(winnow.views()), 'unsupported'))?.map((view) => [view.name, view]),
  );
  const filters = new Map(
    (await Array.fromAsync(everyFilter(winnow.filters, {}))).map((filter) => [filter.id, filter]),
  );
  const owned = new Map([...filters.values()].map((filter) => [ownerOf(filter), filter]));
  const entries = new Map<string, CurrentEntry>();
  const add = (entry: Omit<CurrentEntry, 'filter' | 'isPaused'>, state?: ViewStatus['state']): void => {
    const { section, names, revision } = entry;
    const heading = headingOf(section, ...names);
    const runs = revision && (filters.get(revision.filter_id) ?? refuseChanging());
    const isUser = section !== 'filters';
    const saved = isUser && runs && ownerOf(runs) === undefined ? runs.name : undefined;
    entries.set(heading, {
      ...entry,
      saved,
      description: saved === undefined ? runs?.description : undefined,
      definition: revision && definitionIn(revision),
      filter: isUser ? owned.get(heading) : runs,
      isPaused: state === 'paused' || revision?.enabled === false,
    });
  };
  for (const { stream, topic, group, identity, changed_at: changedAt, revision, has_offsets: hasOffsets } of groups) {
    const generation = identity.source_generation;
    add({ section: 'groups', names: [stream, topic, group], generation, changedAt, revision, hasOffsets });
  }
  for (const view of views.values()) {
    const { name, topic, state, changed_at: changedAt } = view;
    if (state === 'deleted') continue;
    const revision = view.revision ?? refuseChanging();
    add({ section: 'views', names: [name], topic, changedAt, revision, ...entryPropertiesOf(view, revision) }, state);
  }
  for (const filter of filters.values()) {
    const { id, name, state, changed_at: changedAt, owner_view } = filter;
    const isShared = ownerOf(filter) === undefined;
    for (const view of isShared ? ((await winnow.filters.one(id)).views ?? []) : owner_view ? [owner_view] : []) {
      if (views.get(view.name)?.stream === view.stream || (await isNewer(access, view))) continue;
      const advice = `Use a replica whose Kafka listener has the stream ${view.stream}.`;
      refuse('conflict', `The catalog has the view ${view.name}, which this service doesn't list. ${advice}`);
    }
    if (!isShared) continue;
    const [revision = refuseChanging()] = await winnow.filters.revisions(id, { page_size: 1 });
    add({ section: 'filters', names: [name], archived: state === 'archived', changedAt, revision });
  }
  return { entries, views };
}

/** Omits the tenant if the stored filter lacks its condition: no file can express that state. */
function entryPropertiesOf(view: ViewStatus, revision: Revision): Partial<ApplyEntry> {
  const condition = view.tenant?.condition;
  const all: Record<keyof ViewProperties, Partial<ApplyEntry>> = {
    private: { private: view.private },
    tenant: { tenantCondition: condition && beginsWith(revision, condition) ? condition : undefined },
    byte_rate: { byteRate: view.byte_rate },
  };
  return Object.assign({ statesAsTable: view.states_as_table }, ...Object.values(all));
}

/** True if another caller has created the view since the views were listed. The result is the catalog before that. */
async function isNewer({ winnow }: ServiceAccess, view: Pick<ViewStatus, 'name' | 'stream'>): Promise<boolean> {
  const status = await unless(winnow.view(view.name).status(), 'not_found', 'unsupported');
  return status?.stream === view.stream;
}

export async function everyGroup({ connection }: ServiceAccess): Promise<GroupFilterList['groups']> {
  const groups: GroupFilterList['groups'] = [];
  let before_id: number | undefined;
  do {
    const path = `/v1/group-filters${queryText({ page_size: LIST_PAGE_MAX, before_id })}`;
    const page: GroupFilterList = await connection.sendWithRetries({ path });
    for (const group of page.groups) groups.push(group);
    before_id = page.next_before_id;
  } while (before_id !== undefined);
  return groups;
}

function ownerOf({ owner, owner_view }: FilterObject): string | undefined {
  if (owner !== undefined) return headingOf('groups', owner.stream, owner.topic, owner.group);
  return owner_view && headingOf('views', owner_view.name);
}

function refuseChanging(): never {
  throw CHANGING;
}
