/** A search of several random topics, in random steps, gives the merge of each topic's own search. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Counts } from '../../src/engine/scan/count/counts.js';
import { parseRowField } from '../../src/engine/scan/count/fields.js';
import { timestampOf } from '../../src/engine/scan/pages/plain-page.js';
import type { SearchQuery, SearchTotals } from '../../src/search/query.js';
import { addTotals, noTotals } from '../../src/search/totals.js';
import { FUZZ_SUITE, fuzzScale } from '../support/fuzz-mode.js';
import type { Seeded } from '../support/random/seeded.js';
import {
  countSharedWindows,
  emptyPartitions,
  inRounds,
  inSteps,
  merged,
  randomPartition,
} from '../support/search/random-searches.js';
import { cel, type ModelTopic, placeOf, type Searched, SearchStage } from '../support/search/search-stage.js';

const NAMES = ['__a', 'a', 'a.b', 'aa', 'ab', 'aba', 'b', 'ba'];
const PATTERNS = ['*', '*', 'a*', '*a', '*b*', 'a*a', 'a.*', '**b'];
const ROWS = { fields: ['record.topic', 'n'].map((path) => parseRowField(path, 'count_by')), padsTimes: false };

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start()));
afterAll(() => stage.close());

function fits(text: string, name: string): boolean {
  const pattern = new RegExp(`^${text.replaceAll('.', '\\.').replaceAll('*', '.*')}$`);
  return text === name || (pattern.test(name) && !name.startsWith('__'));
}

function randomTopic(random: Seeded, isOnBroker: boolean): ModelTopic {
  const partitions = Array.from({ length: 1 + random.below(3) }, () => randomPartition(random, 0, isOnBroker));
  if (isOnBroker && random.chance(0.2)) partitions.push(...emptyPartitions());
  return { partitions };
}

function brokenIn({ problems }: Searched, topic?: string): string[] {
  return problems.map((one) => `${one.topic ?? topic} ${'reason' in one ? placeOf(one) : JSON.stringify(one)}`);
}

function figuresOf({ examined, matched, broken }: SearchTotals): number[] {
  return [examined, matched, broken];
}

/** With `sharedOrder`, the search has that order, and partitions enough to share tasks. */
async function trial(random: Seeded, place: 'broker' | 'iggy', sharedOrder?: SearchQuery['order']): Promise<void> {
  const isShared = sharedOrder !== undefined;
  const existing = NAMES.filter((name) => name === 'ab' || random.chance(0.6));
  const topics = Object.fromEntries(existing.map((name) => [name, randomTopic(random, place === 'broker')]));
  if (isShared) topics['ab']!.partitions.push(...emptyPartitions());
  const log = stage.cluster(topics, place);
  const names = Array.from({ length: 1 + random.below(3) }, () => random.pick(random.pick([PATTERNS, existing])));
  if (isShared) names.push('*');
  const time = () => (random.chance(0.4) ? (1950 + random.below(700)) * 1000 : undefined);
  const common = {
    filter: cel(`n < ${random.pick([2, 30, 100])}`),
    order: sharedOrder ?? random.pick(['oldest', 'newest'] as const),
    // Two times often leave too little to share a task.
    sinceUs: isShared ? undefined : time(),
    untilUs: time(),
    offsets: random.chance(0.2) ? { start: random.below(20), end: 20 + random.below(200) } : undefined,
  };
  const query: SearchQuery = { ...common, log, topics: { names } };
  if (!names.every((text) => existing.some((name) => fits(text, name))))
    return expect(stage.search(query)).rejects.toMatchObject({ code: 'not_found' });

  const chosen = existing.filter((name) => names.some((text) => fits(text, name)));
  const own: (Searched & { topic: string })[] = [];
  for (const topic of chosen)
    own.push({ topic, ...(await stage.search({ ...common, log: { ...log, source: { ...log.source, topic } } })) });
  const matches = merged(
    own.map(({ topic, records }) => records.map((one) => ({ ...one, topic, timeMs: timestampOf(one) / 1000 }))),
    common.order === 'newest' ? -1 : 1,
  );

  const counts = random.chance(0.3) ? new Counts(ROWS) : undefined;
  const countBy: SearchQuery['countBy'] = counts && {
    rows: ROWS,
    isUnordered: random.chance(0.5),
    take: (run) => counts.add(run),
  };
  const steps = await inSteps(stage, random, { ...query, countBy }, { isAmple: isShared });
  const found = steps.flatMap(({ records }) => records);
  if (counts === undefined) {
    const [places, expected] = [found, matches].map((all) => all.map((one) => `${one.topic} ${placeOf(one)}`));
    expect(places).toEqual(expected);
  } else {
    const [rows, expected] = [found, matches].map((all) =>
      all.map(({ topic, frame }) => `"${topic}" ${/"n":(\d+)/.exec(Buffer.from(frame).toString())![1]}`),
    );
    const counted = counts.rows().flatMap(({ count, values }) => Array<string>(count).fill(values.join(' ')));
    expect([...rows!, ...counted].toSorted()).toEqual(expected!.toSorted());
  }
  expect(steps.flatMap((step) => brokenIn(step)).toSorted()).toEqual(
    own.flatMap((one) => brokenIn(one, one.topic)).toSorted(),
  );
  for (const [at, { topic, end }] of own.entries()) {
    const reports = steps.map((step) => step.end.topics![at]!);
    const totals = reports.reduce((sum, report) => addTotals(sum, report.totals), noTotals());
    expect(figuresOf(totals)).toEqual(figuresOf(end.totals));
    expect(reports.at(-1)).toMatchObject({ topic, heldBack: end.heldBack });
  }
  const { isComplete, topics: ended } = steps.at(-1)!.end;
  expect(isComplete).toBe(ended!.every(({ heldBack }) => heldBack.length === 0));
}

describe('a search of a random cluster', FUZZ_SUITE, () => {
  it.each(['broker', 'iggy'] as const)('equals the merge of its topics, and loses and repeats nothing: %s', (place) =>
    inRounds(fuzzScale(place === 'broker' ? 40 : 10, 2000), (random) => trial(random, place)),
  );

  it.each(['oldest', 'newest'] as const)('does so if its windows share tasks: %s', async (order) => {
    const shared = countSharedWindows();
    await inRounds(fuzzScale(60, 1000), (random) => trial(random, 'broker', order));
    expect(shared[order]).toBeGreaterThan(0);
  });
});
