/** Looks for a text anywhere in a record, the obvious way (`search` in docs/contract/expressions.md). */
import type { Value } from '../../codec/value.js';
import { TERM_WORK } from '../../core/limits/expression-limits.js';
import { MALFORMED, type Reason, SCHEMA_PENDING, TOO_LARGE } from '../../core/record/verdict.js';
import { mayBeBinaryId } from '../ir.js';
import { convert } from '../term-values.js';
import type { SearchInput } from '../term.js';
import { SoughtText } from '../text/sought-text.js';
import { isAtom, shownAs } from '../typed-values.js';
import type { Datum } from './decode-by-schema.js';
import { shownWork } from './evaluate-term.js';
import type { EvaluatedRecord, Reading } from './evaluate.js';

/** In valid JSON: a string, with the colon that follows a member's name, or a number. */
const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[-\dNI][-+.\w]*/g;

/** Returns whether the record has the text, or why nobody can tell. */
export function searchRecord(input: SearchInput, record: EvaluatedRecord, reading: Reading): boolean | Reason {
  const sought = new SoughtText(input);
  const has = (text: string | Uint8Array): boolean => sought.isIn(Buffer.from(text));
  let workLeft = input.workMax;
  const isInValue = (whole: Value): boolean => {
    const value = shownAs(whole);
    if (value === null || typeof value === 'boolean') return false;
    return isAtom(value) ? has(convert('string', value) as string) : [...value.values()].some(isInValue);
  };
  const isInDatum = ({ decoded, bytes }: Datum, isJson: boolean): boolean => {
    if (decoded.ok && !isJson) {
      workLeft -= TERM_WORK + shownWork(decoded.value, sought.mayBeInNumber);
      return workLeft >= 0 && isInValue(decoded.value);
    }
    return [...Buffer.from(bytes!).toString().matchAll(JSON_TOKEN)].some(
      ([token, text, colon]) => colon === undefined && has(text === undefined ? token : (JSON.parse(text) as string)),
    );
  };

  const { datum } = reading;
  const reason = datum?.decoded.ok === false ? datum.decoded.reason : undefined;
  if (reason === SCHEMA_PENDING || reason === TOO_LARGE) return reason;
  const doubt = reason === MALFORMED && datum!.lacksSchemas !== true ? undefined : reason;
  for (const { value } of reading.headerValues) {
    if (value !== null && typeof value !== 'boolean' && has(value instanceof Uint8Array ? value : String(value)))
      return true;
  }

  if (datum !== null) {
    const { payload } = record;
    const isJson = reading.mayBeJson && datum.writer === undefined;
    if (reason !== undefined || isJson) workLeft -= (reason === undefined ? datum.bytes! : payload!).length;
    const isFound = reason === undefined ? isInDatum(datum, isJson) : has(payload!);
    if (isFound || workLeft < 0) return workLeft < 0 ? TOO_LARGE : true;
  }

  const { key = null } = record;
  const isNamed = reading.keyNamesSchema;
  const keyDatum = isNamed || key?.[0] === '{'.charCodeAt(0) ? reading.keyDatum : null;
  if (keyDatum?.decoded.ok === true) {
    const isFound = isInDatum(keyDatum, keyDatum.writer === undefined);
    return workLeft < 0 ? TOO_LARGE : isFound || (doubt ?? false);
  }
  const fault = isNamed && reading.isKeyFault ? keyDatum!.decoded.reason : undefined;
  if (fault !== SCHEMA_PENDING && key !== null && has(key)) return true;
  return fault === undefined || mayBeBinaryId(fault, key!.length) ? (doubt ?? false) : fault;
}
