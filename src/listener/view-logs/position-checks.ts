/**
 * Asks the broker about readers that start, seek or name another leader epoch. The question is the reader's own Fetch,
 * for one byte. So the reader gets the broker's own error, or else joins a log whose offsets are as new as its request.
 *
 * A broker answers even that with a whole batch. So an offset that a kept log has is first asked about at the log's end.
 */
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { AskedPartition, FetchedPartition } from '../fetch-messages.js';
import type { Base } from './base.js';
import type { Place } from './fetch-position.js';

/** The tagged field with which a broker says that the reader has records that its log has lost. */
const DIVERGING_EPOCH_TAG = 0;

/** A broker closes a connection for a broken tagged field, and all readers share the login's. So a reader's tags stay out. */
const AS_CHECK = { bytesMax: 1, tags: [] };

/** The places have one base and one isolation level. Ends their checks, and never rejects. */
export async function checkPlaces(base: Base, places: readonly Place[], version: number): Promise<void> {
  try {
    let outline = await base.login.topic(base.topic);
    if (outline.error !== KAFKA_ERRORS.none || outline.id !== base.id) return base.failWith(outline.error);
    const topic = version >= FETCH_TOPIC_IDS_FROM ? base.id : base.topic;
    const questions = new Map(places.map((place) => [place, firstQuestionOf(place)]));
    while (questions.size > 0) {
      // A broker answers only one entry for a partition, so views that ask for different places take turns.
      const round = new Map([...questions.values()].map((one) => [one.index, { ...one, topic, ...AS_CHECK }]));
      const { isCommitted } = places[0]!;
      const request = { waitMs: 0, bytesMin: 0, bytesMax: 1, isCommitted, partitions: [...round.values()] };
      const { partitions, endpoints, throttleMs } = await base.login.fetch(request, version);
      const answers = new Map(partitions.map((answer) => [answer.index, answer]));
      base.noteFetched(partitions);
      // A Fetch without an epoch is answered in any. So its epoch is known only if it was the same before and after.
      const before = outline;
      if ([...round.values()].some(({ leaderEpoch }) => leaderEpoch < 0)) outline = await base.login.topic(base.topic);
      if (outline.error !== KAFKA_ERRORS.none || outline.id !== base.id) return base.failWith(outline.error);
      for (const [place, question] of questions) {
        const { asked } = place;
        const answer = answers.get(asked.index);
        if (answer === undefined && throttleMs > 0) continue;
        if (!isSame(question, round.get(asked.index)!)) continue;
        if (answer === undefined || answer.error === KAFKA_ERRORS.topicForbidden)
          return base.failWith(answer?.error ?? -1);
        if (question.offset !== asked.offset && !(answer.error === KAFKA_ERRORS.none && isWithin(asked, answer))) {
          questions.set(place, asked);
          continue;
        }
        const leaderEpoch = asked.leaderEpoch >= 0 ? asked.leaderEpoch : (outline.leaderEpochs?.[asked.index] ?? -1);
        if (asked.leaderEpoch < 0 && leaderEpoch !== (before.leaderEpochs?.[asked.index] ?? -1)) continue;
        questions.delete(place);
        if (isRefusal(answer)) place.refusal = { answer: { ...answer, records: new Uint8Array(0) }, endpoints };
        else place.log = base.logFor(answer, leaderEpoch, isCommitted);
        place.isChecking = false;
      }
    }
  } catch (thrown) {
    base.fail(thrown);
  } finally {
    for (const place of places) place.isChecking = false;
  }
}

function firstQuestionOf({ base, asked }: Place): AskedPartition {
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
