/** Formats a *row*, the values of some fields as JSON text, as the line that `winnow grep` prints. */
import { stringOf } from '../../../core/json/text-at.js';
import { csvCell } from '../../../core/safe-text.js';
import type { Row } from '../count/row-text.js';

const NEGATIVE_NUMBER = /^-\d+(\.\d+)?(e[+-]?\d+)?$/i;

/** Returns a JSON object. `names` are JSON strings. A missing value is null. */
export function objectLine(names: readonly string[], row: Row): string {
  let line = '{';
  for (let at = 0; at < row.length; at++) line += `${at === 0 ? '' : ','}${names[at]}:${row[at] ?? 'null'}`;
  return `${line}}`;
}

/** Returns a row of RFC 4180, without its line end. Null and missing values are empty. */
export function csvLine(row: Row, isVerbatim: boolean = false): string {
  let line = '';
  for (let at = 0; at < row.length; at++) {
    const json = row[at] ?? 'null';
    const text = json === 'null' ? '' : json[0] === '"' ? stringOf(json) : json;
    line += `${at === 0 ? '' : ','}${csvCell(text, isVerbatim || (text[0] === '-' && NEGATIVE_NUMBER.test(text)))}`;
  }
  // Write a single empty cell as "", because CSV parsers skip an empty line.
  return line || '""';
}
