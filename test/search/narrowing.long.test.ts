/** Conditions on `record.partition` and `record.offset` make a search read less, and change nothing that it finds. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { SearchQuery } from '../../src/search/query.js';
import { sumOf } from '../../src/search/totals.js';
import { FUZZ_SUITE, fuzzScale } from '../support/fuzz-mode.js';
import type { Seeded } from '../support/random/seeded.js';
import { ModelPartition } from '../support/search/model-partition.js';
import { inRounds, inSteps, randomPartition } from '../support/search/random-searches.js';
import { cel, placeOf, type Searched, SearchStage } from '../support/search/search-stage.js';

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

function randomCondition(random: Seeded, depth: number): string {
  if (depth > 0 && random.chance(0.7)) {
    const parts = [randomCondition(random, depth - 1), randomCondition(random, depth - 1)];
    return `${random.chance(0.25) ? '!' : ''}(${parts.join(random.pick([' && ', ' && ', ' || ']))})`;
  }
  if (random.chance(0.25)) return random.pick(['n < 50', 'absent == 1', 'p > 1', 'record.size > 14']);
  const field = random.pick(['record.partition', 'record.offset']);
  const number = (): string | number =>
    random.chance(0.05)
      ? random.pick(['-1', '1.5', '2u', '9007199254740990', '9223372036854775807'])
      : random.below(field === 'record.partition' ? 4 : random.pick([10, 100, 6000]));
  const op = random.pick(['==', '!=', '<', '<=', '>', '>=']);
  if (random.chance(0.2)) return `${field} in [${number()}, ${number()}, ${number()}]`;
  return random.chance(0.3) ? `${number()} ${op} ${field}` : `${field} ${op} ${number()}`;
}

/** The same filter, in a form that narrows nothing. */
const disguised = (text: string): string => text.replaceAll(/record\.(partition|offset)/g, '($& + 0)');

const matchesIn = (steps: Searched[]): string[] => steps.flatMap(({ records }) => records.map(placeOf));

function problemsIn(steps: Searched[]): string[] {
  const problems = steps.flatMap((step) => step.problems);
  return problems.map((one) => ('reason' in one ? `${placeOf(one)} ${one.reason}` : JSON.stringify(one))).toSorted();
}

/** Returns how many records the narrowed search has not examined. */
async function trial(random: Seeded, place: 'broker' | 'kafka' | 'iggy'): Promise<number> {
  const partitions = Array.from({ length: 3 }, () => randomPartition(random, 0, place === 'broker'));
  const time = () => (random.chance(0.3) ? (1950 + random.below(700)) * 1000 : undefined);
  const text = randomCondition(random, 1 + random.below(3));
  const options = {
    validate: random.pick(['all', 'all', 'candidates'] as const),
    fault_policy: random.pick(['stop', 'pass', 'drop'] as const),
    mismatch_policy: random.pick(['reject', 'pass'] as const),
  };
  const query = {
    log: stage.topic(partitions, place),
    order: random.pick(['oldest', 'newest'] as const),
    isInverted: random.chance(0.3),
    sinceUs: time(),
    untilUs: time(),
    offsets: random.chance(0.2) ? { start: random.below(20), end: 20 + random.below(200) } : undefined,
  };
  const whole = await stage.search({ ...query, filter: { ...cel(disguised(text)), ...options } });
  const steps = await inSteps(stage, random, { ...query, filter: { ...cel(text), ...options } }, { isAmple: true });

  expect(whole.end.isNarrowed).toBeUndefined();
  expect(matchesIn(steps).toSorted(), text).toEqual(matchesIn([whole]).toSorted());
  if (options.validate === 'all') expect(problemsIn(steps), text).toEqual(problemsIn([whole]));
  expect(steps.at(-1)!.end.isComplete, text).toBe(steps.at(-1)!.end.heldBack.length === 0);
  const totals = steps.map(({ end }) => end.totals);
  return whole.end.totals.examined - sumOf(totals, 'examined');
}

describe('a narrowed search of a random topic', FUZZ_SUITE, () => {
  it.each([
    ['broker', 600],
    ['kafka', 100],
    ['iggy', 100],
  ] as const)('finds the matches and faults of one that reads everything: %s', async (place, rounds) => {
    let saved = 0;
    await inRounds(fuzzScale(rounds, 10 * rounds), async (random) => void (saved += await trial(random, place)));
    expect(saved).toBeGreaterThan(0);
  });
});

const numbered = (): ModelPartition[] =>
  [0, 1].map(() => new ModelPartition().fill(100, (n) => ({ timeMs: 2000 + n, key: 'k', value: `{"n":${n}}` })));

it.each<[string, Partial<SearchQuery>, number]>([
  ['n > 0 && record.partition == 1 && record.offset == 7', {}, 1],
  ['record.partition == 0 && record.offset == 7 || record.partition == 1 && record.offset == 90', {}, 2],
  ['record.offset in [9, 5]', {}, 10],
  ['!(record.partition in [0] || 10 <= record.offset)', {}, 10],
  ['record.offset != 7', { isInverted: true }, 2],
  ['record.offset == 7', { isInverted: true }, 200],
  ['record.offset == 7 || n == 1', {}, 200],
  ['record.offset == 100', {}, 0],
  ['record.partition == 2', {}, 0],
])('%s with %j examines %i records', async (text, more, examined) => {
  const { end } = await stage.search({ log: stage.topic(numbered()), filter: cel(text), ...more });
  expect(end).toMatchObject({ isComplete: true, totals: { examined } });
});

it('reports a fault that comes before the condition on the offset', async () => {
  const log = stage.topic([new ModelPartition().append([{ timeMs: 2000, value: '{"n":' }])]);
  const filter = { ...cel('n > 0 && (record.offset == 7 && n == 1 || record.offset == 8)'), validate: 'all' } as const;
  expect(problemsIn([await stage.search({ log, filter })])).toEqual(['0:0 malformed']);
});

it('takes no record for the latest of its key if one outside the conditions replaces it', async () => {
  const search = (text: string) => stage.search({ log: stage.topic(numbered()), filter: cel(text), latest: true });
  expect(matchesIn([await search('record.offset < 50')])).toEqual([]);
  expect(matchesIn([await search('record.offset > 50')])).toEqual(['1:99']);
});

it.each([
  ['record.partition == 0 && record.offset == 7', true],
  ['record.offset == 7', false],
])('%s is complete without partition 1: %s', async (text, isComplete) => {
  const log = stage.topic(numbered());
  stage.down = [2];
  const found = await stage.search({ log, filter: cel(text) });
  expect(matchesIn([found])).toEqual(['0:7']);
  expect([found.end.isComplete, found.problems.length]).toEqual([isComplete, isComplete ? 0 : 1]);
});

describe('a live search', () => {
  it("doesn't miss a partition that the filter rules out", async () => {
    const partitions = numbered();
    const query = { log: stage.topic(partitions), filter: cel('record.partition == 0 && record.offset == 100') };
    stage.down = [2];
    const found = await stage.search({ ...query, follow: true, limit: 1 }, ({ kind }) => {
      if (kind === 'begin') partitions[0]!.append([{ timeMs: 3000, value: '{}' }]);
    });
    expect([matchesIn([found]), found.problems]).toEqual([['0:100'], []]);
  });

  it('waits for an offset, and reads no other partition', async () => {
    const partitions = numbered();
    const filter = cel('record.partition == 1 && record.offset == 101');
    const found = await stage.search({ log: stage.topic(partitions), filter, follow: true, limit: 1 }, ({ kind }) => {
      if (kind === 'begin') for (const one of partitions) one.fill(3, () => ({ timeMs: 3000, value: '{}' }));
    });
    expect(matchesIn([found])).toEqual(['1:101']);
    expect(found.end.partitions[0]!.read).toEqual({ start: 100, end: 100 });
  });

  it('still ends at `until`', async () => {
    const filter = cel('record.partition == 1 && record.offset == 7');
    const found = await stage.search({ log: stage.topic(numbered()), filter, follow: true, untilUs: 2_050_000 });
    expect([matchesIn([found]), found.end.stop]).toEqual([['1:7'], 'end_of_range']);
  });
});
