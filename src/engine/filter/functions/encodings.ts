/** The CEL functions that decode or encode strings and bytes: JSON, hex, base64, integers and record keys. */
import { decodeJson } from '../../codec/json/decode.js';
import {
  EMBEDDED_JSON_DEPTH_MAX,
  JSON_BYTE_WORK,
  REFERENCE_CALL_SURCHARGE,
  REFERENCE_CALL_WORK,
} from '../../../core/limits/expression-limits.js';
import { binaryIdEnd } from '../../../core/record/key-window.js';
import { Fault, MALFORMED } from '../../../core/record/verdict.js';
import { unitsOf } from '../term-decimals.js';
import type { Call } from './call.js';
import { type Callee, type CelFunction, type ContainedValue, type Overload, overload } from './declaration.js';
import { AS_BYTES, BYTES, INTEGER, PLAIN_TEXT, TEXT_IN_BYTES, textFor, macroParameter } from './parameters.js';
import { FIELD_TYPES, TYPED_FIELD_TYPES } from './value-types.js';

const BASE64_TEXT = textFor(fromBase64, 'It takes letters, digits, + and /, and may end in =');

/** A surrogate pair, an unpaired surrogate (the group), or the start of any other escape. */
const JSON_ESCAPE = /\\u[dD][89abAB]\w\w\\u[dD][c-fC-F]\w\w|(\\u[dD][89a-fA-F][\da-fA-F]{2})|\\./g;

/** Overrides for a `json()` call under the codec `auto`: skips a BOM, and reads unpaired surrogates as U+FFFD. */
export const LENIENT_JSON: Pick<Call, 'overloads' | 'isLenientJson'> = {
  overloads: jsonOverloads((text) =>
    jsonIn(text.replace(/^\uFEFF/, '').replaceAll(JSON_ESCAPE, (escape, unpaired) => (unpaired ? '\uFFFD' : escape))),
  ),
  isLenientJson: true,
};

/** The index in `bytes(payload)[4]`. No filter calls it by name. */
export const BYTE_AT: Callee = {
  name: 'byte at',
  cost: { work: 0, score: 60, growth: 1 },
  overloads: [
    overload([BYTES, INTEGER], 'an integer', (bytes, at) =>
      at >= 0n && at < bytes.length ? BigInt(bytes[Number(at)]!) : undefined,
    ),
  ],
};

export const ENCODINGS: readonly CelFunction[] = [
  {
    name: 'json',
    form: 'function',
    description: 'the JSON in a string or in bytes',
    example: { call: 'json(after).status', payload: String.raw`{"after":"{\"status\":\"paid\"}"}`, gives: '"paid"' },
    cost: { work: 256, score: 1000, isHeavy: true },
    overloads: jsonOverloads(jsonIn),
  },
  {
    name: 'hex',
    form: 'function',
    description: 'bytes as hex digits in lower case',
    example: { call: 'hex(headers.trace)', headers: { trace: 'Az' }, gives: '"417a"' },
    cost: { work: 0, score: 60, growth: 2 },
    overloads: [overload([AS_BYTES], 'a string', (bytes) => Buffer.from(bytes).toString('hex'))],
  },
  {
    name: 'base64.encode',
    form: 'function',
    description: 'bytes as base64',
    example: { call: 'base64.encode(bytes(user))', payload: '{"user":"u-1"}', gives: '"dS0x"' },
    cost: { work: REFERENCE_CALL_WORK, surcharge: REFERENCE_CALL_SURCHARGE, score: 250, growth: 2, printedBytes: 4 },
    overloads: [overload([AS_BYTES], 'a string', (bytes) => Buffer.from(bytes).toString('base64'))],
  },
  {
    name: 'base64.decode',
    form: 'function',
    description: 'the bytes in base64, with or without padding',
    example: { call: 'string(base64.decode(data))', payload: '{"data":"dS0x"}', gives: '"u-1"' },
    cost: { work: REFERENCE_CALL_WORK, surcharge: REFERENCE_CALL_SURCHARGE, score: 250, growth: 1 },
    overloads: [overload([BASE64_TEXT], 'bytes', fromBase64)],
  },
  {
    name: 'bigEndian',
    form: 'function',
    description: '1 to 8 bytes as a signed integer',
    example: { call: 'bigEndian(record.key)', key: '\0\0\x01\x02', gives: '258' },
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [
      overload([AS_BYTES], 'an integer', (bytes) => {
        const end = binaryIdEnd(bytes, 0, bytes.length);
        return end >= 1 && end <= 8 ? unitsOf(bytes.subarray(0, end)) : undefined;
      }),
    ],
  },
  {
    name: 'decoded',
    form: 'function',
    description: 'a key in JSON, Avro or Protobuf',
    example: { call: 'decoded(record.key)', key: '"A1"', gives: '"A1"' },
    completion: 'record.key',
    isMacro: true,
    overloads: [{ takes: [macroParameter('record.key')], gives: TYPED_FIELD_TYPES }],
  },
];

/** Node's decoder silently skips invalid characters, so the text is checked first. MIME encoders write line breaks. */
function fromBase64(lines: string): Uint8Array | undefined {
  const text = lines.replaceAll(/[\r\n]+/g, '');
  const padding = text.endsWith('==') ? 2 : text.endsWith('=') ? 1 : 0;
  const hasWholeGroups = padding === 0 ? text.length % 4 !== 1 : text.length % 4 === 0;
  const hasOnlyDigits = !/[^A-Za-z\d+/]/.test(text.slice(0, text.length - padding));
  return hasWholeGroups && hasOnlyDigits ? Buffer.from(text, 'base64') : undefined;
}

function jsonOverloads(read: typeof jsonIn): Overload[] {
  return [PLAIN_TEXT, TEXT_IN_BYTES].map((one) =>
    overload([one], FIELD_TYPES, read, (text) => JSON_BYTE_WORK * Buffer.byteLength(text)),
  );
}

/** Bad JSON is a mismatch. Nesting over `EMBEDDED_JSON_DEPTH_MAX` is a `too_deep` fault. */
function jsonIn(text: string): ContainedValue | undefined {
  const bytes = Buffer.from(text);
  const decoded = decodeJson(bytes, { maxPayloadBytes: bytes.length, maxDepth: EMBEDDED_JSON_DEPTH_MAX });
  // SAFETY: JSON has no typed values.
  if (decoded.ok) return decoded.value as ContainedValue;
  if (decoded.reason === MALFORMED) return undefined;
  throw new Fault(decoded.reason);
}
