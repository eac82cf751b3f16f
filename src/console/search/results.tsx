/** The table of a search's rows. It loads more at its end, and holds a live search still while the user reads. */
import type { VNode } from 'preact';
import { useEffect, useMemo, useState } from 'preact/hooks';
import type { SearchRecord } from '../../client/client.js';
import { counted } from '../parts/format.js';
import { RecordTable, type RecordTableProps } from '../records/record-table.js';
import type { SearchRun } from './run.js';

interface ResultsProps extends Omit<RecordTableProps, 'records' | 'onSelect'> {
  readonly run: SearchRun;
  readonly onSelect: (record: SearchRecord | undefined) => void;
}

/** A live table freezes for this long after the pointer moves, so that a row doesn't shift away under a click. */
const POINTER_FREEZE_MS = 2000;

export function Results({ run, ...table }: ResultsProps): VNode | null {
  const [isAtTop, setAtTop] = useState(true);
  const [pointerMove, setPointerMove] = useState<object>();
  const [jumps, setJumps] = useState(0);
  // A new table starts at its top.
  const key = useMemo(() => ({}), [run, jumps]);
  const isHeld = !isAtTop || pointerMove !== undefined || table.selected !== undefined;
  useEffect(() => run.hold(isHeld && run.rows.length > 0), [run, isHeld, run.rows.length > 0]);
  useEffect(() => {
    const timer = setTimeout(() => setPointerMove(undefined), POINTER_FREEZE_MS);
    return () => clearTimeout(timer);
  }, [pointerMove]);
  const showNew = (): void => {
    setPointerMove(undefined);
    setJumps(jumps + 1);
    table.onSelect(undefined);
  };
  if (run.rows.length === 0) return null;
  return (
    <div
      class="search-table"
      onPointerMove={run.live && (() => setPointerMove({}))}
      onPointerLeave={() => setPointerMove(undefined)}
    >
      <RecordTable key={key} {...table} records={run.rows} onEnd={() => run.more()} onTop={setAtTop} />
      {run.waiting > 0 && (
        <button class="primary search-new" onClick={showNew}>
          Show {counted(run.waiting, 'new record')}
        </button>
      )}
    </div>
  );
}
