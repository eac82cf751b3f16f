/** Builds and sorts the rows of the list of views and groups. Per-tenant views of one definition share a row. */
import type { KafkaLoad } from '../../client/client.js';
import { addTo } from '../counts/match-counts.js';
import { bytesText, countText, sumOf, UNAVAILABLE } from '../parts/format.js';
import {
  faultsOf,
  type GroupOrViewStatus,
  highestOf,
  isView,
  keyOf,
  type Lag,
  lagOf,
  lagText,
  leftOutOf,
  nameOf,
  type State,
  statesOf,
} from './standing.js';

const PLACEHOLDER = '{tenant}';

export interface ListRow {
  readonly key: string;
  readonly name: string;
  /** One view or group, or all per-tenant views of one definition. The one in the worst state comes first. */
  readonly members: readonly GroupOrViewStatus[];
}

export interface FigureColumn {
  /** The column's value for the URL parameter `sort`. */
  readonly id: string;
  readonly heading: string;
  readonly cellOf: (members: readonly GroupOrViewStatus[]) => Lag & { readonly text: string };
}

/**
 * Guesses the name template that each per-tenant view was made from, such as `v1-{tenant}`. The catalog doesn't store
 * it, and it can be ambiguous (`v1-1` for the tenant `1`), so the candidate that most views share wins.
 */
export function inferNameTemplates(all: readonly GroupOrViewStatus[]): Map<GroupOrViewStatus, string> {
  const readings = all.filter(isView).flatMap((view) => {
    if (view.tenant === undefined) return [];
    const { name, tenant } = view;
    const patterns = new Set([name.replaceAll(tenant.name, PLACEHOLDER)]);
    for (let at = 0; at < name.length; at += 1) {
      if (name.startsWith(tenant.name, at))
        patterns.add(name.slice(0, at) + PLACEHOLDER + name.slice(at + tenant.name.length));
    }
    return { view, patterns: [...patterns] };
  });
  const votes = new Map<string, number>();
  for (const pattern of readings.flatMap(({ patterns }) => patterns)) addTo(votes, pattern, 1);
  return new Map(
    readings.map(({ view, patterns }) => [view, patterns.toSorted((a, b) => votes.get(b)! - votes.get(a)!)[0]!]),
  );
}

/** Merges views with the same source topic and name template into one row, at the position of the first. */
export function rowsOf(
  all: readonly GroupOrViewStatus[],
  definitions?: ReadonlyMap<GroupOrViewStatus, string>,
): ListRow[] {
  const byKey = Map.groupBy(all, (status) =>
    definitions?.has(status) ? `${status.topic} ${definitions.get(status)}` : keyOf(status),
  );
  return Array.from(byKey, ([key, members]) => {
    const name = members.length > 1 ? definitions!.get(members[0]!)! : nameOf(members[0]!);
    return { key, name, members };
  });
}

export function stateCounts(all: readonly GroupOrViewStatus[]): (State & { count: number })[] {
  const counts = new Map<string, State & { count: number }>();
  for (const state of all.flatMap(statesOf))
    counts.set(state.label, { ...state, count: 1 + (counts.get(state.label)?.count ?? 0) });
  return [...counts.values()];
}

export function filterTextOf(status: GroupOrViewStatus): string | undefined {
  const followed = status.binding && faultsOf(status);
  return followed === undefined ? status.revision?.filter_text : `faults of ${followed}`;
}

/** The filter that tenants share, or how many different ones they have. */
export function sharedFilterText(members: readonly GroupOrViewStatus[]): string | undefined {
  const texts = members.filter(isView).flatMap(({ tenant, revision }) => {
    const ofAny = tenant!.condition.replace(/\S+$/, PLACEHOLDER);
    return revision?.filter_text.replace(tenant!.condition, () => ofAny) ?? [];
  });
  const { size } = new Set(texts);
  return size > 1 ? `${countText(size)} different filters` : texts[0];
}

/** Without `load`, the rates are unavailable. A row of several tenants shows their highest lag, and sums the rest. */
export function columnsOf(hasProxy: boolean, load: KafkaLoad | undefined): FigureColumn[] {
  const loads = new Map(load?.views?.map((row) => [row.view, row]));
  const unlisted = load?.complete && load.omitted === 0 ? 0 : NaN;
  const rate = (member: 'records_matched' | 'bytes_sent' | 'worker_ms') => (status: GroupOrViewStatus) =>
    load && isView(status)
      ? (1000 * (loads.get(status.name)?.[member] ?? unlisted)) / Math.max(load.window_ms, 1)
      : NaN;
  const lagCell: FigureColumn['cellOf'] = (members) => {
    const lag = highestOf(members.map(lagOf));
    return { ...lag, text: lagText(lag) };
  };
  const ofProxy = [
    { id: 'matches', heading: 'Delivered/s', cellOf: summed(rate('records_matched'), rateText) },
    { id: 'sent', heading: 'Sent/s', cellOf: summed(rate('bytes_sent'), (bytes) => bytesText(Math.ceil(bytes))) },
    { id: 'time', heading: 'Worker ms/s', cellOf: summed(rate('worker_ms'), rateText) },
    {
      id: 'saved',
      heading: 'Bytes saved',
      cellOf: summed((one) => one.listener?.bytes_avoided ?? (isView(one) ? 0 : NaN), bytesText),
    },
  ];
  return [
    { id: 'lag', heading: 'Records to scan', cellOf: lagCell },
    ...(hasProxy ? ofProxy : []),
    { id: 'left-out', heading: 'Left out', cellOf: summed(leftOutOf, countText) },
  ];
}

/** `figureOf` gives NaN for a figure that isn't known. */
function summed(
  figureOf: (status: GroupOrViewStatus) => number,
  write: (sum: number) => string,
): FigureColumn['cellOf'] {
  return (members) => {
    const count = sumOf(members.map(figureOf));
    return Number.isNaN(count) ? { count: undefined, text: UNAVAILABLE } : { count, text: write(count) };
  };
}

function rateText(rate: number): string {
  return rate > 0 && rate < 0.1 ? '<0.1' : countText(Number(rate.toFixed(rate < 10 ? 1 : 0)));
}

/** Sorts by `name`, or by a column with the largest first. Any other `id` keeps the order. */
export function sortedBy(id: string, rows: readonly ListRow[], columns: readonly FigureColumn[]): ListRow[] {
  const { compare } = new Intl.Collator('en', { numeric: true });
  if (id === 'name') return rows.toSorted((a, b) => compare(a.name, b.name));
  const column = columns.find((one) => one.id === id);
  const counts = new Map(rows.map((row) => [row, column?.cellOf(row.members).count ?? -1]));
  return rows.toSorted((a, b) => counts.get(b)! - counts.get(a)!);
}
