/**
 * Groups start together on a cold service, and each has one record in each of three partitions to read. In the two
 * controls they read the whole base directly, or a real topic each.
 */
import { readFileSync } from 'node:fs';
import pg from 'pg';
import { inTurns } from '../../support/harness.js';
import { coarseNanoseconds, usageOf } from '../../../test/support/process-usage.js';
import { limitCpu } from '../fan-out/cpu-limit.js';
import { USERS, TOPIC } from '../../../test/support/kafka/guarded-broker.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../table.js';
import type { GroupOptions, GroupSide } from './main.js';
import { type GroupFigures, startGroups } from '../../../test/support/replicas/readers.js';
import { type GroupScene, openGroupScene, withStops } from '../../../test/support/replicas/scene.js';

const PARTITIONS = [0, 1, 2];

/** A group's CPU time in the crowd is divided by that among so many. */
const FEW_GROUPS = 100;

interface Side extends GroupSide {
  readonly topics: readonly string[];
  /** For librdkafka. */
  readonly settings: Readonly<Record<string, string>>;
  /** The most that the service gets. */
  readonly cores?: number | undefined;
}

/** What grows during a start. */
type Totals = Record<'ms' | 'winnowMs' | 'mainMs' | 'brokerMs' | 'connections' | 'writes', number>;

type Run = GroupFigures & Totals;

export function measureCrowd(options: GroupOptions): Promise<void> {
  const { groups = 1000, rounds, isReturn, hasControl } = options;
  return withStops(async (defer) => {
    const scene = await openGroupScene({ groups, partitions: PARTITIONS.length, hasRealTopics: hasControl }, defer);
    const sides = sidesOf(scene, options);
    let [runs, written] = [0, 0];
    const write = async (topics: readonly string[]): Promise<number[]> => {
      for (const partition of PARTITIONS) await scene.write(topics, written + partition, partition);
      return PARTITIONS.map(() => written++);
    };
    const inBase = await write(scene.views);
    const inRealTopics = hasControl ? await write(scene.realTopics) : [];
    const results = await inTurns(sides, rounds, async (given) => {
      const side = {
        ...given,
        settings: { ...given.settings, ...options.clientSettings, 'group.id': `run-${runs++}` },
      };
      if (side.build === undefined || !isReturn) {
        const fromStart = { ...side, settings: { ...side.settings, 'auto.offset.reset': 'earliest' } };
        return start(scene, fromStart, side.topics === scene.realTopics ? inRealTopics : inBase);
      }
      await visit(scene, side);
      return start(scene, side, await write(side.topics));
    });
    print(sides, results);
  });
}

function sidesOf(scene: GroupScene, { builds, hasControl, cores }: GroupOptions): Side[] {
  const [{ views, realTopics }, direct] = [scene, scene.clientSettings(true)];
  const sides: Side[] = builds.map((side) => ({
    ...side,
    topics: views,
    settings: scene.clientSettings(false),
    cores,
  }));
  if (hasControl) {
    const ofBase = { base: TOPIC, 'sasl.username': USERS.ofBase, 'sasl.password': USERS.ofBase };
    sides.push({ name: 'direct', build: undefined, topics: views, settings: { ...direct, ...ofBase } });
    sides.push({ name: 'a real topic each', build: undefined, topics: realTopics, settings: direct });
  }
  if (views.length > FEW_GROUPS) sides.push({ ...sides[0]!, topics: views.slice(0, FEW_GROUPS) });
  return sides;
}

/** Lets groups with `latest` join, and leave before their first match. */
function visit(scene: GroupScene, { build, topics, settings }: Side): Promise<void> {
  return withStops(async (defer) => {
    const service = await scene.startReplica('127.0.0.1', build);
    defer(() => service.stop());
    const groups = startGroups(topics, { ...settings, 'enable.partition.eof': 'true' }, 0);
    defer(() => groups.close());
    await groups.reachEnds(topics.length * PARTITIONS.length);
  });
}

function start(scene: GroupScene, { build, topics, settings, cores }: Side, due: readonly number[]): Promise<Run> {
  return withStops(async (defer) => {
    const service = build && (await scene.startReplica('127.0.0.1', build));
    defer(() => service?.stop());
    if (service !== undefined && cores !== undefined) defer(limitCpu(service.pid, cores));
    const before = await totalsOf(scene, service?.pid);
    const groups = startGroups(topics, settings, due[0]!);
    defer(() => groups.kill());
    const missing = await groups.catchUp(due);
    const after = await totalsOf(scene, service?.pid);
    const grown = Object.entries(after).map(([name, total]) => [name, total - before[name as keyof Totals]]);
    return { ...groups.figures, ...(Object.fromEntries(grown) as Totals), missing };
  });
}

async function totalsOf(scene: GroupScene, servicePid: number | undefined): Promise<Totals> {
  const usage = servicePid === undefined ? undefined : usageOf(servicePid)!;
  const tcp = readFileSync('/proc/net/snmp', 'utf8').match(/^Tcp:.*/gm)!;
  const [names, counts] = tcp.map((line) => line.split(' '));
  const totals = {
    ms: performance.now(),
    winnowMs: usage?.allThreadsMs ?? 0,
    mainMs: usage?.mainThreadMs ?? 0,
    brokerMs: coarseNanoseconds(scene.brokerPid) / 1e6,
    connections: Number(counts![names!.indexOf('ActiveOpens')]),
  };
  // Only a transaction that writes gets a number.
  const client = new pg.Client(scene.catalogUrl);
  await client.connect();
  const { rows } = await client.query<{ id: string }>('SELECT txid_current() AS id').finally(() => client.end());
  return { ...totals, writes: Number(rows[0]!.id) };
}

function print(sides: readonly Side[], results: readonly Run[][]): void {
  const perGroup = ['winnowMs', 'mainMs', 'brokerMs', 'connections', 'writes'] as const;
  const counts = ['timeouts', 'missing', 'foreign'] as const;
  const column = (at: number, name: keyof Run, divisor = 1): number[] => results[at]!.map((run) => run[name] / divisor);
  console.log("CPU ms, TCP connections (also Winnow's own) and catalog writes are for one group.\n");
  printHead([
    'Side',
    'Groups',
    'Seconds',
    'Winnow',
    'Its main thread',
    'Broker',
    'Connections',
    'Writes',
    'Timeouts',
    'Missing',
    'Foreign',
  ]);
  for (const [at, { name, topics }] of sides.entries())
    printRow([
      name,
      String(topics.length),
      rangeOf(column(at, 'ms', 1000), 1),
      ...perGroup.map((figure) => rangeOf(column(at, figure, topics.length), 1)),
      ...counts.map((figure) => rangeOf(column(at, figure))),
    ]);
  console.log();
  const groups = sides[0]!.topics.length;
  for (const [at, { name, topics }] of [...sides.entries()].slice(1)) {
    const ofCpu = (): string => ratiosOf(column(0, 'winnowMs', groups), column(at, 'winnowMs', topics.length));
    if (topics.length === groups) console.log(`Time ÷ ${name}: ${ratiosOf(column(0, 'ms'), column(at, 'ms'))}`);
    else console.log(`A group's CPU time ÷ that among ${topics.length}: ${ofCpu()}`);
  }
}
