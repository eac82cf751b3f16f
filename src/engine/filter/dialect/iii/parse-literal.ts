/**
 * Parses the literals of `iii` filters, which may be any JSON value within the limits (docs/contract/iii-filter.md §3,
 * docs/contract/iii-filter.md §4, §6).
 *
 * All numbers are doubles in this language, so `1`, `1.0` and `-0` are stored as the integers they equal, which the
 * index can use. The size limit applies to the rounded double, not to the digits as written.
 */
import { III_LIMITS } from '../../../../core/limits/limits.js';
import type { JsonNumber } from '../../../../core/json/json-node.js';
import { type FilterReader, shown, type JsonLocation, textAt } from '../filter-reader.js';
import type { Literal } from '../../ir.js';

/** Reads the literal at `spot`. Refuses repeated members, and values that no payload could equal. */
export function readLiteral(reader: FilterReader, spot: JsonLocation, depth = 0): Literal {
  const { json } = spot;
  switch (json.kind) {
    case 'null':
      return { kind: 'null' };
    case 'boolean':
      return { kind: 'boolean', value: json.value };
    case 'number':
      return readNumber(reader, spot, json);
    case 'string':
      return { kind: 'string', value: textAt(reader, spot, 'a string literal') };
    case 'array': {
      const inner = deeper(reader, spot, depth);
      const items = json.items.map((item, index) =>
        readLiteral(reader, { json: item, pointer: `${spot.pointer}/${index}` }, inner),
      );
      return { kind: 'array', items };
    }
    case 'object': {
      const inner = deeper(reader, spot, depth);
      const members = new Map<string, Literal>();
      for (const entry of reader.entries(spot, 'a literal')) {
        members.set(entry.key.value, readLiteral(reader, entry.spot, inner));
      }
      return { kind: 'object', members };
    }
  }
}

function deeper(reader: FilterReader, spot: JsonLocation, depth: number): number {
  const limit = III_LIMITS.literal_depth_max;
  const given = depth + 1;
  if (given > limit) {
    reader.refuse(spot, `A literal may nest at most ${limit} levels; this is level ${given}.`, { limit, given });
  }
  return given;
}

function readNumber(reader: FilterReader, spot: JsonLocation, json: JsonNumber): Literal {
  const digits = reader.document.sourceOf(json);
  const value = Number(digits);
  if (Math.abs(value) > III_LIMITS.number_max) {
    // The service sends integers this large as text, because some JSON parsers would round them.
    const limit = String(III_LIMITS.number_max);
    const given = shown(digits);
    const detail = `A number in a filter must be within ±${limit} (2^53), because it is compared as a double; this one is ${given}.`;
    reader.refuse(spot, detail, { limit, given });
  }
  return Number.isInteger(value) ? { kind: 'integer', value: BigInt(value) } : { kind: 'double', value };
}
