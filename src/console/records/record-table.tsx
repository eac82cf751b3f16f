/** The table of records. Only the visible rows are in the page. */
import type { VNode } from 'preact';
import type { FilterDefinition, SearchRecord } from '../../client/client.js';
import type { Place } from '../parts/place.js';

export interface RecordTableProps {
  readonly place?: Place;
  /** The filter that found the records. Conditions are tried with its codec and schemas. */
  readonly filter?: FilterDefinition | undefined;
  /** Another array for each change. A record stays the same object, so what is derived from it can be kept. */
  readonly records: readonly SearchRecord[];
  /** Paths in CEL. Without any, the table shows the key and the payload. */
  readonly columns: readonly string[];
  readonly onColumns: (columns: readonly string[]) => void;
  readonly selected: { readonly partition: number; readonly offset: number } | undefined;
  readonly onSelect: (record: SearchRecord) => void;
  /** Asks to narrow the search by a condition in CEL. */
  readonly onCondition: (condition: string) => void;
  /** Called when the last row comes into view. */
  readonly onEnd?: () => void;
  /** Tells whether the first row is in view. A live search holds its new records back while it isn't. */
  readonly onTop?: (isAtTop: boolean) => void;
}

export function RecordTable({ records }: RecordTableProps): VNode {
  return <p>{records.length}</p>;
}
