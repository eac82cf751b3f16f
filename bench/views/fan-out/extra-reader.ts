/**
 * One more reader of a view, which makes as much work as one connection can. It sends its next request as soon as it has
 * an answer. At SIGTERM it prints what it got, and at any error it ends with that.
 *
 * Arguments: `KIND ADDRESS PARTITIONS END_OFFSET USER|- CA|- VIEW`. It stays in the offsets before the end.
 */
import { LOG_END, LOG_START, offsetsAt } from '../../../src/connectors/kafka/client/requests.js';
import type { ExtraReader } from './options.js';
import { connectAs, fetchOnce } from './record-walk.js';

/** Multiples of the golden ratio spread evenly over a range, and never come back to the same place. */
const GOLDEN_SHARE = (Math.sqrt(5) - 1) / 2;
const LOOKUP_AGE_MS = 5000;

const [kind, address, partitionCount, end, user, ca, view] = process.argv.slice(2);
const endOffset = Number(end);
const connection = await connectAs(user!, ca!, address!);
const positions = Array.from({ length: Number(partitionCount) }, () => 0);
const startMs = performance.now();
let [answers, records] = [0, 0];

const fetchNext = (): Promise<void> => fetchOnce(connection, view!, positions, () => (records += 1));

const REQUESTS: Record<ExtraReader, () => Promise<void>> = {
  /** Starts again before it can catch up. */
  behind() {
    for (const [index, at] of positions.entries()) if (at >= endOffset) positions[index] = 0;
    return fetchNext();
  },
  seeks() {
    positions.fill(Math.floor(((answers * GOLDEN_SHARE) % 1) * endOffset));
    return fetchNext();
  },
  /** Asks in turn for the end, the start and a time. */
  async 'list-offsets'() {
    const timeMs = [LOG_END, LOG_START, Date.now() - LOOKUP_AGE_MS][answers % 3]!;
    const indexes = [...positions.keys()];
    const listed = await connection.send(offsetsAt({ topic: view!, isCommitted: true }, indexes, timeMs));
    const failed = indexes.map(listed).find(({ error }) => error !== 0);
    if (failed !== undefined) throw new Error(`ListOffsets of ${view} returned Kafka error ${failed.error}`);
  },
};

process.once('SIGTERM', () => {
  const perSecond = (count: number): string => ((1000 * count) / (performance.now() - startMs)).toFixed(1);
  console.log(`The extra reader got ${perSecond(answers)} answers and ${perSecond(records)} records a second.`);
  process.exit();
});
for (; ; answers += 1) {
  await REQUESTS[kind as ExtraReader]();
  if (answers === 0) console.log('started');
}
