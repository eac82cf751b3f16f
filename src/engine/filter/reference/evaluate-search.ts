/** The reference implementation of `search("text")`, which looks in a whole record (docs/contract/expressions.md). */
import type { RecordDecoders } from '../../codec/schema-decoders.js';
import { Typed, unwrapped, type Value } from '../../codec/value.js';
import { PRINT_WORK, TERM_WORK } from '../../../core/limits/expression-limits.js';
import { isCompressedField, isUnknownBinary } from '../../../core/record/compression.js';
import type { HeaderValue } from '../../../core/record/header-value.js';
import { Fault, MALFORMED, SCHEMA_PENDING, TOO_LARGE } from '../../../core/record/verdict.js';
import { mayBeBinaryId } from '../ir.js';
import { isInCompressed } from '../text/compressed-fields.js';
import { shortestOf } from '../term-floats.js';
import { isNumber } from '../term-values.js';
import { shownWork } from '../term-work.js';
import type { SearchInput } from '../term.js';
import { SoughtText } from '../text/sought-text.js';
import { isContainer, meantOf, shownAs, shownText, textInBytes } from '../typed-values.js';
import type { WorkBudget } from '../work-budget.js';
import type { Datum } from './decode-by-schema.js';

/** What a search needs of `RecordValues`. */
interface Searched {
  readonly datum: Datum | null;
  readonly mayBeJson: boolean;
  readonly headerValues: readonly HeaderValue[];
  readonly keyDatum: Datum | null;
  readonly keyNamesSchema: boolean;
  readonly isKeyFault: boolean;
  readonly unpack: RecordDecoders['unpack'];
  readonly maxPayloadBytes: number;
  readonly budget: WorkBudget;
}

/** In valid JSON: a string, with the colon that follows a member's name, or a number. */
const JSON_TOKEN = /("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?|[-\dNI][-+.\w]*/g;

/**
 * Returns whether the record contains the text. If a field that can't be decompressed might contain it, returns a
 * message about that field. Throws a `Fault` if the result is unknown for another reason.
 */
export function searchRecord(
  input: SearchInput,
  reading: Searched,
  payload: Uint8Array | null,
  key?: Uint8Array | null,
): boolean | string {
  const sought = SoughtText.of(input);
  const compressed: Uint8Array[] = [];
  const has = (text: string | Uint8Array): boolean => sought.isIn(Buffer.from(text));
  const hasInBytes = (bytes: string | Uint8Array): boolean => sought.isInBytes(Buffer.from(bytes));
  let workLeft = input.workMax;
  const spend = (work: number): void => {
    if ((workLeft -= work) < 0) throw new Fault(TOO_LARGE);
  };
  // A search that is charged has paid for the whole payload.
  const refund = (unreadBytes: number): true => {
    reading.budget.workLeft += (input.byteWork ?? 0) * unreadBytes;
    return true;
  };
  const isInHeader = (header: HeaderValue): boolean => {
    const { value } = header;
    const isBytes = typeof value === 'string' || value instanceof Uint8Array;
    spend(isBytes ? TERM_WORK + Buffer.byteLength(value) : PRINT_WORK);
    if (header.kind === 'float' && header.is32Bit && has(String(shortestOf(header.value)))) return true;
    return isBytes ? hasInBytes(value) : isNumber(value) && has(String(value));
  };
  const isInValue = (whole: Value): boolean => {
    const value = shownAs(whole);
    if (value === null || typeof value === 'boolean') return false;
    const typed = unwrapped(whole);
    const meant = meantOf(typed);
    if (meant instanceof Uint8Array && hasInBytes(meant)) return true;
    if (meant instanceof Uint8Array && isCompressedField(meant, 0, meant.length)) compressed.push(meant);
    if (isContainer(value)) return textInBytes(typed) === undefined && [...value.values()].some(isInValue);
    if (typed instanceof Typed && typed.meaning.searchesRawInteger && isInValue(typed.plain)) return true;
    if (typed instanceof Typed && typed.meaning.kind === 'uuid') return sought.isInUuid(Buffer.from(value as string));
    return has(value instanceof Uint8Array ? value : shownText(typed, value));
  };
  const isInUnknownField = (content: Uint8Array): boolean => {
    if (input.isVersion1) return false;
    spend(content.length);
    return sought.isInBytes(content);
  };
  const isInDatum = ({ decoded, writer, bytes }: Datum, stored: Uint8Array, mayBeJson: boolean): boolean => {
    if (decoded.ok && (writer !== undefined || !mayBeJson)) {
      spend(TERM_WORK + shownWork(decoded.value, sought.mayBeInNumber, true));
      return isInValue(decoded.value) || writer?.someUnknownField?.(bytes!, isInUnknownField) === true;
    }
    // The key's bytes were already charged to the work budget, before the key was decoded.
    if (stored !== key) spend((decoded.ok ? bytes! : stored).length);
    if (!decoded.ok) return has(stored);
    const found = [...Buffer.from(bytes!).toString().matchAll(JSON_TOKEN)].find(
      ([token, text, colon]) => colon === undefined && has(text === undefined ? token : (JSON.parse(text) as string)),
    );
    if (found === undefined) return false;
    return stored === key || refund(Buffer.byteLength(found.input.slice(found.index + found[0].length)));
  };

  const { datum } = reading;
  let faultReason = datum?.decoded.ok === false ? datum.decoded.reason : undefined;
  if (faultReason === SCHEMA_PENDING || faultReason === TOO_LARGE) throw new Fault(faultReason);
  if (faultReason === MALFORMED && datum!.lacksSchemas !== true && !isUnknownBinary(payload!, 0, payload!.length))
    faultReason = undefined;
  if (reading.headerValues.some(isInHeader)) return refund(payload?.length ?? 0);
  if (datum && isInDatum(datum, payload!, reading.mayBeJson)) return true;
  if (key) {
    spend(key.length);
    const isNamed = reading.keyNamesSchema;
    const decoded = isNamed || key[0] === '{'.charCodeAt(0) ? reading.keyDatum!.decoded : undefined;
    if (decoded?.ok === false && isNamed && reading.isKeyFault && !mayBeBinaryId(decoded.reason, key, 0, key.length))
      faultReason = decoded.reason;
    const keyBytes = (decoded && reading.keyDatum!.unpacked) ?? key;
    if (
      faultReason !== SCHEMA_PENDING &&
      (decoded?.ok === true ? isInDatum(reading.keyDatum!, key, true) : hasInBytes(keyBytes))
    )
      return true;
  }
  if (faultReason !== undefined) throw new Fault(faultReason);
  return isInCompressed(sought, compressed, reading.unpack, Math.min(input.workMax, reading.maxPayloadBytes));
}
