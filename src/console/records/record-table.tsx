/** The table of records. Only the visible rows are in the page, and only they are read. */
import './records.css';
import { elementScroll, observeElementOffset, observeElementRect, Virtualizer } from '@tanstack/virtual-core';
import type { RefObject, VNode } from 'preact';
import { useEffect, useId, useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import type { FilterDefinition, SearchRecord } from '../../client/client.js';
import { SignButton } from '../parts/controls.js';
import { timeText } from '../parts/format.js';
import { type ShownPlace, recordText } from '../parts/place.js';
import { useSession } from '../parts/session.js';
import { type Position, TopicReader } from './topic-reader.js';
import { type Picked, ValueMenu } from './value-menu.js';
import { ValueText, Visible } from './value-text.js';
import { keyPath, type ValuePath, pathOf, valueAt } from './values.js';

export interface RecordTableProps {
  readonly place: ShownPlace;
  /** The filter that found the records. Conditions are tried with its codec and schemas. */
  readonly filter: FilterDefinition | undefined;
  /** Another array for each change. A record stays the same object, so what is derived from it can be kept. */
  readonly records: readonly SearchRecord[];
  /** Paths in CEL. Without any, the table shows the payload, and the key if a record has one. */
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

/** As in records.css. */
const ROW_PX = 26;
/** About what fits the widest cell of a wide screen. */
const CELL_LENGTH = 240;
const PLACE_COLUMNS = ['Time', 'Partition', 'Offset'];

export function RecordTable(props: RecordTableProps): VNode {
  const { place, filter, records, columns, onColumns, selected, onSelect, onCondition, onEnd, onTop } = props;
  const { winnow } = useSession();
  const id = useId();
  const grid = useRef<HTMLDivElement>(null);
  const rows = useRows(grid, records.length);
  const [active, setActive] = useState({ row: 0, column: 0 });
  const [picked, setPicked] = useState<Picked>();
  // The lines of a file have only an offset.
  const isPlaced = useMemo(() => records.some(({ time, partition }) => time || partition > 0), [records]);
  const hasKey = useMemo(
    () => records.some((one) => (one.key ?? one.key_text ?? one.key_json ?? one.cut?.['key']) !== undefined),
    [records],
  );
  const placeNames = isPlaced ? PLACE_COLUMNS : PLACE_COLUMNS.slice(-1);
  const paths = useMemo(
    () => (columns.length > 0 ? columns.map(fixedPath) : [...(hasKey ? [keyPath] : []), fixedPath('payload')]),
    [columns.join(), hasKey],
  );
  const columnCount = placeNames.length + paths.length;
  const isSelected = (one: Position): boolean =>
    one.offset === selected?.offset && one.partition === selected.partition;
  const items = rows.getVirtualItems();
  const digits = items.reduce((most, { index }) => Math.max(most, String(records[index]!.offset).length), 6);
  const isAtTop = (rows.scrollOffset ?? 0) < ROW_PX;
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
  }, [selected?.partition, selected?.offset]);

  const pick = (row: number, column: number): void => {
    const [record, path] = [records[row]!, paths[column - placeNames.length]?.(records[row]!)];
    const value = valueAt(record, path);
    const box = document.getElementById(`${id}-${row}`)?.children[column]?.getBoundingClientRect();
    if (path && box && (value.kind === 'json' || value.kind === 'bytes')) setPicked({ record, path, value, box });
  };
  const onKeyDown = (event: KeyboardEvent): void => {
    // A live search drops old rows, so the active one may be gone.
    const [row, column] = [within(active.row, records.length), within(active.column, columnCount)];
    const page = Math.floor(grid.current!.clientHeight / ROW_PX) - 1;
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
        class={`record-table ${columns.length > 0 || !hasKey ? 'even' : ''} ${isPlaced ? 'placed' : ''}`}
        style={{ '--columns': String(paths.length), '--digits': String(digits) }}
        role="grid"
        aria-label="Records"
        aria-description="Enter opens a record. Space filters by a cell's value."
        aria-rowcount={records.length + 1}
        aria-activedescendant={items.some(({ index }) => index === active.row) ? `${id}-active` : undefined}
        tabIndex={0}
        onKeyDown={onKeyDown}
      >
        <Head
          names={[...placeNames, ...(columns.length > 0 ? [] : ['Key', 'Payload'].slice(-paths.length))]}
          columns={columns}
          onColumns={onColumns}
        />
        <div role="rowgroup" style={{ height: `${records.length * ROW_PX}px` }}>
          {items.map(({ index }) => (
            <div
              key={recordText(records[index]!)}
              id={`${id}-${index}`}
              style={{ top: `${index * ROW_PX}px` }}
              role="row"
              aria-rowindex={index + 2}
              aria-selected={isSelected(records[index]!)}
              onClick={(event) => onClick(index, event)}
            >
              <Cells
                record={records[index]!}
                paths={paths}
                isPlaced={isPlaced}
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
          reader={new TopicReader(winnow, place, filter)}
          onCondition={onCondition}
          onClose={() => setPicked(undefined)}
        />
      )}
    </>
  );
}

/** The key's path depends on the record. */
type ColumnPath = (record: SearchRecord) => ValuePath | undefined;

function fixedPath(text: string): ColumnPath {
  const path = pathOf(text);
  return () => path;
}

function within(index: number, count: number): number {
  return Math.max(0, Math.min(index, count - 1));
}

function useRows(grid: RefObject<HTMLDivElement | null>, count: number): Virtualizer<HTMLDivElement, Element> {
  const [, redraw] = useState({});
  const [rows] = useState(
    () =>
      new Virtualizer<HTMLDivElement, Element>({
        count,
        getScrollElement: () => grid.current,
        estimateSize: () => ROW_PX,
        // The row of headings lies over the first row's place.
        paddingStart: ROW_PX,
        scrollPaddingStart: ROW_PX,
        overscan: 4,
        observeElementRect,
        observeElementOffset,
        scrollToFn: elementScroll,
        onChange: () => redraw({}),
      }),
  );
  rows.setOptions({ ...rows.options, count });
  // The library's adapters for frameworks call these too.
  const { _didMount: didMount, _willUpdate: willUpdate } = rows;
  useLayoutEffect(didMount, []);
  useLayoutEffect(willUpdate);
  return rows;
}

function Head({
  names,
  columns,
  onColumns,
}: Pick<RecordTableProps, 'columns' | 'onColumns'> & { names: string[] }): VNode {
  const button = (sign: string, label: string, at: number, to?: number): VNode => {
    const others = columns.toSpliced(at, 1);
    const changed = to === undefined ? others : others.toSpliced(to, 0, columns[at]!);
    return <SignButton sign={sign} label={label} onClick={() => onColumns(changed)} />;
  };
  return (
    <div role="row" aria-rowindex={1}>
      {names.map((name) => (
        <div role="columnheader">{name}</div>
      ))}
      {columns.map((path, at) => (
        <div key={path} role="columnheader" aria-label={path} title={path}>
          <Visible text={path} />
          <span class="cell-tools">
            {at > 0 && button('←', `Move ${path} left`, at, at - 1)}
            {at < columns.length - 1 && button('→', `Move ${path} right`, at, at + 1)}
            {button('✕', `Remove the column ${path}`, at)}
          </span>
        </div>
      ))}
    </div>
  );
}

interface CellsProps {
  readonly record: SearchRecord;
  readonly paths: readonly ColumnPath[];
  readonly isPlaced: boolean;
  readonly id: string;
  /** The column that the keys act on, or -1. */
  readonly active: number;
}

function Cells({ record, paths, isPlaced, id, active }: CellsProps): VNode {
  // Preact skips the nodes that it has drawn before, so scrolling costs only the new rows.
  return useMemo(() => {
    const values = paths.map((pathIn) => {
      const value = valueAt(record, pathIn(record));
      const mayFilter = 'isCut' in value && !value.isCut;
      const tool = <button class="cell-tools filter" tabIndex={-1} aria-hidden title="Filter by this value" />;
      return [<ValueText value={value} length={CELL_LENGTH} />, mayFilter && tool];
    });
    const [day, clock] = timeText(record.timestamp).split(' ');
    const time = record.time ? [<span class="day">{day} </span>, clock] : <i class="no-value">no time</i>;
    const cells = [...(isPlaced ? [time, record.partition] : []), record.offset, ...values].map((content, column) => (
      <div
        role="gridcell"
        id={column === active ? `${id}-active` : undefined}
        class={column === active ? 'active' : ''}
      >
        {content}
      </div>
    ));
    return <>{cells}</>;
  }, [record, paths, isPlaced, active]);
}
