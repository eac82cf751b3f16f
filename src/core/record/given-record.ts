/**
 * Reads the members of a record that a request contains inline, for a filter test or a scan. Each function throws
 * `invalid_request`, with a JSON pointer at or below its argument `field`.
 */
import { decodeBase64 } from '../base64.js';
import { refuse } from '../error-codes.js';
import { pointerToken } from '../json/json-pointer.js';
import type { HeaderValue } from './header-value.js';

export const U64_MAX = 2n ** 64n - 1n;
const I64_MIN = -(2n ** 63n);
const I64_MAX = 2n ** 63n - 1n;

/** How many characters of an unknown member's name a refusal repeats. */
const NAME_SHOWN_MAX = 64;

const VALUE_EXAMPLE = '{"kind": "string", "value": "eu"}';

export type Members = { readonly [key: string]: unknown };

/** Reads the member `name` as bytes or null, or else `textName` as text. If one is set, the other may be null. */
export function contentOf(
  record: Members,
  field: string,
  name: string,
  textName: string,
): Uint8Array | string | null | undefined {
  const { [name]: bytes, [textName]: text = null } = record;
  const hasBytes = bytes !== undefined && bytes !== null;
  if (text === null) return hasBytes ? bytesOf(bytes, `${field}/${name}`, textName) : bytes;
  const at = { field: `${field}/${textName}` };
  if (hasBytes)
    refuse('invalid_request', `The record has both \`${name}\` and \`${textName}\`. Remove one of them.`, at);
  return typeof text === 'string' ? text : refuse('invalid_request', `\`${textName}\` must be a string.`, at);
}

export function headersIn(record: Members, field: string): readonly unknown[] {
  const headers = record['headers'] ?? [];
  if (Array.isArray(headers)) return headers;
  const detail = `\`headers\` must be an array, such as [{"key": "region", "value": ${VALUE_EXAMPLE}}].`;
  return refuse('invalid_request', detail, { field: `${field}/headers` });
}

export function headerOf({ key, value }: Members, field: string): [string, HeaderValue] {
  if (typeof key !== 'string')
    refuse('invalid_request', "A header's `key` must be a string.", { field: `${field}/key` });
  if (value === undefined)
    refuse('invalid_request', `This header has no \`value\`. Give null, or an object such as ${VALUE_EXAMPLE}.`, {
      field,
    });
  if (value === null) return [key, { kind: 'null', value }];
  if (typeof value !== 'object')
    refuse('invalid_request', `A header's \`value\` must be an object such as ${VALUE_EXAMPLE}.`, {
      field: `${field}/value`,
    });
  return [key, headerValueOf(value, `${field}/value`)];
}

function headerValueOf(input: unknown, field: string): HeaderValue {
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
      return { kind, value: integerOf(value, I64_MIN, I64_MAX, at) };
    case 'uint':
      return { kind, value: integerOf(value, 0n, U64_MAX, at) };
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

export function integerOf(value: unknown, min: bigint, max: bigint, field: string, name = 'value'): bigint {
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

function floatOf(value: unknown, field: string): number {
  if (typeof value === 'number') return value;
  // The request body's parsers turn an integer beyond 2^53 into a string.
  if (typeof value === 'bigint' || (typeof value === 'string' && /^-?\d{16,309}$/.test(value))) return Number(value);
  if (typeof value === 'string' && Object.hasOwn(SPECIAL_FLOATS, value)) return SPECIAL_FLOATS[value]!;
  const names = Object.keys(SPECIAL_FLOATS).join(', ');
  return refuse('invalid_request', `\`value\` must be a number, or one of the strings ${names}.`, { field });
}

function byteListOf(list: readonly unknown[], field: string): Uint8Array {
  list.forEach((byte, i) => {
    if (typeof byte !== 'number' || !Number.isInteger(byte) || byte < 0 || byte > 255) {
      refuse('invalid_request', `Item ${i} of \`value\` must be an integer from 0 to 255.`, { field: `${field}/${i}` });
    }
  });
  return Uint8Array.from(list as readonly number[]);
}

/** `textName` is the member that takes text instead, if there is one. */
export function bytesOf(value: unknown, field: string, textName?: string): Uint8Array {
  const bytes = typeof value === 'string' ? decodeBase64(value) : value;
  if (bytes instanceof Uint8Array) return bytes;
  const advice = textName === undefined ? '' : ` Send text as a string in \`${textName}\`.`;
  const detail = `Expected bytes: a padded base64 string in JSON, or a bin value in MessagePack.${advice}`;
  return refuse('invalid_request', detail, { field });
}

/** Returns the value as an object. Refuses any other type, and members that aren't in `known`. */
export function members(value: unknown, field: string, known: readonly string[]): Members {
  if (typeof value !== 'object' || value === null || Array.isArray(value) || value instanceof Uint8Array) {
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
  return value as Members;
}
