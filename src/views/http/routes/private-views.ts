/**
 * The checks and status members of a private view, whose readers need no ACL on its base, the source topic
 * (docs/contract/views.md, "Private views").
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { StoredView } from '../../../server/catalog/views/view.js';
import { topicAccess } from '../../../core/access/scan-access.js';
import { asRefusal, refuse } from '../../../core/error-codes.js';
import { describeViewAccess, type BaseAclCache, unlistedAccess } from '../../topics/acls.js';
import { missingRights } from '../../topics/missing-rights.js';
import type { ViewAccess, ViewProblem } from '../../../api/views.js';
import type { KafkaSide } from '../../../server/http/app-options.js';
import type { RouteCall } from '../../../server/http/route.js';
import { ANSWER_MS_MAX } from './base-fetching.js';

/** A private view publishes records of its base. So whoever chooses its filter must be allowed to read them all. */
export function permitPublishing({ trace }: RouteCall, { settings, privateProblems }: KafkaSide, topic: string): void {
  const { stream } = settings;
  try {
    topicAccess(trace, { source: { stream, topic }, broker: stream });
  } catch (thrown) {
    const { detail } = asRefusal(thrown).problem;
    refuse('forbidden', `A private view publishes records of ${topic}, so you must be allowed to read them. ${detail}`);
  }
  checkListed(privateProblems, topic);
}

function checkListed(problems: KafkaSide['privateProblems'], topic: string): void {
  const detail = problems.whyUnlisted(topic);
  if (detail !== undefined) refuse('forbidden', detail, { field: '/topic' });
}

/**
 * Throws if the broker couldn't serve a private view of this base, or enforce its ACLs. Returns warnings and notes
 * about who can read the view and the base, so the caller needs a permission on both.
 */
export async function checkGuarded(
  { admin, privateProblems }: KafkaSide,
  name: string,
  topic: string,
): Promise<Pick<ViewAccess, 'warnings' | 'notes'>> {
  checkListed(privateProblems, topic);
  const problems = (await privateProblems.of([topic])).get(topic)!;
  // No ACL helps on a broker that is too old.
  refuseFor(problems.find(({ code }) => code === 'broker_too_old'));
  const lack = await missingRights(admin, name, topic);
  if (lack !== undefined) refuse('conflict', lack);
  refuseFor(problems[0]);
  return (await describeViewAccess(admin, name, topic)) ?? { warnings: [] };
}

/** Throws if the brokers are too old for private views. Call it before advising to recreate a view as a private one. */
export async function checkSwitchable({ privateProblems }: KafkaSide, living: StoredView | undefined): Promise<void> {
  if (living !== undefined && !living.private) refuseFor(await privateProblems.checkBrokerVersions());
}

function refuseFor(problem: ViewProblem | undefined): void {
  if (problem !== undefined) refuse('conflict', `The view can't be private (${problem.code}). ${problem.detail}`);
}

/** Returns the member `access` of a status, which only a private view has, unless it is deleted. */
export async function accessInStatus(
  { admin, knownAccess }: KafkaSide,
  view: StoredView,
  mayManageBase: boolean,
  asked?: BaseAclCache,
): Promise<ViewAccess | undefined> {
  if (!view.private || view.state === 'deleted') return undefined;
  const access = describeViewAccess(admin, view.name, mayManageBase ? view.topic : undefined, asked);
  const answer = await Promise.race([access, pause(ANSWER_MS_MAX, 'late' as const, { ref: false })]);
  if (answer === 'late') return unlistedAccess(admin, view.name, "The broker doesn't answer in time.");
  if (mayManageBase) knownAccess.note(view, answer);
  return answer;
}
