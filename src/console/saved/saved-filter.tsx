/** Finds saved filters, and adds a revision to one. */
import type { VNode } from 'preact';
import type { FilterDefinition, FilterObject, Revision, Winnow } from '../../client/client.js';
import { ReviewDialog } from '../deliver/change-filter.js';
import { definitionOf, readRevision, withOptionsOf } from '../deliver/definition.js';
import type { TopicLocation } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { withRegistry } from '../parts/with-registry.js';

/** The most that the service sends in one page. */
const PAGE_MAX = 200;

export interface Saved {
  readonly filter: FilterObject;
  readonly latest: Revision;
}

/** Yields the filters whose name contains `text`, newest first, without those that a group or a view owns. */
export async function* savedFilters(winnow: Winnow, text: string, beforeId?: number): AsyncGenerator<FilterObject> {
  const page = await winnow.filters.list({
    page_size: PAGE_MAX,
    ...(text !== '' && { name_contains: text }),
    ...(beforeId !== undefined && { before_id: beforeId }),
  });
  yield* page.filter(({ owner, owner_view, state }) => !owner && !owner_view && state !== 'dropped');
  if (page.length === PAGE_MAX) yield* savedFilters(winnow, text, page.at(-1)!.id);
}

export async function withLatest(winnow: Winnow, filter: FilterObject): Promise<Saved> {
  return { filter, latest: await readRevision(winnow, filter.id, filter.revision) };
}

export async function findSaved(winnow: Winnow, name: string): Promise<Saved | undefined> {
  for await (const filter of savedFilters(winnow, name)) if (filter.name === name) return withLatest(winnow, filter);
  return undefined;
}

interface ReviseProps extends Saved {
  readonly place: TopicLocation | undefined;
  readonly proposed?: FilterDefinition;
  readonly onDone: () => void;
  readonly onClose: () => void;
}

export function ReviseDialog({ filter, latest, place, proposed, onDone, onClose }: ReviseProps): VNode {
  const { winnow } = useSession();
  const before = definitionOf(latest);
  const start = withOptionsOf(before, proposed ?? before);
  const title = `Add a revision to ${filter.name}`;
  const apply = (next: FilterDefinition): Promise<void> =>
    withRegistry(place, (named) => winnow.filters.revise(filter.id, latest.revision, { ...next, ...named })).then(
      onDone,
    );
  return (
    <ReviewDialog
      title={title}
      label="Add the revision"
      checked={{ saved: filter.name }}
      {...{ place, before, start, apply, onClose }}
    >
      <p>
        Groups and views keep the revision that they run. You can move them afterwards. Clients in{' '}
        <code>kafka.clients</code> get the new one at once.
      </p>
    </ReviewDialog>
  );
}
