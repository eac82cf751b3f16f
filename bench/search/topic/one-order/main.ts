/** `npm run bench:topic -- one-order`: finds one order far away, in an archive and among schemas (bench/README.md). */
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { temporaryFolder } from '../../../support/temporary-folder.js';
import { enterFarNetwork } from './far-link.js';
import { raceFarTopic } from './far-topic.js';
import { raceGzipFiles, raceSchemas } from './files.js';
import { type Plan, TABLE_HEAD } from './race.js';

export async function findOneOrder(args: string[]): Promise<void> {
  const { values } = parseArgs({
    args,
    options: {
      rounds: { type: 'string', default: '3' },
      only: { type: 'string', multiple: true, default: [''] },
      against: { type: 'string' },
      python: { type: 'string', default: 'python3' },
    },
  });
  const builds = [join(import.meta.dirname, '../../../../..')].concat(values.against ?? []);
  const plan: Plan = {
    mains: builds.map((build) => resolve(build, 'dist/src/cli/main.js')),
    rounds: Number(values.rounds),
    only: values.only,
    folder: temporaryFolder('winnow-one-order-'),
  };
  const needsBroker = !values.only.every((text) => /^(files|schemas)/i.test(text));
  if (needsBroker) await enterFarNetwork(plan.folder);
  console.log(`Node ${process.versions.node}, ${plan.rounds} rounds: median (min–max)\n\n${TABLE_HEAD}`);
  await raceGzipFiles(plan, values.python);
  await raceSchemas(plan);
  if (needsBroker) await raceFarTopic(plan);
}
