/** Answers ListOffsets and OffsetForLeaderEpoch for views from their bases, and holds back those of lost views. */
import { isDeepStrictEqual } from 'node:util';
import type { KafkaTopics } from '../../catalog/views/views.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { LIST_OFFSETS, OFFSET_FOR_LEADER_EPOCH } from '../../kafka/protocol/messages.js';
import { findBases, TRY_AGAIN, type ViewCall } from './bases.js';
import { mayMislead } from './lost-views.js';

/** A partition in the reply to either request. Version 0 of ListOffsets has a list. */
interface Answer {
  readonly error: number;
  readonly offset?: number;
  readonly offsets?: readonly bigint[];
  readonly endOffset?: bigint;
}

/**
 * `body` is the broker's answer to the request as it came. Returns undefined if that names no view. Without `catalog`
 * any topic may be a new view, and its empty topic's answer would send a consumer to offset 0.
 */
export async function askBases(call: ViewCall, body: Buffer, catalog?: KafkaTopics): Promise<Uint8Array | undefined> {
  const { name, version } = call.request;
  // SAFETY: the two messages have the same names for all that is read here, and the rest is written as it was read.
  const messages = (name === 'ListOffsets' ? LIST_OFFSETS : OFFSET_FOR_LEADER_EPOCH) as typeof LIST_OFFSETS;
  const reply = messages.reply.read(Buffer.from(body), version);
  const views = reply.topics.flatMap((topic) => catalog?.viewNamed(topic.name) ?? []);
  const doubted = reply.topics.filter(({ partitions }) => mayBeEmpty(partitions)).map((topic) => topic.name);
  if (catalog !== undefined && views.length === 0 && doubted.length === 0) return undefined;
  const request = messages.request.read(call.request.body, version);
  const wanted = request.topics.flatMap((topic) => {
    const view = catalog?.viewNamed(topic.name);
    return view === undefined ? [] : topic.partitions.map((one) => ({ view, one }));
  });
  // A broker refuses a request that has a partition twice. So views of one base share equal questions, and take turns.
  const open = new Map(wanted.map((entry) => [keyOf(entry.view.name, entry.one), entry]));
  const answers = new Map<string, object | undefined>();
  while (open.size > 0) {
    const round = new Map([...open.values()].map((entry) => [keyOf(entry.view.topic, entry.one), entry]));
    const asked = new Map(views.map(({ topic }) => [topic, [] as object[]]));
    for (const { view, one } of round.values()) asked.get(view.topic)?.push(one);
    const topics = [...asked].flatMap(([base, partitions]) =>
      partitions.length > 0 ? { name: base, partitions } : [],
    );
    const sent = await call.forward(messages.request.write({ ...request, topics }, version));
    const answered = messages.reply.read(Buffer.from(sent), version).topics;
    const byBase = new Map(answered.flatMap((base) => base.partitions.map((one) => [keyOf(base.name, one), one])));
    for (const [key, { view, one }] of open) {
      if (!isDeepStrictEqual(one, round.get(keyOf(view.topic, one))!.one)) continue;
      answers.set(key, byBase.get(keyOf(view.topic, one)));
      open.delete(key);
    }
  }
  // This comes last, so that no answer can be from a topic that has replaced the base.
  const bases = await findBases(call, views);
  const others = catalog === undefined ? [] : doubted.filter((topic) => !bases.has(topic));
  const lost = await call.lostViews.withheld(others, call.request.clientId);
  const topics = reply.topics.map((topic) => {
    const base = catalog === undefined || lost.has(topic.name) ? { error: TRY_AGAIN } : bases.get(topic.name);
    if (base === undefined) return topic;
    const answerTo = ({ index }: { index: number }): object =>
      base.error === KAFKA_ERRORS.none
        ? (answers.get(keyOf(topic.name, { index })) ?? { index, error: TRY_AGAIN })
        : { index, error: base.error };
    return { ...topic, partitions: topic.partitions.map(answerTo) };
  });
  return messages.reply.write({ ...reply, topics }, version);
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
