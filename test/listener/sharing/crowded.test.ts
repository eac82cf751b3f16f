/** Results are made no faster than their readers take them. */
import { expect, test } from 'vitest';
import { SHARED_LAG_MS_MAX } from '../../../src/core/limits/fetch-filter-limits.js';
import { FetchedBatches } from '../../../src/kafka/client/fetched-batches.js';
import { Unjudged } from '../../../src/listener/passes/unjudged.js';
import type { Followers } from '../../../src/listener/passes/pass.js';
import { FilterStage } from '../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';

const [READERS, RECORDS] = [20, 200];

/** Every reader wants every record, so the results of the whole log are eight times their memory. */
async function behind() {
  const stage = new FilterStage({ keptBytesMax: 1_000_000 });
  const value = JSON.stringify({ n: 100, text: 'a'.repeat(2000) });
  const log = Array.from({ length: RECORDS }, (_, baseOffset) => kafkaBatch({ baseOffset, records: [{ value }] }));
  const batches = new FetchedBatches(Buffer.concat(log), []);
  const followers: Followers = new Map();
  const readers = Array.from({ length: READERS }, (_, n) => ({ entry: stage.group(`n > ${n}`), from: 0 }));
  const fetch = async (reader: (typeof readers)[number], bytesMax = 2 ** 30) => {
    const kept = { followers, reader, end: RECORDS, hold: () => ({ batches, release() {} }) };
    reader.from = (await stage.filter({ ...reader, records: new Uint8Array(0), kept, bytesMax })).lastOffset + 1;
  };
  for (const reader of readers) await fetch(reader, 1);
  const arrival = () => ({ stream: 's', topic: 't', partition: 0, compression: 'none', followers }) as const;
  const runAhead = (from: number) =>
    stage.fetchFilter.filterAhead([[{ ...arrival(), unjudged: new Unjudged(batches, from) }]], false);
  stage.tasks.length = 0;
  return { stage, readers, fetch, runAhead };
}

test('readers that are behind together filter each record once, although its results have no room', async () => {
  const { stage, readers, fetch, runAhead } = await behind();
  await runAhead(1);
  while (readers.some(({ from }) => from < RECORDS)) for (const reader of readers) await fetch(reader);
  const starts = stage.tasks.flatMap(({ jobs }) => jobs.map(({ from }) => from));
  expect(starts).toEqual([...new Set(starts)].toSorted((one, other) => one - other));
});

test('results that nobody takes hold up the others only while they are new', async () => {
  const { stage, readers, fetch, runAhead } = await behind();
  await runAhead(1);
  stage.clock.ms += SHARED_LAG_MS_MAX + 1;
  await fetch(readers[0]!);
  expect(readers[0]!.from).toBe(RECORDS);
});
