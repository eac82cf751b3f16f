/**
 * Takes an expression apart into the tests that other languages have, and lets a `TargetDialect` write each of them.
 *
 * Negations are pushed down to the tests. What a target writes must match exactly where its test is true. Where the
 * test is false or an error, it may be either no match or unknown.
 */
import { CEL_LIMITS } from '../../../../core/limits/expression-limits.js';
import type { Path } from '../../../../core/record/path.js';
import { type RefuseAt, refuseIn } from '../../../../core/text-place.js';
import { OPPOSITE_ORDER } from './convert-rules.js';
import { MIRRORED } from '../../term-values.js';
import { parseCel } from './parse.js';
import { textTestOf } from '../../functions/table.js';
import { type CelNode, type LiteralValue, type NodeOf, refuseOver, RELATIONS, textOf } from './tree.js';

/** A value of the record, or of the current element of the innermost loop. */
export interface TestedField {
  readonly root: 'payload' | 'headers' | 'element';
  readonly path: Path;
}

/** All but `lacks` need the field to be there. With `wanted` false, a test is true where the written one is false. */
export type FieldTest<Written> = { readonly field: TestedField } & (
  | { readonly kind: 'has' }
  | { readonly kind: 'lacks' }
  | { readonly kind: 'among'; readonly values: readonly LiteralValue[]; readonly wanted: boolean }
  | { readonly kind: 'order'; readonly op: keyof typeof OPPOSITE_ORDER; readonly value: bigint | number | string }
  | {
      readonly kind: 'text';
      readonly match: 'prefix' | 'suffix' | 'contains' | 'regex';
      readonly text: string;
      readonly wanted: boolean;
    }
  /** The field is a list with this element. */
  | { readonly kind: 'holds'; readonly value: LiteralValue }
  /** `where` is true for some element or for all. It is never true for the key of an object. */
  | { readonly kind: 'elements'; readonly isEvery: boolean; readonly where: Written }
);

/** Refuses a test that has no exact form in the target language, with a sentence that says why. */
export type Inexact = (why: string) => never;

export interface TargetDialect<Written> {
  readonly name: string;
  constant(value: boolean): Written;
  /** Is given two or more parts. */
  group(isAll: boolean, parts: readonly Written[]): Written;
  test(test: FieldTest<Written>, inexact: Inexact): Written;
}

const ONE_FIELD = 'Only tests of one field or header against literals can be converted.';

/** Writes a valid expression in the target's language, or refuses its first part that has no exact form there. */
export function translateTo<Written>(target: TargetDialect<Written>, text: string): Written {
  const refuseAt = refuseIn(text);
  return new Translation(target, refuseAt).condition(parseCel(text, refuseAt), true);
}

class Translation<Written> {
  private readonly target: TargetDialect<Written>;
  private readonly refuseAt: RefuseAt;
  /** The level of the innermost loop, or −1. */
  private level = -1;
  private conditions = 0;

  constructor(target: TargetDialect<Written>, refuseAt: RefuseAt) {
    this.target = target;
    this.refuseAt = refuseAt;
  }

  condition(node: CelNode, wanted: boolean): Written {
    // Each `? :` writes its condition twice.
    this.conditions += 1;
    refuseOver(this.refuseAt, node.at, this.conditions, CEL_LIMITS.nodes_max, 'conditions once it is converted');
    if (node.kind === 'call') return this.call(node, wanted);
    if (node.kind === 'loop') return this.loop(node, wanted);
    if (node.kind === 'literal' && this.level < 0) return this.target.constant(node.value === wanted);
    return this.test(node, { kind: 'among', field: this.field(node), values: [wanted], wanted: true });
  }

  private call(node: NodeOf<'call'>, wanted: boolean): Written {
    const { name, args } = node;
    const [first, second, third] = args as [CelNode, CelNode, CelNode];
    const { target } = this;
    switch (name) {
      case '!':
        return this.condition(first, !wanted);
      case '&&':
      case '||':
        return target.group(
          (name === '&&') === wanted,
          args.map((arg) => this.condition(arg, wanted)),
        );
      case '?:':
        return target.group(false, [
          target.group(true, [this.condition(first, true), this.condition(second, wanted)]),
          target.group(true, [this.condition(first, false), this.condition(third, wanted)]),
        ]);
      case 'has':
        return this.presence(node, this.field(first), wanted);
      case 'in':
        return this.membership(node, first, second, wanted);
      default:
    }
    if (name in RELATIONS) return this.relation(node, first, second, wanted);
    const match = name === 'matches' ? 'regex' : (textTestOf(name) ?? this.inexact(node, ONE_FIELD));
    const text = textOf(second) ?? this.inexact(second, ONE_FIELD);
    return this.test(node, { kind: 'text', field: this.field(first), match, text, wanted });
  }

  private presence(node: CelNode, field: TestedField, wanted: boolean): Written {
    const own = this.test(node, { kind: wanted ? 'has' : 'lacks', field });
    if (wanted || (field.path.length === 1 && field.root !== 'element')) return own;
    // `!has(a.b)` is an error without `a`.
    return this.target.group(true, [this.presence(node, { ...field, path: field.path.slice(0, -1) }, true), own]);
  }

  private membership(node: CelNode, item: CelNode, of: CelNode, wanted: boolean): Written {
    if (of.kind === 'list') {
      const values = of.items.map((one) => this.literal(one));
      return this.test(node, { kind: 'among', field: this.field(item), values, wanted });
    }
    const field = this.field(of);
    const value = this.literal(item);
    const member = { ...field, path: [...field.path, String(value)] };
    if (field.root === 'headers') return this.presence(node, member, wanted);
    if (!wanted) this.inexact(node, 'It is also false for an object, and that language has no test for an object.');
    const inList = this.test(node, { kind: 'holds', field, value });
    return typeof value === 'string' ? this.target.group(false, [inList, this.presence(node, member, true)]) : inList;
  }

  private relation(node: NodeOf<'call'>, left: CelNode, right: CelNode, wanted: boolean): Written {
    const isMirrored = left.kind === 'literal';
    const op = isMirrored ? MIRRORED[RELATIONS[node.name]!] : RELATIONS[node.name]!;
    const field = this.field(isMirrored ? right : left);
    const value = this.literal(isMirrored ? left : right);
    if (value === null && field.root === 'payload' && field.path.length === 0 && (op === 'eq') === wanted)
      this.inexact(node, 'It also selects tombstones.');
    if (op === 'eq' || op === 'ne')
      return this.test(node, { kind: 'among', field, values: [value], wanted: (op === 'eq') === wanted });
    if (value === null || typeof value === 'boolean') this.inexact(node, 'It orders only numbers and strings.');
    if (!wanted && field.root === 'headers' && typeof value !== 'string')
      this.inexact(node, 'Its negation also selects a header that is NaN. Use the opposite sign instead.');
    return this.test(node, { kind: 'order', field, op: wanted ? op : OPPOSITE_ORDER[op], value });
  }

  private loop(node: NodeOf<'loop'>, wanted: boolean): Written {
    if (node.quantifier === 'exists_one') this.inexact(node, 'It cannot count elements.');
    const field = this.field(node.of);
    if (field.root === 'headers') this.inexact(node, 'It cannot go through the names of headers.');
    this.level += 1;
    const where = this.condition(node.where, wanted);
    this.level -= 1;
    return this.test(node, { kind: 'elements', field, isEvery: (node.quantifier === 'all') === wanted, where });
  }

  private test(node: CelNode, test: FieldTest<Written>): Written {
    const { root, path } = test.field;
    if (root === 'element' && path.length === 0 && mayHoldForText(test))
      this.inexact(node, 'A loop also tests the keys of an object, which that language cannot do.');
    return this.target.test(test, (why) => this.inexact(node, why));
  }

  private field(node: CelNode): TestedField {
    if (node.kind === 'member') {
      const { root, path } = this.field(node.of);
      const key = this.literal(node.key);
      if (typeof key === 'string') return { root, path: [...path, key] };
      if (typeof key === 'bigint' && key >= 0n) return { root, path: [...path, Number(key)] };
    } else if (node.kind === 'variable' && node.level === this.level) {
      return { root: 'element', path: [] };
    } else if (this.level >= 0) {
      this.inexact(node, 'Inside a loop, only tests of its own element can be converted.');
    } else if (node.kind === 'root' && (node.name === 'payload' || node.name === 'headers')) {
      return { root: node.name, path: [] };
    }
    return this.inexact(node, ONE_FIELD);
  }

  private literal(node: CelNode): LiteralValue {
    return node.kind === 'literal' && !(node.value instanceof Uint8Array) ? node.value : this.inexact(node, ONE_FIELD);
  }

  private inexact({ at }: CelNode, why: string): never {
    return this.refuseAt(at, `This has no exact form in \`${this.target.name}\`. ${why}`);
  }
}

function mayHoldForText(test: FieldTest<unknown>): boolean {
  if (test.kind === 'among') return !test.wanted || test.values.some((value) => typeof value === 'string');
  return test.kind === 'has' || test.kind === 'text' || (test.kind === 'order' && typeof test.value === 'string');
}
