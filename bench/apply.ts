/**
 * Measures the service's CPU time for `winnow apply` of one table with 100 and with 1,000 tenants, on a real broker:
 * creating the views, running the file again, and changing their filter.
 *
 * Usage: `npm run bench:apply -- [--tenants 100,1000] [--kinds ordinary,private,strict] [--profile FOLDER]`
 */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { parseArgs, promisify } from 'node:util';
import kafkajs from 'kafkajs';
import { figure } from '../src/cli/terminal-text.js';
import { freePorts } from '../test/support/free-ports.js';
import { startKafkaBroker } from '../test/support/kafka/kafka-broker.js';
import { guardedBroker, loginUrl, USERS } from './listener/fan-out/logins.js';
import { startListener } from './listener/stage.js';
import { usageOf } from './macro/process-usage.js';
import type { ServiceProcess } from './service-process.js';

const { AclOperationTypes, AclPermissionTypes, AclResourceTypes, Kafka, logLevel, ResourcePatternTypes } = kafkajs;

const COMMAND = fileURLToPath(new URL('../src/cli/main.js', import.meta.url));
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
    profile: { type: 'string' },
  },
});

console.log("| Views | Tenants | Run | Service's CPU, ms | Times the first | Wall, s |\n|---|---|---|---|---|---|");
for (const kind of options.kinds.split(',')) {
  if (!Object.hasOwn(KINDS, kind)) throw new Error(`--kinds takes ${Object.keys(KINDS).join(', ')}, not ${kind}.`);
  let first: Cost[] | undefined;
  for (const count of options.tenants.split(',').map(Number)) {
    const costs = await measure(
      kind,
      Array.from({ length: count }, (_, at) => `t${at}`),
    );
    first ??= costs;
    for (const [at, { cpuMs, wallMs }] of costs.entries()) {
      const figures = [figure(Math.round(cpuMs)), (cpuMs / first[at]!.cpuMs).toFixed(1), (wallMs / 1000).toFixed(1)];
      console.log(`| ${[kind, figure(count), STAGES[at]!.name, ...figures].join(' | ')} |`);
    }
  }
}

/** Each measurement has a new broker and a new service. Returns the costs by stage. */
async function measure(kind: string, tenants: readonly string[]): Promise<Cost[]> {
  const [port] = await freePorts(1);
  const broker = await startKafkaBroker(guardedBroker(port!));
  const folder = mkdtempSync(join(tmpdir(), 'winnow-apply-'));
  let service: ServiceProcess | undefined;
  try {
    await prepare(broker.address, tenants);
    ({ service } = await startListener(loginUrl(`localhost:${port}`), join(folder, 'catalog.db'), {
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
      costs.push(await apply(service, file, changes ? `\n${figure(tenants.length)} change` : 'No changes.'));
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
  const acl = [AclResourceTypes.TOPIC, AclResourceTypes.CLUSTER].map((resourceType) => ({
    principal: `User:${USERS.winnow}`,
    host: '*',
    permissionType: AclPermissionTypes.ALLOW,
    operation: AclOperationTypes.ALL,
    resourceType,
    resourceName: resourceType === AclResourceTypes.TOPIC ? '*' : 'kafka-cluster',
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

async function apply({ address, pid }: ServiceProcess, file: string, expected: string): Promise<Cost> {
  const [cpuMs, wallMs] = [usageOf(pid)!.allThreadsMs, performance.now()];
  const words = [COMMAND, 'apply', file, '--strict', '--address', address];
  const { stdout } = await promisify(execFile)(process.execPath, words, { maxBuffer: Infinity });
  if (!stdout.includes(expected)) throw new Error(`apply ended with: ${stdout.slice(-200)}`);
  return { cpuMs: usageOf(pid)!.allThreadsMs - cpuMs, wallMs: performance.now() - wallMs };
}
