/**
 * Parses the literals of `net` filters (docs/contract/net-filter.md §4). They may be any JSON value, and a number's
 * spelling decides its type.
 *
 * An integer in −2^63 … 2^64−1 is parsed straight to a `bigint`, never through a double. Every other number becomes a
 * finite double, including `-0` and integers beyond 64 bits.
 */
import type { JsonDocument } from '../../../../core/json/exact-json.js';
import type { JsonNode, JsonNumber, JsonObject } from '../../../../core/json/json-node.js';
import { pointerToken } from '../../../../core/json/json-pointer.js';
import { compareByCodePoint } from '../../../../core/text-order.js';
import type { JsonLocation } from '../filter-reader.js';
import type { Literal } from '../../ir.js';
import type { IgnoredForm } from './tree.js';

const INTEGER_LEAST = -(2n ** 63n);
const INTEGER_MOST = 2n ** 64n - 1n;

/** Reads the literal at `spot`. Repeated keys are added to `ignoredForms`, since only the last value counts. */
export function readLiteral(document: JsonDocument, spot: JsonLocation, ignoredForms: IgnoredForm[]): Literal {
  const { json, pointer } = spot;
  switch (json.kind) {
    case 'null':
      return { kind: 'null' };
    case 'boolean':
      return { kind: 'boolean', value: json.value };
    case 'string':
      return { kind: 'string', value: json.value };
    case 'number':
      return readNumber(document, json);
    case 'array': {
      const items = json.items.map((item, at) =>
        readLiteral(document, { json: item, pointer: `${pointer}/${at}` }, ignoredForms),
      );
      return { kind: 'array', items };
    }
    case 'object':
      return readObject(document, json, pointer, ignoredForms);
  }
}

/** Returns false if the number overflows a double, like `1e400`. Such a number is refused anywhere in a filter. */
export function isReadable(document: JsonDocument, number: JsonNumber): boolean {
  return Number.isFinite(document.doubleOf(number));
}

function readNumber(document: JsonDocument, number: JsonNumber): Literal {
  const integer = document.integerOf(number);
  if (integer !== undefined && integer >= INTEGER_LEAST && integer <= INTEGER_MOST) {
    return { kind: 'integer', value: integer };
  }
  return { kind: 'double', value: document.doubleOf(number) };
}

function readObject(document: JsonDocument, json: JsonObject, pointer: string, ignoredForms: IgnoredForm[]): Literal {
  const last = new Map<string, JsonNode>();
  for (const { key, value } of json.members) {
    if (last.has(key.value)) {
      const at = { json: key, pointer: `${pointer}/${pointerToken(key.value)}` };
      ignoredForms.push({
        reason: 'repeated_key',
        at,
        hint: 'This key is given twice, and only its last value counts. Keep only one.',
      });
    }
    last.set(key.value, value);
  }
  const members = new Map<string, Literal>();
  for (const key of [...last.keys()].toSorted(compareByCodePoint)) {
    const spot = { json: last.get(key)!, pointer: `${pointer}/${pointerToken(key)}` };
    members.set(key, readLiteral(document, spot, ignoredForms));
  }
  return { kind: 'object', members };
}
