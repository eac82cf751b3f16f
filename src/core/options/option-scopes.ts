/** Decides which filter options each filter language accepts. */
import type { CodecName } from '../codecs.js';
import { type FilterOption, OPTION_SCOPES } from './declaration.js';
import { FILTER_OPTION_LIST, type OptionName } from './filter-options.js';

/** The codecs that a language reads, and its own options. Null if it has its options inside the filter. */
type Rules = { readonly codecs: readonly CodecName[]; readonly members: readonly string[] } | null;

/** All options, in the order in which replies list them. */
export const OPTIONS_BY_SCOPE = OPTION_SCOPES.flatMap((wanted) =>
  FILTER_OPTION_LIST.filter(({ scope }) => scope === wanted),
);

/** True if the option is independent of the language. It is then a field of the `FilterTextSpec` itself. */
export function actsOutside({ scope }: Pick<FilterOption, 'scope'>): boolean {
  return scope === 'all' || scope === 'view';
}

export function takesOption(rules: Rules, { name, scope }: FilterOption): boolean {
  if (actsOutside({ scope })) return true;
  if (rules === null) return false;
  if (scope === 'own') return rules.members.includes(name);
  return scope === 'common' || rules.codecs.includes('avro');
}

/** Returns the options that any request may pass with a filter of the language, so none that only views accept. */
export function optionsTakenBy(rules: Rules): OptionName[] {
  return OPTIONS_BY_SCOPE.filter((option) => option.scope !== 'view' && takesOption(rules, option)).map(
    ({ name }) => name,
  );
}
