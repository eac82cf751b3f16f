/** Offers `as_table` for a view of a change feed (docs/guides/copy-part-of-a-table.md). */
import type { VNode } from 'preact';
import { useRef } from 'preact/hooks';
import type { OptionType } from '../../core/options/filter-options.js';
import type { FindingsState } from './findings.js';

export type TableChoiceName = OptionType<'as_table'>;

export const LEAVING_ROW = 'A row that stops matching';

export const LEAVING_ROW_EFFECTS: Readonly<Record<TableChoiceName, string>> = {
  none: "stays in consumers' tables",
  debezium: 'arrives as a delete event (debezium)',
  upsert: 'arrives as a tombstone (upsert)',
};

/** The findings that show that the source is a change feed (CDC) or a compacted topic. */
const OF_FEEDS: ReadonlySet<string> = new Set([
  'stale_rows',
  'topic_compacted',
  'before_shows_rejected',
  'after_shows_rejected',
]);

interface TableChoiceProps {
  readonly findings: FindingsState;
  readonly chosen: TableChoiceName | undefined;
  readonly onChoose: (form: TableChoiceName) => void;
}

export function TableChoice({ findings, chosen, onChoose }: TableChoiceProps): VNode | null {
  // Once shown, the dropdown stays, so that it doesn't flicker while the checks run again.
  const isOffered = useRef(false);
  isOffered.current ||=
    chosen !== undefined || findings.value?.findings.some(({ reason }) => OF_FEEDS.has(reason)) === true;
  if (!isOffered.current) return null;
  return (
    <label class="row">
      {LEAVING_ROW}
      <select value={chosen ?? 'none'} onChange={(event) => onChoose(event.currentTarget.value as TableChoiceName)}>
        {Object.entries(LEAVING_ROW_EFFECTS).map(([form, fate]) => (
          <option value={form}>{fate}</option>
        ))}
      </select>
    </label>
  );
}
