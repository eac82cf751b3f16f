/** The virtualized table of records. Only the visible rows are in the DOM, and only their values are parsed. */
import './records.css';
import { elementScroll, observeElementOffset, observeElementRect, Virtualizer } from '@tanstack/virtual-core';
import type { RefObject, VNode } from 'preact';
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FilterDefinition, SearchRecord } from '../../client/client.js';
import { sumOf, zoneText } from '../parts/format.js';
import { type TopicLocation, recordText } from '../parts/place.js';
import { useWidthOf } from '../parts/resizer.js';
import { useSession } from '../parts/session.js';
import { extractHighlightRules } from './sought.js';
import { Cells, Head } from './table-cells.js';
import { useTableLayout } from './table-layout.js';
import { type Position, TopicReader } from './topic-reader.js';
import { type Picked, ValueMenu } from './value-menu.js';
import { valueAt } from './values.js';

export interface RecordTableProps {
  readonly place: TopicLocation;
  /**
   * The table highlights what this filter matches, and tests a clicked value's conditions with its codec and schemas.
   */
  readonly filter: FilterDefinition | undefined;
  /** Must be a new array after each change. Unchanged records must stay the same objects, since results are cached. */
  readonly records: readonly SearchRecord[];
  /** Paths in CEL. Without any, the table chooses its columns by the records. */
  readonly columns: readonly string[];
  readonly onColumns: (columns: readonly string[]) => void;
  readonly selected: Position | undefined;
  readonly onSelect: (record: SearchRecord) => void;
  /** Asks to narrow the search by a condition in CEL. */
  readonly onCondition: (condition: string) => void;
  /** Called when the last row comes into view. */
  readonly onEnd?: () => void;
  /** Tells whether the first row is in view. A live search holds its new records back while it isn't. */
  readonly onTop?: (isAtTop: boolean) => void;
}

const [ROW_PX, STACKED_ROW_PX] = [26, 46];

export function RecordTable(props: RecordTableProps): VNode {
  const { place, filter, records, columns, onColumns, selected, onSelect, onCondition, onEnd, onTop } = props;
  const { winnow } = useSession();
  const id = useId();
  const grid = useRef<HTMLDivElement>(null);
  const sought = useMemo(() => extractHighlightRules(filter), [filter]);
  const layout = useTableLayout(records, columns, sought, useWidthOf(grid));
  const rowPx = layout.isStacked ? STACKED_ROW_PX : ROW_PX;
  const rows = useRows(grid, records.length, rowPx);
  const [active, setActive] = useState({ row: 0, column: 0 });
  const [picked, setPicked] = useState<Picked>();
  const columnCount = layout.columns.length;
  const firstLine = layout.isStacked ? layout.widths.slice(0, -1) : layout.widths;
  const topicOf = (one: Position): string => one.topic ?? place.topic;
  const isSelected = (one: Position): boolean =>
    one.offset === selected?.offset && one.partition === selected.partition && topicOf(one) === topicOf(selected);
  const items = rows.getVirtualItems();
  const zones = new Set(items.map(({ index }) => zoneText(records[index]!.timestamp)));
  const isAtTop = (rows.scrollOffset ?? 0) < rowPx;
  const isAtEnd = items.at(-1)?.index === records.length - 1;
  useEffect(() => onTop?.(isAtTop), [isAtTop]);
  useEffect(() => void (isAtEnd && onEnd?.()), [isAtEnd, records.length]);

  const moveTo = (row: number, column = active.column): void => {
    const to = { row: within(row, records.length), column: within(column, columnCount) };
    setActive(to);
    rows.scrollToIndex(to.row);
    const { offsetLeft, offsetWidth } = grid.current!.querySelectorAll<HTMLElement>('[role=columnheader]')[to.column]!;
    const { scrollLeft, clientWidth } = grid.current!;
    grid.current!.scrollLeft = Math.min(offsetLeft, Math.max(scrollLeft, offsetLeft + offsetWidth - clientWidth));
  };
  useEffect(() => {
    const row = selected === undefined ? -1 : records.findIndex(isSelected);
    if (row >= 0) moveTo(row);
    // If the panel closes while it has the focus, the table takes it.
    return () => void (selected && document.activeElement === document.body && grid.current?.focus());
  }, [selected?.topic, selected?.partition, selected?.offset]);

  const pick = (row: number, column: number): void => {
    const record = { ...records[row]!, topic: topicOf(records[row]!) };
    const path = layout.columns[column]?.pathIn?.(record);
    const value = valueAt(record, path);
    const box = document.getElementById(`${id}-${row}`)?.children[column]?.getBoundingClientRect();
    if (path && box && (value.kind === 'json' || value.kind === 'bytes')) setPicked({ record, path, value, box });
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    // A live search drops old rows, so the active one may be gone.
    const [row, column] = [within(active.row, records.length), within(active.column, columnCount)];
    const page = Math.floor(grid.current!.clientHeight / rowPx) - 1;
    const action = {
      ArrowUp: () => moveTo(row - 1),
      ArrowDown: () => moveTo(row + 1),
      ArrowLeft: () => moveTo(row, column - 1),
      ArrowRight: () => moveTo(row, column + 1),
      PageUp: () => moveTo(row - page),
      PageDown: () => moveTo(row + page),
      Home: () => moveTo(0),
      End: () => moveTo(records.length - 1),
      Enter: () => onSelect(records[row]!),
      ' ': () => pick(row, column),
    }[event.key];
    if (action === undefined || event.target !== grid.current || event.altKey || row >= records.length) return;
    event.preventDefault();
    action();
  };
  const onClick = (row: number, { target, currentTarget }: MouseEvent): void => {
    const column = [...(currentTarget as Element).children].findIndex((cell) => cell.contains(target as Element));
    setActive({ row, column: Math.max(column, 0) });
    if ((target as Element).matches('button')) pick(row, column);
    else onSelect(records[row]!);
  };
  return (
    <>
      <div
        ref={grid}
        class={layout.isStacked ? 'record-table stacked' : 'record-table'}
        style={{
          '--columns': firstLine.map((width) => `${width}px`).join(' '),
          '--width': `${sumOf(firstLine)}px`,
          '--row': `${rowPx}px`,
        }}
        role="grid"
        aria-label="Records"
        aria-description="Enter opens a record. Space filters by a cell's value."
        aria-rowcount={records.length + 1}
        aria-activedescendant={items.some(({ index }) => index === active.row) ? `${id}-active` : undefined}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <Head layout={layout} zone={[...zones].join(', ')} chosen={columns} onColumns={onColumns} />
        <div role="rowgroup" style={{ height: `${records.length * rowPx}px` }}>
          {items.map(({ index }) => (
            <div
              key={`${topicOf(records[index]!)} ${recordText(records[index]!)}`}
              id={`${id}-${index}`}
              style={{ top: `${index * rowPx}px` }}
              role="row"
              aria-rowindex={index + 2}
              aria-selected={isSelected(records[index]!)}
              onClick={(event) => onClick(index, event)}
            >
              <Cells
                record={records[index]!}
                topic={topicOf(records[index]!)}
                layout={layout}
                id={id}
                active={index === active.row ? active.column : -1}
              />
            </div>
          ))}
        </div>
      </div>
      {picked && (
        <ValueMenu
          picked={picked}
          reader={new TopicReader(winnow, { ...place, topic: topicOf(picked.record) }, filter)}
          onCondition={onCondition}
          onClose={() => setPicked(undefined)}
        />
      )}
    </>
  );
}

function within(index: number, count: number): number {
  return Math.max(0, Math.min(index, count - 1));
}

function useRows(
  grid: RefObject<HTMLDivElement | null>,
  count: number,
  rowPx: number,
): Virtualizer<HTMLDivElement, Element> {
  const [, redraw] = useState({});
  // The sticky header covers one row's height at the top.
  const sizes = { count, estimateSize: () => rowPx, paddingStart: rowPx, scrollPaddingStart: rowPx };
  const [rows] = useState(
    () =>
      new Virtualizer<HTMLDivElement, Element>({
        ...sizes,
        getScrollElement: () => grid.current,
        overscan: 4,
        observeElementRect,
        observeElementOffset,
        scrollToFn: elementScroll,
        onChange: () => redraw({}),
      }),
  );
  rows.setOptions({ ...rows.options, ...sizes });
  // The library's adapters for frameworks call these too.
  const { _didMount: didMount, _willUpdate: willUpdate } = rows;
  useLayoutEffect(didMount, []);
  useLayoutEffect(willUpdate);
  return rows;
}
