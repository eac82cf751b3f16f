/**
 * Java and librdkafka, at their defaults, take a view's byte rate for a broker's quota. The base at the broker is the
 * control.
 */
import { execFile } from 'node:child_process';
import { text } from 'node:stream/consumers';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { spawnJavaProgram } from '../../support/kafka/java.js';
import { KAFKA_VERSION, kafkaJars } from '../../support/kafka/kafka-broker.js';
import { Scene, type Topic } from './scene.js';

const FOLDER = 'test/integration/proxy';
/** The scene's records are larger than this on average. */
const RECORD_BYTES = 100;
const [RECORDS, RATE] = [2500, 50_000];

const READERS = {
  Java: (words: string[]) =>
    text(spawnJavaProgram(kafkaJars(KAFKA_VERSION), `${FOLDER}/ThrottledReader.java`, words).stdout!),
  librdkafka: async (words: string[]) => {
    const env = { ...process.env, PYTHONPATH: confluentFolder() };
    return (await promisify(execFile)('python3', [`${FOLDER}/throttled_reader.py`, ...words], { env, timeout: 90_000 }))
      .stdout;
  },
};

let scene: Scene;
let base: Topic;

beforeAll(async () => {
  scene = await Scene.start({});
  await scene.listen({ WINNOW_KAFKA_COMPRESSION: 'none' });
  base = await scene.topic();
  await scene.write(base, 'x'.repeat(RECORDS));
}, 240_000);
afterAll(() => scene.stop());

it.each(Object.entries(READERS))(
  '%s gets every record, and reports the throttle time',
  async (_, run) => {
    const read = async (address: string, { name }: Topic) => JSON.parse(await run([address, name, String(RECORDS)]));
    const view = await scene.view(base);
    await scene.winnow.view(view.name).setByteRate(RATE);
    const [direct, limited] = await Promise.all([read(scene.broker.address, base), read(scene.address, view)]);
    expect(direct.throttleMs).toBe(0);
    expect(limited.offsets).toEqual(direct.offsets);
    expect(limited.throttleMs).toBeGreaterThan(0);
    // One second's bytes were saved up, and the last reply isn't paid for.
    expect(limited.seconds).toBeGreaterThan((RECORDS * RECORD_BYTES) / RATE - 2);
  },
  120_000,
);
