/**
 * Measures the service's CPU time for `winnow apply` of one table with 100 and with 1,000 tenants, on a real broker:
 * creating the views, running the file again, and changing their filter.
 *
 * Usage: `npm run bench:apply -- [--tenants 100,1000] [--kinds ordinary,private,strict] [--groups 100] [--rounds 1]
 * [--against CHECKOUT] [--profile FOLDER]`
 *
 * `--groups` tenants get a group with commits once their views exist. `--against` names another built checkout.
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, resolve } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import kafkajs from 'kafkajs';
import { figure } from '../src/cli/terminal-text.js';
import { readAddress } from '../src/config/broker-url.js';
import { Cluster } from '../src/connectors/kafka/client/cluster.js';
import { GroupOffsets } from '../src/connectors/kafka/client/group-offsets.js';
import { freePorts } from '../test/support/free-ports.js';
import { startKafkaBroker } from '../test/support/kafka/kafka-broker.js';
import { brokerUrl, guardedBroker, USERS } from './views/fan-out/logins.js';
import { startListener } from './views/stage.js';
import { usageOf } from './engine/macro/process-usage.js';
import type { ServiceProcess } from '../test/support/service-process.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, logLevel, ResourcePatternTypes } = kafkajs;

const [BASE, PARTITIONS, RECORDS] = ['orders', 3, 3000];

/** The lines that each kind adds to the table. `strict` also sets `views.strict`. */
const KINDS: Readonly<Record<string, readonly string[]>> = {
  ordinary: [],
  private: ['private = true'],
  strict: ['private = true', 'hash = ["email"]'],
};

const STAGES = [
  { name: 'create', filter: 'total > 5', changes: true },
  { name: 'no change', filter: 'total > 5', changes: false },
  { name: 'change', filter: 'total > 9', changes: true },
] as const;

interface Cost {
  readonly cpuMs: number;
  readonly wallMs: number;
}

const { values: options } = parseArgs({
  options: {
    tenants: { type: 'string', default: '100,1000' },
    kinds: { type: 'string', default: Object.keys(KINDS).join() },
    groups: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '1' },
    against: { type: 'string' },
    profile: { type: 'string' },
  },
});

/** The first build is the one that the ratios refer to. */
const BUILDS = [
  ...(options.against === undefined ? [] : [{ name: 'other build', dist: resolve(options.against, 'dist') }]),
  { name: 'this build', dist: fileURLToPath(new URL('..', import.meta.url)) },
];

console.log("| Views | Tenants | Run | Build | Service's CPU, ms | Ratio | Wall, ms | Ratio |");
console.log(`${'|---'.repeat(8)}|`);
for (const kind of options.kinds.split(',')) {
  if (!Object.hasOwn(KINDS, kind)) throw new Error(`--kinds takes ${Object.keys(KINDS).join(', ')}, not ${kind}.`);
  for (const count of options.tenants.split(',').map(Number)) await compare(kind, count);
}

/** The builds take turns at going first. A cell has the mean of the rounds, and their range. */
async function compare(kind: string, count: number): Promise<void> {
  const tenants = Array.from({ length: count }, (_, at) => `t${at}`);
  const sides = BUILDS.map((build) => ({ ...build, rounds: [] as Cost[][] }));
  for (let round = 0; round < Number(options.rounds); round++) {
    for (const { dist, rounds } of round % 2 === 0 ? sides : sides.toReversed())
      rounds.push(await measure(dist, kind, tenants));
  }
  for (const [at, stage] of STAGES.entries()) {
    for (const side of sides) {
      const cells = (['cpuMs', 'wallMs'] as const).flatMap((cost) => {
        const timesOf = ({ rounds }: typeof side): number[] => rounds.map((costs) => Math.round(costs[at]![cost]));
        const times = timesOf(side);
        const range = times.length > 1 ? ` (${figure(Math.min(...times))} to ${figure(Math.max(...times))})` : '';
        return [figure(Math.round(meanOf(times))) + range, (meanOf(times) / meanOf(timesOf(sides[0]!))).toFixed(2)];
      });
      console.log(`| ${[kind, figure(count), stage.name, side.name, ...cells].join(' | ')} |`);
    }
  }
}

function meanOf(values: readonly number[]): number {
  return values.reduce((sum, value) => sum + value) / values.length;
}

/** Each measurement has a new broker and a new service. Returns the costs by stage. */
async function measure(dist: string, kind: string, tenants: readonly string[]): Promise<Cost[]> {
  const [port] = await freePorts(1);
  const broker = await startKafkaBroker(guardedBroker(port!, true, undefined));
  const folder = mkdtempSync(join(tmpdir(), 'winnow-apply-'));
  let service: ServiceProcess | undefined;
  try {
    await prepare(broker.address, tenants);
    const url = brokerUrl(`localhost:${port}`, true, undefined);
    ({ service } = await startListener(url, join(folder, 'catalog.db'), {
      dist,
      settings: {
        WINNOW_KAFKA_PRIVATE_BASES: BASE,
        WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32),
        WINNOW_VIEWS_STRICT: String(kind === 'strict'),
      },
      nodeArguments: options.profile ? ['--cpu-prof', `--cpu-prof-dir=${options.profile}`] : [],
    }));
    const file = join(folder, 'views.toml');
    const table = [`[views."${BASE}-{tenant}"]`, `topic = "${BASE}"`, 'tenant_field = "org.id"', ...KINDS[kind]!];
    const costs: Cost[] = [];
    for (const { filter, changes } of STAGES) {
      writeFileSync(file, [...table, `tenants = ${JSON.stringify(tenants)}`, `filter = "${filter}"`].join('\n'));
      costs.push(await apply(dist, service, file, changes ? `\n${figure(tenants.length)} change` : 'No changes.'));
      if (costs.length === 1) await commitFor(broker.address, tenants.slice(0, Number(options.groups)));
    }
    return costs;
  } finally {
    await Promise.resolve(service?.stop()).finally(() => broker.stop());
    rmSync(folder, { recursive: true });
  }
}

/** Writes the base, and gives Winnow's login its rights. */
async function prepare(address: string, tenants: readonly string[]): Promise<void> {
  const kafka = new Kafka({ brokers: [address], logLevel: logLevel.NOTHING });
  const [admin, producer] = [kafka.admin(), kafka.producer()];
  const acl = [AclResourceTypes.TOPIC, AclResourceTypes.GROUP, AclResourceTypes.CLUSTER].map((resourceType) => ({
    principal: `User:${USERS.winnow}`,
    host: '*',
    permissionType: AclPermissionTypes.ALLOW,
    operation: AclOperationTypes.ALL,
    resourceType,
    resourceName: resourceType === AclResourceTypes.CLUSTER ? 'kafka-cluster' : '*',
    resourcePatternType: ResourcePatternTypes.LITERAL,
  }));
  const messages = Array.from({ length: RECORDS }, (_, at) => ({
    value: JSON.stringify({ org: { id: tenants[at % tenants.length] }, total: at % 97, email: `c${at}@example.com` }),
  }));
  try {
    await Promise.all([admin.connect(), producer.connect()]);
    await admin.createTopics({ topics: [{ topic: BASE, numPartitions: PARTITIONS }], waitForLeaders: false });
    await admin.createAcls({ acl });
    await producer.send({ topic: BASE, messages });
  } finally {
    await Promise.all([admin.disconnect(), producer.disconnect()]);
  }
}

/** Gives each of these tenants a stopped group, whose commits a change saves in the view's history. */
async function commitFor(address: string, tenants: readonly string[]): Promise<void> {
  const cluster = new Cluster(BASE, { addresses: [readAddress(address)!], tls: undefined, login: undefined });
  const offsets = Array.from({ length: PARTITIONS }, (_, index) => ({ index, offset: 1n, metadata: '' }));
  try {
    for (const tenant of tenants) {
      const group = new GroupOffsets(cluster, tenant, new AbortController().signal);
      const errors = await group.write(`${BASE}-${tenant}`, offsets);
      if (errors.size > 0) throw new Error(`The commit of ${tenant} got Kafka errors ${[...errors.values()].join()}.`);
    }
  } finally {
    await cluster.close();
  }
}

async function apply(dist: string, { address, pid }: ServiceProcess, file: string, expected: string): Promise<Cost> {
  const [cpuMs, wallMs] = [usageOf(pid)!.allThreadsMs, performance.now()];
  const words = [join(dist, 'src/cli/main.js'), 'apply', file, '--strict', '--address', address];
  const { stdout } = await promisify(execFile)(process.execPath, words, { maxBuffer: Infinity });
  if (!stdout.includes(expected)) throw new Error(`apply ended with: ${stdout.slice(-200)}`);
  return { cpuMs: usageOf(pid)!.allThreadsMs - cpuMs, wallMs: performance.now() - wallMs };
}
