/**
 * The rules for views of faults (docs/contract/hidden-fields.md, "A view of faults"). A *fault* is a record that a
 * filter can't evaluate. A view of faults delivers the faults of another view, which it is said to *follow*. Its own
 * filter revision only names the followed view, and is never evaluated.
 *
 * Invariants:
 * - An ordinary view never becomes a view of faults, nor the reverse. A view of faults is never private.
 * - The followed view must exist, and have the same source topic (*base*). This is checked at each lookup, because the
 *   followed view can be deleted and its name used again.
 */
import { refuse } from '../../../core/error-codes.js';
import { commandText } from '../../../core/shell-word.js';
import type { Definition } from '../catalog.js';
import type { StoredView } from './view.js';

/** `base_id`, the id of the source topic, is optional because it isn't known before a view is created. */
interface ViewFacts extends Pick<StoredView, 'topic'>, Partial<Pick<StoredView, 'base_id' | 'state'>> {
  readonly private?: boolean | undefined;
  readonly faults_of?: string | undefined;
}

const field = '/faults_of';

/** The expression that is saved for a view of faults, so that it would select nothing if it ever ran. */
export const NO_RECORD = 'false';

/** Throws if any of `others`, the request's members besides `faults_of`, is set. An empty list is allowed. */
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

/** Returns why the first view can't follow `other`, as the end of a sentence about `other`, such as "is deleted". */
export function obstacleTo({ topic, base_id }: ViewFacts, other: ViewFacts | undefined): string | undefined {
  if (other === undefined || other.state === 'deleted') return 'is deleted';
  if (other.faults_of !== undefined) return `is itself a view of the faults of ${other.faults_of}`;
  if (other.topic !== topic) return `has the base ${other.topic}, not ${topic}`;
  return (base_id ?? other.base_id) === other.base_id ? undefined : `reads another topic of the name ${topic}`;
}

/**
 * Throws `conflict` if a change would turn an ordinary view into a view of faults, or the reverse. Consumers of a view
 * that hides fields must not start to get unmodified records, and consumers of faults expect only faults.
 */
export function checkSameKind({ name, faults_of: before }: StoredView, after: string | undefined): void {
  if ((before === undefined) === (after === undefined)) return;
  const detail =
    before === undefined
      ? `The view ${name} has a filter, and can't become a view of faults. Choose another name.`
      : `The view ${name} delivers the faults of ${before}, and has no filter or options of its own. ` +
        `To change that view, use \`${commandText('winnow view change', [before])}\`.`;
  refuse('conflict', detail);
}
