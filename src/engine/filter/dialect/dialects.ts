/** Builds the table of filter languages from `dialect-list.ts`, and finds a language by the name that requests use. */
import { refuse } from '../../../core/error-codes.js';
import type { CompiledFilter, CompileOptions, Dialect } from './compiled-filter.js';
import * as dialectList from './dialect-list.js';
import { shown } from './filter-reader.js';

/** Filter languages by name, in the order of their codes. */
export type DialectTable = ReadonlyMap<string, Dialect>;

/**
 * Builds the table. Throws if a code doesn't fit in a byte, or if two dialects share a name or a code, since
 * continuations could then confuse their filters. Both are programming errors.
 */
export function dialectTable(dialects: readonly Dialect[]): DialectTable {
  const table = new Map<string, Dialect>();
  const codes = new Set<number>();
  for (const dialect of [...dialects].sort((a, b) => a.code - b.code)) {
    const { name, code } = dialect;
    if (!Number.isInteger(code) || code < 1 || code > 255)
      throw new Error(`dialect ${name}: the code must be an integer from 1 to 255, not ${code}`);
    if (table.has(name) || codes.has(code)) throw new Error(`dialect ${name}: its name or its code ${code} is taken`);
    table.set(name, dialect);
    codes.add(code);
  }
  return table;
}

/** The languages of this build. */
export const DIALECTS: DialectTable = dialectTable(Object.values(dialectList));

/**
 * The dialect used if a request names none: the oldest, which has the lowest code (docs/contract/scan-protocol.md §1).
 */
export const DEFAULT_DIALECT: string = [...DIALECTS.keys()][0]!;

/** The language in which Winnow itself writes filters, fields and values. */
export const EXPRESSIONS = [...DIALECTS.values()].find(({ writing }) => writing !== undefined)!;

/** Returns the dialect, or refuses with `invalid_request` and the known names. `field` points to the name. */
export function dialectNamed(name: string, field?: string, table: DialectTable = DIALECTS): Dialect {
  const dialect = table.get(name);
  if (dialect !== undefined) return dialect;
  const given = shown(name);
  return refuse('invalid_request', `Unknown dialect \`${given}\`; it must be one of ${[...table.keys()].join(', ')}.`, {
    ...(field === undefined ? {} : { field }),
    given,
  });
}

/**
 * Compiles a filter in the named dialect, and throws whatever its compiler throws. An unknown dialect is refused as
 * `invalid_request` without a `field`, because the name is not part of the filter.
 */
export function compileFilter(
  name: string,
  text: string,
  options: CompileOptions,
  table: DialectTable = DIALECTS,
): CompiledFilter {
  return dialectNamed(name, undefined, table).compile(text, options);
}
