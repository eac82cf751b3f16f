/** Shows a changed view's previous filter, and how many matches it drops and adds. Short labels keep the alignment. */
import { changedParts, haveSameProperties, partsOf } from '../../server/catalog/views/definition.js';
import type { FilterDefinition, Revision } from '../../client/change.js';
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import { countingOptions } from '../../core/options/view-options.js';
import type { Finding } from '../../api/filter-request.js';
import type { ViewStatus } from '../../api/views.js';
import { isCutShort } from '../check/check-first.js';
import { figure } from '../terminal-text.js';
import { type PrintedMember, type ServiceAccess, type ServiceArguments, unless } from './service-command.js';

/** Call this after the change, so that slow sampling can't delay it. `findings` come from the change's check. */
export async function differenceMembers(
  { winnow, options }: ServiceAccess & { readonly options: ServiceArguments },
  before: ViewStatus,
  after: Partial<ViewStatus>,
  findings: readonly Finding[],
): Promise<PrintedMember[]> {
  const [{ stream, topic, revision: old }, { revision: next }] = [before, after];
  if (options.json === true || old === undefined || next === undefined) return [];
  const isSameFilter = old.filter_id === next.filter_id && old.revision === next.revision;
  if (isSameFilter && haveSameProperties(before, after)) return [];
  const parts = partsOf(old, before);
  const changed = changedParts(parts, partsOf(next, after))
    .filter((name) => name !== 'filter')
    .map((name) => (parts.has(name) ? `${name}=${String(parts.get(name))}` : `no ${name}`));
  const was: PrintedMember = ['was', old.filter_text + (changed.length > 0 ? `, with ${changed.join(', ')}` : '')];
  if (isSameFilter) return [was];
  // If the check before the change couldn't read records, skip the comparison: it would only wait again.
  const diff = findings.some(isCutShort)
    ? undefined
    : await unless(winnow.filters.diff(counting(old), counting(next), { source: { stream, topic }, broker: stream }));
  if (diff === undefined) return [was, ['drops', "unknown, because recent records couldn't be compared"]];
  const { only_a, only_b, both, examined } = diff;
  const share = `${figure(only_a.count)} of the ${figure(only_a.count + both.count)} matches`;
  return [was, ['drops', `${share} in ${figure(examined)} recent records, and adds ${figure(only_b.count)}`]];
}

function counting(revision: Revision): FilterDefinition {
  return { ...countingOptions(savedOptionsOf(revision)), dialect: revision.dialect, filter: revision.filter_text };
}
