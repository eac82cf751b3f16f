/**
 * What makes a view private in the catalog (docs/contract/views.md, "Private views").
 *
 * The catalog stores no `private` flag, but a *seal*: a text that names the *binding* (filter id, revision and the time
 * they were set) that has passed the checks of a private view. A view is private only while its stored seal equals
 * `sealOf`. An upgraded catalog may have a view whose filter was changed without those checks. Its seal no longer fits.
 */
import { refuse } from '../../../core/error-codes.js';
import { viewDeletion } from '../../../core/remedy.js';
import type { Definition } from '../catalog.js';
import type { GroupRow } from '../rows.js';
import { passPolicyOf } from '../selection.js';
import type { StoredView } from './view.js';

/**
 * The seal starts with the view's identity, a number that is new each time a view is created, so a seal never fits a
 * later view of the same name. A deleted view has no binding, and stays private so that its readers wait.
 */
export function sealOf({ identity, group: { binding } }: GroupRow): string {
  return [identity, ...(binding ? [binding.filter_id, binding.revision, binding.bound_at_micros] : [])].join(' ');
}

export function checkSamePrivacy({ name, topic, private: was }: StoredView, isPrivate: boolean): void {
  if (isPrivate === (was ?? false)) return;
  const { command, button } = viewDeletion(name);
  const again = 'and create it again, with the filter and options that';
  const remedy = {
    cli: `run \`${command}\` ${again} \`winnow view show\` prints now`,
    console: `press ${button} ${again} the page shows now`,
  };
  const detail =
    `The view ${name} is ${was ? 'private' : 'not private'}. To make it ${was ? 'an ordinary one' : 'private'}, ` +
    `${remedy.cli}. Its groups keep their offsets.`;
  const readers = was
    ? `Let its readers read ${topic} first.`
    : `Then take the permission to read ${topic} from its readers.`;
  refuse('conflict', `${detail} ${readers}`, { remedy });
}

export function checkPrivateFilter({ options }: Definition): void {
  const policy = passPolicyOf(options);
  if (policy === undefined) return;
  const detail =
    `A private view can't have the ${policy} "pass", which delivers records that its filter hasn't evaluated. ` +
    `Use ${policy === 'fault_policy' ? '"stop" or "drop"' : '"reject"'}.`;
  refuse('invalid_request', detail);
}
