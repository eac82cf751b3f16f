/**
 * Builds the finding `shows_more`, for a change that may let a view's readers see more than before (its `gains`), and
 * decides the finding's level (docs/contract/views.md "Showing more").
 */
import { hidesFields } from '../../../core/options/filter-options.js';
import type { Remedy } from '../../../core/remedy.js';
import { type Gain, gainsText } from '../../../api/view-gain.js';
import type { Finding } from '../../../api/filter-request.js';
import { mistake, note } from '../../../api/findings.js';
import { namesFilter } from '../routes/view-filter.js';
import type { ViewChange } from './view-change.js';

type Part = NonNullable<Gain['lacks']>;

/** The longest earlier filter or list that is quoted. Handwritten ones fit, and the log has longer ones in full. */
const QUOTED_CHARACTERS_MAX = 500;

/** The console needs no text, because its dialog has a checkbox or a button for widening. */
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

/** Returns a sentence for each part (the filter or a list) that the request omits, and whose loss shows more data. */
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

/**
 * Advice for a private view whose earlier definition is unknown: it may have had a filter or lists that are now
 * missing.
 */
function doubtAbout({ view, given, definition }: ViewChange): string[] {
  if (!view.private) return [];
  return [
    ...(namesFilter(given) ? [] : ['If it had a filter, give that again.']),
    ...(hidesFields(definition.beside) ? [] : ['If it hid fields, give its lists again.']),
  ];
}
