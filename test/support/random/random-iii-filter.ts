/**
 * Seeded random `iii` filters, valid by construction, and documents that they meet, for differential, property and fuzz
 * tests.
 *
 * Paths, texts and numbers of both are drawn from one small vocabulary: keys that need escapes, that look like indexes
 * or operators, that every JavaScript object inherits; texts that order differently by UTF-16; numbers around 2^53.
 * Every operator meets every kind of operand it allows, and now and then a filter stands at one of the bounds.
 */
import { III_LIMITS } from '../../../src/core/limits/limits.js';
import { OPERATORS } from '../../../src/engine/filter/dialect/iii/tree.js';
import { randomJson, spellString } from './random-json.js';
import type { Seeded } from './seeded.js';

const ROOTS = ['input', 'output', 'error', 'caller', 'metadata'] as const;

/** How many of the lists below are met often: the first. */
const OFTEN = 3;

/** Keys of documents; `list` has an array. */
export const III_KEYS = [
  'a',
  'b',
  '0',
  'list',
  '1',
  'x.y',
  'b\\c',
  '01',
  '@',
  '$eq',
  'constructor',
  'é',
  '键',
  '🛰',
] as const;

export const III_TEXTS = [
  '',
  'a',
  'ab',
  'abc',
  'b',
  'Ab',
  '0',
  '1',
  'é',
  'e\u0301',
  '\uff5e',
  '🚢',
  '🚣',
  'a"b\\c',
  '\u0000',
] as const;

/** As a filter may write them: several spell one number. */
export const III_NUMBERS = [
  '0',
  '1',
  '1.0',
  '-0',
  '2',
  '-0.0',
  '10e-1',
  '-1',
  '1.5',
  '0.1',
  '1e-999',
  '5e-324',
  '1e15',
  '9007199254740991',
  '9007199254740992',
  '-9007199254740992.0',
] as const;

/** What only a document may hold: beyond the bound, some rounded into it. */
const WIDE_NUMBERS = ['9007199254740993', '-9007199254740993', '9223372036854775807', '18446744073709551616', '1e300'];

/** The text of one random filter. */
export function randomIiiFilter(random: Seeded): string {
  return random.chance(1 / 50) ? filterAtBound(random) : new Generator(random).filter(1, ROOTS);
}

/** The text of a document that random filters meet often: some roots, each with values under the vocabulary's keys. */
export function randomIiiDocument(random: Seeded): string {
  const roots = ROOTS.filter((root) => random.chance(root === 'input' ? 0.95 : 0.6));
  return object(
    roots.map((root) => [
      JSON.stringify(root),
      random.chance(0.9)
        ? randomMembers(random, 3)
        : randomJson(random, { keys: III_KEYS, depth: 3, scalar: wideScalar }),
    ]),
  );
}

function randomMembers(random: Seeded, depth: number): string {
  const keys = III_KEYS.filter((_, index) => random.chance(index < OFTEN ? 0.7 : 0.2));
  return object(
    keys.map((key) => [
      spellString(random, key),
      key === 'list' ? elements(random, depth) : randomValue(random, depth),
    ]),
  );
}

function elements(random: Seeded, depth: number): string {
  return list(Array.from({ length: random.below(4) }, () => randomValue(random, depth - 1)));
}

function randomValue(random: Seeded, depth: number): string {
  if (depth <= 0 || random.chance(0.6)) return wideScalar(random);
  if (random.chance(0.3)) return literal(random, 2);
  return random.chance(0.5) ? elements(random, depth) : randomMembers(random, depth - 1);
}

function wideScalar(random: Seeded): string {
  return random.chance(0.05) ? random.pick(WIDE_NUMBERS) : scalar(random);
}

/** Most are of the first few of their kind, so that filters and documents hold equal ones. */
function scalar(random: Seeded): string {
  const roll = random.next();
  if (roll < 0.4) return number(random);
  return roll < 0.8 ? text(random) : random.pick(['null', 'true', 'false']);
}

function number(random: Seeded): string {
  return random.pick(III_NUMBERS.slice(0, random.chance(0.8) ? OFTEN : III_NUMBERS.length));
}

function text(random: Seeded): string {
  return spellString(random, random.pick(III_TEXTS.slice(0, random.chance(0.8) ? OFTEN : III_TEXTS.length)));
}

class Generator {
  private readonly random: Seeded;
  /** Path clauses, logic and operators left: the text stays far below its bound. */
  private partsLeft = 60;

  constructor(random: Seeded) {
    this.random = random;
  }

  /** `depth` of the outer filter is 1; paths start at one of `roots`. */
  filter(depth: number, roots: readonly string[]): string {
    const { random } = this;
    const members = new Map<string, string>();
    for (
      let count = random.chance(0.05) ? 0 : random.pick([1, 1, 1, 2, 3]);
      count > 0 && this.partsLeft > 0;
      count -= 1
    ) {
      this.partsLeft -= 1;
      const kind = depth < 6 && random.chance(0.35) ? random.pick(['$and', '$or', '$not']) : 'path';
      const inner = (): string => this.filter(depth + 1, roots);
      if (kind === 'path' && random.chance(0.15)) {
        // Most values are no arrays, so what looks at elements is sent where they are.
        members.set(JSON.stringify(`${roots[0]!}.list`), object([['"$any"', this.operand('$any', depth)]]));
      } else if (kind === 'path') members.set(this.path(roots), this.operators(depth));
      else if (kind === '$not') members.set('"$not"', inner());
      else members.set(JSON.stringify(kind), list(Array.from({ length: 1 + random.below(3) }, inner)));
    }
    return object([...members]);
  }

  /** A path as a member name; two spellings of one path would be one key, so it has but one. */
  private path(roots: readonly string[]): string {
    const { random } = this;
    const root = random.chance(0.6) ? roots[0]! : random.pick(roots);
    const segments = [root];
    for (let count = random.pick([0, 1, 1, 1, 1, 1, 2, 2, 3]); count > 0; count -= 1) {
      const key = random.pick(III_KEYS.slice(0, random.chance(0.8) ? OFTEN : III_KEYS.length));
      segments.push(key.replaceAll(/[.\\]/g, '\\$&'));
    }
    return JSON.stringify(segments.join('.'));
  }

  private operators(depth: number): string {
    const { random } = this;
    const names = new Set(Array.from({ length: random.chance(0.75) ? 1 : 3 }, () => random.pick(OPERATORS)));
    return object([...names].map((name) => [JSON.stringify(name), this.operand(name, depth)]));
  }

  private operand(name: (typeof OPERATORS)[number], depth: number): string {
    const { random } = this;
    this.partsLeft -= 1;
    switch (name) {
      case '$eq':
      case '$ne':
        return literal(random, 2);
      case '$in':
      case '$nin':
        return list(Array.from({ length: random.below(5) }, () => literal(random, 2)));
      case '$exists':
        return random.pick(['true', 'false']);
      case '$prefix':
        return text(random);
      case '$any':
        if (depth >= 6 || random.chance(0.2)) return random.pick(['{}', '{"$eq":"a"}', '{"$ne":1}', '{"@":{"$gt":0}}']);
        return random.chance(0.5) ? this.operators(depth + 1) : this.filter(depth + 1, ['@']);
      default:
        return random.chance(0.6) ? number(random) : text(random);
    }
  }
}

/** Any JSON value, containers up to `depth` levels; the smallest are met often. */
function literal(random: Seeded, depth: number): string {
  if (depth === 0 || random.chance(0.7)) return scalar(random);
  if (random.chance(0.6))
    return random.pick(['[]', '{}', '[1]', '["a"]', '{"a":1}', '{"a":1,"b":"a"}', '{"b":"a","a":1.0}']);
  const values = Array.from({ length: random.below(4) }, () => literal(random, depth - 1));
  if (random.chance(0.5)) return list(values);
  const keys = new Set(values.map(() => random.pick(III_KEYS)));
  return object([...keys].map((key, index) => [spellString(random, key), values[index]!]));
}

/** A filter that is as large as one of the bounds allows. */
function filterAtBound(random: Seeded): string {
  const { depth_max: depth, in_items_max: items, path_segments_max: segments } = III_LIMITS;
  const leaf = '{"input.a":{"$eq":1}}';
  switch (random.below(6)) {
    case 0:
      return `${'{"$not":'.repeat(depth - 1)}${leaf}${'}'.repeat(depth - 1)}`;
    case 1:
      return `{"input.list":${'{"$any":'.repeat(depth - 1)}{"$eq":1}${'}'.repeat(depth - 1)}}`;
    case 2:
      return `{"input.a":{"$in":${list(Array.from({ length: items }, (_, index) => String(index)))}}}`;
    case 3:
      return `{"input${'.a'.repeat(segments - 1)}":{"$exists":false}}`;
    case 4:
      return `{"input.b":{"$ne":"${'a'.repeat(III_LIMITS.source_bytes_max - 32)}"}}`;
    default:
      return `{"$or":${list(Array.from({ length: III_LIMITS.nodes_max - 1 }, (_, index) => `{"input.list.${index}":{"$eq":1}}`))}}`;
  }
}

function object(members: readonly (readonly [string, string])[]): string {
  return `{${members.map(([name, value]) => `${name}:${value}`).join(',')}}`;
}

function list(items: readonly string[]): string {
  return `[${items.join(',')}]`;
}
