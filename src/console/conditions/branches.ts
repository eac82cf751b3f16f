/**
 * A filter as "any of" its branches, each of which is "all of" its rows.
 *
 * Invariants:
 * - A row keeps its text until that row is edited.
 * - No branch is empty. "All of nothing" would select every record, so removing a branch's last row removes it too.
 */
import { joinFilter, splitFilter, withBracketedBranches, withoutBrackets } from '../cel/parts.js';
import { BLANK, type Condition, readCondition, writeCondition } from './condition.js';
import { kindsFor, type KnownFields } from './field-offers.js';

/** One row of the editor. `condition` is undefined if the text is too complex for the inputs, and is shown as text. */
export interface ConditionRow {
  readonly text: string;
  readonly condition: Condition | undefined;
}

export type Branches = readonly (readonly ConditionRow[])[];

/** Limits for speed: on each keystroke, a row is parsed in about a hundred ways, and a long path in quadratic time. */
export const ROWS_MAX = 50;
const ROW_LENGTH_MAX = 1000;

/** Returns undefined if a bracket or a quote has no partner. With more than `ROWS_MAX` rows, all stay text. */
export function readBranches(text: string, fields: KnownFields): Branches | undefined {
  const split = splitFilter(text);
  if (split === undefined) return undefined;
  if (split.parts.length === 0) return [];
  const branches = (split.joiner === '||' ? split.parts : [text.trim()]).map(rowTextsOf);
  const areFew = branches.flat().length <= ROWS_MAX;
  const readRow = (part: string): ConditionRow => {
    const readings = areFew && part.length <= ROW_LENGTH_MAX ? readCondition(withoutBrackets(part)) : [];
    const fitting = readings.find(({ path, operator, kind }) => kindsFor(fields, path, operator!).includes(kind));
    return { text: part, condition: fitting ?? readings[0] };
  };
  return branches.map((parts) => parts.map(readRow));
}

function rowTextsOf(branch: string): readonly string[] {
  const split = splitFilter(withoutBrackets(branch));
  return split?.joiner === '&&' && split.parts.length > 1 ? split.parts : [branch];
}

/** Without a branch, the text is empty. */
export function writeBranches(branches: Branches): string {
  const parts = branches.map((rows) => joinFilter({ joiner: '&&', parts: rows.map(({ text }) => text) }));
  return withBracketedBranches(joinFilter({ joiner: '||', parts }));
}

/** Adds an unfinished row to the branch with this index. An index after the last creates a new branch. */
export function withNewRow(branches: Branches, branch: number): Branches {
  return branches.toSpliced(branch, 1, [...(branches[branch] ?? []), rowOf(BLANK)]);
}

export function withCondition(branches: Branches, branch: number, row: number, condition: Condition): Branches {
  return branches.with(branch, branches[branch]!.with(row, rowOf(condition)));
}

export function withoutRow(branches: Branches, branch: number, row: number): Branches {
  return branches.with(branch, branches[branch]!.toSpliced(row, 1)).filter((rows) => rows.length > 0);
}

function rowOf(condition: Condition): ConditionRow {
  return { text: writeCondition(condition).text, condition };
}
