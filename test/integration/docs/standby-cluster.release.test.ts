/** Follows docs/guides/standby-cluster.md with two clusters, a Winnow for each, and the real MirrorMaker. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { endingWithUs } from '../../support/installed.js';
import { JAVA_OPTIONS } from '../../support/kafka/java.js';
import { INSTALLS } from '../clients/installs.js';
import { eventually, FILTER, Scene } from '../proxy/scene.js';
import { runMember } from '../tools/run-member.js';
import { Recipe } from './recipe.js';

const BASE = { name: 'changes', partitions: [0, 1] };
const VIEW = { ...BASE, name: 'safe-mode' };
const EARLIEST = 'auto.offset.reset=earliest';
/** The primary's log starts here and the standby's at 0, so an offset that isn't translated skips matches. */
const START = 500;
/** Longer than the 100 offsets by which MirrorMaker may round down. */
const GAP = '.'.repeat(150);
const WAIT = { timeout: 240_000, interval: 500 };

/** What clusters of one broker need, and shorter waits. */
const MIRROR_SETTINGS = [
  'replication.factor=1',
  ...['checkpoints', 'heartbeats', 'offset-syncs'].map((name) => `${name}.topic.replication.factor=1`),
  ...['offset', 'status', 'config'].map((name) => `${name}.storage.replication.factor=1`),
  ...['emit.checkpoints', 'sync.group.offsets'].map((name) => `${name}.interval.seconds=1`),
];

async function startCluster(): Promise<Scene> {
  const scene = await Scene.start({});
  onTestFinished(() => scene.stop());
  await scene.listen();
  return scene;
}

/** Returns what kills it. */
function startMirrorMaker(recipe: Recipe, command: string): () => Promise<void> {
  appendFileSync(join(recipe.folder, 'standby.properties'), MIRROR_SETTINGS.join('\n'));
  const jars = `${INSTALLS.mirror.download!.folder}/*`;
  const options = [...JAVA_OPTIONS, '-Dorg.slf4j.simpleLogger.defaultLogLevel=error', '-cp', jars];
  const program = ['org.apache.kafka.connect.mirror.MirrorMaker', ...command.trim().split(' ').slice(1)];
  const child = spawn(...endingWithUs('KILL', 'java', [...options, ...program]), {
    cwd: recipe.folder,
    stdio: 'inherit',
  });
  const ended = once(child, 'exit');
  const kill = async (): Promise<void> => {
    child.kill('SIGKILL');
    await ended;
  };
  onTestFinished(kill);
  return kill;
}

it(
  "a view's groups get their waiting matches at the standby, also where they never committed",
  { timeout: 600_000 },
  async () => {
    const [primary, standby] = await Promise.all([startCluster(), startCluster()]);
    const recipe = new Recipe('docs/guides/standby-cluster.md', {
      'https://winnow.primary.example': primary.httpAddress,
      'https://winnow.standby.example': standby.httpAddress,
      'kafka.primary.example:9092': primary.broker.address,
      'kafka.standby.example:9092': standby.broker.address,
    });
    const [copyToBase, mirror, createViews, failOver] = recipe.commands;
    const follow = async (commands: string): Promise<string> => {
      const { code, out, error } = await recipe.run('set -e', commands);
      expect(code, error).toBe(0);
      return out;
    };

    await primary.official.createTopic(BASE.name, {}, 2);
    await primary.log(BASE);
    await primary.write(BASE, `${'.'.repeat(START)}x${GAP}`);
    for (const partition of BASE.partitions)
      await primary.official.deleteRecords({ topic: BASE.name, partition, before: START });
    await primary.winnow.view(VIEW.name).create(BASE.name, FILTER);
    // `archive` stops before it has committed, and the control reads the base.
    await runMember(primary.address, VIEW, 'archive', EARLIEST, 'enable.auto.offset.store=false');
    await runMember(primary.broker.address, BASE, 'control', EARLIEST);
    expect(await runMember(primary.address, VIEW, 'pager')).toEqual([[], []]);
    await follow(copyToBase!);
    const killMirrorMaker = startMirrorMaker(recipe, mirror!);
    const expectMirrored = async (ends: Record<number, number>): Promise<void> => {
      await vi.waitFor(async () => {
        for (const group of ['control', 'shadow-pager', 'shadow-archive'])
          expect(Object.keys(await standby.official.committed(group)), group).toEqual(['0', '1']);
        expect((await standby.log(BASE)).ends).toEqual(ends);
      }, WAIT);
    };
    await expectMirrored({ 0: 151, 1: 151 });
    await follow(createViews!);

    // The next copy finds `pager` running, with a commit in partition 0 and only its first commit in partition 1.
    const pager = primary.open('librdkafka', VIEW, { group: 'pager', start: 'latest', commits: 'records' });
    await primary.write({ ...BASE, partitions: [0] }, `x${GAP}x`);
    await eventually(async () => expect((await primary.official.committed('pager'))[0]).toBe(START + 303));
    await follow(copyToBase!);
    await pager.close();
    await primary.write(BASE, 'x.');
    await expectMirrored({ 0: 305, 1: 153 });
    await vi.waitFor(
      async () => expect((await standby.official.committed('shadow-pager'))[0]).toBeGreaterThan(151),
      WAIT,
    );

    await killMirrorMaker();
    await primary.killProxy();
    expect(await standby.official.committed('pager'), 'what MirrorMaker carries by itself').toEqual({});
    expect((await follow(failOver!)).match(/its commit/g)).toHaveLength(4);
    // MirrorMaker rounds down, so the last match that `pager` has handled may come again.
    expect(await runMember(standby.address, VIEW, 'pager')).toEqual([expect.toBeOneOf([[302, 303], [303]]), [151]]);
    expect(await runMember(standby.address, VIEW, 'archive', EARLIEST)).toEqual([
      [0, 151, 302, 303],
      [0, 151],
    ]);
  },
);
