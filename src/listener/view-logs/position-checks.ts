/**
 * Asks the broker about readers that start, seek or name another leader epoch. The question is the reader's own Fetch,
 * for one byte. So the reader gets the broker's own error, or else joins a log whose offsets are as new as its request.
 *
 * A broker answers even that with a whole batch. So an offset that a kept log has is first asked about at the log's end.
 */
import type { Clock } from '../../core/clock.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { AskedPartition, FetchedPartition } from '../fetch-messages.js';
import type { Base } from './base.js';
import type { FetchPosition } from './fetch-position.js';

/** The tagged field with which a broker says that the reader has records that its log has lost. */
const DIVERGING_EPOCH_TAG = 0;

/** A broker closes a connection for a broken tagged field, and all readers share the login's. So a reader's tags stay out. */
const AS_CHECK = { bytesMax: 1, tags: [] };

/** The positions have one base and one isolation level. Ends their checks, and never rejects. */
export async function checkPositions(
  base: Base,
  positions: readonly FetchPosition[],
  version: number,
  clock: Clock,
): Promise<void> {
  try {
    let outline = await base.login.topic(base.topic);
    if (outline.error !== KAFKA_ERRORS.none || outline.id !== base.id) return base.failWith(outline.error);
    const topic = version >= FETCH_TOPIC_IDS_FROM ? base.id : base.topic;
    const questions = new Map(positions.map((position) => [position, firstQuestionOf(position)]));
    while (questions.size > 0) {
      // A broker answers only one entry for a partition, so views that ask for different offsets take turns.
      const round = new Map([...questions.values()].map((one) => [one.index, { ...one, topic, ...AS_CHECK }]));
      const { isCommitted } = positions[0]!;
      const request = { waitMs: 0, bytesMin: 0, bytesMax: 1, isCommitted, partitions: [...round.values()] };
      const { partitions, endpoints, throttleMs } = await base.login.fetch(request, version);
      const answers = new Map(partitions.map((answer) => [answer.index, answer]));
      base.noteFetched(partitions.reduce((sum, { records }) => sum + records.length, 0));
      // A Fetch without an epoch is answered in any. So its epoch is known only if it was the same before and after.
      const before = outline;
      if ([...round.values()].some(({ leaderEpoch }) => leaderEpoch < 0)) outline = await base.login.topic(base.topic);
      if (outline.error !== KAFKA_ERRORS.none || outline.id !== base.id) return base.failWith(outline.error);
      for (const [position, question] of questions) {
        const { asked } = position;
        const answer = answers.get(asked.index);
        if (answer === undefined && throttleMs > 0) continue;
        if (!isSame(question, round.get(asked.index)!)) continue;
        if (answer === undefined || answer.error === KAFKA_ERRORS.topicForbidden)
          return base.failWith(answer?.error ?? -1);
        if (question.offset !== asked.offset && !(answer.error === KAFKA_ERRORS.none && isWithin(asked, answer))) {
          questions.set(position, asked);
          continue;
        }
        const leaderEpoch = asked.leaderEpoch >= 0 ? asked.leaderEpoch : (outline.leaderEpochs?.[asked.index] ?? -1);
        if (asked.leaderEpoch < 0 && leaderEpoch !== (before.leaderEpochs?.[asked.index] ?? -1)) continue;
        questions.delete(position);
        if (isRefusal(answer)) position.refuse({ ...answer, records: new Uint8Array(0) }, endpoints);
        else position.join(base.logFor(answer, leaderEpoch, isCommitted), clock.nowMs());
      }
    }
  } catch (thrown) {
    base.fail(thrown);
  } finally {
    for (const position of positions) position.join(undefined, clock.nowMs());
  }
}

function firstQuestionOf({ base, asked }: FetchPosition): AskedPartition {
  const [log] = base.logsOf(asked.index);
  const isKnown = log !== undefined && asked.lastFetchedEpoch < 0 && isWithin(asked, log.offsets);
  return isKnown ? { ...asked, offset: log.offsets.highWatermark } : asked;
}

/** Old versions of Fetch don't tell where a log starts. */
function isWithin({ offset }: AskedPartition, { logStart, highWatermark }: FetchedPartition): boolean {
  return logStart >= 0n && logStart <= offset && offset <= highWatermark;
}

function isSame(one: AskedPartition, other: AskedPartition): boolean {
  return (
    one.offset === other.offset &&
    one.leaderEpoch === other.leaderEpoch &&
    one.lastFetchedEpoch === other.lastFetchedEpoch
  );
}

function isRefusal({ error, tags }: FetchedPartition): boolean {
  return error !== KAFKA_ERRORS.none || tags?.some(({ tag }) => tag === DIVERGING_EPOCH_TAG) === true;
}
