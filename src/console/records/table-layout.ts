/**
 * Computes the record table's columns and widths. It returns the same object as long as new records don't alter them.
 */
import { useMemo } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { useStoredWidths } from '../parts/resizer.js';
import {
  chosenColumns,
  type Column,
  positionColumns,
  SAMPLE_RECORDS,
  sizeOf,
  stackedWidthsOf,
  type TableSize,
  defaultColumns,
  widthsOf,
} from './columns.js';
import type { HighlightRule } from './sought.js';

export interface TableLayout {
  readonly columns: readonly Column[];
  /** In pixels. */
  readonly widths: readonly number[];
  readonly size: TableSize;
  /** True if a row has two lines, the second for its last column. */
  readonly isStacked: boolean;
  readonly sought: readonly HighlightRule[];
  readonly setWidth: (name: string, width: number | undefined) => void;
}

/** How many columns share the first line of a two-line row. More would be unreadable on a phone. */
const FIRST_LINE_COLUMNS = 3;

export function useTableLayout(
  records: readonly SearchRecord[],
  chosen: readonly string[],
  sought: readonly HighlightRule[],
  widthPx: number,
): TableLayout {
  const [set, setWidth] = useStoredWidths('winnow.column-widths');
  const size = sizeOf(widthPx);
  const positions = useMemo(() => positionColumns(records, size), [records, size]);
  const hasKey = useMemo(
    () => records.some((one) => (one.key ?? one.key_text ?? one.key_json ?? one.cut?.['key']) !== undefined),
    [records],
  );
  // The sample is frozen once it is full, so that the columns of a live search don't shift.
  const sample = useMemo(() => records.slice(0, SAMPLE_RECORDS), [Math.min(records.length, SAMPLE_RECORDS)]);
  const values = useMemo(
    () => (chosen.length > 0 ? chosenColumns(chosen, sample) : defaultColumns(sample, hasKey, sought)),
    [chosen.join('\n'), sample, hasKey, sought],
  );
  return useMemo(() => {
    const all = [...positions, ...values];
    const main = all.findIndex(({ kind }) => kind === 'main');
    const isStacked = size === 'tiny' && main >= 0;
    const columns = isStacked ? [...all.slice(0, Math.min(main, FIRST_LINE_COLUMNS)), all[main]!] : all;
    const widths = isStacked ? stackedWidthsOf(columns, widthPx) : widthsOf(columns, widthPx, set);
    return { columns, widths, size, isStacked, sought, setWidth };
  }, [JSON.stringify(positions), values, widthPx, set]);
}
