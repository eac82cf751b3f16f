/**
 * Shows a ListOffsets reply to `fetch-side.ts`, and lowers the answers with which a reset would skip matches.
 *
 * Invariant: an answer is only ever lowered, and an answer for the end or for a time stays inside the log.
 */
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { LIST_OFFSETS } from '../../../connectors/kafka/protocol/messages.js';
import { keyOf } from '../fetch-messages.js';
import type { HandledCall } from '../handled-call.js';
import { TRY_AGAIN } from '../views/bases.js';
import { LOG_START, offsetsAskedFor } from '../views/offsets.js';

type Reply = ValueOf<typeof LIST_OFFSETS.reply>;

/** `body` is the reply with the true offsets. Returns undefined if it stays as it is. */
export async function lowerOffsets(call: HandledCall, body: Buffer): Promise<Uint8Array | undefined> {
  const { request, fetches } = call;
  const { version } = request;
  if (fetches === undefined || !offsetsAskedFor(request).some(({ topic }) => fetches.mayBeFiltered(topic)))
    return undefined;
  const asked = LIST_OFFSETS.request.read(request.body, version);
  const topics = asked.topics.filter(({ name }) => fetches.mayBeFiltered(name));
  const reply = LIST_OFFSETS.reply.read(Buffer.from(body), version);
  const answers = answersIn(reply);
  const listed = topics.flatMap(({ name: topic, partitions }) =>
    partitions.flatMap(({ index, timeMs }) => {
      const offset = answers.get(keyOf({ topic, index }));
      return offset === undefined || timeMs < LOG_START ? [] : { topic, index, timeMs, offset };
    }),
  );
  const lower = listed.length === 0 ? [] : await fetches.noteListOffsets(listed);
  if (lower?.every((offset) => offset === undefined)) return undefined;
  const askForStarts = async (): Promise<Map<string, number>> => {
    const starts = topics.map((one) => ({
      ...one,
      partitions: one.partitions.map((part) => ({ ...part, timeMs: LOG_START })),
    }));
    const question = Buffer.from(LIST_OFFSETS.request.write({ ...asked, topics: starts }, version));
    const forwarded = await call.forward(question);
    const corrected = await call.views?.offsetsOfBases({ ...call, request: { ...request, body: question } }, forwarded);
    return answersIn(LIST_OFFSETS.reply.read(Buffer.from(corrected ?? forwarded), version));
  };
  const starts = lower && (await askForStarts());
  const changes = new Map<string, object>();
  for (const [at, one] of listed.entries()) {
    if (lower !== undefined && lower[at] === undefined) continue;
    const start = starts?.get(keyOf(one));
    const offset = Math.max(lower?.[at] ?? 0, one.timeMs === LOG_START ? 0 : (start ?? 0));
    if (start === undefined) changes.set(keyOf(one), { error: TRY_AGAIN });
    // The broker's leader epoch belongs to the true offset, so it is left out.
    else if (offset < one.offset) changes.set(keyOf(one), { offset, offsets: [BigInt(offset)] });
  }
  const lowered = reply.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((one) => {
      const change = changes.get(keyOf({ topic: topic.name, index: one.index }));
      return change === undefined ? one : { index: one.index, timeMs: one.timeMs, ...change };
    }),
  }));
  return LIST_OFFSETS.reply.write({ ...reply, topics: lowered }, version);
}

/** Leaves out the partitions with an error. Version 0 has a list of offsets, the newest first. */
function answersIn({ topics }: Reply): Map<string, number> {
  const answers = new Map<string, number>();
  for (const { name, partitions } of topics) {
    for (const { index, error, offset, offsets } of partitions) {
      const told = Number(offsets[0] ?? offset);
      if (error === KAFKA_ERRORS.none && told >= 0) answers.set(keyOf({ topic: name, index }), told);
    }
  }
  return answers;
}
