/**
 * The routes for views (docs/contract/views.md).
 *
 * A permission on a view is one on all groups of the topic with its name. Winnow acts on the broker with its own login,
 * so whoever chooses a view's filter needs the same permission on the base.
 */
import type { Mutation, OperationOutcome, ViewUse } from '../../catalog/catalog.js';
import { checkTopicName, checkView } from '../../catalog/naming.js';
import { checkFollowable } from '../../catalog/views/fault-views.js';
import { listsIn, withoutLists } from '../../catalog/views/hiding.js';
import { checkPrivateFilter, checkSamePrivacy } from '../../catalog/views/privacy.js';
import type { ViewName, StoredView, ViewTopics } from '../../catalog/views/view.js';
import { checkSameTopics } from '../../catalog/views/view-mutations.js';
import { refuseMissingView } from '../../catalog/views/views.js';
import type { Action } from '../../core/access/permission.js';
import { asRefusal, refuse } from '../../core/error-codes.js';
import { viewKey } from '../../core/view-key.js';
import { checkDeletable, checkProvidable, deleteTopic, isThere, provideTopic } from '../../views/empty-topic.js';
import { checkGivable, giveBack, giveBackIfUnused, givenBack, type Giving } from '../../views/give-back.js';
import { wrongBaseWarnings } from '../../views/lost-view.js';
import { adoptionWarning, type LockedTopic } from '../../views/other-winnow.js';
import { LIST_QUERY } from '../../wire/catalog.js';
import { AcknowledgeReplySchema } from '../../wire/groups.js';
import * as wire from '../../wire/views.js';
import type { Warning } from '../../wire/warnings.js';
import type { KafkaSide } from '../app-options.js';
import { MANAGE_VIEW, maySeeView, SEE_VIEW } from '../../core/access/caller.js';
import { type RouteCall, type RouteGroup, route } from '../route.js';
import { appliedOutcome, applyChange, change, firstOutcome, ifThere, whoOf } from './catalog-change.js';
import { PAST_VIEW, VIEW, VIEW_STATUS } from './catalog-examples.js';
import { flagOf, listQueryOf, operationIdOf } from './catalog-request.js';
import { definitionIn, visibleEntry } from './groups.js';
import { KAFKA_ROUTE } from './kafka.js';
import { SATELLITES } from './openapi-examples.js';
import { checkGuarded, checkSwitchable, permitPublishing } from './private-views.js';
import { listsOfView, listWarnings, permitFollowing, viewToFollow, viewUseOf, withText } from './view-filter.js';
import { statusesOf } from './view-status.js';
import { withMoreWarnings, withWarnings } from './warnings.js';

const ADMIN: readonly Action[] = ['filter:admin'];
const DELETE: readonly Action[] = ['filter:delete'];
const SKIP: readonly Action[] = ['offset:store'];

/** What a deletion is to do with the view's topic. */
type TopicFate = 'delete' | 'give_back' | 'unsaid';

type Save = (topics: ViewTopics) => Promise<OperationOutcome>;

/** What the routes of one view share. They check the permission on it before they read the body. */
function ofView(access: readonly Action[]) {
  const before = (call: RouteCall): void => permit(call, access, viewOf(call).name);
  return { url: '/v1/views/:name', label: 'views', params: { name: VIEW.name }, access, before };
}

export const VIEWS: RouteGroup = {
  name: 'Views',
  description: 'Give a filter the name of a Kafka topic. Requires the Kafka listener.',
  routes: [
    route({
      id: 'listViews',
      method: 'GET',
      url: '/v1/views',
      label: 'views',
      access: SEE_VIEW,
      summary: 'List views with their problems, faults and groups',
      query: {
        page_size: LIST_QUERY.page_size,
        after: { type: 'string', description: 'The `next_after` of the previous page.' },
      },
      reply: {
        description: 'The views that the caller may see.',
        schema: wire.ViewListSchema,
        example: { views: [VIEW_STATUS] },
      },
      handle: async ({ query: { after = '', ...query }, ...call }) => {
        const { page_size } = listQueryOf(query);
        const all = await call.catalog().views(kafkaOf(call).settings.stream);
        const left = all.filter((view) => view.name > after && maySeeView(call.trace.caller, view));
        const views = await statusesOf(call, kafkaOf(call), left.slice(0, page_size));
        return { views, ...(left.length > page_size && { next_after: left[page_size - 1]!.name }) };
      },
    }),
    route({
      ...ofView(SEE_VIEW),
      id: 'getView',
      method: 'GET',
      summary: 'Get a view with its problems, faults and groups',
      reply: { description: 'The view.', schema: wire.ViewStatusSchema, example: VIEW_STATUS },
      handle: async (call) => {
        const view = (await storedView(call)) ?? refuseMissingView(viewOf(call).name);
        if (!maySeeView(call.trace.caller, view)) permit(call, MANAGE_VIEW, view.name);
        return (await statusesOf(call, kafkaOf(call), [view], { hasMembers: true }))[0];
      },
    }),
    route({
      ...ofView(ADMIN),
      id: 'putView',
      method: 'PUT',
      summary: 'Create a view, or replace its filter',
      query: { replace: { type: 'boolean', description: 'If true, swaps the filter of a view that exists.' } },
      body: wire.PutViewRequestSchema,
      examples: [{ topic: VIEW.topic, ...SATELLITES, operation_id: '1015' }],
      ...change('1015', 14, VIEW),
      handle: (call) => putView(call, call.body, flagOf('replace', call.query.replace)),
    }),
    route({
      ...ofView(MANAGE_VIEW),
      id: 'checkView',
      method: 'POST',
      url: '/v1/views/:name/check',
      summary: 'Check that a view can have this name and base, and change nothing',
      body: wire.CheckViewRequestSchema,
      examples: [{ topic: VIEW.topic }],
      reply: { description: "The view's stream.", schema: wire.CheckViewReplySchema, example: { stream: VIEW.stream } },
      handle: ({ body, ...call }) => checkNewView(call, body.topic, body.private),
    }),
    route({
      ...ofView(ADMIN),
      id: 'changeView',
      method: 'PATCH',
      summary: 'Pause or resume a view',
      body: wire.ChangeViewRequestSchema,
      examples: [{ paused: true, operation_id: '1016' }],
      ...change('1016', 15, { ...VIEW, state: 'paused', changed_at: 15 }),
      handle: ({ body: { operation_id, paused }, ...call }) =>
        changeView(call, operation_id, ADMIN, { kind: 'set_view_paused', ...viewOf(call), paused }),
    }),
    route({
      ...ofView(SKIP),
      id: 'skipViewRecord',
      method: 'POST',
      url: '/v1/views/:name/skip',
      summary: 'Drop the record at which a view is stuck',
      body: wire.ViewSkipRequestSchema,
      examples: [{ partition_id: 0, offset: 1 }],
      reply: { description: 'The offset that was skipped.', schema: AcknowledgeReplySchema, example: { offset: 1 } },
      handle: async ({ body, ...call }) => {
        const { stream, name } = await livingView(call);
        await call.groupMonitor?.saved();
        const { progress } = call.catalog();
        const isNew = await progress.skipInListener(viewKey(stream, name), body, () => permit(call, SKIP, name));
        if (isNew) call.log.info({ ...whoOf(call), stream, view: name, ...body }, 'record skipped');
        return { offset: body.offset };
      },
    }),
    route({
      ...ofView(DELETE),
      id: 'deleteView',
      method: 'DELETE',
      summary: 'Delete a view',
      params: { name: PAST_VIEW.name },
      query: {
        delete_topic: { type: 'boolean', description: "If true, also deletes its topic and the groups' offsets." },
        give_back: {
          type: 'boolean',
          description: 'If true, lets its topic accept writes, and moves its groups to 0.',
        },
      },
      body: wire.DeleteViewRequestSchema,
      mayLackBody: true,
      examples: [{ operation_id: '1017' }],
      ...change('1017', 17, PAST_VIEW),
      handle: ({ body, query: { delete_topic, give_back }, ...call }) =>
        deleteView(
          call,
          body.operation_id,
          fateOf(flagOf('delete_topic', delete_topic), flagOf('give_back', give_back)),
        ),
    }),
    KAFKA_ROUTE,
  ],
};

async function putView(call: RouteCall, body: wire.PutViewRequest, isReplacing: boolean): Promise<OperationOutcome> {
  const { operation_id, topic: named, private: wantsPrivate, widen: _widen, ...given } = body;
  const wanted = withText(given, isReplacing);
  const { faults_of } = wanted;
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
  // The catalog refuses the change if the view is private by then, and this says that it isn't.
  const isPrivate = wantsPrivate ?? (isReplacing && stored?.private === true);
  if (followed !== undefined) checkFollowable({ topic, private: isPrivate }, followed);
  const permitOnBase = (): void => {
    permit(call, ADMIN, topic);
    if (faults_of !== undefined) permitFollowing(call, view.stream, faults_of);
    if (isPrivate) permitPublishing(call, kafkaOf(call), topic);
  };
  permitOnBase();
  const use: ViewUse = {
    ...(await viewUseOf(call, wanted)),
    ...(isReplacing && { replace: true }),
    ...(isPrivate && { private: true }),
  };
  const save: Save = ({ base_id, topic_id }) =>
    changeView(call, operationId, ADMIN, { kind: 'put_view', ...view, topic, base_id, topic_id, ...use }, permitOnBase);
  // A living view keeps its topics: its groups' offsets would mean other records in a base that was created again.
  const living = stored?.state === 'deleted' ? undefined : stored;
  if (isPrivate && !first) await checkSwitchable(kafkaOf(call), living);
  const [problems = []] = living && !first && !isReplacing ? await kafkaOf(call).reconciler.problemsOf([living]) : [];
  const loss = problems.find(({ code }) => /_(?:missing|replaced)$/.test(code));
  if (loss !== undefined) refuse('conflict', loss.detail);
  const before = await listsOfView(call, living);
  const outcome = await (living ? save(living) : createView(call, topic, use, save));
  const saved = (outcome as Extract<OperationOutcome, { status: 'applied' }>).result as StoredView;
  if (saved.faults_of !== undefined) return outcome;
  const after = { ...listsIn(wanted), ...(await listsOfView(call, saved)) };
  const reply = withMoreWarnings(outcome, listWarnings(saved, before, after));
  const entry = await ifThere(() => visibleEntry(call, wanted));
  return entry === undefined ? reply : withWarnings(call, reply, withoutLists(entry), viewKey(view.stream, topic));
}

async function checkNewView(call: RouteCall, topic: string, isPrivate: boolean | undefined): Promise<wire.ViewCheck> {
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
  const ofAcls = isPrivate ? await checkGuarded(kafka, view.name, topic) : [];
  const topics = await checkProvidable(admin, view.name, topic, stored);
  if (stored !== undefined) checkSameTopics(stored, topics);
  const hint =
    `A topic ${view.name} exists already, without records. The view would take it over, and its producers ` +
    'could no longer write. Choose another name, unless nobody writes to that topic.';
  const locked = { name: view.name, id: topics.topic_id, isKnown: stored?.topic_id === topics.topic_id };
  const warnings = ofAcls.concat(topics.isLocked ? await lockedWarnings(call, locked, topic) : []);
  if (topics.isTakeOver) warnings.push({ pointer: '', reason: 'topic_exists', hint });
  return { stream: view.stream, ...(warnings.length > 0 && { warnings }) };
}

async function lockedWarnings(call: RouteCall, locked: LockedTopic, base: string): Promise<Warning[]> {
  const { admin } = kafkaOf(call);
  const lookup = admin.offsetLookup();
  const ofOwner = await adoptionWarning(admin, call.catalog().topicNotes, locked, lookup);
  const ofBase = locked.isKnown ? [] : await wrongBaseWarnings(admin, locked.name, base, lookup);
  return ofOwner === undefined ? ofBase : [ofOwner, ...ofBase];
}

async function checkNames(call: RouteCall, topic: string): Promise<void> {
  const { stream, name } = viewOf(call);
  if (name.startsWith('__') || topic.startsWith('__'))
    refuse('invalid_request', "Topics that start with __ are Kafka's own. They can't be views or bases.");
  const other = (await call.catalog().views(stream)).find((view) => view.name === topic || view.topic === name);
  if (other)
    refuse('conflict', `${other.name} is a view of ${other.topic}, and no topic can be both a view and a base.`);
}

/** Refuses what it can before it touches the broker. */
async function createView(
  call: RouteCall,
  topic: string,
  { use, private: isPrivate }: ViewUse,
  save: Save,
): Promise<OperationOutcome> {
  const { stream, name } = viewOf(call);
  await checkNames(call, topic);
  const definition = await definitionIn(call, use);
  const kafka = kafkaOf(call);
  if (isPrivate) checkPrivateFilter(definition);
  const ofAcls = isPrivate ? await checkGuarded(kafka, name, topic) : [];
  const before = await storedView(call);
  const notes = call.catalog().topicNotes;
  return provideTopic(kafka.admin, name, topic, {
    before,
    save: async (topics, provision) => {
      const { topic_id: id } = topics;
      const locked = { name, id, isKnown: before?.topic_id === id };
      const ofOwner = provision === 'locked' ? await adoptionWarning(kafka.admin, notes, locked) : undefined;
      if (ofOwner !== undefined) await notes.noteOrigin(id, 'found');
      const outcome = await save(topics);
      // The view is saved, so this must not fail the request. Without the note, a deletion only warns more often.
      if (provision === 'made' || provision === 'closed') await notes.noteOrigin(id, 'made').catch(asRefusal);
      const hint = `The topic ${name} existed, without records. It is now the view's, and refuses writes.`;
      const ofTopic = provision === 'closed' ? { pointer: '', reason: 'topic_closed', hint } : ofOwner;
      return withMoreWarnings(outcome, [...(ofTopic ? [ofTopic] : []), ...ofAcls]);
    },
    noteTakeOver: (topicId, takeOver) => notes.noteTakeOver(topicId, takeOver),
    abandon: async (topicId, undo) => {
      // If the catalog can't say whether the view exists, the topic stays. A second try adopts it.
      const isSettled = async () => (await storedView(call))?.topic_id === topicId || !(await undo()).error;
      if (await isSettled().catch(() => false)) return;
      call.log.warn({ stream, view: name }, 'a view was not created, but its empty topic stays');
    },
  });
}

async function deleteView(
  call: RouteCall,
  inBody: string | number | undefined,
  fate: TopicFate,
): Promise<OperationOutcome> {
  const { admin, reconciler } = kafkaOf(call);
  const operationId = operationIdOf(call.request, inBody);
  const isChecked = fate !== 'unsaid' && (await firstOutcome(call, operationId)) === undefined;
  const doomed = isChecked ? await storedView(call) : undefined;
  if (doomed !== undefined)
    await (fate === 'delete' ? checkDeletable(admin, doomed) : checkGivable(givingOf(call), doomed));
  const outcome = await changeView(call, operationId, DELETE, { kind: 'delete_view', ...viewOf(call) });
  const deleted = (outcome as Extract<OperationOutcome, { status: 'applied' }>).result as StoredView;
  const warned = (warnings: readonly Warning[]): OperationOutcome => withMoreWarnings(outcome, warnings);
  const view = await storedView(call);
  if (view === undefined) {
    // This is a retry. A view is forgotten before its topic is gone only if that was given back.
    const isGivenBack = fate !== 'delete' && (await isThere(admin, deleted));
    return warned(isGivenBack ? [givenBack(deleted.name)] : []);
  }
  // A retry gets its first outcome, even if the view has been created again since.
  if (view.changed_at !== deleted.changed_at) return outcome;
  if (fate !== 'delete')
    return warned(await (fate === 'give_back' ? giveBack : giveBackIfUnused)(givingOf(call), view));
  await checkDeletable(admin, view);
  await deleteTopic(admin, view);
  await reconciler.forget(view);
  return outcome;
}

function fateOf(deletes: boolean, givesBack: boolean): TopicFate {
  if (deletes && givesBack) refuse('invalid_request', "A view's topic can be deleted or given back, but not both.");
  return deletes ? 'delete' : givesBack ? 'give_back' : 'unsaid';
}

function givingOf(call: RouteCall): Giving {
  const { admin, reconciler } = kafkaOf(call);
  const { stream, name } = viewOf(call);
  return {
    admin,
    notes: call.catalog().topicNotes,
    forget: async (view) => {
      await reconciler.forget(view);
      return (await storedView(call)) === undefined;
    },
    onMoved: (group, before) => {
      const partitions = Array.from(before, ([partition_id, offset]) => ({ partition_id, offset }));
      call.log.info({ ...whoOf(call), stream, view: name, group, partitions }, 'group moved to offset 0');
    },
  };
}

function changeView(
  call: RouteCall,
  operationId: string | number | undefined,
  actions: readonly Action[],
  mutation: Extract<Mutation, ViewName>,
  permitMore?: () => void,
): Promise<OperationOutcome> {
  const resource = viewKey(mutation.stream, mutation.name);
  return applyChange(call, { operationId, actions, resource, permitMore, mutation });
}

function kafkaOf({ kafka }: RouteCall): KafkaSide {
  const advice = 'Set kafka.listen, kafka.broker and a catalog, or give winnow serve --kafka and --catalog.';
  return kafka ?? refuse('unsupported', `Views need the Kafka listener. ${advice}`);
}

/** Returns the view in the path. */
function viewOf(call: RouteCall): ViewName {
  const { stream } = kafkaOf(call).settings;
  const { name } = call.request.params as { readonly name: string };
  checkTopicName(name, 'name');
  return { stream, name };
}

function storedView(call: RouteCall): Promise<StoredView | undefined> {
  const { stream, name } = viewOf(call);
  return ifThere(() => call.catalog().view(stream, name));
}

async function livingView(call: RouteCall): Promise<StoredView> {
  const view = await storedView(call);
  return view && view.state !== 'deleted' ? view : refuseMissingView(viewOf(call).name);
}

function permit(call: RouteCall, actions: readonly Action[], topic: string): void {
  call.trace.permit(actions, viewKey(kafkaOf(call).settings.stream, topic));
}
