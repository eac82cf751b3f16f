/**
 * Finds the Kafka groups that have a commit or a floor on a view, or on a topic that they read through a filter. A
 * *floor* is the offset at which a group without a commit began a partition.
 */
import type { Catalog } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import type { StoredGroupOffsets, TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';

export interface FilteredGroup extends StoredGroupOffsets {
  readonly group: string;
  /** The topic or view under whose name the group commits. */
  readonly topic: string;
  /** The view named `topic`, if there is one. It may be a deleted view. */
  readonly view: StoredView | undefined;
  /** False if the catalog has neither that view nor a filter for the group. Another Winnow may serve it. */
  readonly isInCatalog: boolean;
}

/** The views of a stream, and the {@link groupTopicKey} of each group that has a filter. */
export interface Filters {
  readonly views: readonly StoredView[];
  readonly bound: ReadonlySet<string>;
}

export async function filtersOf(catalog: Pick<Catalog, 'views' | 'progress'>, stream: string): Promise<Filters> {
  const bound = new Set<string>();
  for await (const { group } of catalog.progress.groups(undefined, { stream }))
    if (group.binding !== undefined) bound.add(groupTopicKey(group));
  return { views: await catalog.views(stream), bound };
}

/** Includes groups with a floor on any topic, because a floor remains after its view or filter is deleted. */
export function filteredGroupsIn(readers: TopicReaders, { views, bound }: Filters): FilteredGroup[] {
  const byName = new Map(views.map((view) => [view.name, view]));
  const found: FilteredGroup[] = [];
  for (const [topic, groups] of readers.floors) {
    const view = byName.get(topic);
    for (const [group, readFloors] of groups) {
      const floors = readFloors();
      const isInCatalog = view !== undefined || bound.has(groupTopicKey({ topic, group }));
      if (!isInCatalog && floors.size === 0) continue;
      const commits = readers.commits.get(topic)!.get(group)!();
      if (commits.size + floors.size > 0) found.push({ group, topic, view, isInCatalog, commits, floors });
    }
  }
  return found;
}

/** The key is JSON, which escapes the characters that Kafka allows in a group id but the databases can't store. */
export function groupTopicKey({ topic, group }: Pick<FilteredGroup, 'topic' | 'group'>): string {
  return JSON.stringify([topic, group]);
}
