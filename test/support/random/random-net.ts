/**
 * Seeded random filters of the `net` language, valid in strict mode by construction, and rewritings that must not change
 * what they mean. Paths and values are of the vocabulary that `random-record.ts` makes payloads of.
 */
import { readJson, type JsonDocument } from '../../../src/core/json/exact-json.js';
import type { JsonMember, JsonNode, JsonObject } from '../../../src/core/json/json-node.js';
import { FILTER_DOUBLES, FILTER_INTEGERS, FILTER_TEXTS } from './random-filter.js';
import { spellString } from './random-json.js';
import type { Seeded } from './seeded.js';

/** Keys, indexes in every spelling, segments that are either, empty ones, and the whole event. */
export const NET_PATHS = [
  'a',
  'b',
  'c',
  'list',
  'list.0',
  'list.1.x',
  'list.+0',
  'list.002',
  'd.e',
  'd.e.f',
  'd',
  'k.dot',
  '0',
  '0.0',
  'a.0',
  'écluse',
  'nowhere.at.all',
  '',
  '.',
  'a.',
] as const;

const CONTAINERS = ['[]', '{}', '{"e":1}', '[[5]]', '{"a":{}}', '[null]', '{"x":1,"e":{}}', '[5,"a"]', '{"":[0.0]}'];

/** The text of a filter; `depth` is how far groups nest at most. */
export function randomNetFilter(random: Seeded, depth = 4): string {
  const roll = depth === 0 ? 9 : random.below(10);
  if (roll < 2) return `{"$not":${randomNetFilter(random, depth - 1)}}`;
  if (roll < 6) {
    const children = Array.from({ length: random.below(4) }, () => randomNetFilter(random, depth - 1));
    return `{"${random.pick(['$and', '$or'])}":[${children.join()}]}`;
  }
  const equality = `{"path":${JSON.stringify(random.pick(NET_PATHS))},"value":${randomNetValue(random)}}`;
  return random.chance(0.3) ? `{"$eq":${equality}}` : equality;
}

/** A JSON value as text, most often a scalar. */
export function randomNetValue(random: Seeded): string {
  switch (random.below(8)) {
    case 0:
      return random.pick(CONTAINERS);
    case 1:
      return random.pick(['true', 'false', 'null', 'null']);
    case 2:
    case 3:
      return String(random.pick([...FILTER_INTEGERS, 2n ** 64n - 1n, 2n ** 64n]));
    case 4:
      return random.pick(FILTER_DOUBLES);
    default:
      return JSON.stringify(random.pick(FILTER_TEXTS));
  }
}

/**
 * The same filter written otherwise: other order of keys, white space, escapes. With `isLoose` also what only compatibility
 * reads: ignored keys, lower forms beside a higher one, higher ones that do not fit, lists for equalities, repeats.
 */
export function untidiedNet(text: string, random: Seeded, isLoose = false): string {
  const document = readJson(text);
  return new Rewriter(document, random, isLoose).filter(document.root as JsonObject);
}

/** Keys that are ignored beside each form, lower forms among them. */
const IGNORED = ['"note":[1]', '"note":{"a":1,"a":2},"note":2', '"$nor":[]'];
const LOWER = { $and: '"$or":[]', $or: '"$not":{}', $not: '"$eq":1', $eq: '"path":"z","value":1', path: '"op":"gt"' };
/** Higher forms that do not fit, by the form that is read; each has a fault of another kind. */
const UNFIT = {
  $and: '"x":0',
  $or: '"$and":{"path":"a","value":1}',
  $not: '"$or":[{"path":"a","value":1},{}]',
  $eq: '"$not":[],"$and":"x"',
  path: '"$and":[],"$and":[],"$eq":{"path":"a","path":"a","value":1}',
};

class Rewriter {
  private readonly document: JsonDocument;
  private readonly random: Seeded;
  private readonly isLoose: boolean;

  constructor(document: JsonDocument, random: Seeded, isLoose: boolean) {
    this.document = document;
    this.random = random;
    this.isLoose = isLoose;
  }

  filter({ members }: JsonObject): string {
    const [{ key, value }] = members as [JsonMember];
    const form = key.value as keyof typeof UNFIT;
    const beside = this.loosely(0.2) ? [this.random.pick([...IGNORED, LOWER[form], UNFIT[form]])] : [];
    if (form === 'path') return this.object([...this.equality(members), ...beside]);
    return this.object([`${this.text(form)}:${this.body(form, value)}`, ...beside]);
  }

  private body(form: string, value: JsonNode): string {
    if (value.kind === 'array') return `[${value.items.map((item) => this.filter(item as JsonObject)).join()}]`;
    if (form === '$not') return this.filter(value as JsonObject);
    const { members } = value as JsonObject;
    if (this.loosely(0.2)) return `[${members.map((member) => this.value(member.value)).join()}]`;
    return this.object([...this.equality(members), ...(this.loosely(0.1) ? IGNORED.slice(0, 1) : [])]);
  }

  private equality(members: readonly JsonMember[]): string[] {
    return members.map(({ key, value }) => `${this.text(key.value)}:${this.value(value)}`);
  }

  private value(node: JsonNode): string {
    switch (node.kind) {
      case 'object': {
        const members = node.members.map(({ key, value }) => {
          const name = this.text(key.value);
          return `${this.loosely(0.1) ? `${name}:"lost",` : ''}${name}:${this.value(value)}`;
        });
        return this.object(members);
      }
      case 'array':
        return `[${node.items.map((item) => this.value(item)).join()}]`;
      case 'string':
        return this.text(node.value);
      default:
        return this.document.sourceOf(node);
    }
  }

  private object(members: string[]): string {
    for (let at = members.length - 1; at > 0; at -= 1) {
      const other = this.random.below(at + 1);
      [members[at], members[other]] = [members[other]!, members[at]!];
    }
    const space = this.random.chance(0.2) ? this.random.pick([' ', '\n', '\t', '\r\n  ']) : '';
    return `${space}{${space}${members.join(`${space},${space}`)}${space}}${space}`;
  }

  private text(value: string): string {
    return this.random.chance(0.1) ? spellString(this.random, value) : JSON.stringify(value);
  }

  private loosely(chance: number): boolean {
    return this.isLoose && this.random.chance(chance);
  }
}
