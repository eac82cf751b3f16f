/** Writes the tests of an expression in `iii`, for a document whose `input` is the payload. */
import type { TestedField, Inexact, TargetDialect, FieldTest } from './convert-from-cel.js';
import { ROUNDED_FROM } from './convert-rules.js';
import type { LiteralValue } from './tree.js';

const ROOT_PATHS = { payload: 'input', headers: 'metadata.headers', element: '@' } as const;
const HAS_ELEMENTS = { $any: {} };

export const III_TARGET: TargetDialect<object> = {
  name: 'iii',
  constant: (value) => (value ? {} : { $not: {} }),
  group: (isAll, parts) => ({ [isAll ? '$and' : '$or']: parts }),
  test(test, inexact) {
    if (test.field.path.includes('')) inexact('It has no path for an empty key.');
    const guards = stepGuards(test.field);
    const clause = clauseOf(test, inexact);
    if (guards.length === 0) return clause;
    return test.kind === 'lacks' ? { $or: [{ $not: { $and: guards } }, clause] } : { $and: [...guards, clause] };
  },
};

function pathOf({ root, path }: TestedField): string {
  return [ROOT_PATHS[root], ...path.map((step) => String(step).replaceAll(/[.\\]/g, '\\$&'))].join('.');
}

/** In `iii`, digits are both an index and a key. These clauses allow only the one that was written. */
function stepGuards({ root, path }: TestedField): object[] {
  return path.flatMap((step, index): object[] => {
    const isList = { [pathOf({ root, path: path.slice(0, index) })]: HAS_ELEMENTS };
    if (typeof step === 'number') return [isList];
    return /^\d+$/.test(step) ? [{ $not: isList }] : [];
  });
}

function clauseOf(test: FieldTest<object>, inexact: Inexact): object {
  const path = pathOf(test.field);
  const operand = (value: LiteralValue): unknown => {
    if (value === null && test.field.root === 'headers') inexact('It shows a header that is NaN as null.');
    if (typeof value !== 'bigint' && typeof value !== 'number') return value;
    return Math.abs(Number(value)) < ROUNDED_FROM ? Number(value) : inexact('It rounds integers from 2^53 on.');
  };
  switch (test.kind) {
    case 'has':
    case 'lacks':
      return { [path]: { $exists: test.kind === 'has' } };
    case 'among': {
      const values = test.values.map(operand);
      const [equal, unequal] =
        values.length === 1 ? [{ $eq: values[0] }, { $ne: values[0] }] : [{ $in: values }, { $nin: values }];
      return { [path]: test.wanted ? equal : { $exists: true, ...unequal } };
    }
    case 'order':
      return { [path]: { [`$${test.op}`]: operand(test.value) } };
    case 'text': {
      if (test.match !== 'prefix') inexact('Its only string test is `startsWith`.');
      const starts = { [path]: { $prefix: test.text } };
      return test.wanted ? starts : { [path]: { $prefix: '' }, $not: starts };
    }
    case 'holds':
      return { [path]: { $any: { $eq: operand(test.value) } } };
    case 'elements': {
      if (!test.isEvery) return { [path]: { $any: test.where } };
      const noneFails = { [path]: HAS_ELEMENTS, $not: { [path]: { $any: { $not: test.where } } } };
      return { $or: [{ [path]: { $in: [[], {}] } }, noneFails] };
    }
  }
}
