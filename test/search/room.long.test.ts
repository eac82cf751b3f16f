/** Searches share their memory, so that stalled ones fit together and don't slow the others. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { ROOM_BYTES_MIN, ROOMS_PER_SEARCH, SEARCHES_BYTES_MAX, STALLED_MS } from '../../src/search/limits.js';
import type { SearchQuery } from '../../src/search/query.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

const SEARCHES = 8;
const RECORDS = 120;

let stage: SearchStage;
let query: SearchQuery;

beforeAll(async () => {
  stage = await SearchStage.start();
  const partitions = [new ModelPartition(), new ModelPartition()];
  for (let n = 0; n < RECORDS; n++)
    partitions[n % 2]!.append([{ timeMs: 2000 + n, value: `{"text":"${'x'.repeat(10_000)}"}` }]);
  query = { log: stage.topic(partitions), filter: cel('true') };
});
afterAll(() => stage.close());

/** Reads a search up to its first records. The returned function reads the rest, and gives all places. */
async function stalled(): Promise<() => Promise<string[]>> {
  const events = stage.events(query);
  const places: string[] = [];
  while (places.length === 0) {
    const { value } = await events.next();
    if (value?.kind === 'records') places.push(...value.records.map(placeOf));
  }
  return async () => {
    for await (const event of events) if (event.kind === 'records') places.push(...event.records.map(placeOf));
    return places;
  };
}

it('stalled searches stay within the shared memory, give it up to a new one, and lose no record', async () => {
  const readers: (() => Promise<string[]>)[] = [];
  while (readers.length < SEARCHES) readers.push(await stalled());
  expect(stage.rooms.claimedBytes).toBeLessThan(SEARCHES_BYTES_MAX + SEARCHES * ROOM_BYTES_MIN * ROOMS_PER_SEARCH);
  expect(stage.rooms.waiting.size).toBe(SEARCHES);

  stage.nowMs += STALLED_MS;
  const { records } = await stage.search(query);
  expect(records).toHaveLength(RECORDS);
  expect(stage.rooms.claimedBytes).toBe(0);

  for (const rest of readers) expect(await rest()).toEqual(records.map(placeOf));
  expect([stage.rooms.claimedBytes, stage.rooms.waiting.size]).toEqual([0, 0]);
});

it('a stalled search keeps its matches while there is room for others', async () => {
  const rest = await stalled();
  const { claimedBytes } = stage.rooms;
  stage.nowMs += STALLED_MS;
  await stage.search(query);
  expect(stage.rooms.claimedBytes).toBe(claimedBytes);
  expect(await rest()).toHaveLength(RECORDS);
});
