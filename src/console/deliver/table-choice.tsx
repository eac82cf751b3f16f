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
  'as_table_missing',
  'stale_rows',
  'topic_compacted',
  'before_shows_rejected',
  'after_shows_rejected',
]);

interface TableChoiceProps {
  readonly findings: FindingsState;
  /** True if the filter is a saved or earlier one. The choice is then offered only if the service asks for it. */
  readonly isFixed?: boolean | undefined;
  readonly chosen: TableChoiceName | undefined;
  readonly onChoose: (form: TableChoiceName) => void;
}

export function TableChoice({ findings, isFixed, chosen, onChoose }: TableChoiceProps): VNode | null {
  // Once shown, the dropdown stays, so that it doesn't flicker while the checks run again.
  const isOffered = useRef(false);
  isOffered.current ||=
    (!isFixed && chosen !== undefined) ||
    findings.value?.findings.some(({ level, reason }) => OF_FEEDS.has(reason) && (!isFixed || level === 'mistake')) ===
      true;
  if (!isOffered.current) return null;
  return (
    <label class="row">
      {LEAVING_ROW}
      <select value={chosen ?? ''} onChange={(event) => onChoose(event.currentTarget.value as TableChoiceName)}>
        {chosen === undefined && <option value="">Choose…</option>}
        {Object.entries(LEAVING_ROW_EFFECTS).map(([form, fate]) => (
          <option value={form}>{fate}</option>
        ))}
      </select>
    </label>
  );
}
