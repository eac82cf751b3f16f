/**
 * Answers ListOffsets and OffsetForLeaderEpoch for views with the offsets of their bases (source topics). For a view
 * that the catalog has lost (lost-views.ts), the client gets a retriable error.
 *
 * Invariant: no answer comes from a new topic with the base's name. The Metadata request for the base's id is pipelined
 * after the request for its offsets, so the broker answers it later, but within the same round trip.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StoredView } from '../../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import { PROCESS_CLOCK } from '../../../core/clock.js';
import { withVersions } from '../../../connectors/kafka/client/requests.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import {
  CONSUMER_ID,
  LIST_OFFSETS,
  METADATA_IDS_FROM,
  OFFSET_FOR_LEADER_EPOCH,
} from '../../../connectors/kafka/protocol/messages.js';
import { isAuthorized } from '../../../connectors/kafka/protocol/operations.js';
import type { GraceViews } from '../../../server/run/groups/catalog-grace.js';
import { LOOKUP_BYTES_MAX, RIGHTS_TRUSTED_MS } from '../limits.js';
import type { NamedPartition } from '../rate-limiter.js';
import type { Request } from '../request.js';
import { findBases, forbiddenBase, type FoundBase, TRY_AGAIN, type ViewCall } from './bases.js';
import { mayMislead } from './lost-views.js';
import type { DescribedBases, Purpose } from './private-bases.js';

/** ListOffsets' special timestamps. A broker answers them without searching the log, like OffsetForLeaderEpoch. */
export const [LOG_END, LOG_START] = [-1n, -2n];
const KNOWN: ReadonlySet<bigint> = new Set([LOG_END, LOG_START]);

/** A broker gives these only to a client that may describe the topic. */
const ADMITTED: ReadonlySet<number> = new Set([
  KAFKA_ERRORS.none,
  KAFKA_ERRORS.notLeader,
  KAFKA_ERRORS.olderLeaderEpoch,
  KAFKA_ERRORS.newerLeaderEpoch,
]);

/** A partition in the reply to either request. Version 0 of ListOffsets has a list. */
interface Answer {
  readonly error: number;
  readonly offset?: number;
  readonly offsets?: readonly bigint[];
  readonly endOffset?: bigint;
}

type OffsetRequest = ValueOf<typeof LIST_OFFSETS.request>;
type Asked = OffsetRequest['topics'][number]['partitions'][number];
type AskedTopics = readonly { readonly name: string; readonly partitions: readonly Asked[] }[];

/** A view for whose base offsets are requested. Only partitions with an index below `partitions` are. */
interface AskedView {
  readonly view: StoredView;
  readonly partitions: number;
}

/** The offset answers by view and partition, and those views' bases by view name. */
interface Found {
  readonly answers: ReadonlyMap<string, object | undefined>;
  readonly bases: ReadonlyMap<string, FoundBase>;
}

/** Sends the client's request with other topics, and returns those of the reply. */
type SendOffsetRequest = (topics: AskedTopics) => Promise<ValueOf<typeof LIST_OFFSETS.reply>['topics']>;

/**
 * `body` is the broker's reply to the unchanged request. Returns a corrected reply, or undefined if it names no view.
 * Without `catalog` (an outage), any topic may be a new view, whose empty placeholder topic would reset a consumer to
 * offset 0. Then only the views in `graced`, which may continue during the outage, get answers.
 */
export async function answerOffsetsFromBases(
  call: ViewCall,
  body: Buffer,
  catalog?: KafkaTopics,
  graced?: GraceViews,
): Promise<Uint8Array | undefined> {
  const { version } = call.request;
  const messages = messagesOf(call.request);
  const reply = messages.reply.read(Buffer.from(body), version);
  const views = reply.topics.flatMap((topic) => (catalog ?? graced)?.viewNamed(topic.name) ?? []);
  const maybeEmpty = reply.topics.filter(({ partitions }) => mayBeEmpty(partitions)).map((topic) => topic.name);
  if (catalog !== undefined && views.length === 0 && maybeEmpty.length === 0) return undefined;
  const request = messages.request.read(call.request.body, version);
  const isAdmitted = reply.topics.every(({ partitions }) => partitions.every(({ error }) => ADMITTED.has(error)));
  const ordinaryViews = views.filter((view) => !view.private);
  const privateViews = [...new Set(views)].filter((view) => view.private);
  const found = [
    await lookUpOrdinaryViews(call, request, ordinaryViews),
    await lookUpPrivateViews(call, request, privateViews, isAdmitted),
  ];
  const answers = new Map(found.flatMap((one) => [...one.answers]));
  const bases = new Map(found.flatMap((one) => [...one.bases]));
  const others = catalog === undefined ? [] : maybeEmpty.filter((topic) => !bases.has(topic));
  const lost = await call.lostViews.withheld(others, call.request.clientId);
  const topics = reply.topics.map((topic) => {
    const isUnknown = catalog === undefined ? !bases.has(topic.name) : lost.has(topic.name);
    const base = isUnknown ? { error: TRY_AGAIN } : bases.get(topic.name);
    if (base === undefined) return topic;
    const answerTo = ({ index }: { index: number }): object =>
      base.error === KAFKA_ERRORS.none
        ? (answers.get(keyOf(topic.name, { index })) ?? { index, error: TRY_AGAIN })
        : { index, error: base.error };
    return { ...topic, partitions: topic.partitions.map(answerTo) };
  });
  return messages.reply.write({ ...reply, topics }, version);
}

export function offsetsAskedFor(request: Request): NamedPartition[] {
  return topicsOf(request).flatMap(({ name, partitions }) => partitions.map(({ index }) => ({ topic: name, index })));
}

/** True if the request is small, and the broker needs no search for it. */
export function isQuickLookup(request: Request): boolean {
  return request.header.length + request.body.length <= LOOKUP_BYTES_MAX && !isSearch(topicsOf(request));
}

/** Returns no topics for a request that can't be parsed, which is then left to the broker. */
function topicsOf(request: Request): OffsetRequest['topics'] {
  return ifReadable(() => messagesOf(request).request.read(request.body, request.version))?.topics ?? [];
}

function isSearch(topics: AskedTopics): boolean {
  return topics.some(({ partitions }) => partitions.some(({ timeMs = LOG_END }) => !KNOWN.has(timeMs)));
}

function messagesOf({ name }: Request): typeof LIST_OFFSETS {
  // SAFETY: the two messages have the same names for all that is read here, and the rest is written as it was read.
  return (name === 'ListOffsets' ? LIST_OFFSETS : OFFSET_FOR_LEADER_EPOCH) as typeof LIST_OFFSETS;
}

async function lookUpOrdinaryViews(
  call: ViewCall,
  request: OffsetRequest,
  views: readonly StoredView[],
): Promise<Found> {
  const { version } = call.request;
  const messages = messagesOf(call.request);
  let bases: Found['bases'] | undefined;
  const answers = await collectAnswers(views.map(withAllPartitions), request, async (topics) => {
    const body = messages.request.write({ ...request, topics }, version);
    const [reply, found] = await Promise.all([call.forward(body), findBases(call, views)]);
    bases = found;
    return messages.reply.read(reply, version).topics;
  });
  return { answers, bases: bases ?? (await findBases(call, views)) };
}

/**
 * Gets the offsets of private views with Winnow's own client. All readers share its connection, so it requests only
 * partitions that exist, and only for a reader that may describe the view. `isAdmitted` means that the broker's first
 * reply has shown that right. That only saves a check beforehand: what the reader gets still depends on Metadata.
 */
async function lookUpPrivateViews(
  call: ViewCall,
  request: OffsetRequest,
  views: readonly StoredView[],
  isAdmitted: boolean,
): Promise<Found> {
  if (views.length === 0) return { answers: new Map(), bases: new Map() };
  const { privateBases } = call;
  const baseOf = new Map(views.map(({ name, topic }) => [name, topic]));
  const isKnown = ({ topic, index }: NamedPartition): boolean =>
    !baseOf.has(topic) || privateBases.hadPartition(baseOf.get(topic)!, index);
  const needsNoCheck = isAdmitted && offsetsAskedFor(call.request).every(isKnown);
  const asked = needsNoCheck ? views.map(withAllPartitions) : await allowedPrivate(call, views);
  const baseNames = asked.map(({ view }) => view.topic);
  let ofWinnow: DescribedBases | undefined;
  const askWinnow: SendOffsetRequest = async (topics) => {
    const purpose = isSearch(topics) ? 'time' : 'offsets';
    const [answered, described] = await Promise.all([
      sendAsWinnow(call, request, topics, purpose),
      privateBases.describe(call.broker(), baseNames, purpose),
    ]);
    ofWinnow = described;
    return answered;
  };
  const names = views.map(({ name }) => ({ name }));
  const trustedUntilMs = PROCESS_CLOCK.nowMs() + RIGHTS_TRUSTED_MS;
  const [answers, ofClient] = await Promise.all([
    collectAnswers(asked, request, askWinnow),
    call.ask(names, METADATA_IDS_FROM),
  ]);
  const bases = await findBases(call, views, PROCESS_CLOCK.nowMs() < trustedUntilMs ? ofClient : [], ofWinnow);
  for (const view of views) {
    const base = bases.get(view.name);
    if (base?.error === KAFKA_ERRORS.none && !isAuthorized(base.operations!, 'Read'))
      bases.set(view.name, forbiddenBase(call, view));
  }
  return { answers, bases };
}

function withAllPartitions(view: StoredView): AskedView {
  return { view, partitions: Infinity };
}

/** Returns those of the private views that the client may describe, and that have their bases. */
async function allowedPrivate(call: ViewCall, views: readonly StoredView[]): Promise<AskedView[]> {
  const bases = await findBases(call, views);
  return views.flatMap((view) => {
    const base = bases.get(view.name);
    return base?.error === KAFKA_ERRORS.none ? { view, partitions: base.partitions!.decode().length } : [];
  });
}

/**
 * Sends the request with Winnow's login, without the client's tagged fields. It always uses a consumer's replica id,
 * because a replica would be told offsets that aren't committed yet.
 */
async function sendAsWinnow(
  call: ViewCall,
  request: OffsetRequest,
  bases: AskedTopics,
  purpose: Purpose,
): ReturnType<SendOffsetRequest> {
  const { version } = call.request;
  const topics = bases.map((base) => ({ ...base, partitions: base.partitions.map((one) => ({ ...one, tags: [] })) }));
  const asked = { ...request, replicaId: CONSUMER_ID, topics, tags: [] };
  const brokerRequest = withVersions(messagesOf(call.request), version, version).createRequest(
    asked,
    (reply) => reply.topics,
  );
  const answered = (await call.privateBases.send(call.broker(), brokerRequest, purpose)) ?? [];
  return answered.filter(({ partitions }) => partitions.every(({ error }) => error !== KAFKA_ERRORS.topicForbidden));
}

/** Returns the bases' answers, by the partitions of these views. */
async function collectAnswers(
  views: readonly AskedView[],
  request: OffsetRequest,
  ask: SendOffsetRequest,
): Promise<Map<string, object | undefined>> {
  const byName = new Map(views.map((asked) => [asked.view.name, asked]));
  const answers = new Map<string, object | undefined>();
  const open = new Map<string, { readonly base: string; readonly one: Asked }>();
  for (const { name, partitions } of request.topics) {
    const asked = byName.get(name);
    if (asked === undefined) continue;
    for (const one of partitions) {
      const { index } = one;
      if (index >= 0 && index < asked.partitions) open.set(keyOf(name, one), { base: asked.view.topic, one });
      else answers.set(keyOf(name, one), { index, error: KAFKA_ERRORS.unknownTopic });
    }
  }
  // A broker refuses a request that has a partition twice. So views of one base share an entry if their entries are
  // equal, and otherwise go into successive requests.
  while (open.size > 0) {
    const round = new Map([...open.values()].map((entry) => [keyOf(entry.base, entry.one), entry]));
    const asked = new Map([...round.values()].map(({ base }) => [base, [] as Asked[]]));
    for (const { base, one } of round.values()) asked.get(base)!.push(one);
    const answered = await ask(Array.from(asked, ([name, partitions]) => ({ name, partitions })));
    const byBase = new Map(answered.flatMap((base) => base.partitions.map((one) => [keyOf(base.name, one), one])));
    for (const [key, { base, one }] of open) {
      if (!isDeepStrictEqual(one, round.get(keyOf(base, one))!.one)) continue;
      answers.set(key, byBase.get(keyOf(base, one)));
      open.delete(key);
    }
  }
  return answers;
}

/** True unless the answers show that the topic has held a record, or that the client can't use it. */
function mayBeEmpty(answers: readonly Answer[]): boolean {
  const isFilled = ({ offset = 0, offsets = [], endOffset = 0n }: Answer): boolean =>
    offset > 0 || endOffset > 0n || offsets.some((one) => one > 0n);
  return answers.some(mayMislead) && !answers.some(isFilled);
}

function keyOf(topic: string, { index }: { readonly index: number }): string {
  return `${index} ${topic}`;
}
