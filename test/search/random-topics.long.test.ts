/** Searches of random topics, in random steps, give what a plain read of each partition gives. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Histogram } from '../../src/core/histogram.js';
import { SEARCHES_BYTES_MAX, STALLED_MS } from '../../src/search/limits.js';
import type { SearchQuery } from '../../src/search/query.js';
import { Room } from '../../src/search/room.js';
import { FUZZ_SUITE, fuzzScale } from '../support/fuzz-mode.js';
import type { Seeded } from '../support/random/seeded.js';
import type { ModelPartition, ModelRecord } from '../support/search/model-partition.js';
import {
  BROKEN,
  countSharedWindows,
  emptyPartitions,
  inRounds,
  inSteps,
  merged,
  randomPartition,
} from '../support/search/random-searches.js';
import { cel, placeOf, SearchStage } from '../support/search/search-stage.js';

type Placed = ModelRecord & { readonly partition: number };

let stage: SearchStage;
beforeAll(async () => void (stage = await SearchStage.start({ WINNOW_SLICE_RECORDS_MAX: '100' })));
afterAll(() => stage.close());

/** The records of the time range, in the order of the search. The partitions are shorter than the look-ahead. */
function plainRead(log: ModelPartition, partition: number, { sinceUs, untilUs, order }: SearchQuery): Placed[] {
  const records = log.records
    .filter(({ timeMs }) => timeMs * 1000 >= (sinceUs ?? 0) && timeMs * 1000 < (untilUs ?? Infinity))
    .map((one) => ({ ...one, partition }));
  return order === 'newest' ? records.toReversed() : records;
}

/** With `sharedOrder`, the search has that order, and partitions enough to share tasks. */
async function trial(
  random: Seeded,
  place: 'broker' | 'kafka' | 'iggy',
  sharedOrder?: SearchQuery['order'],
): Promise<void> {
  const isShared = sharedOrder !== undefined;
  const largeShare = random.chance(0.05) ? 0.5 : 0;
  const partitions = Array.from({ length: (isShared ? 8 : 1) + random.below(5) }, () =>
    randomPartition(random, largeShare, place !== 'iggy'),
  );
  const below = random.pick([0, 2, 30, 100]);
  const time = () => (random.chance(0.4) ? (1950 + random.below(700)) * 1000 - random.pick([0, 1]) : undefined);
  const query: SearchQuery = {
    log: stage.topic(isShared ? [...partitions, ...emptyPartitions()] : partitions, place, 1 + random.below(12)),
    filter: cel(`n < ${below}`),
    order: sharedOrder ?? random.pick(['oldest', 'newest'] as const),
    // Two times often leave too little to share a task.
    sinceUs: isShared ? undefined : time(),
    untilUs: time(),
    // A few large records would fill the look-ahead.
    readsToEnd: largeShare > 0,
    isInverted: random.chance(0.2),
    countsOnly: random.chance(0.2),
    wantsHistogram: true,
  };
  const isMatch = ({ value }: Placed) =>
    value !== BROKEN && (JSON.parse(value) as { n: number }).n < below !== query.isInverted;
  const plain = partitions.map((log, partition) => plainRead(log, partition, query));
  const heldBack = partitions.flatMap((log, partition) => (log.stableEnd < log.end ? partition : []));
  const deletes = random.chance(0.3);
  const others = random.chance(0.5) ? new Room(stage.rooms) : undefined;
  const between = (): void => {
    // Other searches take memory and give it back, and the reader stalls.
    others?.keep(random.pick([0, SEARCHES_BYTES_MAX]));
    stage.nowMs += random.pick([0, STALLED_MS]);
    if (others !== undefined) stage.rooms.takeFromStalled();
    const log = random.pick(partitions);
    if (deletes && random.chance(0.3)) log.retain(random.below(log.stableEnd + 1));
    if (isShared && random.chance(0.1)) log.elect();
  };
  const steps = await inSteps(stage, random, query, { isAmple: isShared, between });

  others?.keep(0);
  expect(stage.rooms.claimedBytes).toBe(0);

  const problems = steps.flatMap((step) => step.problems);
  expect(problems.filter((one) => 'problem' in one)).toEqual([]);
  const gaps = problems.filter((one) => 'deleted' in one);
  for (const { partition, offset, deleted } of gaps)
    expect(offset + deleted).toBeLessThanOrEqual(partitions[partition]!.start);
  const isKept = ({ partition, offset }: Placed) =>
    !gaps.some((gap) => gap.partition === partition && offset >= gap.offset && offset < gap.offset + gap.deleted);
  const kept = plain.map((records) => records.filter(isKept));
  const matches = merged(
    kept.map((records) => records.filter(isMatch)),
    query.order === 'newest' ? -1 : 1,
  );
  const found = steps.flatMap(({ records }) => records);
  const total = (name: 'examined' | 'matched' | 'deleted') => steps.reduce((sum, { end }) => sum + end.totals[name], 0);
  const { end } = steps.at(-1)!;

  const broken = problems.filter((one) => 'reason' in one).map(placeOf);
  expect(broken.toSorted()).toEqual(
    kept
      .flat()
      .filter(({ value }) => value === BROKEN)
      .map(placeOf)
      .toSorted(),
  );
  expect(end.isComplete).toBe(gaps.length + heldBack.length === 0);
  for (const step of steps) expect(step.end.heldBack).toEqual(heldBack);
  expect(end.partitions.reduce((sum, { deleted = 0 }) => sum + deleted, 0)).toBe(total('deleted'));
  if (query.countsOnly === true) expect(found).toEqual([]);
  if (gaps.length > 0) {
    // A match that was waited for may be gone, so only the order within a partition is certain.
    const byPartition = (all: { partition: number; offset: number }[]) =>
      all.toSorted((a, b) => a.partition - b.partition).map(placeOf);
    if (query.countsOnly !== true) expect(byPartition(found)).toEqual(byPartition(matches));
    return;
  }
  if (query.countsOnly !== true) expect(found.map(placeOf)).toEqual(matches.map(placeOf));
  expect([total('examined'), total('matched')]).toEqual([plain.flat().length, matches.length]);
  const [histogram, expected] = [new Histogram(), new Histogram()];
  for (const step of steps) histogram.merge(step.end.histogram!);
  for (const record of plain.flat()) expected.add(record.timeMs * 1000, 1, Number(isMatch(record)));
  expect(histogram.counts()).toEqual(expected.counts());
}

describe('a search of a random topic', FUZZ_SUITE, () => {
  it.each(['broker', 'kafka', 'iggy'] as const)('equals a plain read, and loses and repeats nothing: %s', (place) =>
    inRounds(fuzzScale(place === 'broker' ? 100 : 40, 3000), (random) => trial(random, place)),
  );

  it.each(['oldest', 'newest'] as const)('does so if its windows share tasks: %s', async (order) => {
    const shared = countSharedWindows();
    await inRounds(fuzzScale(60, 1000), (random) => trial(random, 'broker', order));
    expect(shared[order]).toBeGreaterThan(0);
  });
});
