/**
 * Lists the views, alone or with the groups. The worst come first. The rows keep their order while the pointer or the
 * focus is on them.
 */
import type { VNode } from 'preact';
import { useMemo, useState } from 'preact/hooks';
import { targetHref } from '../deliver/target.js';
import { go, hrefOf, type Params } from '../parts/address.js';
import { Snippet } from '../parts/copy.js';
import { bytesText, counted, countText, UNAVAILABLE } from '../parts/format.js';
import { useSession } from '../parts/session.js';
import { Empty, Problem } from '../parts/states.js';
import { type Load, useLoad } from '../parts/use-load.js';
import { Visible } from '../records/value-text.js';
import { Badges, NOT_SERVED } from './figures.js';
import { SharedStops } from './shared-stops.js';
import {
  faultsOf,
  inHeldOrder,
  isPrivateView,
  isView,
  keyOf,
  lagOf,
  lagText,
  leftOutOf,
  nameOf,
  statesOf,
  type GroupOrViewStatus,
  worstFirst,
} from './standing.js';
import { NO_FILTER_READ, targetOf } from './watched.js';

const REFRESH_MS = 5_000;

/** The largest page that the service gives. */
const PAGE_ROWS = 200;

/** More rows than anyone reads, and few enough to draw at each refresh. */
const ROWS_STEP = 100;
/** The view's own screen has them all. */
const READERS_NAMED = 2;

export function ViewsScreen({ params }: { params: Params }): VNode {
  return <List screen="views" narrow={params['narrow'] ?? ''} />;
}

/** It has the views too, because a consumer group's name may lead to either. */
export function GroupsScreen({ params }: { params: Params }): VNode {
  return <List screen="groups" narrow={params['narrow'] ?? ''} />;
}

function List({ screen, narrow }: { screen: 'views' | 'groups'; narrow: string }): VNode {
  const { winnow, me } = useSession();
  const { has_catalog: hasCatalog, kafka } = me.info;
  const hasGroups = screen === 'groups';
  const title = hasGroups ? 'Groups and views' : 'Views';
  const views = useList(hasCatalog && kafka !== undefined, () => winnow.views());
  const groups = useList(hasCatalog && hasGroups, () => winnow.groups({ estimate: false, page_size: PAGE_ROWS }));
  const all = useMemo(() => worstFirst([...views.rows, ...groups.rows]), [views.rows, groups.rows]);
  const wanted = narrow.trim().toLowerCase();
  const found = useMemo(() => all.filter((status) => wordsOf(status).includes(wanted)), [all, wanted]);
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
  // The order of a partial list must not be held once the worse rows have come.
  const isPartial = [views, groups].some((list) => isLoading(list) && list.rows.length > 0);
  const mayMake =
    me.mayBrowse() && (me.info.grants?.permissions.some((one) => one.startsWith('filter:admin:')) ?? true);
  const isComplete = views.value !== undefined && groups.value !== undefined;
  return (
    <div class="page stack">
      <div class="row">
        <h1 class="grow">{title}</h1>
        <input
          type="search"
          aria-label="Narrow the list"
          placeholder="Name, group, topic, state or filter"
          size={32}
          value={narrow}
          onInput={(event) => go(screen, { narrow: event.currentTarget.value || undefined }, 'replace')}
        />
      </div>
      <Missing what="views" load={views} />
      {hasGroups && <Missing what="groups" load={groups} />}
      <SharedStops all={all} />
      {wanted !== '' && groupsProblem && (
        <p class="note warn">A group's name may not find its view. {groupsProblem.detail}</p>
      )}
      {found.length > 0 && (
        <Rows
          key={`${isPartial} ${narrow}`}
          title={title}
          all={found}
          wanted={wanted}
          hasListener={kafka !== undefined}
        />
      )}
      {found.length === 0 && all.length > 0 && !isPartial && (
        <Empty title={`None of ${countText(all.length)} fits "${narrow}"`}>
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
  /** During the first load, those that have come so far. Thousands take seconds. */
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

function readersOf(status: GroupOrViewStatus): string[] {
  return isView(status) ? status.groups.map(({ group }) => group) : [];
}

/** Names a view's consumer groups, or those of them that were looked for. */
function ReadBy({ groups, wanted }: { groups: readonly string[]; wanted: string }): VNode | null {
  if (groups.length === 0) return null;
  const fitting = groups.filter((group) => group.toLowerCase().includes(wanted));
  const named = (fitting.length > 0 ? fitting : groups).slice(0, READERS_NAMED);
  return (
    <div class="muted">
      read by <Visible text={named.join(', ')} />
      {named.length < groups.length && ` and ${countText(groups.length - named.length)} more`}
    </div>
  );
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

interface ListProps {
  /** What the list is narrowed by, in lower case. */
  readonly wanted: string;
  readonly hasListener: boolean;
}

function Rows({
  title,
  all,
  wanted,
  hasListener,
}: ListProps & { title: string; all: readonly GroupOrViewStatus[] }): VNode {
  const [rowsMax, setRowsMax] = useState(ROWS_STEP);
  const [held, setHeld] = useState<readonly string[]>();
  const shown = (held === undefined ? all : inHeldOrder(all, held)).slice(0, rowsMax);
  const hold = (): void => setHeld(shown.map(keyOf));
  const letGo = (): void => setHeld(undefined);
  return (
    <>
      <table
        class="readers cards"
        aria-label={title}
        onPointerEnter={hold}
        onFocusIn={hold}
        onPointerLeave={({ currentTarget }) => currentTarget.matches(':focus-within') || letGo()}
        onFocusOut={({ currentTarget }) => currentTarget.matches(':hover') || letGo()}
      >
        <thead>
          <tr>
            <th>Name</th>
            <th class="narrow">State</th>
            <th>Filter</th>
            <th class="figure">Lag</th>
            {hasListener && <th class="figure">Bytes saved</th>}
            <th class="figure">Left out</th>
          </tr>
        </thead>
        <tbody>
          {shown.map((status) => (
            <Row key={keyOf(status)} status={status} wanted={wanted} hasListener={hasListener} />
          ))}
        </tbody>
      </table>
      <div class="row">
        <p class="muted grow">
          {shown.length < all.length && `The first ${countText(shown.length)} of ${counted(all.length, 'row')}. `}
          Lag counts all records, not only matches. The other figures count since this Winnow server started.
        </p>
        {shown.length < all.length && <button onClick={() => setRowsMax(rowsMax + ROWS_STEP)}>Show more</button>}
      </div>
    </>
  );
}

function Row({ status, wanted, hasListener }: ListProps & { status: GroupOrViewStatus }): VNode {
  const { stream, topic, binding, revision, listener } = status;
  const lag = lagOf(status);
  const figure = (label: string, text: string, why?: string): VNode => (
    <td class={why ? 'figure muted' : 'figure'} data-label={label} title={why}>
      {text}
    </td>
  );
  return (
    <tr>
      <th scope="row">
        <a href={targetHref(targetOf(status))}>
          <Visible text={nameOf(status)} />
        </a>
        <div class="muted cut">{isView(status) ? `view of ${topic}` : `group on ${stream}/${topic}`}</div>
        <ReadBy groups={readersOf(status)} wanted={wanted} />
      </th>
      <td>
        <Badges status={status} />
      </td>
      <td class={revision ? 'cut mono' : 'muted'} title={filterTextOf(status) ?? (binding && NO_FILTER_READ)}>
        {filterTextOf(status) ?? (binding ? UNAVAILABLE : isView(status) ? 'deleted' : 'no filter')}
      </td>
      {figure('Lag', lagText(lag), lag.missing)}
      {hasListener && figure('Bytes saved', bytesText(listener?.bytes_avoided), listener ? undefined : NOT_SERVED)}
      {figure('Left out', countText(leftOutOf(status)))}
    </tr>
  );
}

function filterTextOf(status: GroupOrViewStatus): string | undefined {
  const followed = status.binding && faultsOf(status);
  return followed === undefined ? status.revision?.filter_text : `faults of ${followed}`;
}
