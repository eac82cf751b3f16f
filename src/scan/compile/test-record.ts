/**
 * Reads the record of `POST /v1/filters/test` from its JSON text, keeping 64-bit numbers exact.
 *
 * The record has `payload` or `payload_text`, and `headers` or `header_block`; all are optional. A null payload is a
 * tombstone. `headers` is a list of `{key, value: {kind, value} | null}` and is used as given. A `header_block` is
 * decoded like a stored one, as far as the filter needs it. It may also have `key` or `key_text`, `topic`, `partition`,
 * `offset` and `timestamp`. Every refusal points below `/record`.
 */
import { readJson } from '../../core/json/exact-json.js';
import { decodeBase64 } from '../../core/base64.js';
import { refuse } from '../../core/error-codes.js';
import type { HeaderValue } from '../../core/record/header-value.js';
import { pointerToken } from '../../core/json/json-pointer.js';
import { OFFSET_MAX } from '../../core/limits/limits.js';
import { NumberedMembers } from '../../core/json/numbered-members.js';
import { plainJson, type PlainJson } from '../../core/json/plain-json.js';
import type { EvaluatedRecord } from '../../filter/oracle/record-values.js';
import { RECORD_KEY_HEADER } from '../../core/record/record-marks.js';
import { storedHeaders } from '../preview/explained-record.js';

const ROOT = '/record';

/** How many characters of an unknown member's name a refusal repeats. */
const NAME_SHOWN_MAX = 64;

type Members = { readonly [key: string]: PlainJson };

/** The record to evaluate. Throws `invalid_request` with `field`. */
export function readTestRecord(text: string): EvaluatedRecord {
  const document = readJson(text);
  const numbered = new NumberedMembers();
  const plain = plainJson(document, document.root, (_, node) => void numbered.countIn(node), ROOT);
  const record = members(plain, ROOT, [
    'payload',
    'payload_text',
    'headers',
    'header_block',
    'key',
    'key_text',
    'topic',
    'partition',
    'offset',
    'timestamp',
  ]);
  const payload = contentOf(record, 'payload');
  const { headers, headerValues } = headersOf(record);
  const key = contentOf(record, 'key');
  const micros = countOf(record, 'timestamp', 2n ** 64n - 1n) ?? 0n;
  const partition = countOf(record, 'partition', 2n ** 32n - 1n);
  const { topic } = record;
  if (topic !== undefined && typeof topic !== 'string')
    refuse('invalid_request', '`topic` must be a string.', { field: `${ROOT}/topic` });
  return {
    payload: payload === undefined ? new Uint8Array(0) : payload,
    headers(need) {
      const found = headers(need);
      // As in a Kafka log, filters see the key as a header too.
      return found && key ? new Map(found).set(RECORD_KEY_HEADER, { kind: 'raw', value: key }) : found;
    },
    headerValues,
    key,
    topic,
    ...(partition === undefined ? {} : { partition: Number(partition) }),
    offset: countOf(record, 'offset', BigInt(OFFSET_MAX)),
    timeNanos: micros === 0n ? undefined : micros * 1000n,
  };
}

/** Reads the member `name` as bytes or null, or `name_text` as text. */
function contentOf(record: Members, name: 'payload' | 'key'): Uint8Array | null | undefined {
  const { [name]: bytes, [`${name}_text`]: text } = record;
  if (text === undefined) return bytes === undefined || bytes === null ? bytes : bytesOf(bytes, `${ROOT}/${name}`);
  const field = `${ROOT}/${name}_text`;
  if (bytes !== undefined)
    refuse('invalid_request', `The record has both \`${name}\` and \`${name}_text\`. Remove one of them.`, { field });
  if (typeof text !== 'string') refuse('invalid_request', `\`${name}_text\` must be a string.`, { field });
  return Buffer.from(text, 'utf8');
}

function countOf(record: Members, name: 'partition' | 'offset' | 'timestamp', max: bigint): bigint | undefined {
  return record[name] === undefined ? undefined : integerOf(record[name], 0n, max, `${ROOT}/${name}`, name);
}

function headersOf({
  headers,
  header_block: block,
}: Members): Required<Pick<EvaluatedRecord, 'headers' | 'headerValues'>> {
  if (headers !== undefined && block !== undefined) {
    refuse('invalid_request', 'The record has both `headers` and `header_block`. Remove one of them.', {
      field: `${ROOT}/header_block`,
    });
  }
  if (block !== undefined) {
    const bytes = bytesOf(block, `${ROOT}/header_block`);
    return storedHeaders(bytes, 0, bytes.length);
  }
  if (headers !== undefined && !Array.isArray(headers)) {
    refuse('invalid_request', '`headers` must be an array of objects with `key` and `value`.', {
      field: `${ROOT}/headers`,
    });
  }
  const given = (headers ?? []).map((entry, i) => headerOf(entry, `${ROOT}/headers/${i}`));
  // The last entry of a repeated key counts.
  return { headers: () => new Map(given), headerValues: () => given.map(([, value]) => value) };
}

function headerOf(entry: PlainJson, field: string): [string, HeaderValue] {
  const { key, value } = members(entry, field, ['key', 'value']);
  if (typeof key !== 'string')
    refuse('invalid_request', "A header's `key` must be a string.", { field: `${field}/key` });
  if (value === undefined)
    refuse(
      'invalid_request',
      'This header has no `value`. Give null, or an object such as {"kind": "string", "value": "eu"}.',
      { field },
    );
  if (value === null) return [key, { kind: 'null', value }];
  return [key, headerValueOf(value, `${field}/value`)];
}

function headerValueOf(input: PlainJson, field: string): HeaderValue {
  const { kind, value } = members(input, field, ['kind', 'value']);
  const at = `${field}/value`;
  switch (kind) {
    case 'bool':
      if (typeof value !== 'boolean') break;
      return { kind, value };
    case 'string':
      if (typeof value !== 'string') break;
      return { kind, value };
    case 'int':
      return { kind, value: integerOf(value, -(2n ** 63n), 2n ** 63n - 1n, at) };
    case 'uint':
      return { kind, value: integerOf(value, 0n, 2n ** 64n - 1n, at) };
    case 'float':
      return { kind, value: floatOf(value, at) };
    case 'raw':
      return { kind, value: Array.isArray(value) ? byteListOf(value, at) : bytesOf(value, at) };
    default:
      refuse('invalid_request', '`kind` must be one of bool, int, uint, float, string, raw.', {
        field: `${field}/kind`,
      });
  }
  return refuse(
    'invalid_request',
    `A header of kind ${kind} needs ${kind === 'bool' ? 'true or false' : 'a string'} as its \`value\`.`,
    { field: at },
  );
}

function integerOf(value: PlainJson | undefined, min: bigint, max: bigint, field: string, name = 'value'): bigint {
  const isInteger =
    typeof value === 'bigint' ||
    (typeof value === 'number' && Number.isInteger(value)) ||
    (typeof value === 'string' && /^-?\d{1,20}$/.test(value));
  if (!isInteger) {
    refuse('invalid_request', `\`${name}\` must be an integer, such as 42 or "42".`, { field });
  }
  const integer = BigInt(value);
  if (integer < min || integer > max) {
    const limit = String(integer < min ? min : max);
    refuse('invalid_request', `\`${name}\` is out of range for its kind. It must be from ${min} to ${max}.`, {
      field,
      limit,
      given: String(integer),
    });
  }
  return integer;
}

const SPECIAL_FLOATS: Readonly<Record<string, number>> = {
  NaN: Number.NaN,
  Infinity: Number.POSITIVE_INFINITY,
  '-Infinity': Number.NEGATIVE_INFINITY,
  '-0.0': -0,
};

function floatOf(value: PlainJson | undefined, field: string): number {
  if (typeof value === 'number') return value;
  if (typeof value === 'bigint') return Number(value);
  if (typeof value === 'string' && Object.hasOwn(SPECIAL_FLOATS, value)) return SPECIAL_FLOATS[value]!;
  const names = Object.keys(SPECIAL_FLOATS).join(', ');
  return refuse('invalid_request', `\`value\` must be a number, or one of the strings ${names}.`, { field });
}

function byteListOf(list: readonly PlainJson[], field: string): Uint8Array {
  list.forEach((byte, i) => {
    if (typeof byte !== 'number' || !Number.isInteger(byte) || byte < 0 || byte > 255) {
      refuse('invalid_request', `Item ${i} of \`value\` must be an integer from 0 to 255.`, { field: `${field}/${i}` });
    }
  });
  return Uint8Array.from(list as readonly number[]);
}

function bytesOf(value: PlainJson | undefined, field: string): Uint8Array {
  const bytes = typeof value === 'string' ? decodeBase64(value) : undefined;
  if (bytes === undefined) {
    refuse('invalid_request', 'Expected bytes: a padded base64 string in JSON, or a bin value in MessagePack.', {
      field,
    });
  }
  return bytes;
}

/** Returns the value as an object. Refuses any other type, and members that aren't in `known`. */
function members(value: PlainJson, field: string, known: readonly string[]): Members {
  if (typeof value !== 'object' || value === null || Array.isArray(value)) {
    refuse('invalid_request', `Expected an object. Its possible members are ${known.join(', ')}.`, { field });
  }
  for (const name of Object.keys(value)) {
    if (!known.includes(name)) {
      refuse(
        'invalid_request',
        `Unknown member ${JSON.stringify(name.slice(0, NAME_SHOWN_MAX))}. Use one of ${known.join(', ')}.`,
        { field: `${field}/${pointerToken(name)}` },
      );
    }
  }
  return value;
}
