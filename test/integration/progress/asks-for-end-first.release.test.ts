/** `@platformatic/kafka` asks for the end before it asks for its commits. The other libraries do it the other way round. */
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { CLIENTS } from '../clients/clients.js';
import { Reader } from '../clients/reader.js';
import { eventually, Scene } from '../proxy/scene.js';

let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, 300_000);
afterAll(() => scene.stop());

it.for(CLIENTS.filter(({ name }) => name.startsWith('@platformatic')))(
  '$name gets the match that came while it was stopped, and none from before its first start',
  { timeout: 300_000 },
  async (library) => {
    const base = await scene.topic(2);
    const { name } = await scene.view(base);
    const write = (partition: number) =>
      scene.official.produce({ topic: base.name, partition, records: scene.records('x') });
    const readUntilMatchIn = async (partition: number): Promise<Reader> => {
      const reader = new Reader({ ...library, settings: ['auto.offset.reset=latest'] }, scene.address, name, name);
      onTestFinished(() => reader.stop('SIGKILL'));
      await eventually(async () => {
        await write(partition);
        expect(reader.lines, reader.errors.join('\n')).toContainEqual(expect.stringContaining(`${name} ${partition} `));
      });
      return reader;
    };
    await scene.write(base, 'x.');
    // Any new record would give partition 1 a commit.
    const first = await readUntilMatchIn(0);
    await first.stop();
    const [offset] = await write(1);
    const { lines } = await readUntilMatchIn(1);
    expect(lines.find((line) => line.startsWith(`${name} 1 `))).toContain(`${name} 1 ${offset} `);
  },
);
