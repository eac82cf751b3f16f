/**
 * Makes the conditions that a click on a value offers.
 *
 * Printed JSON doesn't tell a time from a text, or a decimal from a double. So a value has several candidates, and only
 * one that the service confirms on the record itself is offered.
 */
import { cel, celField, type ExpressionValue, type SearchRecord, type TopValue } from '../../client/client.js';
import { DOUBLE_DIGITS, fits64Bits } from '../cel/literals.js';
import { otherThan, presenceOf, ZERO_VALUE } from '../cel/paths.js';
import { escaped } from './hidden.js';
import { childrenOf, type Json, jsonTokensOf, typeOf } from '../../core/json/json-levels.js';
import type { TopicReader } from './topic-reader.js';
import type { BytesValue, ValuePath } from './values.js';

/** `isNot` also selects the records that lack the field, which `!=` alone would leave out. */
interface Conditions {
  readonly is: string;
  readonly isNot: string;
}

/** The filter goes into the URL, and several conditions must fit its 16 KiB. */
const VALUE_LENGTH_MAX = 1024;

/** Returns the conditions for a value of a record, or else why there are none. */
export async function conditionsFor(
  reader: TopicReader,
  record: SearchRecord,
  path: ValuePath,
  value: Json | BytesValue,
): Promise<Conditions | string> {
  const { length } = value.kind === 'json' ? value.text : value.bytes;
  if (value.isCut || length > VALUE_LENGTH_MAX) return 'This value is too long for a condition.';
  const hasSchema = record.schema !== undefined || path.owner.includes('record.key');
  const field = String(celField(path.steps, path.owner));
  try {
    for (const candidate of candidatesOf(field, value, hasSchema)) {
      const is = escaped(candidate.filter);
      const { found, fault } = await reader.read(record, is);
      if (fault !== undefined) return `A filter can't evaluate this record (${fault}).`;
      if (found === undefined) continue;
      const isNot = escaped(otherThan(field, candidate));
      if (!hasSchema || path.owner === 'headers') return { is, isNot };
      // A plain proto3 field that has its zero value counts as unset.
      if ((await reader.read(record, isNot)).found) return { is, isNot: escaped(otherThan(field, candidate, true)) };
      // An unset Protobuf field has a zero value too, although its record doesn't show it.
      const isSet = ZERO_VALUE.test(candidate.value) && presenceOf(escaped(field));
      return { is: isSet ? `${isSet} && ${is}` : is, isNot };
    }
  } catch (thrown) {
    // CEL has no way to write a name with a lone surrogate, or a very long path.
    if ((thrown as { code?: string }).code !== 'invalid_request') throw thrown;
  }
  return 'No condition selects the record by this value.';
}

type Candidate = Omit<TopValue, 'records'>;

export function candidatesOf(field: string, value: Json | BytesValue, hasSchema: boolean): Candidate[] {
  const equals = (text: string, left = field): Candidate => ({ value: text, filter: `${left} == ${text}` });
  const isWritten = (text: string): Candidate => equals(literal(text), `string(${field})`);
  if (value.kind === 'bytes') return [equals(literal(value.bytes))];
  const { text } = value;
  const type = typeOf(value);
  if (type === 'keyword') return [equals(text)];
  if (type === 'string') {
    // A filter reads an unpaired surrogate as U+FFFD.
    const string = (JSON.parse(text) as string).replaceAll(/\p{Surrogate}/gu, '\uFFFD');
    const meanings = [equals(literal(string))];
    if (/^\d{4}-\d\d-\d\dT/.test(string)) meanings.push(equals(`timestamp(${text})`));
    if (/^-?[\d.]+s$/.test(string)) meanings.push(equals(`duration(${text})`));
    if (/^-?Infinity$/.test(string)) meanings.push(equals(`double(${text})`));
    if (string === 'NaN') meanings.push({ value: text, filter: `${field} != ${field}` });
    return meanings;
  }
  if (type === 'number') {
    const isWhole = /^-?\d+$/.test(text);
    if (isWhole && fits64Bits(text)) return [equals(literal(BigInt(text)))];
    const double = equals(isWhole ? `${text}.0` : text);
    const digits = text.replace(/e.*|\D/gi, '').replace(/^0+/, '').length;
    if (digits <= DOUBLE_DIGITS) return [double];
    // Neighbours round to the same double. A decimal is exact as text, and `search` sees a JSON number as it is
    // written. The shortest form of a double has at most two digits more than it always holds.
    const written = { ...double, filter: `${double.filter} && search("${text}")` };
    return [...(hasSchema ? [isWritten(text)] : []), isWhole || digits > DOUBLE_DIGITS + 2 ? written : double];
  }
  const items = Array.from(childrenOf(value), ([, item]) => (/^\d{1,3}$/.test(item.text) ? Number(item.text) : 256));
  const compact = jsonTokensOf(text).filter((token) => token.trim() !== '');
  const asJson = isWritten(compact.join(''));
  if (type !== 'list' || items.some((item) => item > 255)) return [asJson];
  // Bytes print as a list too, but `string` gives their text.
  const asBytes = equals(literal(Uint8Array.from(items)));
  return hasSchema && items.length > 0 ? [asBytes, asJson] : [asJson, asBytes];
}

function literal(value: ExpressionValue): string {
  return cel`${value}`.filter;
}
