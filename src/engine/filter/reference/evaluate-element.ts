/**
 * The reference evaluator's handling of arrays and objects: following steps, deep equality, and conditions on array
 * elements (docs/contract/net-filter.md §3, §4, docs/contract/iii-filter.md §3,
 * docs/contract/iii-filter.md §4).
 *
 * The logic here is two-valued: no result is unknown, and no record causes a fault.
 */
import type { Value } from '../../codec/value.js';
import type { ValueLeaf, Literal, NumberRule, Predicate, Step } from '../ir.js';

/** Follows the steps, using the key in an object and the index in an array. Returns undefined if there is no value. */
export function stepInto(value: Value | undefined, steps: readonly Step[]): Value | undefined {
  let at = value;
  for (const { key, index } of steps) {
    if (Array.isArray(at)) at = at[index];
    else at = at instanceof Map ? at.get(key) : undefined;
  }
  return at;
}

/** Tests deep equality: arrays in order, objects by key, numbers by the language's rule. */
export function isDeepEqual(value: Value | Uint8Array | undefined, literal: Literal, numbers: NumberRule): boolean {
  switch (literal.kind) {
    case 'null':
      return value === null;
    case 'array': {
      const { items } = literal;
      return (
        Array.isArray(value) &&
        value.length === items.length &&
        items.every((item, i) => isDeepEqual(value[i], item, numbers))
      );
    }
    case 'object': {
      const { members } = literal;
      return (
        value instanceof Map &&
        value.size === members.size &&
        [...members].every(([key, member]) => isDeepEqual(value.get(key), member, numbers))
      );
    }
    case 'integer':
    case 'double':
      return (typeof value === 'bigint' || typeof value === 'number') && isSameNumber(value, literal.value, numbers);
    default:
      return value === literal.value;
  }
}

/** Tests two numbers for equality, after rounding under the `doubles` rule, and otherwise by both type and value. */
export function isSameNumber(a: bigint | number, b: bigint | number, numbers: NumberRule): boolean {
  return numbers === 'doubles' ? Number(a) === Number(b) : a === b;
}

/** Returns true if some element satisfies the condition. `holds` evaluates one leaf on one value. */
export function someElement(
  value: Value,
  where: Predicate | null,
  holds: (leaf: ValueLeaf, subject: Value | undefined) => boolean,
): boolean {
  if (!Array.isArray(value)) return false;
  const satisfies = (node: Predicate, element: Value): boolean => {
    switch (node.node) {
      case 'all':
        return node.children.every((child) => satisfies(child, element));
      case 'any':
        return node.children.some((child) => satisfies(child, element));
      case 'not':
        return !satisfies(node.child, element);
      default:
        if (node.node === 'constant') return holds(node, element);
        if (node.node === 'expression' || node.source.from !== 'element')
          throw new Error('a condition inside `some` must read from the element');
        return holds(node, stepInto(element, node.source.steps));
    }
  };
  return value.some((element) => where === null || satisfies(where, element));
}
