/** The functions that read what a text or bytes encode, or that encode them. */
import { decodeJson } from '../../codec/json/decode.js';
import { EMBEDDED_JSON_DEPTH_MAX, JSON_BYTE_WORK } from '../../core/limits/expression-limits.js';
import { Fault, MALFORMED } from '../../core/record/verdict.js';
import { unitsOf } from '../term-decimals.js';
import { type CelFunction, type ContainedValue, overload } from './declaration.js';
import { AS_BYTES, PLAIN_TEXT, TEXT_IN_BYTES, written } from './parameters.js';
import { FIELD_TYPES, TYPED_FIELD_TYPES } from './value-types.js';

export const ENCODINGS: readonly CelFunction[] = [
  {
    name: 'json',
    form: 'function',
    description: 'the JSON in a text or in bytes',
    example: { call: 'json(after).status', payload: String.raw`{"after":"{\"status\":\"paid\"}"}`, gives: '"paid"' },
    cost: { work: 256, score: 1000, isHeavy: true },
    overloads: [PLAIN_TEXT, TEXT_IN_BYTES].map((one) =>
      overload([one], FIELD_TYPES, jsonIn, (text) => JSON_BYTE_WORK * Buffer.byteLength(text)),
    ),
  },
  {
    name: 'hex',
    form: 'function',
    description: 'bytes as hex digits in lower case',
    example: { call: 'hex(headers.trace)', headers: { trace: 'Az' }, gives: '"417a"' },
    cost: { work: 0, score: 60, growth: 2 },
    overloads: [overload([AS_BYTES], 'a text', (bytes) => Buffer.from(bytes).toString('hex'))],
  },
  {
    name: 'bigEndian',
    form: 'function',
    description: '1 to 8 bytes as a signed integer',
    example: { call: 'bigEndian(record.key)', key: '\0\0\x01\x02', gives: '258' },
    cost: { work: 0, score: 60, growth: 1 },
    overloads: [
      overload([AS_BYTES], 'an integer', (bytes) =>
        bytes.length >= 1 && bytes.length <= 8 ? unitsOf(bytes) : undefined,
      ),
    ],
  },
  {
    name: 'decoded',
    form: 'function',
    description: 'a key in JSON, Avro or Protobuf',
    example: { call: 'decoded(record.key)', key: '"A1"', gives: '"A1"' },
    completion: 'record.key',
    isMacro: true,
    overloads: [{ takes: [written('record.key')], gives: TYPED_FIELD_TYPES }],
  },
];

/** Bad JSON is a mismatch. Nesting over `EMBEDDED_JSON_DEPTH_MAX` is a `too_deep` fault. */
function jsonIn(text: string): ContainedValue | undefined {
  const bytes = Buffer.from(text);
  const decoded = decodeJson(bytes, { maxPayloadBytes: bytes.length, maxDepth: EMBEDDED_JSON_DEPTH_MAX });
  // SAFETY: JSON has no typed values.
  if (decoded.ok) return decoded.value as ContainedValue;
  if (decoded.reason === MALFORMED) return undefined;
  throw new Fault(decoded.reason);
}
