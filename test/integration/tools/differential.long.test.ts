/**
 * What Kafka's tools can do with a group on the base, they can do with a group on a sparse view, at the broker and at
 * the proxy. CI only plans most resets. The release suite carries each one out, and lets the groups read on.
 *
 *   offset        1 2 3 4 | 5 6 | 7 8 9
 *   partition 0   . x . . | . x | . x .    The groups begin at the first bar, and stop at the second.
 *   partition 1   . x . . | . . | . x .    Here the view's group has only its first commit.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { testSize } from '../../support/fuzz-mode.js';
import { Scene, type Topic } from '../proxy/scene.js';
import { GroupTools } from './group-tools.js';
import { runMember } from './run-member.js';

const [START, BEGAN, STOP, END] = [1, 5, 7, 10];
const MATCHES = [
  [2, 6, 8],
  [2, 8],
];
const EARLIEST = 'auto.offset.reset=earliest';
const EXPORT = '--reset-offsets --all-topics --to-current --export --dry-run';
/** The record at offset N is N minutes younger. */
const FIRST_TIME = Date.UTC(2024, 0, 1);

/** Each kind of reset, and where it takes a group from an offset. */
const RESETS: Readonly<Record<string, (offset: number) => number>> = {
  '--to-earliest': () => START,
  '--to-latest': () => END,
  '--to-offset 3': () => 3,
  '--to-datetime 2024-01-01T00:06:00.000': () => 6,
  '--by-duration P15000D': () => START,
  '--shift-by -3': (offset) => offset - 3,
  '--to-current': (offset) => offset,
};

/** Each topic is read by a group of the same name. */
interface Pair {
  readonly base: Topic;
  readonly view: Topic;
}

let scene: Scene;
let tools: GroupTools;

beforeAll(async () => {
  // `--all-groups` would change the groups of other tests on a shared broker.
  scene = await Scene.start({});
  tools = new GroupTools();
  await scene.listen();
}, 180_000);

afterAll(() => Promise.all([tools.stop(), scene.stop()]));

async function write({ name }: Topic, from: number, patterns: readonly string[]): Promise<void> {
  for (const [partition, pattern] of patterns.entries()) {
    const records = scene.records(pattern).map((one, at) => ({ ...one, timestamp: FIRST_TIME + (from + at) * 60_000 }));
    await scene.official.produce({ topic: name, partition, records });
  }
}

function read(view: Topic, ...settings: string[]): Promise<number[][]> {
  return runMember(scene.address, view, view.name, ...settings);
}

/** The control: reads at the broker, and filters for itself. */
async function readBase(base: Topic, ...settings: string[]): Promise<number[][]> {
  const all = await runMember(scene.broker.address, base, base.name, ...settings);
  return all.map((offsets, partition) => offsets.filter((offset) => MATCHES[partition]!.includes(offset)));
}

function matchesFrom(starts: readonly number[]): number[][] {
  return MATCHES.map((offsets, partition) => offsets.filter((offset) => offset >= starts[partition]!));
}

async function stoppedPair(): Promise<Pair> {
  const base = await scene.topic(2);
  const view = await scene.view(base);
  await write(base, 0, ['..x..', '..x..']);
  for (const partition of base.partitions)
    await scene.official.deleteRecords({ topic: base.name, partition, before: START });
  expect(await read(view)).toEqual([[], []]);
  await write(base, BEGAN, ['.x', '..']);
  expect(await Promise.all([read(view), readBase(base, EARLIEST)])).toEqual([
    [[6], []],
    [[2, 6], [2]],
  ]);
  await write(base, STOP, ['.x.', '.x.']);
  return { base, view };
}

/** Returns, by partition, a column of the tool's table or CSV. Column 0 follows the partition's number. */
function columnOf(printed: string, topic: Topic, column = 0): number[] {
  const cells: number[] = [];
  const rows = new RegExp(`^(?:${topic.name}[ ,]+){1,2}(\\d+)[ ,]+(.*)`, 'gm');
  for (const [, partition, rest] of printed.matchAll(rows))
    cells[Number(partition)] = Number(rest!.split(/ +/)[column]);
  return cells;
}

describe.each(['broker', 'proxy'])('at the %s', (place) => {
  const isProxy = place === 'proxy';
  const address = (): string => (isProxy ? scene.address : scene.broker.address);
  const current = [STOP, BEGAN];

  /** At the broker a view is empty, and the tool keeps each new offset within the log. */
  function targetsOf(reset: string): number[] {
    return isProxy || reset === '--to-current' ? current.map(RESETS[reset]!) : [0, 0];
  }

  function scopesOf(scope: string, { base, view }: Pair): string[] {
    return scope === '--all-groups' ? [scope] : [`--group ${base.name}`, `--group ${view.name}`];
  }

  async function runFor(scope: string, pair: Pair, options: string): Promise<string> {
    let printed = '';
    for (const groups of scopesOf(scope, pair)) printed += await tools.run(address(), `${groups} ${options}`);
    return printed;
  }

  /** Exports offsets, moves the groups to the end, and imports the export. */
  async function exportAndImport(groups: string): Promise<void> {
    const file = join(scene.folder, 'offsets.csv');
    writeFileSync(file, (await tools.run(address(), `${groups} ${EXPORT}`)).trim());
    await tools.run(scene.address, `${groups} --reset-offsets --all-topics --to-latest --execute`);
    await tools.run(address(), `${groups} --reset-offsets --execute --from-file`, file);
  }

  describe('without changing the two groups', () => {
    let pair: Pair;

    beforeAll(async () => {
      pair = await stoppedPair();
    });

    describe.each(['--group', '--all-groups'])('%s', (scope) => {
      it('--describe has an offset and an end for each partition', async () => {
        const printed = await runFor(scope, pair, '--describe');
        expect(columnOf(printed, pair.base)).toEqual([STOP, STOP]);
        expect(columnOf(printed, pair.view)).toEqual(current);
        expect(columnOf(printed, pair.view, 1)).toEqual(isProxy ? [END, END] : [0, 0]);
      });

      it.each(Object.keys(RESETS))('%s plans an offset for each partition', async (reset) => {
        const printed = await runFor(scope, pair, `--reset-offsets --all-topics ${reset} --export --dry-run`);
        expect(columnOf(printed, pair.base)).toEqual([STOP, STOP].map(RESETS[reset]!));
        expect(columnOf(printed, pair.view)).toEqual(targetsOf(reset));
      });
    });

    it.each(Object.keys(RESETS))('%s plans the same with --topic', async (reset) => {
      const { name } = pair.view;
      const printed = await tools.run(address(), `--group ${name} --reset-offsets --topic ${name} ${reset} --dry-run`);
      expect(columnOf(printed, pair.view)).toEqual(targetsOf(reset));
    });

    it('Admin lists their offsets, and a group that is given those gets exactly the waiting matches', async () => {
      const { base, view } = pair;
      expect(columnOf(await tools.copyWithAdmin(address(), base.name, `copy-${base.name}`), base)).toEqual([
        STOP,
        STOP,
      ]);
      expect(columnOf(await tools.copyWithAdmin(address(), view.name, `copy-${view.name}`), view)).toEqual(current);
      expect(await runMember(scene.address, view, `copy-${view.name}`)).toEqual([[8], [8]]);
    });

    it('an export and import skips no match of an `earliest` group that has yet to commit', async () => {
      const group = `early-${pair.view.name}`;
      await runMember(scene.address, pair.view, group, EARLIEST, 'enable.auto.offset.store=false');
      await exportAndImport(`--group ${group}`);
      expect(await runMember(scene.address, pair.view, group, EARLIEST)).toEqual(MATCHES);
    });
  });

  describe.each(testSize === 'quick' ? ['--all-groups'] : ['--group', '--all-groups'])('%s', (scope) => {
    it('an export and import skips no match', async () => {
      const pair = await stoppedPair();
      for (const groups of scopesOf(scope, pair)) await exportAndImport(groups);
      expect(await readBase(pair.base)).toEqual([[8], [8]]);
      expect(await read(pair.view)).toEqual(isProxy ? [[8], [8]] : MATCHES);
    });

    for (const reset of testSize === 'quick' ? [] : Object.keys(RESETS))
      it(`after ${reset}, each group gets the matches from its new offsets on`, async () => {
        const pair = await stoppedPair();
        await runFor(scope, pair, `--reset-offsets --all-topics ${reset} --execute`);
        expect(await readBase(pair.base)).toEqual(matchesFrom([STOP, STOP].map(RESETS[reset]!)));
        expect(await read(pair.view)).toEqual(matchesFrom(targetsOf(reset)));
      });

    it('after --delete, both groups start anew', async () => {
      const pair = await stoppedPair();
      await runFor(scope, pair, '--delete');
      expect(await read(pair.view)).toEqual([[], []]);
      expect(await readBase(pair.base)).toEqual([[], []]);
      // The base's group now has no offsets, which a reset of all groups complains of.
      await runFor(scope, pair, '--delete');
    });
  });

  it('--delete-offsets removes the commits', async () => {
    const { base, view } = await stoppedPair();
    for (const { name } of [base, view]) {
      await tools.run(address(), `--group ${name} --delete-offsets --topic ${name}`);
      expect(await scene.official.committed(name)).toEqual({});
    }
    expect(await read(view)).toEqual([[], []]);
    await tools.run(address(), '--all-groups --delete');
  });
});
