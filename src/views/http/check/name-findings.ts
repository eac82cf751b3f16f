/** Checks that a view can have its name and base (source topic). Changes nothing (`POST /v1/views/{name}/check`). */
import { checkView } from '../../../server/catalog/naming.js';
import { checkSamePrivacy } from '../../../server/catalog/views/privacy.js';
import { checkSameTopics } from '../../../server/catalog/views/view-mutations.js';
import { MANAGE_VIEW } from '../../../core/access/caller.js';
import { problemOf, refuse } from '../../../core/error-codes.js';
import { similarTopic } from '../../../server/samples/ranges.js';
import { checkProvidable } from '../../topics/empty-topic.js';
import { wrongBaseWarnings } from '../../topics/lost-view.js';
import { adoptionWarning, type LockedTopic } from '../../topics/other-winnow.js';
import { warning } from '../../../api/findings.js';
import type { ViewCheck } from '../../../api/views.js';
import type { Warning } from '../../../api/warnings.js';
import type { RouteCall } from '../../../server/http/route.js';
import { checkGuarded, checkSwitchable } from '../routes/private-views.js';
import { kafkaOf, permit, storedView, viewOf } from '../routes/view-call.js';

export async function checkNewView(call: RouteCall, topic: string, isPrivate: boolean | undefined): Promise<ViewCheck> {
  const view = viewOf(call);
  checkView({ ...view, topic });
  permit(call, MANAGE_VIEW, topic);
  await checkNames(call, topic);
  const stored = await storedView(call);
  const living = stored?.state === 'deleted' ? undefined : stored;
  const kafka = kafkaOf(call);
  if (isPrivate) await checkSwitchable(kafka, living);
  if (living !== undefined && isPrivate !== undefined) checkSamePrivacy(living, isPrivate);
  const { admin } = kafka;
  const { warnings: ofAcls = [], notes } = isPrivate ? await checkGuarded(kafka, view.name, topic) : {};
  const topics = await checkProvidable(admin, view.name, topic, stored).catch((thrown: unknown) =>
    rethrowWithNearTopic(thrown, call, topic),
  );
  if (stored !== undefined) checkSameTopics(stored, topics);
  const hint =
    `A topic ${view.name} exists already, without records. The view would take it over, and its producers ` +
    'could no longer write. Choose another name, unless nobody writes to that topic.';
  const locked = { name: view.name, id: topics.topic_id, isKnown: stored?.topic_id === topics.topic_id };
  const warnings = ofAcls.concat(topics.isLocked ? await lockedWarnings(call, locked, topic) : []);
  if (topics.isTakeOver) warnings.push(warning('topic_exists', hint));
  return { stream: view.stream, ...(warnings.length > 0 && { warnings }), ...(notes && { notes }) };
}

/** Adds a similar name to the refusal of a missing base, if the caller may know all topics. */
async function rethrowWithNearTopic(thrown: unknown, call: RouteCall, base: string): Promise<never> {
  const { code, field } = problemOf(thrown);
  if (code !== 'not_found' || field !== '/topic') throw thrown;
  const { stream } = viewOf(call);
  const views = new Set((await kafkaOf(call).topics()).views.map(({ name }) => name));
  const log = { broker: stream, source: { stream, topic: base } };
  const near = await similarTopic(call.runner(), log, call.trace, call.trace.disconnected, views);
  if (near === undefined) throw thrown;
  refuse('not_found', `The broker has no topic ${base}. Did you mean ${near}?`, { field });
}

async function lockedWarnings(call: RouteCall, locked: LockedTopic, base: string): Promise<Warning[]> {
  const { admin } = kafkaOf(call);
  const lookup = admin.offsetLookup();
  const ofOwner = await adoptionWarning(admin, call.catalog().topicNotes, locked, lookup);
  const ofBase = locked.isKnown ? [] : await wrongBaseWarnings(admin, locked.name, base, lookup);
  return ofOwner === undefined ? ofBase : [ofOwner, ...ofBase];
}

async function checkNames(call: RouteCall, topic: string): Promise<void> {
  const { name } = viewOf(call);
  if (name.startsWith('__') || topic.startsWith('__'))
    refuse('invalid_request', "Topics that start with __ are Kafka's own. They can't be views or bases.");
  const { views } = await kafkaOf(call).topics();
  const other = views.find((view) => view.name === topic || view.topic === name);
  if (other)
    refuse('conflict', `${other.name} is a view of ${other.topic}, and no topic can be both a view and a base.`);
}
