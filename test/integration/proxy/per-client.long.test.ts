/**
 * Java and librdkafka read a view without `kafka.fetch_once`, which is the default if `kafka.broker` has a login. Each
 * then fetches the base over its own connection. The release suite repeats the larger tests in this mode.
 */
import { expect, it, onTestFinished } from 'vitest';
import { stat } from '../../support/http-service.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { eventually, FILTER, Scene } from './scene.js';

/** Batches with some, no and only matches. */
const MIXED = `..x.x${'.'.repeat(60)}${'x'.repeat(32)}${'.'.repeat(20)}`;

it(
  'each gets exactly the committed matches, in a backlog, live and after a restart',
  { timeout: 240_000 },
  async () => {
    const scene = await Scene.on(sharedBroker());
    onTestFinished(() => scene.stop());
    await scene.listen({ WINNOW_KAFKA_FETCH_ONCE: 'false' });
    const base = await scene.topic(2);
    const view = { ...base, name: `${base.name}-alarms` };
    await scene.winnow.view(view.name).create(base.name, FILTER);
    await scene.write(base, MIXED);
    await scene.write(base, 'x.x', { transaction: base.name });
    await scene.official.endTransaction(base.name, 'abort');
    // The broker writes the markers after it has answered.
    const end = MIXED.length + 4;
    await eventually(async () => expect((await scene.log(base, true)).ends).toEqual({ 0: end, 1: end }));

    const groups = (['java', 'librdkafka'] as const).map((library) => {
      const group = `${view.name}-${library}`;
      const open = () => scene.open(library, view, { group, isolation: 'read_committed', partitionBytesMax: 3000 });
      return { group, open, lives: [open()] };
    });
    async function expectCaughtUp(): Promise<void> {
      const log = await scene.log(base, true);
      for (const { group, lives } of groups) await scene.expectRead(group, lives, log);
    }

    await expectCaughtUp();
    await scene.write(base, '.x..');
    await expectCaughtUp();
    await scene.closeConsumers();
    await scene.write(base, 'x..x.');
    for (const { lives, open } of groups) lives.push(open());
    await expectCaughtUp();

    const port = Number(new URL(scene.httpAddress).port);
    expect(await stat({ port }, 'winnow_kafka_bytes_fetched_total', { login: 'own' })).toBe(0);
    expect(await stat({ port }, 'winnow_kafka_bytes_fetched_total', { login: 'client' })).toBeGreaterThan(0);
  },
);
