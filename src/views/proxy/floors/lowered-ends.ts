/**
 * Rewrites the reply to a ListOffsets request for the latest offset. The client is told its *resume offset*, where its
 * group left off, so that `auto.offset.reset=latest` skips no matches (docs/contract/kafka-progress.md).
 *
 * Invariant: an answer is only ever lowered, and never below the log's start.
 */
import type { StartNote } from '../../../server/catalog/groups/start-note.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import type { ValueOf } from '../../../connectors/kafka/protocol/fields.js';
import { LIST_OFFSETS } from '../../../connectors/kafka/protocol/messages.js';
import { keyOf } from '../fetch-messages.js';
import type { Request } from '../request.js';
import { TRY_AGAIN } from '../views/bases.js';
import { LOG_END, LOG_START } from '../views/offsets.js';
import type { ResumedReads } from './resumed-reads.js';

type Listed = ValueOf<typeof LIST_OFFSETS.reply>['topics'][number]['partitions'][number];

export interface EndsCall {
  readonly request: Request;
  readonly reads: ResumedReads;
  /** True if the client's library gets OFFSET_OUT_OF_RANGE on one connection, but sends ListOffsets on another. */
  readonly resetsElsewhere: boolean;
  /** The client's resume offsets by {@link keyOf}, or undefined if they can't be known now. */
  resumeOffsetsOf(topics: readonly string[]): Promise<ReadonlyMap<string, readonly StartNote[]> | undefined>;
  /** Returns what the client would be told if its request had this body. */
  answer(body: Buffer): Promise<Buffer>;
}

/** `body` is the reply with the true ends. Returns undefined if it stays as it is. */
export async function lowerEnds({ request, reads, ...call }: EndsCall, body: Buffer): Promise<Buffer | undefined> {
  const { version } = request;
  const asked = LIST_OFFSETS.request.read(request.body, version);
  const topics = asked.topics
    .filter(({ name }) => reads.mayBeFiltered(name))
    .map((topic) => ({ ...topic, partitions: topic.partitions.filter(({ timeMs }) => timeMs >= LOG_END) }))
    .filter(({ partitions }) => partitions.length > 0);
  const reply = LIST_OFFSETS.reply.read(Buffer.from(body), version);
  const ends = answersIn(reply);
  const all = topics.flatMap(({ name, partitions }) =>
    partitions.map(({ index, timeMs }) => ({
      name,
      index,
      isByTime: timeMs > LOG_END,
      key: keyOf({ topic: name, index }),
    })),
  );
  await reads.noteLookupByTime(all.filter(({ isByTime }) => isByTime));
  const wanted = all.filter(({ key }) => ends.has(key));
  const names = [...new Set(wanted.flatMap(({ name, isByTime }) => (isByTime && !call.resetsElsewhere ? [] : name)))];
  const notes = names.length > 0 ? await call.resumeOffsetsOf(names) : new Map<string, StartNote[]>();
  const resumed = wanted
    .map(({ name, index, isByTime, key }) => {
      const ofClient = notes?.get(key)?.filter(({ state }) => !isByTime || state === 'overtaken') ?? [];
      const applying =
        isByTime && !call.resetsElsewhere
          ? reads.applyingToTime(name, index, ends.get(key)!)
          : reads.applying(name, index, ends.get(key)!, ofClient);
      return { name, index, key, notes: applying };
    })
    .filter((one) => notes === undefined || one.notes.length > 0);
  if (resumed.length === 0) return undefined;
  const forStarts = topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((one) => ({ ...one, timeMs: LOG_START })),
  }));
  const question = Buffer.from(LIST_OFFSETS.request.write({ ...asked, topics: forStarts }, version));
  const starts = notes && answersIn(LIST_OFFSETS.reply.read(await call.answer(question), version));
  const changed = new Map<string, Partial<Listed>>();
  for (const { name, index, key, notes: applying } of resumed) {
    const [start, end] = [starts?.get(key), ends.get(key)!];
    if (start === undefined) {
      changed.set(key, { index, error: TRY_AGAIN });
      continue;
    }
    const offset = Math.min(Math.max(Math.min(...applying.map(({ floor }) => floor)), start), end);
    reads.noteReturnedOffset(name, index, applying, offset);
    // The broker's leader epoch belongs to the true end offset, so it is left out.
    if (offset < end) changed.set(key, { index, offset, offsets: [BigInt(offset)] });
  }
  const lowered = reply.topics.map((topic) => ({
    ...topic,
    partitions: topic.partitions.map((one) => {
      const change = changed.get(keyOf({ topic: topic.name, index: one.index }));
      return change === undefined ? one : { timeMs: one.timeMs, ...change };
    }),
  }));
  return Buffer.from(LIST_OFFSETS.reply.write({ ...reply, topics: lowered }, version));
}

/** Leaves out the partitions with an error. Version 0 has a list of offsets, the newest first. */
function answersIn({ topics }: ValueOf<typeof LIST_OFFSETS.reply>): Map<string, number> {
  const answers = new Map<string, number>();
  for (const { name, partitions } of topics) {
    for (const { index, error, offset, offsets } of partitions) {
      const told = Number(offsets[0] ?? offset);
      if (error === KAFKA_ERRORS.none && told >= 0) answers.set(keyOf({ topic: name, index }), told);
    }
  }
  return answers;
}
