/**
 * Builds the finding `shows_more`, for a change that may let a view's readers see more than before
 * (docs/contract/views.md "Showing more").
 */
import type { Remedy } from '../../../core/remedy.js';
import { gainsText } from '../../../api/view-gain.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import type { ViewChange } from './view-change.js';

/** The console needs no text, because its dialog has a checkbox or a button for widening. */
const WIDEN: Remedy = { cli: ' If that is meant, add --widen ("widen": true).', console: '' };

export function showsMoreFindings({ view, last, gains, mayRead, widen }: ViewChange): Finding[] {
  if (gains.length === 0) return [];
  const fact =
    last.state === 'living'
      ? `The view ${view.name} may show more than before.`
      : `The view ${view.name} may show more than before it was deleted, and ACLs on its name outlive it.`;
  const hint = `${fact} ${gainsText(gains, mayRead)}`;
  return [widen ? note('shows_more', hint) : { ...mistake('shows_more', hint + WIDEN.cli), remedy: WIDEN }];
}
