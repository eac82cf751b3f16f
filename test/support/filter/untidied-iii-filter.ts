/**
 * Rewrites the text of an `iii` filter in every way that must not change its normal form, for property tests.
 */
import { readJson, type JsonDocument } from '../../../src/core/json/exact-json.js';
import type { JsonMember, JsonNode } from '../../../src/core/json/json-node.js';
import { spellString } from '../random/random-json.js';
import type { Seeded } from '../random/seeded.js';

/**
 * The same filter, written otherwise: clauses and operators in another order, some in an `$and` of their own, some
 * twice; other white space, escapes and spellings of numbers.
 */
export function untidiedIii(text: string, random: Seeded): string {
  const document = readJson(text);
  return new Rewriter(document, random).filter(document.root);
}

class Rewriter {
  private readonly document: JsonDocument;
  private readonly random: Seeded;
  /** Repeats are nodes too, and a long filter may have as many as it can. */
  private readonly repeats: number;

  constructor(document: JsonDocument, random: Seeded) {
    this.document = document;
    this.random = random;
    this.repeats = document.text.length < 4_000 ? 0.1 : 0;
  }

  filter(node: JsonNode): string {
    const { random } = this;
    const beside: string[] = [];
    const within: string[] = [];
    for (const member of membersOf(node)) {
      const clause = this.clause(member);
      // A filter has one `$and`, so where there is one already its members are where a clause can go.
      if (member.key.value === '$and') within.push(clause);
      else if (random.chance(0.2)) within.push(`{${clause}}`);
      else beside.push(clause);
      if (member.key.value !== '$and' && random.chance(this.repeats)) within.push(`{${clause}}`);
    }
    if (random.chance(0.1)) within.push('{}');
    if (within.length > 0) beside.push(`${this.text('$and')}:[${this.shuffled(within).join(',')}]`);
    return this.object(beside);
  }

  /** A member of a filter; of `$and` only what its list holds. */
  private clause({ key, value }: JsonMember): string {
    const filters = (): string =>
      itemsOf(value)
        .map((item) => this.filter(item))
        .join(',');
    switch (key.value) {
      case '$and':
        return filters();
      case '$or':
        return `${this.text(key.value)}:[${filters()}]`;
      case '$not':
        return `${this.text(key.value)}:${this.filter(value)}`;
      default:
        return `${this.text(key.value)}:${this.operators(value)}`;
    }
  }

  private operators(node: JsonNode): string {
    const operators = membersOf(node).map(({ key, value }) => {
      const operand = key.value === '$any' ? this.elementCondition(value) : this.literal(value);
      return `${this.text(key.value)}:${operand}`;
    });
    return this.object(operators);
  }

  private elementCondition(node: JsonNode): string {
    const first = membersOf(node)[0]?.key.value ?? '@';
    const isFilter = first.startsWith('@') || ['$and', '$or', '$not'].includes(first);
    return isFilter ? this.filter(node) : this.operators(node);
  }

  /** Members of literals keep their order. */
  private literal(node: JsonNode): string {
    switch (node.kind) {
      case 'object':
        return `{${node.members.map(({ key, value }) => `${this.text(key.value)}:${this.literal(value)}`).join(',')}}`;
      case 'array':
        return `[${node.items.map((item) => this.literal(item)).join(',')}]`;
      case 'string':
        return this.text(node.value);
      case 'number':
        return this.number(this.document.sourceOf(node));
      default:
        return this.document.sourceOf(node);
    }
  }

  private number(written: string): string {
    if (!/^-?\d+$/.test(written)) return written;
    return written + this.random.pick(['', '', '.0', 'e0', '.000E+0']);
  }

  private text(value: string): string {
    return this.space() + spellString(this.random, value) + this.space();
  }

  private object(members: readonly string[]): string {
    return `${this.space()}{${this.shuffled(members).join(',')}}${this.space()}`;
  }

  private shuffled(parts: readonly string[]): string[] {
    const shuffled = [...parts];
    for (let at = shuffled.length - 1; at > 0; at -= 1) {
      const other = this.random.below(at + 1);
      [shuffled[at], shuffled[other]] = [shuffled[other]!, shuffled[at]!];
    }
    return shuffled;
  }

  private space(): string {
    return this.random.chance(0.1) ? this.random.pick([' ', '\n', '\t', '\r\n  ']) : '';
  }
}

function membersOf(node: JsonNode): readonly JsonMember[] {
  return node.kind === 'object' ? node.members : [];
}

function itemsOf(node: JsonNode): readonly JsonNode[] {
  return node.kind === 'array' ? node.items : [];
}
