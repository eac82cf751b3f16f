/** Names the options that a view loses because a change leaves them out (docs/contract/views.md "Routes"). */
import { changedParts, partsOf } from '../../../server/catalog/views/definition.js';
import { FILTER_OPTION_LIST } from '../../../core/options/filter-options.js';
import type { Finding } from '../../../api/filter-request.js';
import { note } from '../../../api/findings.js';
import type { ViewChange } from './view-change.js';

/** The options that decide how records are decoded, and what happens on a fault. Field lists are checked elsewhere, and a new text is meant to get the new `cel_version`. */
const OPTIONS = FILTER_OPTION_LIST.filter(({ name, scope }) => scope !== 'view' && name !== 'cel_version');

/** The finding is only a note, because programs may rely on getting the defaults. */
export function resetOptionFindings({ given, last, definition, mayRead, isReplacing }: ViewChange): Finding[] {
  const before = isReplacing && last.state === 'living' ? last.delivery?.definition : undefined;
  if (before === undefined || given.filter_id !== undefined) return [];
  const changed = changedParts(partsOf(before), partsOf(definition));
  const reset = OPTIONS.flatMap(({ name, heading }) => {
    const old = before.beside[name];
    // Each language has its own default codec.
    const carriesOver = heading === 'faults' || before.dialect === definition.dialect;
    if (!carriesOver || old === undefined || name in given || !changed.includes(name)) return [];
    return mayRead ? `${name} = ${JSON.stringify(old)}` : name;
  });
  if (reset.length === 0) return [];
  const hint =
    `The request leaves out the view's ${reset.join(' and ')}, so the default applies instead. Readers may then stop ` +
    'at a record, or lose one. To keep an option, give it in each change.';
  return [note('option_reset', hint)];
}
