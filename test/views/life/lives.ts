/**
 * Runs random lives of a view, one for each seed, and shrinks those that meet an objection (docs/internals/tests.md).
 *
 *   TEST_SEED=N          the first seed
 *   TEST_LIVES=N         how many lives, with the seeds that follow it
 *   TEST_LIFE_KNOWN=RE   lives go on past the kinds of objection that match, and don't fail for them
 *   TEST_LIFE_SHRINK=S   the seconds for shrinking each kind of objection
 *
 * A life goes on after an objection, so a run reports each kind that it has met, with the first seed that showed it.
 */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import type { Cluster } from './cluster.js';
import { create } from './defining.js';
import { granted, WISHES } from './definition.js';
import { checkDrift } from './drift.js';
import { Life } from './life.js';
import { Model, type Side } from './model.js';
import { givens, mostly } from './operation.js';
import { flow, OPERATIONS, WRITES } from './operations.js';
import { endTransaction, produce } from './produce.js';
import { Site } from './site.js';
import { SCRIPTS } from './situations.js';
import { checkWhy } from './why.js';

/** A mock broker remembers every request, so each test has its own. */
const LIVES_PER_TEST = 25;
const OPERATIONS_MAX = 20;

const KNOWN = new RegExp(process.env['TEST_LIFE_KNOWN'] ?? '^$');
const SHRINK_MS = 1000 * Number(process.env['TEST_LIFE_SHRINK'] ?? 60);
const TEST_MS_MAX = 3_600_000;

/** While a life is shrunk, it ends at the first objection of the kind `sought`. */
interface Run {
  readonly life: Life;
  readonly sought: string | undefined;
}

const hasEnded = ({ life, sought }: Run): boolean => life.objections.some(({ kind }) => kind === sought);

class Step implements fc.AsyncCommand<Run, undefined> {
  readonly #name: string;
  readonly #given: unknown;

  constructor(name: string, given: unknown) {
    this.#name = name;
    this.#given = given;
  }

  check(run: Run): boolean {
    return !hasEnded(run) && (OPERATIONS[this.#name]!.applies?.(run.life, this.#given) ?? true);
  }

  /** The pause is longer than the margins for clocks within which `why` is uncertain. */
  async run({ life }: Run): Promise<void> {
    life.site.skipTime(2000);
    life.diary.push(`- ${this.toString()}`);
    await OPERATIONS[this.#name]!.run(life, this.#given);
    if (!OPERATIONS[this.#name]!.isQuiet) await life.checkProperties(this.#name);
    await checkDrift(life, this.#name);
  }

  toString(): string {
    return `${this.#name} ${JSON.stringify(this.#given)}`;
  }
}

const SIDES = fc.constantFrom<Side>('view', 'base');

const BIRTHS = givens({
  wishes: WISHES,
  partitions: fc.integer({ min: 1, max: 2 }),
  sides: givens({ earliest: SIDES, latest: SIDES }),
  writes: WRITES,
  isRead: fc.boolean(),
  by: mostly<'request' | 'command'>(fc.constant('request'), 5, 'command'),
});

export type Birth = typeof BIRTHS extends fc.Arbitrary<infer Value> ? Value : never;
type Steps = Iterable<fc.AsyncCommand<Run, undefined>>;

function stepsOf(): fc.Arbitrary<Steps> {
  const steps = Object.entries(OPERATIONS).flatMap(([name, { weight, given }]) =>
    Array<fc.Arbitrary<Step>>(weight).fill(given.map((value) => new Step(name, value))),
  );
  return fc.commands(steps, { maxCommands: OPERATIONS_MAX, size: 'max' });
}

async function live(site: Site, birth: Birth, steps: Steps, sought?: string): Promise<Life> {
  const life = new Life(site, new Model(birth.partitions, birth.sides));
  const run = { life, sought };
  try {
    await begin(life, birth);
    await fc.asyncModelRun(() => ({ model: run, real: undefined }), steps);
    if (!hasEnded(run)) await settle(life);
    await remove(life);
  } catch (thrown) {
    const { message, stack } = thrown as Error;
    life.object(message.split('\n')[0]!.replaceAll(life.base, 'BASE').slice(0, 100), String(stack));
    // The next life needs a catalog without this view.
    site.catalog = '';
    await life.stop(...life.model.allGroups);
  }
  return life;
}

async function begin(life: Life, { wishes, partitions, sides, writes, isRead, by }: Birth): Promise<void> {
  const { site, cluster } = life;
  if (site.catalog === '') await site.start(site.newPath('db'));
  const definition = granted({ ...wishes, ...(!cluster.isMock && { private: false }) });
  life.diary.push(`- begin ${JSON.stringify({ partitions, sides, fetch_once: site.fetchesOnce, writes })}`);
  await cluster.createTopic(life.base, life.view, partitions);
  await produce(life, writes);
  await create(life, definition, by);
  await life.noteVersion('view create', definition);
  if (isRead) await flow(life, []);
}

/** Whatever the last operations have done shows only when the groups read again. */
async function settle(life: Life): Promise<void> {
  const { model } = life;
  life.diary.push('- settle');
  await endTransaction(life);
  await flow(life, []);
  // A record that was read more than once is the hardest to explain.
  const passes = model.allGroups.flatMap((group) => group.passes);
  const doubts = (record: unknown): number =>
    new Set(passes.filter((one) => one.record === record).map((one) => one.isDelivered)).size;
  const records = model.retained.toSorted(
    (a, b) => doubts(b) - doubts(a) || Number(b.after === null) - Number(a.after === null),
  );
  if (records.length > 0) await checkWhy(life, records[0]!);
}

async function remove(life: Life): Promise<void> {
  const { model } = life;
  await life.stop(...model.allGroups);
  life.checkLog();
  await life.site.ask(`/v1/views/${life.view}?delete_topic=true`, 'DELETE');
  // They would be in the next life's export.
  for (const name of life.savedFilters) await life.must('filter', 'drop', name);
  life.cluster.clear();
}

/** Runs the life of a seed. With `sought`, it returns the shortest one found that still has such an objection. */
async function lifeOf(site: Site, seed: number, sought?: string): Promise<Life | undefined> {
  // Neighbouring seeds share the setting, because another one needs a restart.
  const fetchesOnce = Math.floor((seed - 1) / LIVES_PER_TEST) % 3 !== 1;
  if (site.fetchesOnce !== fetchesOnce) Object.assign(site, { fetchesOnce, catalog: '' });
  let shown: Life | undefined;
  // The steps shrink first, because each further try is then shorter.
  const property = fc.property(stepsOf(), BIRTHS, async (steps, birth) => {
    // fast-check's own limit would leave a life running beside the next.
    if (shown !== undefined && performance.now() > endsAtMs) return true;
    const life = await live(site, birth, steps, sought);
    const hasFailed = hasEnded({ life, sought });
    if (sought === undefined || hasFailed) shown = life;
    return !hasFailed;
  });
  const endsAtMs = performance.now() + SHRINK_MS;
  // A failure is expected here, and `shown` is then the shortest life that fails.
  await fc.assert(property, { seed, numRuns: 1, plugins: [fc.unbiased()] }).catch(() => {});
  return shown;
}

/** Declares the tests for `usualCount` lives. */
export function testLives(startCluster: () => Promise<Cluster>, usualCount: number): void {
  const [first, count] = [fuzzSeed(1), Number(process.env['TEST_LIVES'] ?? usualCount)];
  /** By kind of objection. Only the first seed of each is shrunk. */
  const seedsOf = new Map<string, number[]>();
  for (let from = first; from < first + count; from += LIVES_PER_TEST) {
    const to = Math.min(from + LIVES_PER_TEST, first + count);
    it(`agrees with the model in the lives of the seeds ${from} to ${to - 1}`, { timeout: TEST_MS_MAX }, async () => {
      const site = new Site(await startCluster());
      const reports: string[] = [];
      try {
        for (let seed = from; seed < to; seed++) {
          const life = (await lifeOf(site, seed))!;
          for (const kind of new Set(life.objections.map((one) => one.kind).filter((one) => !KNOWN.test(one)))) {
            seedsOf.set(kind, [...(seedsOf.get(kind) ?? []), seed]);
            if (seedsOf.get(kind)!.length > 1) continue;
            const shrunk = SHRINK_MS > 0 ? await lifeOf(site, seed, kind) : life;
            reports.push(
              reportOf(
                kind,
                shrunk ?? life,
                `To repeat it, set TEST_SEED=${seed} TEST_LIVES=1.${shrunk === undefined ? " It didn't come again." : ''}`,
              ),
            );
          }
        }
      } finally {
        await site.close();
      }
      if (reports.length > 0) expect.fail(reports.join('\n\n'));
    });
  }
  afterAll(() => {
    const lines = [...seedsOf].map(
      ([kind, seeds]) => `${kind}: ${seeds.length} of ${count} lives, such as ${seeds.slice(0, 8).join(', ')}`,
    );
    if (lines.length > 0) expect.fail(`The kinds of objection:\n${lines.join('\n')}`);
  });
}

/**
 * Declares a test for each dangerous situation. It fails if the script's life meets an objection, or never gets there.
 * Returns the commands that succeed in those lives.
 */
export function testSituations(startCluster: () => Promise<Cluster>, isMock: boolean): ReadonlySet<string> {
  const commandsDone = new Set<string>();
  describe('agrees with the model when', () => {
    let site: Site;
    beforeAll(async () => void (site = new Site(await startCluster())));
    afterAll(() => site.close());
    const scripts = Object.entries(SCRIPTS).filter(([, { onlyOnMock }]) => isMock || !onlyOnMock);
    it.each(scripts)('%s', async (situation, { birth, steps }) => {
      const life = await live(
        site,
        birth,
        steps.map(([name, given = {}]) => new Step(name, given)),
      );
      for (const command of site.commandsDone) commandsDone.add(command);
      const [objection] = life.objections;
      if (objection !== undefined) expect.fail(reportOf(objection.kind, life, ''));
      expect([...life.situations], `The situation never came up in:\n${life.diary.join('\n')}\n`).toContain(situation);
    });
  });
  return commandsDone;
}

function reportOf(kind: string, { diary, base, view }: Life, advice: string): string {
  const upTo = diary.findIndex((line) => line.startsWith(`!!! ${kind}`)) + 1;
  const heading = `OBJECTION: ${kind}. ${advice}`;
  const lines = diary.slice(0, upTo).map((line) => (line.startsWith('- ') ? line : `    ${line}`));
  return [heading, ...lines].join('\n').replaceAll(view, 'VIEW').replaceAll(`${base}-`, '').replaceAll(base, 'BASE');
}
