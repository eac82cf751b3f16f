/**
 * Reads `test/conformance/hidden-fields.jsonl`, and decodes delivered records with libraries that we didn't write. Most
 * inputs come from fastavro and Google's Protobuf library. The expected values are model-labelled from the contract.
 *
 * An expected value has tags for what JSON lacks: `$number` (exact digits), `$bytes` (hex), `$time`, `$uuid`, `$json`
 * (a text that holds this JSON) and `$stored` (the input, byte for byte).
 */
import { createFileRegistry, fromBinary, toBinary, toJson } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import avro from 'avsc';
import { expect } from 'vitest';
import type { FieldLists } from '../../src/core/options/filter-options.js';
import { corpus } from './jsonl.js';

export interface CaseRecord<Value> {
  readonly key: Value;
  readonly value: Value;
  readonly headers: readonly (readonly [string, Value])[];
}

export type BytesRecord = CaseRecord<Buffer | null>;

interface CaseSchema {
  readonly type: 'AVRO' | 'PROTOBUF' | 'JSON';
  readonly text: string;
  /** Only for Protobuf. */
  readonly message?: string;
  readonly descriptor_set?: string;
}

export interface HiddenCase {
  readonly name: string;
  readonly about: string;
  /** By id, which is below 256. */
  readonly schemas: Readonly<Record<string, CaseSchema>>;
  readonly options: FieldLists & { secret?: string; where?: string; codec?: 'cbor'; faults?: boolean };
  /** In base64. */
  readonly input: CaseRecord<string | null>;
  readonly expect: CaseRecord<unknown> | 'never delivered' | 'refused';
  /** The fault's reason, or a part of the refusal. */
  readonly reason?: string;
  /** Texts of the input that must not be delivered. */
  readonly secrets: readonly string[];
}

const PREFIX_BYTES = 5;

export const HIDDEN_CASES = corpus<HiddenCase>('hidden-fields', parseExactly);

/** Tags each number that a double may not hold. */
function parseExactly(json: string): unknown {
  const tokens = /"(?:[^"\\]|\\.)*"|(-?\d+\.\d+|-?\d{16,}|NaN)/g;
  return JSON.parse(json.replaceAll(tokens, (token, number) => (number ? `{"$number":"${number}"}` : token)));
}

export function mapRecord<From, To>(
  { key, value, headers }: CaseRecord<From>,
  change: (from: From) => To,
): CaseRecord<To> {
  return { key: change(key), value: change(value), headers: headers.map(([name, one]) => [name, change(one)]) };
}

export function hasPrefix(bytes: Buffer | null): boolean {
  return bytes !== null && bytes[0] === 0 && bytes.length >= PREFIX_BYTES;
}

export function expectDelivered(
  found: BytesRecord,
  wanted: CaseRecord<unknown>,
  stored: BytesRecord,
  schemas: HiddenCase['schemas'],
): void {
  const headers = wanted.headers.map(([name, one]) => [
    name,
    typeof one === 'string' ? Buffer.from(one) : untagged(one),
  ]);
  expect(found.headers).toEqual(headers);
  for (const part of ['key', 'value'] as const) {
    const bytes = found[part];
    if (wanted[part] === null || bytes === null) expect(bytes).toBe(wanted[part]);
    else if (Object.hasOwn(wanted[part]!, '$stored')) expect(bytes).toEqual(stored[part]);
    else {
      const prefix = stored[part]!.subarray(0, hasPrefix(stored[part]) ? PREFIX_BYTES : 0);
      expect(bytes.subarray(0, prefix.length)).toEqual(prefix);
      const schema = schemas[String((new Map(found.headers).get(`__${part}_schema_id`) ?? prefix).at(-1))];
      const isExact = schema === undefined || schema.type === 'JSON';
      expect(decoded(bytes.subarray(prefix.length), schema)).toEqual(isExact ? wanted[part] : untagged(wanted[part]));
    }
  }
}

function decoded(bytes: Buffer, schema: CaseSchema | undefined): unknown {
  if (schema?.type === 'AVRO')
    return avro.Type.forSchema(JSON.parse(schema.text), { logicalTypes: { decimal: Unscaled } }).fromBuffer(bytes);
  if (schema?.type === 'PROTOBUF') {
    const files = fromBinary(FileDescriptorSetSchema, Buffer.from(schema.descriptor_set!, 'base64'));
    const type = createFileRegistry(files).getMessage(schema.message!)!;
    // The message's indexes come first: their count as a zigzag number, and then a byte for each.
    const message = fromBinary(type, bytes.subarray(1 + bytes[0]! / 2));
    // Writing throws if a required field is missing.
    toBinary(type, message);
    return toJson(type, message, { useProtoFieldName: true });
  }
  const text = bytes.toString();
  if (!/^\s*[[{"]/.test(text)) return text;
  return mapValues(parseExactly(text), (one) =>
    typeof one === 'string' && one.startsWith('{') ? { $json: parseExactly(one) } : one,
  );
}

/** Reads a decimal without its scale. All expected decimals and times are zero, so their units don't matter. */
class Unscaled extends avro.types.LogicalType {
  protected override _fromValue(bytes: Buffer): number {
    return bytes.readIntBE(0, bytes.length);
  }
}

/** Returns what the libraries make of a tagged value. */
function untagged(value: unknown): unknown {
  return mapValues(value, (one) => {
    const { $bytes, $number, $time, $uuid } = (one ?? {}) as Partial<Record<string, string>>;
    if ($bytes !== undefined) return Buffer.from($bytes, 'hex');
    if ($number !== undefined) return Number($number);
    return $time === undefined ? ($uuid ?? one) : Date.parse($time);
  });
}

function mapValues(value: unknown, change: (one: unknown) => unknown): unknown {
  return JSON.parse(JSON.stringify(value), (_, one) => change(one));
}
