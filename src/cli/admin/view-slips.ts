/**
 * Helps with the name of a view that isn't there.
 *
 * Invariant: every name comes from the caller's own list of views, so none is a view that it may not see.
 */
import type { ServiceError } from '../../client/errors.js';
import { refuse } from '../../core/error-codes.js';
import { saysUnknownView } from '../../core/older-services.js';
import { nearestWord } from '../../filter/dialect/nearest-word.js';
import type { ViewStatus } from '../../wire/views.js';
import { allOf, type ServiceAccess, unless } from './service-command.js';

/** More names would be a list, and `winnow view list` prints that. */
const NAMED_MAX = 5;

/** Throws the failure of a command on the view `name` again. If the name may be the cause, it says what was likely meant. */
export async function rethrowWithViews(thrown: unknown, { winnow }: ServiceAccess, name: string): Promise<never> {
  const { code, message = '', problem } = thrown as Partial<ServiceError>;
  const missing = `There is no view ${JSON.stringify(name)}.`;
  const isMissing = code === 'not_found' && (problem?.given === name || saysUnknownView(message, name));
  // A key for only some views is refused before the service looks for the name.
  const listed = isMissing || code === 'forbidden' ? await unless(allOf(winnow.views())) : undefined;
  if (listed === undefined || listed.some((view) => view.name === name)) throw thrown;
  const hint = hintAt(
    name,
    listed.filter(({ state }) => state !== 'deleted'),
  );
  if (isMissing) refuse('not_found', `${missing} ${hint ?? '"winnow view list" shows the views.'}`);
  if (hint === undefined) throw thrown;
  refuse('forbidden', `None of the views that you may see is ${JSON.stringify(name)}. ${hint}\n${message}`);
}

function hintAt(name: string, views: readonly ViewStatus[]): string | undefined {
  const ofTopic = views.filter(({ topic }) => topic === name).map((view) => view.name);
  const more = ofTopic.length > NAMED_MAX ? ` and ${ofTopic.length - NAMED_MAX} more` : '';
  if (ofTopic.length > 0)
    return `That is a topic. Name one of its views: ${ofTopic.slice(0, NAMED_MAX).join(', ')}${more}`;
  const near = nearestWord(
    name,
    views.map((view) => view.name),
  );
  return near && `Did you mean ${near}?`;
}
