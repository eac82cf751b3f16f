/**
 * Formats a match for `winnow grep`. In the output `orders.jsonl:7:{"id":1}`, this file makes `{"id":1}`, and the
 * command adds the prefix and the line feed.
 *
 * Workers call these functions (`line-printer.ts`). So does the command, for a match that a worker declines or that a
 * service sends.
 */
import { objectText } from '../../../core/json/object-text.js';
import { stringOf } from '../../../core/json/text-at.js';
import { csvCell, escaped } from '../../../core/safe-text.js';
import { base64Of } from '../../segment/header-reply.js';
import type { Row } from '../count/row-text.js';
import type { DecodedRecord, PartsToDecode, RecordDecoder, Undecoded } from '../describe/record-decoder.js';
import { describe } from '../describe/record-text.js';
import type { LinePrint } from '../plan/spec.js';

const NEGATIVE_NUMBER = /^-\d+(\.\d+)?(e[+-]?\d+)?$/i;

/** Says what `formatRecord` needs. */
export function partsToPrint(
  { form }: LinePrint,
  found: Undecoded,
  decoder: Pick<RecordDecoder, 'isPlain'>,
): PartsToDecode {
  return { payload: form === 'json' || (form === 'payload' && !decoder.isPlain(found)), key: form === 'json' };
}

/** Formats a whole record. A payload that is readable as it is, or that doesn't decode, is printed as it is stored. */
export function formatRecord(
  { form, hasRaw }: LinePrint,
  found: Undecoded,
  { readable, key }: DecodedRecord,
): string | Uint8Array {
  if (form !== 'json') return (readable.isPlain ? undefined : readable.json) ?? found.payload ?? 'null';
  const { members, written } = describe(found, readable, key);
  if (hasRaw === true) {
    members['key'] = 'record' in found && found.record.key ? base64Of(found.record.key) : null;
    written['payload_base64'] = JSON.stringify(found.payload && base64Of(found.payload));
  }
  const text = objectText(members, written);
  // The first member is the line number or the offset.
  return escaped(text.slice(text.indexOf(',')));
}

/** Formats the values of `--select`. In an object, a missing value is null. RFC 4180 ends a row with CR LF. */
export function formatRow({ form, names, isVerbatim }: LinePrint, row: Row): string {
  if (form === 'csv') return `${csvLine(row, isVerbatim)}\r`;
  return `{${row.map((json, at) => `${names[at]}:${json ?? 'null'}`).join()}}`;
}

/** Returns a row of RFC 4180, without its line end. A single empty cell is "", because parsers skip an empty line. */
export function csvLine(row: Row, isVerbatim: boolean = false): string {
  return row.map((json) => csvValue(json, isVerbatim)).join() || '""';
}

/** Null and missing values are empty. */
export function csvValue(json: string | undefined, isVerbatim: boolean): string {
  const text = json === undefined || json === 'null' ? '' : json[0] === '"' ? stringOf(json) : json;
  return csvCell(text, isVerbatim || (text[0] === '-' && NEGATIVE_NUMBER.test(text)));
}
