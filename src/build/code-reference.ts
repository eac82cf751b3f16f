/** Derives the docs' tables of warning codes and of a view's conditions from their declarations. */
import { type ConditionRow, CONDITIONS } from '../api/view-health.js';
import { CHECK_CODES, type CodeRow, REASON_CODES, type UsualLevel } from '../api/warning-codes.js';
import { code, table } from './markdown.js';

type Headings = Partial<Record<UsualLevel, readonly [string, string]>>;

export function reasonTables(): string {
  return tablesByLevel(REASON_CODES, {
    mistake: ['Mistake', 'Meaning'],
    unchecked: ['Unchecked', "What couldn't be checked"],
    note: ['Note', 'Meaning'],
    warning: ['Without a level', 'Meaning'],
  });
}

export function checkTables(): string {
  return tablesByLevel(CHECK_CODES, {
    mistake: ['Problem', 'Meaning'],
    warning: ['Warning', 'Meaning'],
    note: ['Note', 'Meaning'],
  });
}

/** The state is named only where it isn't the usual one of its severity. */
export function conditionTables(): string {
  const rows = Object.entries<ConditionRow>(CONDITIONS);
  const tableOf = (severity: ConditionRow['severity'], heading: string): string =>
    table(
      [heading, 'Meaning'],
      rows
        .filter(([, row]) => row.severity === severity)
        .map(([name, row]) => [
          code(name) + (row.stops ? '†' : ''),
          row.meaning + (row.state ? ` Counts as ${code(row.state)}.` : ''),
        ]),
    );
  return [tableOf('problem', 'Problem'), tableOf('warning', 'Warning'), tableOf('note', 'Note')].join('\n');
}

function tablesByLevel(codes: Readonly<Record<string, CodeRow>>, headings: Headings): string {
  const rowsOf = (level: string): string[][] =>
    Object.entries(codes)
      .filter(([, row]) => row.level === level)
      .map(([name, { mayBeNote, isRequirement, meaning }]) => [
        code(name) + (mayBeNote ? '†' : '') + (isRequirement ? '‡' : ''),
        meaning,
      ]);
  return Object.entries(headings)
    .map(([level, header]) => table(header, rowsOf(level)))
    .join('\n');
}
