/** Many real consumer groups, one for each tenant of a zstd topic, that restart together with `auto.offset.reset=latest`. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel } from '../../../src/client/client.js';
import { confluentFolder } from '../../support/consumers/libraries.js';
import { testSize } from '../../support/fuzz-mode.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';
import { Scene } from './scene.js';

const GROUPS = testSize === 'quick' ? 20 : 200;
let scene: Scene;

beforeAll(async () => {
  scene = await Scene.on(sharedBroker());
  await scene.listen();
}, 300_000);
afterAll(() => scene.stop());

it.for(['views', 'the base, without Winnow'])(
  `${GROUPS} groups get exactly their records from %s`,
  { timeout: 600_000 },
  async (source, { annotate }) => {
    const [base, hasViews] = [await scene.topic(3), source === 'views'];
    const topics = Array.from({ length: GROUPS }, (_, tenant) => (hasViews ? `${base.name}-${tenant}` : base.name));
    if (hasViews) {
      for (const [tenant, name] of topics.entries())
        await scene.winnow.view(name).create(base.name, cel`tenant == ${tenant}`);
    }
    const { address } = hasViews ? scene : scene.broker;
    const words = [join(import.meta.dirname, 'tenant_groups.py'), scene.broker.address, address, base.name, ...topics];
    const env = { ...process.env, PYTHONPATH: confluentFolder() };
    const { written, got, seconds } = JSON.parse((await promisify(execFile)('python3', words, { env })).stdout);
    expect(got).toEqual(written);
    await annotate(`The restart took ${seconds.toFixed(1)} s.`);
  },
);
