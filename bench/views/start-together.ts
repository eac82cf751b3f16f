/**
 * Times the first start of many `latest` groups, in turn with another build. All subscribe at the same moment, and the
 * time ends when the last has reached the end of each partition. Then they stop, matches arrive, and they return. The
 * checksum is of what they get then, so a build can't be fast by forgetting where a group began.
 *
 * The groups are librdkafka's, at its default settings. Each run has its own broker and catalog.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { type Reading, readToEnd } from '../../test/integration/progress/read-to-end.js';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { KafkaClient } from '../../test/support/kafka/kafka-broker-client.js';
import { processNanoseconds } from '../../test/support/process-usage.js';
import { PATIENT_SETTINGS } from '../../test/support/service-process.js';
import { Checksum, inTurns } from '../support/harness.js';
import { builtLastRelease } from '../support/last-release.js';
import { integer } from '../support/option-values.js';
import { startProxy } from './stage.js';
import { printHead, printRow, rangeOf, ratiosOf } from './table.js';

const TOPIC = 'orders';
const PARTITIONS = [0, 1, 2];
const STAGES = ['start', 'return'];
/** These run before the others, and aren't timed. */
const WARM_UP_GROUPS = 10;

interface Run {
  /** By stage. */
  readonly costs: readonly Readonly<Record<'seconds' | 'cpuSeconds', number>>[];
  readonly checksum: number;
}

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    groups: { type: 'string', default: '1000' },
    'one-view': { type: 'boolean', default: false },
    rounds: { type: 'string', default: '3' },
  },
});
const groups = Array.from({ length: integer('--groups', values.groups, 1) }, (_, at) => `${TOPIC}-${at}`);
/** Each view selects the tenant with its index. */
const views = values['one-view'] ? groups.slice(0, 1) : groups;
const other = values.against === undefined ? await builtLastRelease() : resolve(values.against);
const builds = [join(import.meta.dirname, '../..'), join(other, 'dist')];
const [ours = [], theirs = []] = await inTurns(builds, integer('--rounds', values.rounds, 1), runStages);

const due = checksumOf(
  groups.map((_, at) => PARTITIONS.map((id) => [id, views.length + (at % views.length)] as const)),
);
if (ours.some(({ checksum }) => checksum !== due)) throw new Error("This build's groups got the wrong records.");

printHead([
  'Stage',
  'Seconds',
  'Other build',
  '÷ other build',
  "The service's CPU seconds",
  'Other build',
  '÷ other build',
]);
for (const [at, stage] of STAGES.entries()) {
  const cells = (['seconds', 'cpuSeconds'] as const).flatMap((figure) => {
    const [our, their] = [ours, theirs].map((runs) => runs.map(({ costs }) => costs[at]![figure]));
    return [rangeOf(our!, 1), rangeOf(their!, 1), ratiosOf(our!, their!)];
  });
  printRow([`${groups.length} groups ${stage}`, ...cells]);
}
console.log(`\nChecksum: ${due.toString(16)}`);
const wrongRounds = theirs.filter(({ checksum }) => checksum !== due).length;
if (wrongRounds > 0) console.log(`The other build's groups got the wrong records in ${wrongRounds} of its rounds.`);

async function runStages(dist: string): Promise<Run> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-start-'));
  const started: { stop(): Promise<void> }[] = [];
  try {
    const broker = await startKafkaBroker({ settings: ['log.retention.ms=-1'] });
    const client = KafkaClient.start(broker.address);
    started.push(client, broker);
    await client.createTopic(TOPIC, {}, PARTITIONS.length);
    await writeMatches(client);
    const catalog = join(folder, 'catalog.db');
    const { service, address, winnow } = await startProxy(broker.address, catalog, {
      dist,
      settings: PATIENT_SETTINGS,
    });
    started.unshift(service);
    for (const [tenant, name] of views.entries())
      await winnow.view(name).create(TOPIC, { dialect: 'cel', filter: `tenant == ${tenant}` });
    const early = Array.from({ length: WARM_UP_GROUPS }, (_, at) => `warm-up-${at}`);
    await readToEnd(address, early, { topic: views[0] });

    const costs: Run['costs'][number][] = [];
    const runGroups = async (): Promise<Reading['got']> => {
      const cpuStartNs = processNanoseconds(service.pid);
      const { got, errors, seconds } = await readToEnd(address, groups, {
        topic: values['one-view'] ? views[0] : undefined,
      });
      if (errors.length > 0) throw new Error(`The groups of ${dist} got errors: ${errors.join(', ')}`);
      costs.push({ seconds, cpuSeconds: (processNanoseconds(service.pid) - cpuStartNs) / 1e9 });
      return got;
    };
    const atStart = await runGroups();
    await writeMatches(client);
    const atReturn = await runGroups();
    return { costs, checksum: checksumOf(atStart.map((records, at) => [...records, ...atReturn[at]!])) };
  } finally {
    for (const one of started) await one.stop();
    rmSync(folder, { recursive: true });
  }
}

/** Writes one match for each view to each partition. */
async function writeMatches(client: KafkaClient): Promise<void> {
  const records = views.map((_, tenant) => ({ value: JSON.stringify({ tenant }) }));
  for (const partition of PARTITIONS) await client.produce({ topic: TOPIC, partition, records });
}

function checksumOf(got: Reading['got']): number {
  const checksum = new Checksum();
  for (const [group, records] of got.entries()) for (const number of [group, ...records.flat()]) checksum.add(number);
  return checksum.value;
}
