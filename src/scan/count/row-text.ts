/** A row as one text, under which it is counted. */
import { stringOf } from '../../core/json/text-at.js';

/** A value as JSON text for each field. Undefined if the record doesn't have it. */
export type Row = readonly (string | undefined)[];

/** Parts a row's values in its text. No JSON text has it, and none is empty, as a missing value is there. */
const BETWEEN = '\0';

/** Returns a text that equal rows share, even if their strings were written with different escapes. */
export function rowText(row: Row): string {
  return row
    .map((json = '') => (json[0] === '"' && json.includes('\\') ? JSON.stringify(stringOf(json)) : json))
    .join(BETWEEN);
}

export function rowOfText(text: string): Row {
  return text.split(BETWEEN).map((json) => json || undefined);
}

/** Returns a copy that lets go of the longer text that a row's text was cut from. */
export function keptText(text: string): string {
  return Buffer.from(text).toString();
}
