/** Decides which filter options a language takes next to its filters. */
import type { CodecName } from '../codecs.js';
import { type FilterOption, OPTION_SCOPES } from './declaration.js';
import { FILTER_OPTION_LIST, type OptionName } from './filter-options.js';

/** The codecs that a language reads, and its own options. Null if it has its options inside the filter. */
type Rules = { readonly codecs: readonly CodecName[]; readonly members: readonly string[] } | null;

/** All options, in the order in which replies list them. */
export const OPTIONS_BY_SCOPE = OPTION_SCOPES.flatMap((wanted) =>
  FILTER_OPTION_LIST.filter(({ scope }) => scope === wanted),
);

/** True if the option acts outside the language, and is a member of the `FilterTextSpec` itself. */
export function actsOutside({ scope }: Pick<FilterOption, 'scope'>): boolean {
  return scope === 'all' || scope === 'view';
}

export function takesOption(rules: Rules, { name, scope }: FilterOption): boolean {
  if (actsOutside({ scope })) return true;
  if (rules === null) return false;
  if (scope === 'own') return rules.members.includes(name);
  return scope === 'common' || rules.codecs.includes('avro');
}

/** Returns those that any request may give with a filter of the language. */
export function optionsTakenBy(rules: Rules): OptionName[] {
  return OPTIONS_BY_SCOPE.filter((option) => option.scope !== 'view' && takesOption(rules, option)).map(
    ({ name }) => name,
  );
}
