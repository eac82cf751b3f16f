/**
 * Turns the filter options of a request into those that our code reads, with all defaults filled in, and back into
 * those that the catalog saves. They are declared in `core/options/filter-options.ts`.
 */
import type { FilterOption } from '../../../core/options/declaration.js';
import { FILTER_OPTION_LIST, type GivenOptions, type OptionName } from '../../../core/options/filter-options.js';
import { actsOutside } from '../../../core/options/option-scopes.js';
import type { FilterOptions, OptionRules, OutsideOptions } from './compiled-filter.js';

/** The options that a language compiles a filter with. */
export const LANGUAGE_OPTIONS = FILTER_OPTION_LIST.filter((option) => !actsOutside(option));

/** The options that the engine applies, not the language's compiler, such as `validate`. */
export const OUTSIDE_OPTIONS = FILTER_OPTION_LIST.filter(actsOutside);

/** Returns the given options, and the language's default for each of the others. It checks nothing. */
export function withDefaults(rules: OptionRules, given: GivenOptions): FilterOptions {
  const options: Record<string, unknown> = { codec: rules.codecs[0], faultPolicy: rules.faultPolicy };
  for (const option of LANGUAGE_OPTIONS) {
    const value = given[option.name] ?? option.default;
    if (value !== undefined) options[option.key] = value;
  }
  return options as FilterOptions;
}

/** Returns the default options of a language with these rules. */
export function optionDefaults(rules: OptionRules): FilterOptions {
  return withDefaults(rules, {});
}

/** Returns those of the given options that are in `OUTSIDE_OPTIONS`. */
export function outsideOptionsOf(given: GivenOptions): OutsideOptions {
  const options: Record<string, unknown> = {};
  for (const { name, key } of OUTSIDE_OPTIONS) if (given[name] !== undefined) options[key] = given[name];
  return options;
}

/** Returns the name and value of each of these options that the catalog would save with the filter. */
export function savedValues(
  filter: OutsideOptions & { readonly filterOptions?: FilterOptions },
  options: readonly FilterOption<OptionName>[],
): [name: OptionName, value: unknown][] {
  return options.flatMap(({ name, key, scope, saved, default: byDefault }) => {
    const value: unknown = Reflect.get(actsOutside({ scope }) ? filter : (filter.filterOptions ?? {}), key);
    const isDefault = value === undefined || JSON.stringify(value) === JSON.stringify(byDefault);
    return saved === 'always' || (saved === 'unlessDefault' && !isDefault) ? [[name, value]] : [];
  });
}
