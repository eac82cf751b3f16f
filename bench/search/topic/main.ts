/** `npm run bench:topic`: searches whole topics of a real broker. bench/README.md describes the cases and options. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { listTopics } from './cases.js';
import { measure } from './measure.js';
import { type Stage, withStage } from './stage.js';

const { values } = parseArgs({
  options: {
    records: { type: 'string', default: '1000000' },
    partitions: { type: 'string', default: '12' },
    rounds: { type: 'string', default: '3' },
    delay: { type: 'string', default: '250' },
    only: { type: 'string', multiple: true, default: [''] },
    against: { type: 'string' },
    keep: { type: 'string' },
    stage: { type: 'string' },
  },
});

async function run(stage: Stage): Promise<void> {
  const builds = [join(import.meta.dirname, '../../../..')].concat(values.against ?? []);
  const folder = mkdtempSync(join(tmpdir(), 'winnow-topic-runs-'));
  await measure(stage, {
    mains: builds.map((build) => resolve(build, 'dist/src/cli/main.js')),
    rounds: Number(values.rounds),
    only: values.only,
    delayMs: Number(values.delay),
    folder,
  }).finally(() => rmSync(folder, { recursive: true }));
}

async function keep(stage: Stage): Promise<void> {
  const file = values.keep!;
  const stopped = new Promise((stop) => process.on('SIGINT', stop).on('SIGTERM', stop));
  writeFileSync(file, `${JSON.stringify(stage, undefined, 2)}\n`);
  console.log(`The stage is ready for --stage ${file}. To remove it, press Ctrl-C or end process ${process.pid}.`);
  await stopped;
  rmSync(file, { force: true });
}

if (values.stage !== undefined) await run(JSON.parse(readFileSync(values.stage, 'utf8')) as Stage);
else {
  // A stage that is kept must serve every case.
  const [only, use] = values.keep === undefined ? [values.only, run] : [[''], keep];
  await withStage(Number(values.records), Number(values.partitions), (stage) => listTopics(stage, only), use);
}
