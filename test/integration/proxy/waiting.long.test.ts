/** Real consumers whose partitions have to wait: they see no error, and lose nothing. */
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, expect, it, onTestFinished } from 'vitest';
import { winnow } from '../../support/command.js';
import { LIBRARIES } from '../../support/consumers/driver.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { releaseTest } from '../../support/release-test.js';
import { eventually, isWanted, Scene, type Topic } from './scene.js';

const TIMEOUT_MS = 300_000;
const STOPPING = { dialect: 'cel', filter: 'level == "alarm"', fault_policy: 'stop' } as const;

let scene: Scene;
beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, TIMEOUT_MS);
afterEach(() => scene.closeConsumers(), TIMEOUT_MS);
afterAll(() => scene.stop(), TIMEOUT_MS);

async function metric(series: string): Promise<number> {
  const text = await (await fetch(`${scene.httpAddress}/metrics`)).text();
  return Number(text.split(`\nwinnow_${series} `)[1]!.split('\n')[0]);
}

/** Waits until clients have been turned away this many more times. */
async function withheld(reason: string, times: number): Promise<void> {
  const series = `kafka_withheld_total{reason="${reason}"}`;
  const goal = (await metric(series)) + times;
  await eventually(async () => expect(await metric(series)).toBeGreaterThanOrEqual(goal));
}

function setEnabled({ name }: Topic, group: string, isEnabled: boolean): Promise<unknown> {
  return scene.winnow.stream('kafka').topic(name).consumerGroup(group).filter().setRevisionEnabled(1, isEnabled);
}

releaseTest('every library outlasts a paused filter', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic();
  await scene.write(topic, '.x');
  const groups = await Promise.all(LIBRARIES.map((library) => scene.group(topic, library)));
  const consumers = LIBRARIES.map((library, index) => scene.open(library, topic, { group: groups[index]! }));
  const counts = (): number[] => consumers.map(({ records }) => records.length);
  await eventually(() => expect(counts()).toEqual([1, 1, 1, 1]));
  for (const group of groups) await setEnabled(topic, group, false);
  await scene.write(topic, '.x.');
  await withheld('revision_disabled', 6 * groups.length);
  expect(counts()).toEqual([1, 1, 1, 1]);
  for (const group of groups) await setEnabled(topic, group, true);
  const { records } = await scene.log(topic);
  for (const consumer of consumers) await scene.expectReceived([consumer], records.filter(isWanted));
});

it('a share group outlasts a pause, a fault and a restart', { timeout: TIMEOUT_MS }, async () => {
  const topic = await scene.topic();
  await scene.write(topic, '.x');
  await scene.official.produce({ topic: topic.name, records: [{ value: '{' }] });
  await scene.write(topic, 'x.');
  const group = await scene.group(topic, 'share', STOPPING);
  const command = (verb: string, ...more: string[]) =>
    winnow(['group', verb, 'kafka', topic.name, group, '--address', scene.httpAddress, ...more]);
  await scene.official.configureGroup(group, 'share.auto.offset.reset', 'earliest');
  await setEnabled(topic, group, false);
  const consumer = scene.open('java', topic, { group, protocol: 'share' });
  const offsets = (): number[] => consumer.records.map(({ offset }) => offset);
  await withheld('revision_disabled', 6);
  await setEnabled(topic, group, true);
  // The acknowledgments of the other records have reached the broker.
  await eventually(async () => expect(await scene.official.shareLags(group)).toEqual([1]));
  const { out } = await command('show');
  expect(out).toMatch(/records +4 examined, 2 delivered/);
  expect(out).toMatch(/stuck +partition 0 at 2: malformed/);

  await scene.write(topic, 'x');
  await withheld('stuck', 3);
  await scene.listen();
  await withheld('stuck', 3);
  expect(offsets()).toEqual([1, 3]);
  expect(await command('skip', '--partition', '0', '--offset', '2')).toMatchObject({ code: 0 });
  await eventually(async () => expect(await scene.official.shareLags(group)).toEqual([0]));
  expect([offsets(), consumer.errors]).toEqual([[1, 3, 5], []]);
  expect((await command('list')).out).toMatch(/last fault at 2.*offsets are in Kafka/);
  expect(await metric('groups{state="unmeasured"}')).toBe(0);
});

it(
  'commands say why a paused or lost view gives nothing, and report no "no match"',
  { timeout: TIMEOUT_MS },
  async () => {
    const base = await scene.topic();
    await scene.write(base, '.x');
    const lost = await scene.view(base);
    await scene.listen({ WINNOW_CATALOG_FILE: join(scene.folder, 'other.db') });
    onTestFinished(() => scene.listen());
    const paused = await scene.view(base);
    await scene.winnow.view(paused.name).pause();
    const reads = [paused, lost].flatMap(({ name }) => [
      winnow(['scan', `kafka://${scene.address}/${name}/0`, '--where', 'true']),
      winnow(['grep', 'true', `kafka://${scene.address}/${name}`]),
    ]);
    const advice = expect.stringContaining(`Clients wait for the view ${lost.name}, which the catalog doesn't have`);
    scene.open('java', lost, { group: 'of-lost-view' });
    await eventually(async () => {
      const address = ['--address', scene.httpAddress];
      expect(await winnow(['kafka', 'check', ...address])).toMatchObject({ code: 1, out: advice });
      expect(await winnow(['view', 'show', lost.name, ...address])).toMatchObject({ code: 2, error: advice });
    });
    for (const ended of await Promise.all(reads))
      expect(ended).toMatchObject({ code: 2, error: expect.stringContaining('holds the partition back') });
  },
);
