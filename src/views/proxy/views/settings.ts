/**
 * Answers DescribeConfigs for views with the settings of their bases (source topics). A view's own placeholder topic is
 * locked by a setting that refuses all writes, and MirrorMaker would copy that to its target topic. A request for only
 * `VIEW_MARK` tells Winnow's own client which topics are views.
 */
import type { KafkaTopics } from '../../../server/catalog/views/views.js';
import {
  isWriteLock,
  SET_ON_TOPIC,
  TOPIC_RESOURCE,
  VIEW_MARK,
  WRITE_LIMIT,
} from '../../../connectors/kafka/client/view-topics.js';
import { DESCRIBE_MANY_CONFIGS } from '../../../connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { METADATA_IDS_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { findBases, type ViewCall } from './bases.js';

type Described = ValueOf<typeof DESCRIBE_MANY_CONFIGS.reply>['results'][number];

const MARK = { name: VIEW_MARK, value: 'true', source: SET_ON_TOPIC };

/**
 * Returns undefined if the reply names no view. If a base can't be described, its view shows its own, minus the lock.
 */
export async function showSettings(
  call: ViewCall,
  body: Buffer,
  catalog: KafkaTopics,
): Promise<Uint8Array | undefined> {
  const { version } = call.request;
  const reply = DESCRIBE_MANY_CONFIGS.reply.read(Buffer.from(body), version);
  if (asksForMarks(call)) {
    const marked = await visibleViews(call, reply.results, catalog);
    const answer = { error: KAFKA_ERRORS.none, errorMessage: null, settings: { decode: () => [MARK] } };
    const results = reply.results.map((own) => (marked.has(own.name) ? { ...own, ...answer } : own));
    return marked.size === 0 ? undefined : DESCRIBE_MANY_CONFIGS.reply.write({ ...reply, results }, version);
  }
  const topics = reply.results.filter(isTopic);
  const views = topics.flatMap(({ name }) => catalog.viewNamed(name) ?? []);
  const bases = await findBases(call, views);
  const others = topics.filter(({ name, settings }) => !bases.has(name) && settings.decode().some(isLock));
  const lost = await call.lostViews.findLost(others.map(({ name }) => name));
  if (bases.size === 0 && lost.size === 0) return undefined;
  const served = views.filter(({ name }) => bases.get(name)?.error === KAFKA_ERRORS.none);
  const ofBases = await describe(call, [...new Set(served.map(({ topic }) => topic))]);
  const ofViews = new Map(served.map(({ name, topic }) => [name, ofBases.get(topic)]));
  const results = reply.results.map((own) => {
    if (!isTopic(own) || !(bases.has(own.name) || lost.has(own.name))) return own;
    // The view's own answer has the settings that the client has asked for.
    const wanted = new Set(own.settings.decode().map(({ name }) => name));
    const ofBase = ofViews.get(own.name)?.settings.decode();
    const shown = ofBase?.filter(({ name }) => wanted.has(name)) ?? own.settings.decode().filter((one) => !isLock(one));
    return { ...own, settings: { decode: () => shown } };
  });
  return DESCRIBE_MANY_CONFIGS.reply.write({ ...reply, results }, version);
}

function asksForMarks({ request: { body, version } }: ViewCall): boolean {
  const { resources } = DESCRIBE_MANY_CONFIGS.request.read(body, version);
  return resources.every(({ type, keys }) => type === TOPIC_RESOURCE && keys?.length === 1 && keys[0] === VIEW_MARK);
}

/**
 * Returns the views that the client may see in Metadata, which is enough because few consumers may read settings. An
 * ordinary topic that reuses a deleted view's name is left out.
 */
async function visibleViews(call: ViewCall, asked: readonly Described[], catalog: KafkaTopics): Promise<Set<string>> {
  const views = asked.flatMap(({ name }) => catalog.viewNamed(name) ?? []);
  if (views.length === 0) return new Set();
  const names = views.map(({ name }) => ({ name }));
  const topics = await call.ask(names, METADATA_IDS_FROM);
  const visible = new Set(topics.filter(({ error }) => error === KAFKA_ERRORS.none).map(({ name }) => name));
  const bases = await findBases(call, views, topics);
  return new Set([...bases.keys()].filter((name) => visible.has(name)));
}

/** Returns the topics that the client may describe, by name. */
async function describe(call: ViewCall, names: readonly string[]): Promise<ReadonlyMap<string, Described>> {
  if (names.length === 0) return new Map();
  const { version, body } = call.request;
  const resources = names.map((name) => ({ type: TOPIC_RESOURCE, name, keys: null }));
  const request = { ...DESCRIBE_MANY_CONFIGS.request.read(body, version), resources };
  const sent = await call.forward(DESCRIBE_MANY_CONFIGS.request.write(request, version));
  const { results } = DESCRIBE_MANY_CONFIGS.reply.read(Buffer.from(sent), version);
  return new Map(results.filter(isTopic).map((one) => [one.name, one]));
}

function isTopic({ type, error }: Described): boolean {
  return type === TOPIC_RESOURCE && error === KAFKA_ERRORS.none;
}

function isLock({ name, value }: { readonly name: string; readonly value: string | null }): boolean {
  return name === WRITE_LIMIT && isWriteLock(value);
}
