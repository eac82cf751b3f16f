/** Lists the views, alone or with the groups. The list's search text and sort order are in the URL. */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import type { KafkaLoad } from '../../client/client.js';
import { go, hrefOf, type Params } from '../parts/address.js';
import { Select } from '../parts/controls.js';
import { Snippet } from '../parts/copy.js';
import { countText, UNAVAILABLE } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Empty, Problem } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { columnsOf, inferNameTemplates, filterTextOf, rowsOf, sortedBy, stateCounts } from './list-rows.js';
import { ListTable, readersOf } from './list-table.js';
import { SharedStops } from './shared-stops.js';
import { isPrivateView, isView, nameOf, statesOf, type GroupOrViewStatus, worstFirst } from './standing.js';

const REFRESH_MS = 5_000;

/** The largest page that the service gives. */
const PAGE_ROWS = 200;

export function ViewsScreen({ params }: { params: Params }): VNode {
  return <List screen="views" params={params} />;
}

/** This screen lists views too, because a consumer group that the user looks for may be the reader of a view. */
export function GroupsScreen({ params }: { params: Params }): VNode {
  return <List screen="groups" params={params} />;
}

function List({ screen, params }: { screen: 'views' | 'groups'; params: Params }): VNode {
  const { narrow = '', sort = 'state', state, tenants } = params;
  const change = (changes: Params): void => go(screen, { ...params, ...changes }, 'replace');
  const { winnow, me } = useSession();
  const { has_catalog: hasCatalog, kafka } = me.info;
  const hasGroups = screen === 'groups';
  const title = hasGroups ? 'Groups and views' : 'Views';
  const hasViews = hasCatalog && kafka !== undefined;
  const views = useList(hasViews, () => winnow.views({ matchLag: true }));
  const load = useLoad(async () => (hasViews ? winnow.kafkaLoad({ only: 'views' }) : undefined), [], REFRESH_MS);
  const groups = useList(hasCatalog && hasGroups, () => winnow.groups({ estimate: false, page_size: PAGE_ROWS }));
  const all = useMemo(() => worstFirst([...views.rows, ...groups.rows]), [views.rows, groups.rows]);
  const wanted = narrow.trim().toLowerCase();
  const definitions = useMemo(() => inferNameTemplates(all), [all]);
  const fitting = all.filter(
    (status) => (!tenants || definitions.get(status) === tenants) && wordsOf(status).includes(wanted),
  );
  const found = fitting.filter((status) => !state || statesOf(status).some(({ label }) => label === state));
  const columns = columnsOf(hasViews, load.value);
  const orders = Object.entries({ state: 'State', name: 'Name' }).concat(
    columns.map(({ id, heading }) => [id, heading]),
  );
  if (!hasCatalog)
    return (
      <Empty title={`${title} need a catalog`}>
        <p>The catalog is the file or database that keeps them. Start the service with one:</p>
        <Snippet text="winnow serve --kafka HOST:PORT --catalog catalog.db" />
      </Empty>
    );
  if (!hasGroups && kafka === undefined)
    return (
      <Empty title="Views need a Kafka broker">
        <p>
          For other sources, use <a href={hrefOf('groups')}>groups</a>. For Kafka, start Winnow like this:
        </p>
        <Snippet text="winnow serve --kafka HOST:PORT --catalog catalog.db" />
      </Empty>
    );
  const groupsProblem = all.filter(isView).find((view) => view.groups_problem)?.groups_problem;
  // The table freezes its order under the pointer. This is part of its key, so it re-sorts when loading ends.
  const isPartial = [views, groups].some((list) => isLoading(list) && list.rows.length > 0);
  const mayMake =
    me.mayBrowse() && (me.info.grants?.permissions.some((one) => one.startsWith('filter:admin:')) ?? true);
  const isComplete = views.value !== undefined && groups.value !== undefined;
  return (
    <div class="page stack reader-list">
      <div class="row">
        <h1 class="grow">{tenants ? [<a href={hrefOf(screen)}>{title}</a>, ` / ${tenants}`] : title}</h1>
        <input
          type="search"
          aria-label="Narrow the list"
          placeholder="Name, group, topic, state or filter"
          size={32}
          value={narrow}
          onInput={(event) => change({ narrow: event.currentTarget.value || undefined })}
        />
      </div>
      <Missing what="views" load={views} />
      {hasGroups && <Missing what="groups" load={groups} />}
      <SharedStops all={all} />
      {wanted !== '' && groupsProblem && (
        <p class="note warn">A group's name may not find its view. {groupsProblem.detail}</p>
      )}
      {fitting.length > 0 && (
        <div class="row" role="group" aria-label="Counts and order">
          <button class="quiet" aria-pressed={!state} onClick={() => change({ state: undefined })}>
            all: {countText(fitting.length)}
          </button>
          {stateCounts(fitting).map(({ label, count }) => (
            <button key={label} class="quiet" aria-pressed={label === state} onClick={() => change({ state: label })}>
              {label}: {countText(count)}
            </button>
          ))}
          <label class="row muted list-order">
            Sort by <Select value={sort} choices={orders} onChoose={(id) => change({ sort: id })} />
          </label>
        </div>
      )}
      {found.length > 0 && (
        <>
          <ListTable
            key={JSON.stringify([isPartial, narrow, state, tenants])}
            {...{ title, wanted, columns, sort }}
            rows={sortedBy(sort, rowsOf(found, tenants ? undefined : definitions), columns)}
            onSort={(id) => change({ sort: id })}
            tenantsHref={(definition) => hrefOf(screen, { ...params, tenants: definition })}
          />
          <p class="muted">{aboutFigures(hasGroups, hasViews, load)}</p>
        </>
      )}
      {found.length === 0 && all.length > 0 && !isPartial && (
        <Empty title={`None of ${countText(all.length)} fits "${[tenants, state, narrow].filter(Boolean).join(', ')}"`}>
          {kafka && <p>A consumer group's name finds a view while the group reads it or has offsets on it.</p>}
          {!hasGroups && <a href={hrefOf('groups', { narrow })}>Look among the groups too</a>}
        </Empty>
      )}
      {all.length === 0 && isComplete && (
        <Empty title={`No ${hasGroups ? 'groups or views' : 'views'} ${me.info.grants ? 'that you may see' : 'yet'}`}>
          <p>
            A {hasGroups ? 'group' : 'view'} gives consumers only the records that match a filter.{' '}
            {mayMake ? (
              <>
                <a href={hrefOf('topics')}>Search a topic</a>, and then press{' '}
                {hasGroups ? '"Advanced" and "Give to a group"' : '"Make a view"'}.
              </>
            ) : (
              "A topic's owner can make one."
            )}
          </p>
        </Empty>
      )}
    </div>
  );
}

interface ListLoad extends Load<GroupOrViewStatus[]> {
  /** The rows to show. During the first load, those received so far, because thousands take seconds. */
  readonly rows: readonly GroupOrViewStatus[];
}

function useList(isOffered: boolean, list: () => AsyncIterable<GroupOrViewStatus>): ListLoad {
  const [early, setEarly] = useState<readonly GroupOrViewStatus[]>([]);
  const load = async (signal: AbortSignal): Promise<GroupOrViewStatus[]> => {
    const all: GroupOrViewStatus[] = [];
    for await (const status of isOffered ? list() : []) {
      signal.throwIfAborted();
      all.push(status);
      if (isLoading(whole) && all.length % PAGE_ROWS === 0) setEarly([...all]);
    }
    return all;
  };
  const whole: Load<GroupOrViewStatus[]> = useLoad(load, [], isOffered ? REFRESH_MS : undefined);
  return { ...whole, rows: isLoading(whole) ? early : (whole.value ?? []) };
}

function isLoading({ value, error }: Load<unknown>): boolean {
  return value === undefined && error === undefined;
}

function wordsOf(status: GroupOrViewStatus): string {
  const states = statesOf(status).map(({ label }) => label);
  if (isPrivateView(status)) states.push('private');
  return [nameOf(status), status.topic, filterTextOf(status), ...states, ...readersOf(status)].join('\n').toLowerCase();
}

function Missing({ what, load: { value, rows, error, reload } }: { what: string; load: ListLoad }): VNode | null {
  if (error) return <Problem error={new Error(`The ${what} are ${UNAVAILABLE}. ${error.message}`)} retry={reload} />;
  const soFar = rows.length > 0 && ` ${countText(rows.length)} so far, and worse ones may follow.`;
  return value === undefined ? (
    <p class="loading">
      Measuring the {what}…{soFar}
    </p>
  ) : null;
}

function aboutFigures(hasGroups: boolean, hasViews: boolean, { value, error }: Load<KafkaLoad | undefined>): string {
  const sentences = [
    hasViews && "A view's records to scan count from the first waiting match on.",
    hasGroups && "A group's lag counts all records, not only matches.",
    value && `Rates are those of one replica, ${value.replica}, in the last ${Math.round(value.window_ms / 1000)} s.`,
    error && `The rates are ${UNAVAILABLE}. ${error.message}`,
    'The other figures count since this Winnow server started.',
  ];
  return sentences.filter(Boolean).join(' ');
}
