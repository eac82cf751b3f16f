/**
 * Times `winnow apply` for a table of many tenants, in turn with another build: first it creates their private views, and
 * then it narrows their filter. Each run has its own broker, because the empty topics of earlier runs would slow it down.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { parseArgs, promisify } from 'node:util';
import { freePorts } from '../../test/support/free-ports.js';
import { brokerUrl, grantRights, guardedBroker, TOPIC } from '../../test/support/kafka/guarded-broker.js';
import { startKafkaBroker } from '../../test/support/kafka/kafka-broker.js';
import { KafkaClient } from '../../test/support/kafka/kafka-broker-client.js';
import { clockNanoseconds, processNanoseconds } from '../../test/support/process-usage.js';
import { PATIENT_SETTINGS } from '../../test/support/service-process.js';
import { inTurns } from '../support/harness.js';
import { builtLastRelease } from '../support/last-release.js';
import { integer } from '../support/option-values.js';
import { startProxy } from './stage.js';
import { printHead, printRow, rangeOf, ratiosOf } from './table.js';

const RECORDS = 20_000;

/** The least `total` in the table's filter, for each stage. */
const STAGES = { create: 5, change: 9 };

interface Run {
  /** By stage. */
  readonly costs: readonly Readonly<Record<'seconds' | 'cpuSeconds', number>>[];
  /** Each view's name and filter, which must be the same for both builds. */
  readonly views: string;
}

const { values } = parseArgs({
  options: {
    against: { type: 'string' },
    tenants: { type: 'string', default: '1000' },
    rounds: { type: 'string', default: '3' },
  },
});
const tenants = Array.from({ length: integer('--tenants', values.tenants, 1) }, (_, at) => `t${at}`);
const other = values.against === undefined ? await builtLastRelease() : resolve(values.against);
const builds = [join(import.meta.dirname, '../..'), join(other, 'dist')];
const [ours = [], theirs = []] = await inTurns(builds, integer('--rounds', values.rounds, 1), runStages);
if (new Set([...ours, ...theirs].map(({ views }) => views)).size > 1) throw new Error('The builds made other views.');

printHead(['Stage', 'Seconds', '÷ other build', "The service's CPU seconds", '÷ other build']);
for (const [at, stage] of Object.keys(STAGES).entries()) {
  const cells = (['seconds', 'cpuSeconds'] as const).flatMap((figure) => {
    const figuresOf = (runs: readonly Run[]): number[] => runs.map(({ costs }) => costs[at]![figure]);
    return [rangeOf(figuresOf(ours), 1), ratiosOf(figuresOf(ours), figuresOf(theirs))];
  });
  printRow([`${stage} ${tenants.length} views`, ...cells]);
}

async function runStages(dist: string): Promise<Run> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-apply-'));
  const started: { stop(): Promise<void> }[] = [];
  try {
    const [port] = await freePorts(1);
    const broker = await startKafkaBroker(guardedBroker(port!, true, undefined));
    started.push(broker);
    await fillTopic(broker.address);
    await grantRights(
      broker.address,
      tenants.map((tenant) => `orders-${tenant}`),
    );
    const settings = { ...PATIENT_SETTINGS, WINNOW_KAFKA_PRIVATE_BASES: TOPIC };
    const url = brokerUrl(`localhost:${port}`, true, undefined);
    const { service, winnow } = await startProxy(url, join(folder, 'catalog.db'), { dist, settings });
    started.unshift(service);
    const file = join(folder, 'tenants.toml');
    const command = [join(dist, 'src/cli/main.js'), 'apply', file, '--address', service.address];
    const costs: Run['costs'][number][] = [];
    for (const totalMin of Object.values(STAGES)) {
      writeFileSync(file, tableText(totalMin));
      const [startNs, cpuStartNs] = [clockNanoseconds(), processNanoseconds(service.pid)];
      await promisify(execFile)(process.execPath, command, { maxBuffer: Infinity });
      const cpuSeconds = (processNanoseconds(service.pid) - cpuStartNs) / 1e9;
      costs.push({ seconds: (clockNanoseconds() - startNs) / 1e9, cpuSeconds });
    }
    const views: string[] = [];
    for await (const { name, revision } of winnow.views()) views.push(`${name} ${revision!.filter_text}`);
    return { costs, views: views.join('\n') };
  } finally {
    for (const one of started) await one.stop();
    rmSync(folder, { recursive: true });
  }
}

async function fillTopic(address: string): Promise<void> {
  const records = Array.from({ length: RECORDS }, (_, id) => ({
    key: String(id),
    value: JSON.stringify({ id, org: tenants[id % tenants.length], total: id % 97, margin: id % 13 }),
  }));
  const client = KafkaClient.start(address);
  try {
    await client.createTopic(TOPIC);
    await client.produce({ topic: TOPIC, records });
  } finally {
    await client.stop();
  }
}

function tableText(totalMin: number): string {
  return `[views."orders-{tenant}"]
topic = "${TOPIC}"
private = true
tenant_field = "org"
tenants = ${JSON.stringify(tenants)}
filter = "total > ${totalMin}"
keep = ["id", "org", "total", "record.key"]
`;
}
