/** Runs the manual's recipe with LaserData's own builder, from PyPI. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { Winnow } from '../../../src/client/client.js';
import { blocksOf } from '../../docs/pages.js';
import { FLEET, fleetService } from '../../support/client/fleet-service.js';
import { Project, ROOT, succeeds } from '../package/project.js';

const FIXTURES = join(ROOT, 'test/fixtures/laser-sdk');
const project = new Project();

async function python(...parts: string[]): Promise<string> {
  const variables = { PYTHONPATH: join(ROOT, 'src/python') };
  return (await succeeds(project.run(project.path('venv/bin/python'), ['-B', ...parts], variables))).out;
}

it("gives a group a filter from LaserData's builder, with the same digest", { timeout: 600_000 }, async () => {
  await succeeds(project.run('python3', ['-m', 'venv', 'venv']));
  await python('-m', 'pip', 'install', '--only-binary=:all:', 'laser-sdk==0.8.2', 'msgpack==1.2.4', 'urllib3==2.8.1');
  const recorded = readFileSync(join(FIXTURES, 'filters.json'), 'utf8');
  expect(await python(join(FIXTURES, 'record.py'))).toBe(recorded);

  const { service, stop } = await fleetService(FLEET.slice(4));
  onTestFinished(stop);
  const recipe = blocksOf('docs/reference/filters.md').find(({ file }) => file === 'from_laser.py')!;
  await python(
    '-c',
    recipe.text.replace('http://127.0.0.1:7373', service.address).replace('broker="iggy"', 'store="data"'),
  );

  const topic = new Winnow({ address: service.address }).stream('fleet').topic('telemetry', { store: 'data' });
  await using reader = topic.consumerGroup('healthy').reader().partition(0).build();
  const { offsets, policy } = (await reader.nextPage())!;
  expect([offsets, policy.digest]).toEqual([[1], JSON.parse(recorded).recipe.digest]);
});
