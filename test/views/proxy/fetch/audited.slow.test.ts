/** What the audit learns of fetches over a client's own connection (docs/operating/audit.md). */
import { expect, it } from 'vitest';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { batchOf, FetchStage, savedOf, share } from './stage.js';
import { BASE, JAVA, ViewStage } from './view-stage.js';

const { topic, group } = GROUP;
const filter_digest = savedOf('n == 1').digest;

it("a view's read names its base and its filter, and counts the matches of all partitions", async () => {
  const views = await ViewStage.open(['x.x'], ['..x']);
  await views.putView('ones', 'n == 1');
  await views.learn();
  await views.consumer(JAVA, { ones: 0, 'ones/1': 0 }).poll();
  expect(views.stage.audited).toEqual([{ topic: BASE, view: 'ones', filter_digest, records: 3 }]);
});

it("a group's read counts only what fits in the reply", async () => {
  const stage = await FetchStage.open();
  stage.logs = [batchOf('.x.x.'), batchOf('xxx')];
  stage.roomBytes = 1;
  const seen = await stage.read(0, 0);
  expect(seen.flat().length).toBeLessThan(5);
  expect(stage.audited).toEqual([{ topic, group, filter_digest, records: seen.flat().length }]);
});

it('a read without a filter counts the records of its whole batches', async () => {
  const stage = await FetchStage.open();
  stage.reader = { is: 'named', filter: null };
  stage.logs = [Buffer.concat([batchOf('.x.'), batchOf('xx', { baseOffset: 3 }).subarray(0, -1)])];
  await stage.fetch([0]);
  expect(stage.audited).toEqual([{ topic, records: 3 }]);
});

it("the broker's refusal is one, and no read", async () => {
  const stage = await FetchStage.open();
  stage.more = { error: KAFKA_ERRORS.topicForbidden };
  await stage.read(0);
  expect(stage.audited).toEqual([{ topic, group, isForbidden: true }]);
});

it("a share group's reads are counted, with a filter and without", async () => {
  const { stage, fetch } = await share('.x.x.');
  await fetch(0);
  await fetch(0, { group: 'other' });
  expect(stage.audited).toEqual([
    { topic, group, filter_digest, records: 2 },
    { topic, group: 'other', records: 5 },
  ]);
});
