/** The readers of a view that the catalog has lost (docs/contract/kafka-progress.md "Lost views"). */
import { describe, expect, it, onTestFinished } from 'vitest';
import { loadConfig } from '../../../../src/config/load.js';
import { WARNING_REPEAT_MS } from '../../../../src/core/limits/fetch-limits.js';
import { Cluster } from '../../../../src/connectors/kafka/client/cluster.js';
import { LOST_VIEW_LIMITS } from '../../../../src/views/proxy/limits.js';
import { LostViews } from '../../../../src/views/proxy/views/lost-views.js';
import { BrokerFault } from '../../../../src/connectors/remote/retries.js';
import { AdminBroker } from '../../../support/kafka/admin-broker.js';
import { JAVA, KAFKAJS, ViewStage } from './view-stage.js';

const OUT_OF_RANGE = 1;

describe.each([JAVA, KAFKAJS])('a fetch of version $version', (library) => {
  async function open(): Promise<ViewStage> {
    const views = await ViewStage.open(['x']);
    views.createTopic('lost', []);
    views.createTopic('empty', []);
    views.createTopic('filled', ['x']);
    views.stage.lostViews.add('lost');
    await views.learn();
    return views;
  }

  it.each([0, 90])('of a lost view at offset %i gets no error and no offsets, and then rests', async (offset) => {
    const views = await open();
    const consumer = views.consumer(library, { lost: offset, filled: 0 });
    expect(await consumer.poll()).toMatchObject([{ error: 0, highWatermark: -1n }, { highWatermark: 1n }]);
    await consumer.poll();
    expect([consumer.got, views.asked]).toEqual([{ lost: [], filled: [0] }, ['filled/0@1']]);
  });

  it("of another topic gets the broker's answer, and one that has held a record is not even checked", async () => {
    const views = await open();
    const consumer = views.consumer(library, { empty: 90, filled: 0 });
    expect(await consumer.poll()).toMatchObject([{ error: OUT_OF_RANGE }, { error: 0 }]);
    expect(views.stage.doubted).toEqual(['empty']);
  });
});

describe("Winnow's own login", () => {
  async function open() {
    const broker = await AdminBroker.start();
    const cluster = new Cluster('test', loadConfig('', broker.env).kafka!.broker);
    const stopping = new AbortController();
    onTestFinished(async () => {
      stopping.abort();
      await cluster.close();
      broker.stop();
    });
    const seen = { ms: 0, withheld: 0, warnings: [] as object[], failures: 0 };
    const lostViews = new LostViews({
      cluster: {
        send: (...args) => (seen.failures-- > 0 ? Promise.reject(new BrokerFault('is down')) : cluster.send(...args)),
        // Three tries stand for the time of its retries.
        withRetries: async (_, attempt, retryMsMax) =>
          (retryMsMax === 0 ? attempt() : attempt().catch(attempt).catch(attempt)).catch((fault: BrokerFault) => {
            throw cluster.refusalOf(fault);
          }),
      },
      stopped: stopping.signal,
      clock: { nowMs: () => seen.ms },
      onWithheld: () => (seen.withheld += 1),
      warn: (fields) => seen.warnings.push(fields),
      onFault: (fault) => expect.unreachable(String(fault)),
    });
    broker.add('lost', { limit: '1' });
    const among = async (...names: string[]) => [...(await lostViews.findLost(names, 60_000))];
    return { broker, lostViews, seen, among };
  }

  it('takes only a topic that refuses writes and has never held a record for a lost view', async () => {
    const { broker, among } = await open();
    broker.add('older', { limit: '0' });
    broker.add('empty');
    broker.add('small', { limit: '1000' });
    broker.add('frozen', { limit: '0', end: 5 });
    expect(await among('lost', 'older', 'empty', 'small', 'frozen', 'missing')).toEqual(['lost', 'older']);
  });

  it('passes on a topic whose settings it may not read, and seldom asks again', async () => {
    const { broker, seen, among } = await open();
    broker.denied.add('DescribeConfigs');
    expect(await among('lost')).toEqual([]);
    broker.denied.clear();
    seen.ms += LOST_VIEW_LIMITS.trustedMs;
    expect(await among('lost')).toEqual([]);
    seen.ms += LOST_VIEW_LIMITS.deniedTrustedMs;
    expect(await among('lost')).toEqual(['lost']);
  });

  it('asks once for many readers, and notices a topic that is taken over or given back', async () => {
    const { broker, seen, among } = await open();
    broker.add('retry');
    expect(await Promise.all([among('retry'), among('retry'), among('retry')])).toEqual([[], [], []]);
    expect(broker.asked.filter((name) => name === 'DescribeConfigs')).toHaveLength(1);
    broker.alter('retry', { limit: '1' });
    seen.ms += LOST_VIEW_LIMITS.trustedMs;
    expect(await among('retry')).toEqual(['retry']);
    broker.alter('retry', { limit: null });
    seen.ms += LOST_VIEW_LIMITS.trustedMs;
    await expect.poll(() => among('retry')).toEqual([]);
  });

  it('outlasts a short failure. A long one passes a new topic on, but keeps a lost view lost', async () => {
    const { broker, seen, among } = await open();
    seen.failures = 2;
    expect(await among('lost')).toEqual(['lost']);
    broker.add('other', { limit: '1' });
    seen.failures = Infinity;
    seen.ms += LOST_VIEW_LIMITS.trustedMs;
    expect(await among('lost', 'other')).toEqual(['lost']);
  });

  it('counts each wait, and says once a minute why', async () => {
    const { lostViews, seen, among } = await open();
    await among('lost');
    for (const ms of [0, 1, WARNING_REPEAT_MS]) {
      seen.ms = ms;
      await lostViews.withheld(['lost'], 'till');
    }
    const warning = { client_id: 'till', view: 'lost', advice: expect.stringContaining('winnow view create lost') };
    expect([seen.withheld, seen.warnings]).toEqual([3, [warning, warning]]);
  });
});
