/**
 * Creates a view, or replaces its filter (docs/contract/views.md).
 *
 * Winnow acts on the broker with its own login, so whoever chooses a view's filter needs the same permission on the
 * view's base (source topic). A view also has an empty placeholder topic of its own name in Kafka.
 *
 * Invariants:
 * - The checks run before anything changes at the broker.
 * - The catalog applies a change only to the revision that it was compared with.
 */
import type { OperationOutcome, ViewUse } from '../../../server/catalog/catalog.js';
import { checkView } from '../../../server/catalog/naming.js';
import { checkFollowable } from '../../../server/catalog/views/fault-views.js';
import { withoutLists } from '../../../server/catalog/views/hiding.js';
import type { ViewTopics } from '../../../server/catalog/views/view.js';
import { asRefusal, Refusal, refuse } from '../../../core/error-codes.js';
import type { ProblemCode } from '../../../api/view-health.js';
import { viewKey } from '../../../core/view-key.js';
import { provideTopic } from '../../topics/empty-topic.js';
import { adoptionWarning } from '../../topics/other-winnow.js';
import { warning } from '../../../api/findings.js';
import type { PutViewRequest } from '../../../api/views.js';
import { clearanceOfRetry, clearView } from '../check/clearance.js';
import type { RouteCall } from '../../../server/http/route.js';
import { appliedOutcome, firstOutcome, unlessNotFound } from '../../../server/http/routes/catalog-change.js';
import { operationIdOf } from '../../../server/http/routes/catalog-request.js';
import { definitionIn, visibleEntry } from '../../../server/http/routes/groups.js';
import { checkSwitchable, permitPublishing } from './private-views.js';
import { ADMIN, changeView, kafkaOf, livingView, permit, storedView, viewOf } from './view-call.js';
import { permitFollowing, viewToFollow, viewUseOf, withTableForm, withText } from './view-filter.js';
import { snapshotFor } from './view-history.js';
import { conditionFor, tenantAfter } from './view-tenant.js';
import { withMoreWarnings, withWarnings } from '../../../server/http/routes/warnings.js';

/** The problems of a view whose base or empty topic is no longer the one that it was made with. */
const LOSSES: ReadonlySet<ProblemCode> = new Set(['base_missing', 'base_replaced', 'topic_missing', 'topic_replaced']);

type Save = (topics: ViewTopics) => Promise<OperationOutcome>;

export async function putView(call: RouteCall, body: PutViewRequest, isReplacing: boolean): Promise<OperationOutcome> {
  const { operation_id, topic: named, private: wantsPrivate, widen = false, byte_rate, ...others } = body;
  const { leave_tenant, tenant_condition: _condition, overrule, strict_check, ...given } = others;
  const written = withText(given, isReplacing);
  const { faults_of } = written;
  const view = viewOf(call);
  const operationId = operationIdOf(call.request, operation_id);
  const first = await firstOutcome(call, operationId);
  if (first?.status === 'rejected') return appliedOutcome(call, first);
  // A retry must repeat the first mutation, whatever has happened to the view since.
  const stored =
    first && 'base_id' in first.result ? first.result : await (isReplacing ? livingView : storedView)(call);
  const followed = faults_of === undefined || first ? undefined : await viewToFollow(call, view.stream, faults_of);
  const topic = named ?? (isReplacing || (first && faults_of) ? stored : followed)?.topic;
  if (topic === undefined) refuse('invalid_request', 'Name the base of the view in "topic".', { field: '/topic' });
  checkView({ ...view, topic });
  // If the view becomes private meanwhile while this says false, the catalog refuses the change.
  const isPrivate = wantsPrivate ?? (isReplacing && stored?.private === true);
  if (followed !== undefined) checkFollowable({ topic, private: isPrivate }, followed);
  const permitOnBase = (): void => {
    permit(call, ADMIN, topic);
    if (faults_of !== undefined) permitFollowing(call, view.stream, faults_of);
    if (isPrivate) permitPublishing(call, kafkaOf(call), topic);
  };
  permitOnBase();
  const wanted = await withTableForm(call, written, isReplacing ? stored : undefined);
  const chosen = await viewUseOf(call, wanted, isPrivate, conditionFor(call, stored, body));
  const definition = first ? undefined : await definitionIn(call, chosen.use);
  const tenant = definition ? await tenantAfter(call, stored, body, definition) : stored?.tenant;
  const use: ViewUse = {
    ...chosen,
    ...(given.as_table !== undefined && { names_table: true }),
    ...(tenant && { tenant }),
    ...(leave_tenant && { leave_tenant }),
    ...(byte_rate !== undefined && { byte_rate }),
    ...(isReplacing && { replace: true }),
    ...(isPrivate && { private: true }),
  };
  // An existing view keeps its topic ids: in a recreated base, its groups' offsets would point to other records.
  const living = stored?.state === 'deleted' ? undefined : stored;
  if (isPrivate && !first) await checkSwitchable(kafkaOf(call), living);
  const [problems = []] = living && !first && !isReplacing ? await kafkaOf(call).reconciler.problemsOf([living]) : [];
  const loss = problems.find(({ code }) => LOSSES.has(code));
  if (loss !== undefined) refuse('conflict', loss.detail, loss.remedy && { remedy: loss.remedy });
  const request = { view: { ...view, topic, private: isPrivate }, given, wanted, widen, isReplacing };
  const clearance = first
    ? clearanceOfRetry(request)
    : await clearView(call, request, use, { overrule, isStrict: strict_check }).catch(asRefusal);
  if (clearance instanceof Refusal) {
    // An earlier try of this operation may have been applied during the checks. Its outcome stands.
    if ((await firstOutcome(call, operationId)) !== undefined) return putView(call, body, isReplacing);
    throw clearance;
  }
  const guards = { permitMore: permitOnBase, checkedAgainst: clearance.mark };
  const save: Save = async ({ base_id, topic_id }) => {
    const mutation = { kind: 'put_view', ...view, topic, base_id, topic_id, ...use } as const;
    const snapshot = first ? undefined : await snapshotFor(call, mutation);
    return changeView(call, operationId, ADMIN, mutation, { ...guards, snapshot });
  };
  const outcome = await (living ? save(living) : createView(call, topic, save));
  const entry = faults_of === undefined ? await unlessNotFound(() => visibleEntry(call, wanted)) : undefined;
  const reply = withMoreWarnings(outcome, clearance.warnings);
  const source = viewKey(view.stream, topic);
  return entry === undefined ? reply : withWarnings(call, reply, withoutLists(entry), source);
}

/** Provides the view's empty topic on the broker, and saves the view. `clearView` has checked the name. */
async function createView(call: RouteCall, topic: string, save: Save): Promise<OperationOutcome> {
  const { stream, name } = viewOf(call);
  const kafka = kafkaOf(call);
  const before = await storedView(call);
  const notes = call.catalog().topicNotes;
  let dropNote: (() => Promise<unknown>) | undefined;
  return provideTopic(kafka.admin, name, topic, {
    before,
    save: async (topics, provision) => {
      const { topic_id: id } = topics;
      const locked = { name, id, isKnown: before?.topic_id === id };
      const ofOwner = provision === 'locked' ? await adoptionWarning(kafka.admin, notes, locked) : undefined;
      if (ofOwner !== undefined) await notes.noteOrigin(id, 'found');
      const outcome = await save(topics);
      // The view is saved, so this must not fail the request. Without the origin, deleting the view only warns more.
      if (provision === 'made' || provision === 'closed') await notes.noteOrigin(id, 'made').catch(asRefusal);
      const hint = `The topic ${name} existed, without records. It is now the view's, and refuses writes.`;
      const ofTopic = provision === 'closed' ? warning('topic_closed', hint) : ofOwner;
      return withMoreWarnings(outcome, ofTopic ? [ofTopic] : []);
    },
    noteCreation: async () => {
      dropNote = await notes.noteCreation(name);
    },
    noteTakeOver: (topicId, takeOver) => notes.noteTakeOver(topicId, takeOver),
    abandon: async (topicId, undo) => {
      // If the catalog can't say whether the view exists, the topic stays. A second try adopts it.
      const isSettled = async () => (await storedView(call))?.topic_id === topicId || !(await undo()).error;
      if (await isSettled().catch(() => false)) return;
      call.log.warn({ stream, view: name }, 'a view was not created, but its empty topic stays');
    },
  }).finally(() => dropNote?.().catch(asRefusal));
}
