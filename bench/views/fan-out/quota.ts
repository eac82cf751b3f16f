/** The delay of live readers while one more tenant replays the topic, and the broker has byte quotas for all. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import kafkajs, { type AclEntry } from 'kafkajs';
import { figure } from '../../../src/cli/terminal-text.js';
import { endingWithUs } from '../../../test/support/installed.js';
import { setQuota } from '../../../test/support/kafka/quotas.js';
import { inTurns } from '../../support/harness.js';
import { printHead, printRow, rangeOf } from '../table.js';
import { delaysIn, type Outcome, rateNotes, runLive, verdictOf } from './live-run.js';
import { brokerUrl, reading, USERS, TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { percentile } from './meter.js';
import type { Side } from './options.js';
import { type Scene, topicText } from './scene.js';

const { AclOperationTypes, AclResourceTypes, Kafka, logLevel } = kafkajs;

const [TENANT_QUOTA, WINNOW_QUOTA] = [1e6, 10e6];
const REPLAYER = USERS.ofViews;
const MAY_ASK_QUOTA: AclEntry = {
  ...reading(USERS.winnow, 'kafka-cluster'),
  resourceType: AclResourceTypes.CLUSTER,
  operation: AclOperationTypes.DESCRIBE_CONFIGS,
};

interface Run extends Pick<Outcome, 'unread' | 'notes'> {
  /** Sorted. */
  readonly delaysMs: Float64Array;
  /** How fast the replay moved through the base. */
  readonly replayMBps: number;
}

export async function measureQuota(scene: Scene): Promise<void> {
  const { options, broker } = scene;
  if (!options.hasLogins || options.hasTls) throw new Error('For quota, give --private, and leave out --tls.');
  const tenants = options.viewCounts[0]!;
  await scene.fill(options.records, options.batchRows);
  // Each run has new client ids, so that the broker holds no bytes of the last run against it.
  await setQuota(broker.openAddress, { user: USERS.winnow, 'client-id': null }, WINNOW_QUOTA);
  await setQuota(broker.openAddress, { user: REPLAYER, 'client-id': null }, TENANT_QUOTA);
  await setQuota(broker.openAddress, { user: USERS.ofBase }, tenants * TENANT_QUOTA);
  const sides = options.sides.filter(({ isPrivate }) => !isPrivate);
  const untold = { ...sides[0]!, name: 'this build, without DescribeConfigs' };
  sides.splice(1, 0, untold);
  const admin = new Kafka({ brokers: [broker.openAddress], logLevel: logLevel.NOTHING }).admin();
  await admin.connect();
  let runCount = 0;
  const runsBySide = await inTurns(sides, options.rounds, async (side) => {
    await admin.createAcls({ acl: [reading(REPLAYER, TOPIC), MAY_ASK_QUOTA] });
    if (side === untold) await admin.deleteAcls({ filters: [MAY_ASK_QUOTA] });
    return run(scene, side === untold ? sides[0]! : side, `run-${++runCount}`);
  }).finally(() => admin.disconnect());

  console.log(`${tenants} live readers, ${figure(options.recordsPerSecond)} records a second, ${topicText(scene)}.\n`);
  printHead(['Side', 'p50, ms', 'p99, ms', 'Replay, MB/s of the base', 'Records']);
  for (const [index, runs] of runsBySide.entries()) {
    const delays = [0.5, 0.99].map((share) => rangeOf(runs.map(({ delaysMs }) => percentile(delaysMs, share))));
    const rates = runs.map(({ replayMBps }) => replayMBps);
    printRow([sides[index]!.name, ...delays, rangeOf(rates, 1), verdictOf(runs)]);
  }
  for (const [index, runs] of runsBySide.entries())
    for (const note of runs.flatMap(({ notes }) => notes)) console.log(`\n${sides[index]!.name}: ${note}`);
}

async function run(scene: Scene, side: Side, clientId: string): Promise<Run> {
  const { options, broker, producer } = scene;
  const wishes = scene.wishes(side, options.viewCounts[0]!);
  const url = `${brokerUrl(broker.address, true, undefined)}&client_id=${clientId}`;
  const listener = side.listener && {
    ...side.listener,
    settings: { ...side.listener.settings, WINNOW_KAFKA_BROKER: url },
  };
  const outcome = await runLive(scene, { ...side, listener }, wishes, async ({ listeners, measure, wait }) => {
    const stop = startReplay(listeners[0]?.address ?? broker.address, listener ? wishes[0]!.name : TOPIC, clientId);
    const phase = await measure(() => wait(options.measuredMs));
    return { phase, replayed: await stop() };
  });
  const { phase, replayed, unread, notes } = outcome;
  const replayedBytes = (replayed * producer.bytes) / (producer.rows * producer.partitions);
  return {
    delaysMs: delaysIn(phase, outcome),
    replayMBps: replayedBytes / (phase.toMs - phase.fromMs) / 1000,
    unread,
    notes: [...rateNotes(scene, phase), ...notes],
  };
}

/** Returns a function that stops it, and tells how many of the base's records it has passed. */
function startReplay(address: string, topic: string, clientId: string): () => Promise<number> {
  const settings = [
    'security.protocol=SASL_PLAINTEXT',
    'sasl.mechanism=PLAIN',
    `sasl.username=${REPLAYER}`,
    `sasl.password=${REPLAYER}`,
    `client.id=${clientId}`,
  ].flatMap((setting) => ['-X', setting]);
  const kcat = ['-oL', 'kcat', '-C', '-q', '-b', address, ...settings, '-t', topic, '-o', '0', '-f', '%p %o\n'];
  const child = spawn(...endingWithUs('KILL', 'stdbuf', kcat), { stdio: ['ignore', 'pipe', 'inherit'] });
  const closed = once(child, 'close');
  const offsets: number[] = [];
  createInterface({ input: child.stdout }).on('line', (line) => {
    const [partition, offset] = line.split(' ').map(Number);
    offsets[partition!] = offset!;
  });
  return async () => {
    if (!child.kill('SIGKILL')) throw new Error('The replay ended early, so its side has no figures.');
    await closed;
    return offsets.reduce((sum, offset) => sum + offset + 1, 0);
  };
}
