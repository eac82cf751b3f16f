/**
 * The rules for views of faults (docs/contract/hidden-fields.md, "A view of faults"). Such a view's own revision only
 * names the view that it *follows*, and never runs.
 *
 * Invariants:
 * - A view is one of faults or not from its creation to its deletion, and one of faults is never private.
 * - It runs only the filter of a living view with the same base. That is checked at each lookup, because the name that
 *   it follows can be deleted and used again.
 */
import { refuse } from '../../../core/error-codes.js';
import { commandText } from '../../../core/shell-word.js';
import type { Definition } from '../catalog.js';
import type { StoredView } from './view.js';

/** A view that is yet to be created doesn't know the id of its base. */
interface ViewFacts extends Pick<StoredView, 'topic'>, Partial<Pick<StoredView, 'base_id' | 'state'>> {
  readonly private?: boolean | undefined;
  readonly faults_of?: string | undefined;
}

const field = '/faults_of';

/** The expression that is saved for a view of faults, so that it would select nothing if it ever ran. */
export const NO_RECORD = 'false';

/** Refuses any member beside `faults_of`, but for an empty list. */
export function checkOnlyFaults(others: object): void {
  for (const [member, value] of Object.entries(others)) {
    if (value === undefined || (Array.isArray(value) && value.length === 0)) continue;
    const detail = `A view of faults has no filter, lists or options of its own. Remove ${member}, or faults_of.`;
    refuse('invalid_request', detail, { field: `/${member}` });
  }
}

export function followedIn({ beside }: Pick<Definition, 'beside'>): string | undefined {
  return beside['faults_of'] as string | undefined;
}

/** Throws unless `view` may deliver the faults of `other`. */
export function checkFollowable(view: ViewFacts, other: ViewFacts & Pick<StoredView, 'name'>): void {
  if (view.private) refusePrivateFaults();
  const obstacle = obstacleTo(view, other);
  if (obstacle !== undefined)
    refuse('conflict', `This view can't deliver the faults of ${other.name}, which ${obstacle}.`, { field });
}

function refusePrivateFaults(): never {
  const detail =
    "A view of faults can't be private, because it delivers records as they are stored, with nothing hidden. " +
    'Let its readers read the base.';
  refuse('invalid_request', detail, { field: '/private' });
}

/** Says of `other` why a view can't follow it. */
export function obstacleTo({ topic, base_id }: ViewFacts, other: ViewFacts | undefined): string | undefined {
  if (other === undefined || other.state === 'deleted') return 'is deleted';
  if (other.faults_of !== undefined) return `is itself a view of the faults of ${other.faults_of}`;
  if (other.topic !== topic) return `has the base ${other.topic}, not ${topic}`;
  return (base_id ?? other.base_id) === other.base_id ? undefined : `reads another topic of the name ${topic}`;
}

/** The consumers of a view that hides fields must not come to get stored records, and those of faults expect no others. */
export function checkSameKind({ name, faults_of: before }: StoredView, after: string | undefined): void {
  if ((before === undefined) === (after === undefined)) return;
  const detail =
    before === undefined
      ? `The view ${name} has a filter, and can't become a view of faults. Choose another name.`
      : `The view ${name} delivers the faults of ${before}, and has no filter or options of its own. ` +
        `To change that view, use \`${commandText('winnow view change', [before])}\`.`;
  refuse('conflict', detail);
}
