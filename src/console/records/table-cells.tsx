/** The headings of the table of records, and the cells of one row. */
import type { ComponentChildren, VNode } from 'preact';
import { useMemo } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { SignButton } from '../parts/controls.js';
import { timeText } from '../parts/format.js';
import { Resizer } from '../parts/resizer.js';
import { type Column, charactersFitting, type TableSize } from './columns.js';
import { highlightsIn } from './highlights.js';
import type { TableLayout } from './table-layout.js';
import { ValueText, Visible } from './value-text.js';
import { valueAt } from './values.js';

/** About as many characters as fit the widest possible column. */
const CELL_LENGTH = 280;
const [COLUMN_LEAST_PX, COLUMN_MOST_PX] = [40, 2000];

/** What is shown of `2026-01-31 08:00:00.250`, counted from its end. */
const TIME_PARTS: Record<TableSize, [start: number, end?: number]> = { wide: [0], narrow: [-12], tiny: [-18, -4] };

interface HeadProps {
  readonly layout: TableLayout;
  /** The time zone of the visible rows, for the Time heading. */
  readonly zone: string;
  readonly chosen: readonly string[];
  readonly onColumns: (columns: readonly string[]) => void;
}

export function Head({ layout, zone, chosen, onColumns }: HeadProps): VNode {
  const { columns, widths, size, isStacked, setWidth } = layout;
  const tools = (path: string): VNode => {
    const at = chosen.indexOf(path);
    const others = chosen.toSpliced(at, 1);
    const moveTo = (to: number): void => onColumns(others.toSpliced(to, 0, path));
    return (
      <span class="cell-tools">
        {at > 0 && <SignButton sign="←" label={`Move ${path} left`} onClick={() => moveTo(at - 1)} />}
        {at < others.length && <SignButton sign="→" label={`Move ${path} right`} onClick={() => moveTo(at + 1)} />}
        <SignButton sign="✕" label={`Remove the column ${path}`} onClick={() => onColumns(others)} />
      </span>
    );
  };
  return (
    <div role="row" aria-rowindex={1}>
      {columns.map(({ name, kind }, at) => {
        const title = kind === 'time' ? `${name} ${zone}` : name;
        return (
          <div key={`${kind} ${name}`} role="columnheader" class={kind} aria-label={title} title={title}>
            <Visible text={kind === 'partition' && size !== 'wide' ? 'Part.' : title} />
            {kind === 'chosen' && tools(name)}
            {!isStacked && (
              <Resizer
                label={`Width of ${name}`}
                side="right"
                width={widths[at]!}
                least={COLUMN_LEAST_PX}
                most={COLUMN_MOST_PX}
                onWidth={(width) => setWidth(name, width)}
              />
            )}
          </div>
        );
      })}
    </div>
  );
}

interface CellsProps {
  readonly record: SearchRecord;
  /** A record names its topic only if several are searched. */
  readonly topic: string;
  readonly layout: TableLayout;
  readonly id: string;
  /** The column with the keyboard focus, or -1. */
  readonly active: number;
}

export function Cells({ record, topic, layout, id, active }: CellsProps): VNode {
  const { columns, widths, size, sought } = layout;
  const contentOf = ({ kind, pathIn }: Column, width: number): ComponentChildren => {
    if (kind === 'topic') return <Visible text={topic} />;
    if (kind === 'partition' || kind === 'offset') return record[kind];
    if (kind === 'time')
      return record.time ? timeText(record.timestamp).slice(...TIME_PARTS[size]) : <i class="no-value">no time</i>;
    const path = pathIn!(record);
    const value = valueAt({ ...record, topic }, path);
    const highlights = highlightsIn(value, path, sought);
    return (
      <>
        <ValueText value={value} length={CELL_LENGTH} room={charactersFitting(width)} highlights={highlights} />
        {'isCut' in value && !value.isCut && (
          <button class="cell-tools filter" tabIndex={-1} aria-hidden title="Filter by this value" />
        )}
      </>
    );
  };
  // Preact skips the nodes that it has drawn before, so scrolling costs only the new rows.
  return useMemo(() => {
    const cells = columns.map((column, at) => (
      <div
        role="gridcell"
        id={at === active ? `${id}-active` : undefined}
        class={at === active ? `${column.kind} active` : column.kind}
        title={column.kind === 'topic' ? topic : undefined}
      >
        {contentOf(column, widths[at]!)}
      </div>
    ));
    return <>{cells}</>;
  }, [record, layout, active]);
}
