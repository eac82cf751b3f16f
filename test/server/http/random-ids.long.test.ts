/** Records that each name another schema, which the registry lacks, cost a bounded number of requests and lose nothing. */
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
import { stat } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { BIG, openRegistryStage, order, type RegistryStage } from '../../support/scan/registry-stage.js';
import { encodeIggySegment } from '../../support/segment/iggy-frames.js';

const COUNT = 100_000;

/** The multiplier is odd, so no two ids are equal. */
const GARBAGE = Array.from({ length: COUNT }, (_, n) => order(Math.imul(n + 1, 0x9e3779b1) >>> 0, 9));

const root = newFolder();
writeUnder(root, 'garbage.log', encodeIggySegment(GARBAGE.map((payload, offset) => ({ offset, payload }))));
const segments = [{ format: 'iggy', store: 'data', path: 'garbage.log' }];
let stage: RegistryStage;

beforeEach(async () => {
  stage = await openRegistryStage({ WINNOW_STORES_DATA: root });
});

afterEach(() => stage.close());
afterAll(removeFolders);

const scan = (fault_policy: string) =>
  stage.frames([], { segments, filters: [{ id: 'f', ...BIG, fault_policy }], count: 1000 });

it.each(['stop', 'drop'])('under %s the first one ends the scan', async (policy) => {
  const [end] = (await scan(policy)).at(-1).filters;
  expect(end).toMatchObject({ stop: 'fault', fault: { offset: 0, reason: 'unknown_schema' }, totals: { examined: 0 } });
  expect(stage.registry.requests).toHaveLength(1);
});

it('under pass all are delivered, and another topic still gets its schema', async () => {
  const frames = await scan('pass');
  expect(frames.flatMap(({ offsets = [] }) => offsets)).toEqual(GARBAGE.map((_, offset) => offset));
  expect(frames.at(-1).filters[0].totals).toMatchObject({ examined: COUNT, unevaluated_count: COUNT });
  // A topic may cause 64 misses at once and 4 a second, and the scan has a minute.
  expect(stage.registry.requests.length).toBeLessThanOrEqual(64 + 4 * 60);
  expect(await stat(stage.service, 'winnow_slice_seconds')).toBeLessThan(COUNT / 20);

  stage.register(7);
  expect(await stage.page([order(7, 9)], { source: { stream: 'shop', topic: 'other' } })).toMatchObject({ matched: 1 });
});

it('real schemas behind garbage are found: likely ids, and any that are in the cache', async () => {
  const real = [2, 3, 4, 900_000];
  stage.register(...real);
  await stage.page([order(900_000, 9)], { source: { stream: 'shop', topic: 'other' } });
  const payloads = [...GARBAGE.slice(0, 300), ...real.flatMap((id) => [order(id, 9), order(id, 1)])];
  const page = await stage.page(payloads, { filters: [{ id: 'f', ...BIG, fault_policy: 'pass' }], count: 1000 });
  expect(page).toMatchObject({ matched: 4, rejected: 4, unevaluated_count: 300 });
});
