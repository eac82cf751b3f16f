/** Encodes the values of a record's counted fields as one string that serves as the key for counting. */
import { stringOf } from '../../../core/json/text-at.js';

/** A value as JSON text for each field. Undefined if the record doesn't have it. */
export type Row = readonly (string | undefined)[];

/** Separates a row's values. JSON never contains it and is never empty, so an empty part means a missing value. */
const BETWEEN = '\0';

/** Returns a text that equal rows share, even if their strings were written with different escapes. */
export function rowText(row: Row): string {
  return row.length === 1 ? valueText(row[0]) : row.map(valueText).join(BETWEEN);
}

function valueText(json: string = ''): string {
  return json[0] === '"' && json.includes('\\') ? JSON.stringify(stringOf(json)) : json;
}

export function rowOfText(text: string): Row {
  return (text.includes(BETWEEN) ? text.split(BETWEEN) : [text]).map((json) => json || undefined);
}

export function hasNoValue(text: string): boolean {
  for (let at = 0; at < text.length; at++) if (text[at] !== BETWEEN) return false;
  return true;
}

/** Returns a row as the member `values` of a frame, written as JSON. With `isText` it is `values_json`. */
export function valuesMember(names: readonly string[], row: Row, isText: boolean): Record<string, string> {
  let members = '';
  for (let at = 0; at < row.length; at++) {
    const json = row[at];
    if (json !== undefined)
      members += `${members && ','}${JSON.stringify(names[at])}:${isText ? JSON.stringify(json) : json}`;
  }
  return isText ? { values_json: `{${members}}` } : { values: `{${members}}` };
}

/** Copies a string before it is stored. In V8, a substring would keep the whole record's text in memory. */
export function copyText(text: string): string {
  return [text.slice(0, 1), text.slice(1)].join('');
}
