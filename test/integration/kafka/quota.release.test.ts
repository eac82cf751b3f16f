/** A real broker that lets each client id fetch 1 MiB/s. It allows a burst of 10 MiB, and the topic has twice that. */
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { winnow } from '../../support/command.js';
import { ask, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { isWanted, type Log, Scene, type Topic } from '../proxy/scene.js';

const TIMEOUT_MS = 400_000;
const RECORDS_EACH = 100;
let scene: Scene;
let topic: Topic;
let log: Log;
let address: string;

beforeAll(async () => {
  scene = await Scene.start({});
  topic = await scene.topic(4);
  address = `kafka://${scene.broker.address}/${topic.name}`;
  const records = Array.from({ length: RECORDS_EACH }, (_, n) => ({
    value: JSON.stringify({ n, level: n % 50 === 49 ? 'alarm' : 'info', text: 'x'.repeat(50_000) }),
  }));
  for (const partition of topic.partitions) await scene.official.produce({ topic: topic.name, partition, records });
  log = await scene.log(topic);
  await scene.official.limitFetches(2 ** 20);
  await scene.listen();
}, TIMEOUT_MS);

afterAll(() => scene.stop(), TIMEOUT_MS);

describe('under a quota', { timeout: TIMEOUT_MS }, () => {
  it.each([
    ['scan', '--count', '--where'],
    ['grep', '-c'],
  ])('%s finds every match, and says why it is slow', async (...words) => {
    const { code, out, error } = await winnow([...words, 'level == "alarm"', address]);
    expect({ code, out }).toEqual({ code: 0, out: '8\n' });
    expect(error.match(/quota/g)).toHaveLength(1);
  });

  it("a service's scans end at their deadline, go on from there, and count the wait", async () => {
    const service = await serviceWith({ WINNOW_BROKERS_MAIN: `kafka://${scene.broker.address}` });
    onTestFinished(stopServices);
    const source = { stream: 'main', topic: topic.name };
    const request = { v: 1, source, broker: 'main', reply: 'count', deadline_ms: 500 };
    const filters = [{ id: 'f', dialect: 'cel', filter_text: 'n > 1' }];
    const scan = async (partition_id: number, start: unknown = 'first'): Promise<number> => {
      const body = JSON.stringify({ ...request, filters, partition_id, start });
      const page = JSON.parse((await ask(service, { headers: { accept: 'application/json' }, body })).text);
      if (page.stop === 'end_of_visible') return page.examined;
      expect(page).toMatchObject({ stop: 'deadline' });
      return page.examined + (await scan(partition_id, { continue: page.continuation }));
    };
    expect(await Promise.all([0, 1, 2].map((partition) => scan(partition)))).toEqual(Array(3).fill(RECORDS_EACH));
    expect(await stat(service, 'winnow_broker_throttled_seconds_total')).toBeGreaterThan(0);
  });

  it("a view's reader gets every match", async () => {
    const consumer = scene.open('librdkafka', await scene.view(topic), { group: 'slow' });
    await scene.expectReceived([consumer], log.records.filter(isWanted));
    await scene.expectFetchMode();
  });
});
