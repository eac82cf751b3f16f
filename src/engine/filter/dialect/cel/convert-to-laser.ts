/** Writes the tests of an expression in `laser`, where a comparison with a value of another type is unknown. */
import { pathText } from '../../paths.js';
import * as laser from '../laser/build.js';
import type { LaserNode, ValueLiteral } from '../laser/build.js';
import { EVERY_RECORD, NO_RECORD } from '../net/to-laser.js';
import type { TestedField, Inexact, TargetDialect, FieldTest } from './convert-from-cel.js';
import { isCommonRegex, OTHER_PATTERNS, ROUNDED_FROM } from './convert-rules.js';
import type { LiteralValue } from './tree.js';

type TestOf<Kind> = FieldTest<LaserNode> & { readonly kind: Kind };

export const LASER_TARGET: TargetDialect<LaserNode> = {
  name: 'laser',
  constant: (value) => (value ? EVERY_RECORD : NO_RECORD),
  group: (isAll, parts) => (isAll ? laser.all : laser.any)(...parts),
  test(test, inexact) {
    const { field } = test;
    if (field.path.length === 0 || field.path.includes('')) inexact('It has no path for this value.');
    switch (test.kind) {
      case 'has':
      case 'lacks':
        if (field.root === 'headers') inexact('It cannot test whether a header is there.');
        return (test.kind === 'has' ? laser.present : laser.absent)(nameOf(field));
      case 'among':
        return among(test, inexact);
      case 'order':
        return order(test, inexact);
      case 'text':
        return textMatch(test, inexact);
      case 'holds':
        if (test.value === null || typeof test.value === 'string')
          return inexact('Its `contains` also searches a string, and takes no null.');
        return laser.pred(nameOf(field), 'contains', literalOf(test.value));
      case 'elements':
        return inexact('It has no loop over elements.');
    }
  },
};

function nameOf({ root, path }: TestedField): string {
  return root === 'headers' ? String(path[0]) : pathText(path);
}

function comparisonOf({ root }: TestedField): typeof laser.header {
  return root === 'headers' ? laser.header : (laser.pred as typeof laser.header);
}

function among({ field, values, wanted }: TestOf<'among'>, inexact: Inexact): LaserNode {
  const name = nameOf(field);
  const items = values.filter((value) => value !== null).map(literalOf);
  const hasNull = items.length < values.length;
  if (hasNull && field.root === 'headers') inexact('It cannot compare a header with null.');
  if (!wanted) {
    if (hasNull && items.length === 0) return laser.pred(name, 'ne', laser.NULL);
    inexact('Its `ne` does not select values of other types. To leave those out, write `a < "x" || a > "x"`.');
  }
  const compare = comparisonOf(field);
  const parts =
    items.length > 1 ? [compare(name, 'in', laser.list(...items))] : items.map((item) => compare(name, 'eq', item));
  if (hasNull) parts.push(laser.all(laser.present(name), laser.pred(name, 'eq', laser.NULL)));
  return parts.length > 1 ? laser.any(...parts) : (parts[0] ?? NO_RECORD);
}

/** `laser` doesn't order a double and an integer that no double represents. A second test takes those integers. */
function order({ field, op, value }: TestOf<'order'>, inexact: Inexact): LaserNode {
  const name = nameOf(field);
  const compare = comparisonOf(field);
  if (typeof value === 'string') return compare(name, op, laser.string(value));
  if (typeof value === 'number' && !Number.isInteger(value)) {
    const edge = op === 'lt' || op === 'lte' ? -ROUNDED_FROM : ROUNDED_FROM;
    return laser.any(compare(name, op, laser.double(value)), compare(name, op, integer(BigInt(edge))));
  }
  if (BigInt(Number(value)) !== BigInt(value)) inexact('It cannot order doubles against this integer.');
  return compare(name, op, integer(BigInt(value)));
}

function textMatch({ field, match, text, wanted }: TestOf<'text'>, inexact: Inexact): LaserNode {
  const pattern = match === 'regex' ? text.replace(/^\(\?i\)/, '') : text;
  if (match === 'regex' && !isCommonRegex(pattern)) inexact(OTHER_PATTERNS);
  const write = field.root === 'headers' ? laser.headerText : laser.text;
  const node = write(nameOf(field), match, pattern, { caseInsensitive: pattern !== text });
  return wanted ? node : laser.not(node);
}

function literalOf(value: NonNullable<LiteralValue>): ValueLiteral {
  if (typeof value === 'string') return laser.string(value);
  if (typeof value === 'boolean') return laser.boolean(value);
  return typeof value === 'bigint' ? integer(value) : laser.double(value);
}

function integer(value: bigint): ReturnType<typeof laser.int> {
  return BigInt.asIntN(32, value) === value ? laser.int(value) : laser.long(value);
}
