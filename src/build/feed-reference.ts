/** The tables of change feeds and of Debezium's connectors in docs/reference/supported-systems.md. */
import { CHANGE_FEEDS, CONNECTORS, type Evidence, type OldRows } from '../core/record/change-feeds.js';
import { code, codeList, table } from './markdown.js';

const EXTENTS: Readonly<Record<OldRows['extent'], string>> = {
  whole: 'Whole',
  with_setting: 'Whole',
  without_large: 'Lack large columns',
  changed: 'Changed columns',
  optional: 'Only',
};

const EVIDENCE: Readonly<Record<Evidence, string>> = { run: 'Yes', recorded: 'Recordings', read: 'No' };

export function feedTables(): string {
  const feeds = CHANGE_FEEDS.map(({ name, row, oldRow, oldRows, deleteMarks, statements, evidence }) => [
    name,
    codeList([row ?? [], oldRow ?? []].flat()),
    deleteMarks.map(({ path, values }) => code(`${path.join('.')}=${values[0]}`)).join(', '),
    codeList(statements.map((path) => path.join('.'))),
    oldRows ? oldRowsText(oldRows) : '',
    EVIDENCE[evidence],
  ]);
  const connectors = Array.from(CONNECTORS, ([id, { oldRows, evidence }]) => [
    code(id),
    oldRowsText(oldRows),
    EVIDENCE[evidence],
  ]);
  return [
    table(['Feed', 'Row, old row', 'Delete', 'Statement', 'Old rows', 'Run'], feeds),
    table([code('source.connector'), 'Old rows', 'Run'], connectors),
  ].join('\n');
}

function oldRowsText({ extent, setting }: OldRows): string {
  return setting === undefined ? EXTENTS[extent] : `${EXTENTS[extent]} with ${setting}`;
}
