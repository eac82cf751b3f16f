/** Lays out the table of records for its width. The layout stays the same object while more records change nothing. */
import { useMemo } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { useSetWidths } from '../parts/resizer.js';
import {
  chosenColumns,
  type Column,
  placeColumns,
  SAMPLE_RECORDS,
  sizeOf,
  stackedWidthsOf,
  type TableSize,
  usualColumns,
  widthsOf,
} from './columns.js';
import type { Sought } from './sought.js';

export interface TableLayout {
  readonly columns: readonly Column[];
  /** In pixels. */
  readonly widths: readonly number[];
  readonly size: TableSize;
  /** True if a row has two lines, the second for its last column. */
  readonly isStacked: boolean;
  readonly sought: readonly Sought[];
  readonly setWidth: (name: string, width: number | undefined) => void;
}

/** More would leave none of them readable on a phone. */
const FIRST_LINE_COLUMNS = 3;

export function useTableLayout(
  records: readonly SearchRecord[],
  chosen: readonly string[],
  sought: readonly Sought[],
  widthPx: number,
): TableLayout {
  const [set, setWidth] = useSetWidths('winnow.column-widths');
  const size = sizeOf(widthPx);
  const places = useMemo(() => placeColumns(records, size), [records, size]);
  const hasKey = useMemo(
    () => records.some((one) => (one.key ?? one.key_text ?? one.key_json ?? one.cut?.['key']) !== undefined),
    [records],
  );
  // A full sample is kept, so that the columns of a live search stay still.
  const sample = useMemo(() => records.slice(0, SAMPLE_RECORDS), [Math.min(records.length, SAMPLE_RECORDS)]);
  const values = useMemo(
    () => (chosen.length > 0 ? chosenColumns(chosen, sample) : usualColumns(sample, hasKey, sought)),
    [chosen.join('\n'), sample, hasKey, sought],
  );
  return useMemo(() => {
    const all = [...places, ...values];
    const main = all.findIndex(({ kind }) => kind === 'main');
    const isStacked = size === 'tiny' && main >= 0;
    const columns = isStacked ? [...all.slice(0, Math.min(main, FIRST_LINE_COLUMNS)), all[main]!] : all;
    const widths = isStacked ? stackedWidthsOf(columns, widthPx) : widthsOf(columns, widthPx, set);
    return { columns, widths, size, isStacked, sought, setWidth };
  }, [JSON.stringify(places), values, widthPx, set]);
}
