/**
 * Creates, adopts and deletes the empty placeholder topic that has a view's name (docs/contract/views.md). It is
 * *locked* by a setting that makes the broker refuse all writes, and has as many partitions as its *base* (source
 * topic).
 *
 * Invariants:
 * - A topic that has ever held a record is neither adopted nor deleted.
 * - A view is saved only once its topic refuses writes. If it isn't saved, the topic is put back as it was.
 */
import type { TakeOver, StoredView, ViewTopics } from '../../server/catalog/views/view.js';
import { refuse } from '../../core/error-codes.js';
import { viewDeletion } from '../../core/remedy.js';
import type { TopicOutline } from '../../connectors/kafka/client/requests.js';
import { isWriteLock, WRITE_LIMIT, WRITE_LOCK } from '../../connectors/kafka/client/view-topics.js';
import { KAFKA_ERRORS } from '../../connectors/kafka/protocol/error-codes.js';
import { NO_UUID } from '../../connectors/kafka/protocol/fields.js';
import { hasAcls, type TopicOperation } from '../../connectors/kafka/rights-kind.js';
import { IN_DOUBT, type TopicAdmin, type TopicSize, type TopicAnswer } from './topic-admin.js';

/**
 * How a view got its topic. `made`: Winnow created it. `closed`: it existed, and Winnow locked it. `locked`: it was
 * locked already. `raced`: a concurrent request has just created it.
 */
export type Provision = 'made' | 'closed' | 'locked' | 'raced';

export interface Saving<Saved> {
  /** The deleted view of this name, if there is one. */
  readonly before: ViewTopics | undefined;
  save(topics: ViewTopics, provision: Provision): Promise<Saved>;
  /** Runs before a topic is created, so that a second request doesn't take it for another Winnow's. */
  noteCreation(): Promise<void>;
  /** Saves the topic's former setting before Winnow locks it, so that it can be restored even after a crash. */
  noteTakeOver(topicId: string, takeOver: TakeOver): Promise<void>;
  /** Called if the view isn't saved. It decides whether to run `undo`, as another request may have saved the view. */
  abandon(topicId: string, undo: () => Promise<TopicAnswer>): Promise<void>;
}

/** `undo` is missing if the topic was found as a view needs it. */
interface Provided {
  readonly id: string;
  readonly undo?: () => Promise<TopicAnswer>;
}

const LOCK = `${WRITE_LIMIT}=${WRITE_LOCK}`;
const OTHER_NAME = 'Choose another name for the view.';

/** Provides the empty topic `name` for the base `topic`, and saves the view. Both names must be valid. */
export async function provideTopic<Saved>(
  admin: TopicAdmin,
  name: string,
  topic: string,
  saving: Saving<Saved>,
): Promise<Saved> {
  const [outline, found] = await topicsOf(admin, name, topic, saving.before);
  const base = usableBase(admin, topic, outline);
  const size = { name, partitions: base.leaders.length };
  const wasThere = exists(name, found, allowMaking(admin));
  if (!wasThere) await saving.noteCreation();
  const made = wasThere ? undefined : await create(admin, size, base.replicas);
  const { id, undo } = made ?? (await adopt(admin, size, saving));
  const provision = made ? 'made' : undo ? 'closed' : wasThere ? 'locked' : 'raced';
  let saved: Saved;
  try {
    // A producer may have written before the lock took effect.
    if (made === undefined) await checkEmpty(admin, name, OTHER_NAME);
    // Other replicas look for a view's topic as soon as it is saved, and must not find it missing.
    else await admin.waitUntilAllAnswer(name, (one) => one.id === id);
    if (undo !== undefined) await checkLocked(admin, name);
    saved = await saving.save({ topic, base_id: base.id, topic_id: id }, provision);
  } catch (thrown) {
    if (undo !== undefined) await saving.abandon(id, undo);
    throw thrown;
  }
  if (made !== undefined) return saved;
  // Growing can't be undone, so it comes last. If it fails, the reconciler tries again and reports it.
  await Promise.allSettled([admin.grow([size])]);
  await admin.waitUntilAllAnswer(name, (one) => one.id === id && one.leaders.length >= size.partitions);
  return saved;
}

/**
 * A dry run of {@link provideTopic}: throws what that would, as far as that shows without changing the broker.
 * `isTakeOver` is true if it would lock a writable topic, and `isLocked` if it would adopt one that is locked already.
 * `stored` is the view of that name, if there is one.
 */
export async function checkProvidable(
  admin: TopicAdmin,
  name: string,
  topic: string,
  stored?: StoredView,
): Promise<ViewTopics & { readonly isTakeOver: boolean; readonly isLocked: boolean }> {
  const [outline, found] = await topicsOf(admin, name, topic, stored);
  const activeView = stored?.state === 'deleted' ? undefined : stored;
  const base = usableBase(admin, topic, outline);
  const topics = { topic, base_id: base.id, topic_id: found!.id };
  const size = { name, partitions: base.leaders.length };
  const wasThere = exists(name, found, allowMaking(admin));
  if (!wasThere && /[._]/.test(name)) checkNoCollision(name, await admin.create(size, base.replicas, true));
  if (!wasThere || found.id === activeView?.topic_id) return { ...topics, isTakeOver: false, isLocked: false };
  const { limit } = await checkAdoptable(admin, size, stored);
  return { ...topics, isTakeOver: !isWriteLock(limit), isLocked: isWriteLock(limit) };
}

/** Returns the base and the view's topic. */
function topicsOf(
  admin: TopicAdmin,
  name: string,
  topic: string,
  before: ViewTopics | undefined,
): Promise<readonly TopicOutline[]> {
  return admin.topics([topic, name], [before?.topic === topic ? before.base_id : undefined, before?.topic_id]);
}

function usableBase(admin: TopicAdmin, topic: string, base: TopicOutline | undefined): TopicOutline {
  if (!exists(topic, base, allow(admin, 'Describe')))
    refuse('not_found', `The broker has no topic ${topic}. Check the name, or create it first.`, { field: '/topic' });
  if (base.id === NO_UUID)
    refuse('unsupported', 'Views need topic ids. Set inter.broker.protocol.version to 2.8 or later.');
  return base;
}

/** Returns undefined if someone else has just created the topic. */
async function create(admin: TopicAdmin, size: TopicSize, replicas: number): Promise<Provided | undefined> {
  const { name, partitions } = size;
  const { id, ...verdict } = await admin.create(size, replicas);
  if (verdict.error === KAFKA_ERRORS.topicExists && (await admin.waitUntilAllAnswer(name, ({ error }) => !error)))
    return undefined;
  checkNoCollision(name, verdict);
  const options = `--create --partitions ${partitions} --replication-factor ${replicas} --config ${LOCK}`;
  check(verdict, 'create', name, `Create it yourself, and then try again. ${admin.advice('topics', name, options)}`);
  return { id, undo: () => admin.delete(name, id) };
}

/** Kafka refuses to create `orders_eu` if `orders.eu` exists, and the reverse. */
function checkNoCollision(name: string, verdict: TopicAnswer): void {
  if (verdict.error === KAFKA_ERRORS.invalidTopic)
    refuse('conflict', `${declined('create', name, verdict)} ${OTHER_NAME}`);
}

/** Takes over a topic that an administrator made, that a consumer created by asking for it, or that a view left. */
async function adopt(admin: TopicAdmin, size: TopicSize, saving: Saving<unknown>): Promise<Provided> {
  const { name } = size;
  const { id, limit } = await checkAdoptable(admin, size, saving.before);
  if (isWriteLock(limit)) return { id };
  await saving.noteTakeOver(id, { formerLimit: limit });
  check(await admin.setWriteLimit(name, WRITE_LOCK), 'stop writes to', name, lockAdvice(admin, name));
  return { id, undo: () => admin.setWriteLimit(name, limit) };
}

/** Some Kafka-compatible brokers accept a setting that they don't support, and ignore it. */
async function checkLocked(admin: TopicAdmin, name: string): Promise<void> {
  const { error, limit } = await admin.writeLimit(name);
  // A login may create views without the right to read their settings.
  if (error !== KAFKA_ERRORS.none || isWriteLock(limit)) return;
  refuse(
    'unsupported',
    `The broker accepted ${LOCK} for the topic ${name}, but doesn't show that setting. The topic would take writes ` +
      "that no reader of the view gets, so this cluster can't have views. Give the consumer group a filter instead.",
  );
}

/** Returns the topic's id and its own limit. */
async function checkAdoptable(
  admin: TopicAdmin,
  size: TopicSize,
  before: ViewTopics | undefined,
): Promise<{ id: string; limit: string | null }> {
  const { name, partitions } = size;
  const [found] = await admin.topics([name], [before?.topic_id]);
  if (!exists(name, found, allow(admin, 'Describe')))
    refuse('unavailable', `The topic ${name} has just been created or deleted. Try again.`);
  await checkEmpty(admin, name, OTHER_NAME);
  const { id, leaders } = found;
  const limit = await writeLimitOf(admin, name);
  if (leaders.length > partitions) {
    const why = `The topic ${name} exists, and has ${leaders.length} partitions where its base has ${partitions}.`;
    // A locked topic may hold the offsets of a lost view, or of another Winnow's.
    const advice = isWriteLock(limit)
      ? `It may be the view of another Winnow. ${OTHER_NAME} If it is left from a lost view, name the base that the view had.`
      : `Stop its clients, which might create it again. ${admin.advice('topics', name, '--delete')}`;
    refuse('conflict', `${why} ${advice}`);
  }
  if (leaders.length < partitions)
    check((await admin.grow([size], true)).get(name), 'grow', name, growAdvice(admin, size));
  return { id, limit };
}

/** Returns null if the topic has no limit of its own. */
export async function writeLimitOf(admin: TopicAdmin, name: string): Promise<string | null> {
  const { limit, ...described } = await admin.writeLimit(name);
  check(described, 'read the settings of', name, allow(admin, 'DescribeConfigs'));
  return limit;
}

/**
 * False if the view's topic was deleted, even if a later one has its name. Refuses unless all brokers agree on that.
 */
export async function hasOwnTopic(admin: TopicAdmin, { name, topic_id }: StoredView): Promise<boolean> {
  const [found] = await admin.topics([name], [topic_id]);
  return exists(name, found, allow(admin, 'Describe')) && found.id === topic_id;
}

/** Refuses unless the view's topic is gone or can be deleted. */
export async function checkDeletable(admin: TopicAdmin, view: StoredView): Promise<void> {
  const { name } = view;
  if (!(await hasOwnTopic(admin, view))) return;
  await checkEmpty(admin, name, 'Delete the view without its topic.');
  if (await admin.may('Delete', name)) return;
  const { command, button } = viewDeletion(name);
  const remedy = { cli: `\`${command}\``, console: button };
  const detail =
    `${declined('delete', name, { error: KAFKA_ERRORS.topicForbidden })} Delete the view without its topic first, ` +
    `with ${remedy.cli}. Then delete the topic. ${admin.advice('topics', name, '--delete')}`;
  refuse('conflict', detail, { remedy });
}

export async function deleteTopic(admin: TopicAdmin, { name, topic_id }: StoredView): Promise<void> {
  const verdict = await admin.delete(name, topic_id);
  if (verdict.error === KAFKA_ERRORS.unknownTopicId) return;
  check(verdict, 'delete', name, `The view is deleted all the same. ${admin.advice('topics', name, '--delete')}`);
}

export function lockAdvice(admin: TopicAdmin, name: string): string {
  return admin.advice('configs', name, `--alter --add-config ${LOCK}`);
}

export function growAdvice(admin: TopicAdmin, { name, partitions }: TopicSize): string {
  return admin.advice('topics', name, `--alter --partitions ${partitions}`);
}

/** Says why the broker didn't do something with a topic. */
export function declined(verb: string, name: string, { error, errorMessage }: TopicAnswer): string {
  if (error === IN_DOUBT)
    return `One broker lacks the topic ${name}, but another has it or doesn't answer. If this lasts, check the brokers.`;
  if (error === KAFKA_ERRORS.topicForbidden)
    return `Winnow's principal in kafka.broker may not ${verb} the topic ${name}.`;
  return `The broker won't ${verb} the topic ${name}: Kafka error ${error}${errorMessage ? `, ${JSON.stringify(errorMessage)}` : ''}.`;
}

/** Refuses if the broker has declined. */
export function check(verdict: TopicAnswer | undefined, verb: string, name: string, advice: string): void {
  if (verdict?.error) refuse('conflict', `${declined(verb, name, verdict)} ${advice}`);
}

function allow(admin: TopicAdmin, operation: TopicOperation): string {
  return `Allow it ${hasAcls(admin.rightsKind) ? 'the operation ' : ''}${admin.right(operation)} on that topic.`;
}

function allowMaking(admin: TopicAdmin): string {
  const needed = `${admin.right('Create')}, ${admin.right('DescribeConfigs')} and ${admin.right('Alter')}`;
  return `${allow(admin, 'Describe')} To make the view's topic, it needs ${needed} there too.`;
}

function exists(name: string, topic: TopicOutline | undefined, advice: string): topic is TopicOutline {
  if (topic!.error === KAFKA_ERRORS.unknownTopic) return false;
  if (topic!.error === IN_DOUBT) refuse('unavailable', declined('describe', name, topic!));
  check(topic, 'describe', name, advice);
  return true;
}

async function checkEmpty(admin: TopicAdmin, name: string, advice: string): Promise<void> {
  const isWritten = (await admin.written([name])).get(name);
  if (isWritten === undefined)
    refuse('unavailable', `The broker doesn't say whether the topic ${name} is empty. Try again.`);
  if (isWritten) refuse('conflict', `The topic ${name} has held records, so Winnow leaves it alone. ${advice}`);
}
