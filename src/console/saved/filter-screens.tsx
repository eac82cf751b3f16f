/** One saved filter: who runs it, its revisions, and what can be done with it. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import type { FilterObject, Revision } from '../../client/client.js';
import { ChangeFilterDialog } from '../deliver/change-filter.js';
import { definitionOf, searchParamsOf } from '../deliver/definition.js';
import { Revisions } from '../deliver/revisions.js';
import { findSourceTopic, readTargetState, type DeliveryTarget, targetHref, targetText } from '../deliver/target.js';
import { FilterReport } from '../explain/filter-report.js';
import { go, type Params } from '../parts/address.js';
import { Dialog } from '../parts/dialog.js';
import { counted, UNAVAILABLE } from '../parts/format.js';
import { toRequestFields, paramsOf, type TopicLocation, parseTopicLocation, searchHref } from '../parts/place.js';
import { type Session, useSession } from '../parts/session.js';
import { Empty, Loaded, Problem } from '../parts/states.js';
import { useLoad } from '../parts/use-load.js';
import { ReviseDialog, type Saved, withLatest } from './saved-filter.js';
import { NO_SEARCH } from './saved-list.js';

export { FiltersScreen } from './saved-list.js';

export function FilterScreen({ params }: { params: Params }): VNode {
  const session = useSession();
  const { winnow } = session;
  const [changes, setChanges] = useState(0);
  const load = useLoad(async () => {
    const filter = await winnow.filters.one(Number(params['id']));
    if (filter.state === 'dropped') return null;
    return { ...(await withLatest(winnow, filter)), usual: await findDefaultTopic(session, filter) };
  }, [params['id'], changes]);
  return (
    <div class="page stack">
      <Loaded load={load}>
        {(saved) =>
          saved ? (
            <SavedFilter
              {...saved}
              place={parseTopicLocation(params) ?? saved.usual}
              reload={() => setChanges(changes + 1)}
            />
          ) : (
            <Empty title="This filter was deleted" />
          )
        }
      </Loaded>
    </div>
  );
}

function usersOf({ views = [], groups = [] }: FilterObject): DeliveryTarget[] {
  return [
    ...views.map(({ name }): DeliveryTarget => ({ kind: 'view', name })),
    ...groups.map((names): DeliveryTarget => ({ kind: 'group', ...names })),
  ];
}

/** A saved filter has no topic, so default to the topic of the first view or group that runs it. */
async function findDefaultTopic(session: Session, filter: FilterObject): Promise<TopicLocation | undefined> {
  const [first] = usersOf(filter);
  const present = first && (await readTargetState(session.winnow, first).catch(() => undefined));
  return present && findSourceTopic(session, first, present);
}

type SavedFilterProps = Saved & { place: TopicLocation | undefined; reload: () => void };

function SavedFilter({ filter, latest, place, reload }: SavedFilterProps): VNode {
  const { winnow, me } = useSession();
  const [dialog, setDialog] = useState<VNode>();
  const { id, name, state, group_count: groupCount = 0, view_count: viewCount = 0 } = filter;
  const searchable = place && me.maySearch(toRequestFields(place)) ? place : undefined;
  const onClose = (): void => setDialog(undefined);
  const confirmButton = (verb: string, what: string, effect: string, change: () => Promise<unknown>): VNode => {
    const isRisky = verb === 'Delete';
    const action = { label: verb, isRisky, isDisabled: isRisky && viewCount > 0, run: () => change().then(reload) };
    const openDialog = (): void =>
      setDialog(
        <Dialog title={`${verb} ${what}?`} action={action} onClose={onClose}>
          {effect}
        </Dialog>,
      );
    return <button onClick={openDialog}>{verb}</button>;
  };
  const drop = async (): Promise<void> => {
    if (((await winnow.filters.one(id)).group_count ?? 0) > groupCount)
      throw new Error('More groups run this filter now. Reload the page to see them.');
    await winnow.filters.drop(id, { unused: groupCount === 0 });
  };
  const released = `${counted(groupCount, 'group')} will lose this filter and receive every record from now on.`;
  const dropEffect =
    viewCount > 0
      ? `It can't be deleted while a view runs it. Change or delete ${counted(viewCount, 'view')} first.`
      : `${groupCount > 0 ? released : 'No group runs it.'} All its revisions go, and its name can't be used again.`;
  const archiveEffect = "Its groups and views keep running, but none can get it any more. You can't undo this.";
  const actions = (one: Revision): VNode => {
    const search = searchParamsOf(definitionOf(one));
    const [verb, effect] = one.enabled
      ? ['Pause', 'Every group and view that runs it gets nothing, and keeps its position.']
      : ['Resume', 'Its groups and views go on from their positions.'];
    const toggle = (): Promise<unknown> => winnow.filters.setRevisionEnabled(id, one.revision, !one.enabled);
    return (
      <>
        {searchable && search && (
          <a class="button" href={searchHref(searchable, search)}>
            Search with it
          </a>
        )}
        {me.may('filter:admin') && confirmButton(verb, `revision ${one.revision}`, effect, toggle)}
      </>
    );
  };
  const revise = (): void => setDialog(<ReviseDialog {...{ filter, latest, place, onClose }} onDone={reload} />);
  const proposed = { filter_id: id, revision: latest.revision };
  const move = (target: DeliveryTarget, isPrivate: boolean): void =>
    setDialog(<ChangeFilterDialog {...{ target, proposed, isPrivate, onClose }} onChanged={reload} />);
  const users = usersOf(filter);
  const unlisted = groupCount + viewCount - users.length;
  const isActive = state === 'active';
  return (
    <>
      <div class="row">
        <h1 class="grow">
          {name} {!isActive && <span class="badge">{state}</span>}
        </h1>
        {me.may('filter:delete') &&
          isActive &&
          confirmButton('Archive', name, archiveEffect, () => winnow.filters.archive(id))}
        {me.may('filter:delete') && confirmButton('Delete', name, dropEffect, drop)}
        {me.may('filter:write') && isActive && (
          <button class="primary" onClick={revise}>
            Add a revision
          </button>
        )}
      </div>
      {filter.description && <p>{filter.description}</p>}
      <TopicChoice place={place} onPlace={(next) => go('filter', { id: String(id), ...paramsOf(next) }, 'replace')} />
      {!searchParamsOf(definitionOf(latest)) && <p class="muted">{NO_SEARCH}</p>}
      <h2>Groups and views</h2>
      {users.length > 0 && (
        <table class="cards">
          <tbody>
            {users.map((target) => (
              <User {...{ target, latest }} onMove={isActive ? move : undefined} />
            ))}
          </tbody>
        </table>
      )}
      {unlisted > 0 && <p class="muted">The list lacks {unlisted} more.</p>}
      {groupCount + viewCount === 0 && <p class="muted">No group or view runs it.</p>}
      {searchable && <FilterReport place={searchable} filter={definitionOf(latest)} />}
      <h2>Revisions</h2>
      <Revisions filterId={id} place={place} actions={actions} />
      {dialog}
    </>
  );
}

interface UserProps {
  readonly target: DeliveryTarget;
  readonly latest: Revision;
  readonly onMove: ((target: DeliveryTarget, isPrivate: boolean) => void) | undefined;
}

function User({ target, latest, onMove }: UserProps): VNode {
  const { winnow, me } = useSession();
  const { value, error } = useLoad(() => readTargetState(winnow, target), []);
  const running = value?.revision?.revision;
  const isPrivate = value?.isPrivate === true;
  const rights =
    value &&
    (target.kind === 'view' ? me.onView(target.name, value.topic, { private: isPrivate }) : me.onGroup(target));
  return (
    <tr>
      <th scope="row">
        <a href={targetHref(target)}>{targetText(target)}</a> {isPrivate && <span class="badge">private</span>}
      </th>
      <td class="muted">{value?.topic}</td>
      <td title={error?.message}>{error ? UNAVAILABLE : running && `runs revision ${running}`}</td>
      <td class="figure">
        {onMove && rights?.change && running !== latest.revision && (
          <button onClick={() => onMove(target, isPrivate)}>Move to revision {latest.revision}</button>
        )}
      </td>
    </tr>
  );
}

async function allTopics({ winnow, sources }: Session): Promise<TopicLocation[]> {
  const places: TopicLocation[] = [];
  for (const source of sources)
    for await (const { stream, topic } of winnow.topics(source, { offsets: false }))
      places.push({ ...source, stream, topic });
  return places;
}

function TopicChoice({
  place,
  onPlace,
}: {
  place: TopicLocation | undefined;
  onPlace: (place: TopicLocation) => void;
}): VNode {
  const session = useSession();
  const { value: places = [], error, reload } = useLoad(() => allTopics(session), []);
  if (error) return <Problem error={error} retry={reload} />;
  return (
    <label class="row">
      Search and compare on
      <select
        value={place ? searchHref(place) : ''}
        onChange={(event) => onPlace(places[event.currentTarget.selectedIndex - 1]!)}
      >
        <option value="" disabled>
          Choose a topic
        </option>
        {places.map((one) => (
          <option value={searchHref(one)}>{[...new Set([one.name, one.stream]), one.topic].join(' / ')}</option>
        ))}
      </select>
    </label>
  );
}
