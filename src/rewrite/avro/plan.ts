/**
 * Pairs the types of a writer's schema with the rules for their values.
 *
 * Invariants: a plan's parts are made when a datum first needs them, so a recursive type costs no recursion here. There
 * is one plan for each type and rule, however many ways lead to them.
 */
import type { AvroField, AvroType } from '../../codec/avro/schema.js';
import { onceForEach } from '../../core/once-for-each.js';
import { type FieldAction, type FieldRule, HIDDEN, inLowerCase, KEPT } from '../field-rule.js';

/** PERF: types come in many shapes, which makes them slow to read. All plans have the same. */
export class Plan {
  readonly type: AvroType;
  readonly rule: FieldRule;
  readonly kind: AvroType['kind'];
  readonly action: FieldAction;
  /** The bytes of a `fixed`, or the symbols of an enum. */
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
    return (this.madeParts ??= partsOf(this));
  }
}

const plansOf = onceForEach<FieldRule, WeakMap<AvroType, Plan>>(() => new WeakMap());

export function planOf(type: AvroType, rule: FieldRule): Plan {
  const plans = plansOf(rule);
  let plan = plans.get(type);
  if (plan === undefined) plans.set(type, (plan = new Plan(type, rule)));
  return plan;
}

function partsOf({ type, rule }: Plan): Plan[] {
  switch (type.kind) {
    case 'record':
      return type.fields.map((field) => planOf(field.type, rule.action === 'enter' ? ruleOf(field, rule) : rule));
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

const memberRulesOf = onceForEach<FieldRule, Map<string, FieldRule>>(() => new Map());

/** Fields that the paths can't tell apart share a rule. Otherwise each level of unions would multiply the plans. */
function ruleOf({ name, aliases = new Set() }: AvroField, around: FieldRule): FieldRule {
  const byName = (text: string): FieldRule => around.memberAt(Buffer.from(text), 0, Buffer.byteLength(text));
  const isListed = (text: string): boolean => ![KEPT, HIDDEN].includes(byName(text));
  const listed = [...new Set([...aliases].map(inLowerCase))].filter(isListed).toSorted();
  if (listed.length === 0) return byName(name);
  const rules = memberRulesOf(around);
  const key = JSON.stringify([isListed(name) ? name : null, listed]);
  if (!rules.has(key)) rules.set(key, around.member(name, listed));
  return rules.get(key)!;
}
