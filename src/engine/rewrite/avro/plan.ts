/**
 * A *plan* pairs a type of an Avro writer schema with the rule that keeps, hides, hashes or enters its values.
 *
 * Invariants: a plan's children are created when a datum first needs them, so a recursive type causes no recursion
 * here. There is one plan for each type and rule, however many paths lead to them.
 */
import type { AvroType } from '../../codec/avro/schema.js';
import { onceForEach } from '../../../core/once-for-each.js';
import { type FieldAction, type FieldRule, KEPT } from '../field-rule.js';
import { fittedToType } from './fit.js';

/** PERF: copies the hot properties of the type. Types have many V8 hidden classes, and plans have only one. */
export class Plan {
  readonly type: AvroType;
  readonly rule: FieldRule;
  readonly kind: AvroType['kind'];
  readonly action: FieldAction;
  /** The size of a `fixed`, or the number of symbols of an enum. */
  readonly size: number;
  private madeParts: readonly Plan[] | undefined;

  constructor(type: AvroType, rule: FieldRule) {
    this.type = type;
    this.rule = rule;
    this.kind = type.kind;
    this.action = rule.action;
    this.size = type.kind === 'fixed' ? type.size : type.kind === 'enum' ? type.symbols.length : 0;
  }

  /** A record's fields or a union's branches. A list has one part for its elements, and a map one for kept values. */
  get parts(): readonly Plan[] {
    return this.madeParts ?? this.makeParts();
  }

  private makeParts(): readonly Plan[] {
    const parts = partsOf(this);
    if (this.action === 'enter') this.rule.remember(parts.length, () => (this.madeParts = undefined));
    return (this.madeParts = parts);
  }
}

const plansOf = onceForEach<FieldRule, WeakMap<AvroType, Plan>>(() => new WeakMap());

/** Returns the cached plan. Its rule differs from `rule` if `fittedToType` has chosen a fallback for the type. */
export function planOf(type: AvroType, rule: FieldRule): Plan {
  return plansOf(rule).getOrInsertComputed(type, () => new Plan(type, fittedToType(rule, type)));
}

function partsOf({ type, rule }: Plan): Plan[] {
  switch (type.kind) {
    case 'record':
      return type.fields.map(({ type: ofField, name, aliases = [] }) =>
        planOf(ofField, rule.action === 'enter' ? rule.member(name, [...aliases]) : rule),
      );
    case 'union':
      return type.branches.map((branch) => planOf(branch, rule));
    case 'array':
      return [planOf(type.items, rule)];
    case 'map':
      return [planOf(type.values, KEPT)];
    default:
      return [];
  }
}
