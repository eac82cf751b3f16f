/** Writes conditions on a field that records may lack. A path is CEL, as `POST /v1/fields` writes it. */
import type { TopValue } from '../../client/client.js';
import { tokensOf } from './tokens.js';

/** The literals that an unset Protobuf field has, unless it is an enum or declares a default. */
export const ZERO_VALUE = /^(0|0\.0|false|b?"")$/;

/** Returns the paths on the way to a field, and its own. For `a[0].b` they are `a`, `a[0]` and `a[0].b`. */
function stepsOf(path: string): string[] {
  if (path.endsWith(')')) return [];
  const ends = tokensOf(path).filter(({ kind, text }) => kind === 'name' || text === ']');
  // These are always there, and `has` refuses them.
  return ends.map(({ to }) => path.slice(0, to)).filter((step) => !/^(?:payload|headers|record)$/.test(step));
}

/** Like `stepsOf`, but without `record.key`. */
function innerStepsOf(path: string): string[] {
  return stepsOf(path).filter((step) => step !== 'record.key');
}

/** Selects the records that lack a field. Without `a`, `!has(a.b)` is unknown, so each step is tested. */
export function absenceOf(path: string): string {
  const tests = Array.from(new Set([...stepsOf(path), path]), (step) => `has(${step})`);
  return tests.length === 1 ? `!${tests[0]}` : `!(${tests.join(' && ')})`;
}

/** Selects the records that have a field. Undefined for what `has` can't test, such as an element of a list. */
export function presenceOf(path: string): string | undefined {
  if (path === 'record.key') return 'has(record.key)';
  const named = innerStepsOf(path).filter((step) => !/\d\]$/.test(step));
  if (named.at(-1) !== path) return undefined;
  // Test the parent fields too, or the service's validation warns about a deep `has`.
  return (named.length > 1 ? named.slice(1) : named).map((step) => `has(${step})`).join(' && ');
}

/**
 * Returns the negation of a value's `filter`. A plain `!=` would miss the records that lack the field. If a record has
 * a string or number where the path needs a list, neither the filter nor its negation selects it. `isDefault` is for a
 * Protobuf field's default, such as 0, for which `has` can be false although the record shows the field.
 */
export function otherThan(
  path: string,
  { value, filter, is_cut }: Omit<TopValue, 'records'>,
  isDefault = false,
): string {
  const absent = innerStepsOf(path).flatMap((step) => {
    const [, owner = 'payload', name] = /^(?:(.*)(?:\.|\["))?(\w+)(?:"\])?$/s.exec(step) ?? [];
    if (isDefault && step === path && name !== undefined) return [`${owner} == null`, `!("${name}" in ${owner})`];
    const [, list, index] = /^(.*)\[(\d+)\]$/s.exec(step) ?? [];
    return list === undefined ? [`!has(${step})`] : [`${list} == null`, `size(${list}) <= ${index}`];
  });
  if (path.endsWith(')')) absent.push('!has(record.key)');
  if (path.startsWith('bigEndian(')) absent.push('size(hex(record.key)) > 16');
  // Test for null separately: `startsWith` is unknown for null, and a tombstone passes only `payload == null`.
  if (filter === `${path} == ${value}` && (path !== 'payload' || value === 'null'))
    return [...absent, `${path} != ${value}`].join(' || ');
  return [...absent, `${path} == null`, is_cut ? `!string(${path}).startsWith(${value})` : `!(${filter})`].join(' || ');
}
