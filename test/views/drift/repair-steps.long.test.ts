/** Follows the advice for a schema drift, and rewinds groups to a time (docs/guides/views.md), against a mock cluster. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { DRIFT_QUIET_MS } from '../../../src/core/limits/drift-limits.js';
import type { Rewind } from '../../../src/api/view-rewind.js';
import type { Base } from '../proxy/view-logs/stage.js';
import { winnow } from '../../support/command.js';
import { ask } from '../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { Scene, times, where, write } from './scene.js';

const scene = new Scene();
const { stage } = scene;
beforeEach(() => {
  stage.broker.findsTimes = true;
  stage.broker.commits.clear();
});
afterAll(removeFolders);

const [MINUTE_MS, TWO_DAYS] = [60_000, 2880];
const EU = where('region == "eu"');
const BOTH = '(has(region) ? region : area) == "eu"';

/** Every tenth order matches. */
function orders(count: number, field: string, minutesAgo: number, more = {}) {
  return times(count, (id) => ({
    timestamp: Date.now() - minutesAgo * MINUTE_MS,
    value: JSON.stringify({ id, shop: 7, total: 5, [field]: id % 10 === 9 ? 'eu' : 'us', ...more }),
  }));
}

function commit(view: string, ...offsets: number[]): void {
  stage.broker.commits.set('g', view);
  stage.broker.offsets.set('g', offsets);
}

const attempt = (...words: string[]) => winnow([...words, '--address', stage.service.address]);

async function run(...words: string[]): Promise<string> {
  const { code, out, error } = await attempt(...words);
  expect(code, error).toBe(0);
  return out;
}

/** Runs the first `winnow view` command in a text, as a shell reads it. */
function follow(text: string, command: string, ...more: string[]): Promise<string> {
  const [, line] = new RegExp(`winnow (view ${command} .*)`).exec(text)!;
  const words = execFileSync('sh', ['-c', `printf '%s\\n' ${line}`], { encoding: 'utf8' });
  return run(...words.trimEnd().split('\n'), ...more);
}

/** The offsets that the group gets from its commit on. */
async function delivered(view: string, base: Base): Promise<number[]> {
  const consumer = await stage.open({ [view]: stage.broker.offsets.get('g')![0]! });
  while (consumer.place.offset < base.log().end) await consumer.poll();
  return consumer.got;
}

describe('the advice for a drift', () => {
  /** The one match of the hour before the drift, and the ten that were missed. */
  const RECOVERED = times(11, (at) => 109 + 10 * at);

  async function drift(base: Base, view: string, changed = orders(100, 'area', 1)) {
    write(base, orders(100, 'region', TWO_DAYS));
    write(base, orders(10, 'region', 30));
    await scene.round();
    write(base, changed);
    commit(view, 210);
    return (await scene.driftOf(view))!;
  }

  async function drifted(changed?: ReturnType<typeof orders>, filter = EU, isPrivate = false) {
    const base = stage.base();
    const view = await scene.view(base, filter, isPrivate);
    return { base, view, ...(await drift(base, view, changed)) };
  }

  it('in the status repeats only the hour before the drift', async () => {
    const { base, view, steps } = await drifted();
    await follow(steps[0]!, 'change');
    await follow(steps[1]!.replace('GROUP', 'g'), 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });

  it('of view change does so too, and a dry run counts the records', async () => {
    const { base, view, steps } = await drifted();
    const printed = await follow(steps[0]!, 'change');
    expect(await follow(printed, 'rewind', '--dry-run')).toContain('10 missed and 1 repeated');
    expect(stage.broker.offsets.get('g')).toEqual([210]);
    await follow(printed, 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });

  it.each([
    ['a view', '[views.applied]', 'applied'],
    ["a tenant's view", '[views."shop-{tenant}"]\nprivate = true\ntenant_field = "shop"\ntenants = [7]', 'shop-7'],
  ])('of apply does so for %s', async (_, heading, view) => {
    const [base, folder] = [stage.base(), newFolder()];
    const apply = (filter: string): Promise<string> => {
      writeUnder(folder, 'views.toml', `${heading}\ntopic = "${base.name}"\nfilter = '${filter}'\n`);
      return run('apply', join(folder, 'views.toml'), '--yes', '--widen');
    };
    await apply('region == "eu"');
    onTestFinished(async () => void (await stage.winnow.view(view).delete({ deleteTopic: true })));
    const { steps } = await drift(base, view);
    expect(steps[0]!.includes(BOTH)).toBe(view === 'applied');
    await follow(await apply(BOTH), 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });

  it('has no rewind if only a hidden field has changed', async () => {
    const { view, steps } = await drifted(undefined, where('total == 5', { hide: ['region'] }));
    expect(await follow(steps[0]!, 'change')).not.toContain('rewind');
    expect(await scene.driftOf(view)).toBeUndefined();
  });

  it("has a rewind after the producer's return to the old form", async () => {
    const { base, view } = await drifted();
    write(base, orders(60, 'region', 0, { region: 'us' }));
    await scene.round();
    stage.skipTime(DRIFT_QUIET_MS);
    expect(await scene.driftOf(view)).toBeUndefined();
    await stage.winnow.view(view).change(where(BOTH));
    const [past] = (await stage.winnow.view(view).status()).past_drifts!;
    await follow(past!.detail.replace('GROUP', 'g'), 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });

  it('goes back to a change if the changed records have timestamps in the future', async () => {
    const { base, view, steps } = await drifted(orders(100, 'area', -TWO_DAYS));
    expect(steps[1]).toContain('--to-change');
    await follow(await follow(steps[0]!, 'change'), 'rewind');
    expect(await delivered(view, base)).toEqual(times(21, (at) => 9 + 10 * at));
  });

  it('for a private view has no ready-made filter, but an example that works', async () => {
    const { base, view, steps } = await drifted(undefined, EU, true);
    expect(steps.join()).not.toContain('area');
    expect(steps[0]).toMatch(/\(has\(old\) \? old : new\).*--where FILTER$/);
    await follow(await follow(steps[0]!.replace('FILTER', `'${BOTH}'`), 'change'), 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });

  it('has an example that also works where the old field stays null or empty', async () => {
    const { base, view, steps } = await drifted(undefined, EU, true);
    write(base, [...orders(10, 'area', 1, { region: null }), ...orders(10, 'area', 1, { region: '' })]);
    const [example] = /old == 1 \|\| new == 1/.exec(steps[0]!)!;
    const filter = example.replace('old', 'region').replace('new', 'area').replaceAll('1', '"eu"');
    await follow(await follow(steps[0]!.replace('FILTER', `'${filter}'`), 'change'), 'rewind');
    expect(await delivered(view, base)).toEqual([...RECOVERED, 219, 229]);
  });

  it("for another type doesn't show the example for a rename", async () => {
    const quoted = orders(100, 'region', 1, { shop: '7' });
    const { base, view, steps } = await drifted(quoted, where('shop == 7 && region == "eu"'), true);
    expect(steps[0]).not.toContain('has(');
    const filter = `'(shop == 7 || shop == "7") && region == "eu"'`;
    await follow(await follow(steps[0]!.replace('FILTER', filter), 'change'), 'rewind');
    expect(await delivered(view, base)).toEqual(RECOVERED);
  });
});

describe('a rewind to a time', () => {
  const rewind = async (view: string): Promise<Rewind> =>
    JSON.parse(await run('view', 'rewind', view, '--group', 'g', '--since', '1h', '--json'));

  /** Each partition gets one batch for each of its ages, in minutes. */
  async function viewOf(...partitions: number[][]) {
    const base = stage.base(partitions.length);
    const view = await scene.view(base, EU);
    for (const [partition, ages] of partitions.entries())
      for (const age of ages) write(base, orders(1, 'region', age), partition);
    return { base, view };
  }

  it('goes to the first record since then in any order of timestamps, and never forwards', async () => {
    const { view } = await viewOf([90, 30, 90, 90, 10], [90, 90, 90], [90, 90, 30], [], [30, 30]);
    commit(view, 5, 2, 1, 0);
    const { groups, warnings } = await rewind(view);
    expect(groups[0]!.partitions.map(({ basis }) => basis)).toEqual(['time', 'kept', 'kept', 'kept', 'none']);
    expect(stage.broker.offsets.get('g')).toEqual([1, 2, 1, 0]);
    expect(warnings.map(({ reason }) => reason)).toEqual(['not_undone', 'no_commit']);
  });

  it.each([
    ['past', 3, 2],
    ['before', 1, 1],
  ])('skips nothing for a group that stands %s an open transaction', async (_, before, after) => {
    const { base, view } = await viewOf([90]);
    base.log().append(['{}'], { producer: 1, each: { timestamp: Date.now() - 90 * MINUTE_MS } });
    write(base, orders(1, 'region', 5));
    commit(view, before);
    await rewind(view);
    expect(stage.broker.offsets.get('g')).toEqual([after]);
  });

  it.each([
    [1, 2, false],
    [3, 3, true],
  ])('with a log that starts at %i goes to %i, and warns of retention: %s', async (start, after, isWarned) => {
    const { base, view } = await viewOf([90, 90, 30, 20, 10]);
    base.log().start = start;
    commit(view, 5);
    const { warnings } = await rewind(view);
    expect(stage.broker.offsets.get('g')).toEqual([after]);
    expect(warnings.some(({ reason }) => reason === 'below_log_start')).toBe(isWarned);
  });

  it('is in the history, so that view why knows that the group reads the record again', async () => {
    const { base, view } = await viewOf([90]);
    write(base, orders(1, 'area', 5, { area: 'eu' }));
    commit(view, 2);
    await stage.winnow.view(view).change(where(BOTH));
    const why = () => run('view', 'why', view, '--group', 'g', '--partition', '0', '--offset', '1');
    expect(await why()).toMatch(/rejected/);
    expect((await rewind(view)).warnings).toEqual([]);
    const { rewind: note } = (await stage.winnow.view(view).history()).changes.at(-1)!;
    expect(note).toMatchObject({ group: 'g', to_change: 1, offsets: [1] });
    expect(note!.since_micros).toBeLessThanOrEqual((Date.now() - 60 * MINUTE_MS) * 1000);
    expect(await why()).toMatch(/not read yet[^]*has gone back/);
  });

  it('refuses a time in the future, and anything but one target', async () => {
    const { view } = await viewOf([5]);
    commit(view, 1);
    for (const [flags, words] of [
      [['--since', '2200-01-01'], 'in the future'],
      [['--since', 'yesterday'], '--since takes a time'],
      [['--since', '1h', '--to-change', '1'], 'cannot be used with'],
      [[], '--to-change NUMBER or --since TIME'],
    ] as const)
      expect(await attempt('view', 'rewind', view, '--group', 'g', ...flags)).toMatchObject({
        code: 2,
        error: expect.stringContaining(words),
      });
    for (const target of [{}, { to_change: 1, since_micros: 1 }]) {
      const body = JSON.stringify({ groups: ['g'], ...target });
      const headers = { 'content-type': 'application/json' };
      const { text } = await ask(stage.service, { method: 'POST', path: `/v1/views/${view}/rewind`, headers, body });
      expect(text).toContain('either to_change or since_micros');
    }
    expect(stage.broker.offsets.get('g')).toEqual([1]);
  });
});
