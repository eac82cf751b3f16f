/** Words the finding `shows_more`, and decides its level (docs/contract/views.md "Showing more"). */
import { hidesFields } from '../../../core/options/filter-options.js';
import type { Remedy } from '../../../core/remedy.js';
import { type Gain, gainsText } from '../../../api/view-gain.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import { namesFilter } from '../routes/view-filter.js';
import type { ViewChange } from './view-change.js';

type Part = NonNullable<Gain['lacks']>;

/** A filter or list that a person wrote fits. The log has the whole of a longer one. */
const QUOTED_CHARACTERS_MAX = 500;

/** The console's dialog has a checkbox or a button for that. */
const WIDEN: Remedy = { cli: ' If that is meant, add --widen ("widen": true).', console: '' };

export function showsMoreFindings(change: ViewChange): Finding[] {
  const { view, last, gains, mayRead, isStrict, widen } = change;
  if (gains.length === 0) return [];
  const fact =
    last.state === 'living'
      ? `The view ${view.name} may show more than before.`
      : `The view ${view.name} may show more than before it was deleted, and ACLs on its name outlive it.`;
  const leftOut = last.delivery === undefined ? doubtAbout(change) : omissionsIn(change);
  const isMistake = !widen && (isStrict || leftOut.length > 0);
  const hint = [fact, gainsText(gains, mayRead), ...leftOut].join(' ');
  return [isMistake ? { ...mistake('shows_more', hint + WIDEN.cli), remedy: WIDEN } : note('shows_more', hint)];
}

/** Returns a sentence for each part that the view shows more without, and that the request says nothing about. */
function omissionsIn({ given, gains, last, mayRead }: ViewChange): string[] {
  const { filter_text, beside } = last.delivery!.definition;
  const isLeftOut = (part: Part): boolean =>
    part === 'filter' ? !namesFilter(given) : given[part] === undefined && beside[part] !== undefined;
  const parts = new Set(gains.flatMap(({ lacks }) => (lacks !== undefined && isLeftOut(lacks) ? [lacks] : [])));
  return Array.from(parts, (part) => {
    const earlier = part === 'filter' ? filter_text : JSON.stringify(beside[part]);
    const isQuoted = mayRead && earlier.length <= QUOTED_CHARACTERS_MAX;
    const name = part === 'filter' ? 'the filter' : part;
    return `The request leaves out ${name}${isQuoted ? `, which was \`${earlier}\`` : ''}. Give it again to keep it.`;
  });
}

/** If the earlier definition isn't known, a private view may have had whatever the request lacks. */
function doubtAbout({ view, given, definition }: ViewChange): string[] {
  if (!view.private) return [];
  return [
    ...(namesFilter(given) ? [] : ['If it had a filter, give that again.']),
    ...(hidesFields(definition.beside) ? [] : ['If it hid fields, give its lists again.']),
  ];
}
