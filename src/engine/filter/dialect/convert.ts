/** Finds the converter from one filter language to another in `Dialect.conversions`. */
import { refuse } from '../../../core/error-codes.js';
import type { ConvertFilter } from './compiled-filter.js';
import { DIALECTS, dialectNamed } from './dialects.js';

/** Returns the converter. Refuses an unknown language (`invalid_request`) or a pair that has none (`unsupported`). */
export function conversionBetween(from: string, to: string): ConvertFilter {
  const { conversions = {} } = dialectNamed(from);
  const { name } = dialectNamed(to);
  if (Object.hasOwn(conversions, name)) return conversions[name]!;
  const pairs = [...DIALECTS.values()].flatMap((dialect) =>
    Object.keys(dialect.conversions ?? {}).map((other) => `${dialect.name} to ${other}`),
  );
  return refuse('unsupported', `There is no conversion from ${from} to ${name}, only ${pairs.join(', ')}.`);
}
