/** The table of views and groups. The rows keep their order while the pointer or the focus is on them. */
import type { VNode } from 'preact';
import { useState } from 'preact/hooks';
import { targetHref } from '../deliver/target.js';
import { counted, countText, UNAVAILABLE } from '../parts/format.js';
import { Visible } from '../records/value-text.js';
import { Badges } from './figures.js';
import { type FigureColumn, filterTextOf, type ListRow, sharedFilterText, stateCounts } from './list-rows.js';
import { type GroupOrViewStatus, inHeldOrder, isPrivateView, isTable, isView, whyNoMatchLag } from './standing.js';
import { NO_FILTER_READ, targetOf } from './watched.js';

/** Rows shown at first, and added by "Show more". Few enough to draw at each refresh. */
const ROWS_STEP = 100;
/** How many of a view's consumer groups a row names. The view's own screen lists them all. */
const READERS_NAMED = 2;

interface RowProps {
  /** The text in the list's search box, in lower case. */
  readonly wanted: string;
  readonly columns: readonly FigureColumn[];
  readonly tenantsHref: (definition: string) => string;
}

interface TableProps extends RowProps {
  readonly title: string;
  readonly rows: readonly ListRow[];
  readonly sort: string;
  readonly onSort: (id: string) => void;
}

export function ListTable({ title, rows, sort, onSort, ...ofRow }: TableProps): VNode {
  const [rowsMax, setRowsMax] = useState(ROWS_STEP);
  const [held, setHeld] = useState<{ sort: string; keys: readonly string[] }>();
  const shown = (held?.sort === sort ? inHeldOrder(rows, held.keys) : rows).slice(0, rowsMax);
  const hold = (): void => setHeld({ sort, keys: shown.map(({ key }) => key) });
  const letGo = (): void => setHeld(undefined);
  const heading = (id: string, text: string, kind?: string): VNode => (
    <th class={kind} aria-sort={id !== sort ? undefined : id === 'name' ? 'ascending' : 'descending'}>
      <button class="quiet" onClick={() => onSort(id)}>
        {text}
      </button>
    </th>
  );
  return (
    <>
      <table class="readers cards" aria-label={title}>
        <thead>
          <tr>
            {heading('name', 'Name')}
            {heading('state', 'State', 'narrow')}
            <th class="filter-text">Filter</th>
            {ofRow.columns.map((column) => heading(column.id, column.heading, 'figure'))}
          </tr>
        </thead>
        <tbody
          onPointerEnter={hold}
          onFocusIn={hold}
          onPointerLeave={({ currentTarget }) => currentTarget.matches(':focus-within') || letGo()}
          onFocusOut={({ currentTarget }) => currentTarget.matches(':hover') || letGo()}
        >
          {shown.map((row) => (
            <Row key={row.key} row={row} {...ofRow} />
          ))}
        </tbody>
      </table>
      {shown.length < rows.length && (
        <div class="row">
          <p class="muted grow">
            The first {countText(shown.length)} of {counted(rows.length, 'row')}.
          </p>
          <button onClick={() => setRowsMax(rowsMax + ROWS_STEP)}>Show more</button>
        </div>
      )}
    </>
  );
}

function Row({ row: { name, members }, wanted, columns, tenantsHref }: RowProps & { row: ListRow }): VNode {
  const status = members[0]!;
  const { stream, topic, binding } = status;
  const isFolded = members.length > 1;
  const filter = isFolded ? sharedFilterText(members) : filterTextOf(status);
  const kind = isFolded ? counted(members.length, 'tenant') : 'view';
  return (
    <tr>
      <th scope="row">
        <a href={isFolded ? tenantsHref(name) : targetHref(targetOf(status))}>
          <Visible text={name} />
        </a>
        <div class="muted cut">{isView(status) ? `${kind} of ${topic}` : `group on ${stream}/${topic}`}</div>
        {!isFolded && <ReadBy groups={readersOf(status)} wanted={wanted} />}
      </th>
      <td>{isFolded ? <CountedBadges members={members} /> : <Badges status={status} />}</td>
      <td class={`filter-text cut ${filter ? 'mono' : 'muted'}`} title={filter ?? (binding && NO_FILTER_READ)}>
        {filter ?? (binding ? UNAVAILABLE : isView(status) ? 'deleted' : 'no filter')}
      </td>
      {columns.map(({ heading, cellOf }) => {
        const { count, text, missing, isBound } = cellOf(members);
        return (
          <td
            class={count ? 'figure' : 'figure muted'}
            data-label={heading}
            title={isBound ? whyNoMatchLag(members.filter(isView).flatMap(({ groups }) => groups)) : missing}
          >
            {text}
          </td>
        );
      })}
    </tr>
  );
}

function CountedBadges({ members }: Pick<ListRow, 'members'>): VNode {
  return (
    <span class="row">
      {stateCounts(members).map(({ label, tone, count }) => (
        <span class={`badge ${tone}`}>
          {label}: {countText(count)}
        </span>
      ))}
      {members.every(isPrivateView) && <span class="badge">private</span>}
      {members.every(isTable) && <span class="badge">table</span>}
    </span>
  );
}

export function readersOf(status: GroupOrViewStatus): string[] {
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
