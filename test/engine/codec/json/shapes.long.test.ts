/** The kernel's JSON shape cache changes no result, and one program's data doesn't take the fast path from another. */
import { describe, expect, it } from 'vitest';
import { runShapeDifferential, ShapeReader } from '../../../support/codec/shape-differential.js';
import { eventsDataset } from '../../../support/datasets/events.js';
import { orbitDataset } from '../../../support/datasets/orbit.js';
import { ORDERS } from '../../../support/datasets/orders.js';
import { Random } from '../../../support/datasets/random.js';
import { webhooksDataset } from '../../../support/datasets/webhooks.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { newKernel } from '../../../support/kernel.js';

const kernel = newKernel();

function order(index: number): string {
  const customer = { name: `Customer number ${index}`, email: `customer-${index}@example.com` };
  return JSON.stringify({ id: index, customer, note: 'Please leave it at the side gate.' });
}

/** A record with `count` keys that no other record has. */
function uniqueKeys(index: number, count: number): string {
  return `{${Array.from({ length: count }, (_, key) => `"key-${index}-${key}":1`).join()}}`;
}

/** Checks `count` records, and returns how many of them the fast path has answered for the walker and the prefilter. */
function countHits(reader: ShapeReader, count: number, record: (index: number) => string): number[] {
  const { walkerHits, prefilterHits } = reader;
  for (let index = 0; index < count; index++) reader.check(Buffer.from(record(index)));
  return [reader.walkerHits - walkerHits, reader.prefilterHits - prefilterHits];
}

const textsOf = (dataset) => (index) => Buffer.from(dataset.record(index).payload).toString();

describe('the JSON shape cache', FUZZ_SUITE, () => {
  it('gives the reasons and slots of the decoder for random and damaged records, and answers most valid ones', () => {
    const { records, valid, walkerHits, prefilterHits } = runShapeDifferential(
      fuzzSeed(1),
      fuzzScale(800_000, 10_000_000),
    );
    expect(valid / records).toBeGreaterThan(0.2);
    expect(valid / records).toBeLessThan(0.6);
    expect(walkerHits / valid).toBeGreaterThan(0.8);
    expect(prefilterHits / valid).toBeGreaterThan(0.8);
  });

  it.each([
    ['indented records', (index: number) => JSON.stringify(JSON.parse(order(index)), null, 2)],
    ['keys and texts beyond ASCII', (index: number) => `{"größe":"衛星 ${index}\\n","note":${order(index)}}`],
    ['optional and null members', (index: number) => `{${['', '"a":null,', '"a":[1],'][index % 3]}"b":${order(1)}}`],
    ['arrays with a wanted index', (index: number) => `{"a":[${Array.from({ length: index % 5 }, () => order(1))}]}`],
  ])('answers all %s', (_, record) => {
    expect(countHits(new ShapeReader(kernel, [['a', 2, 'id'], ['größe']]), 500, record)).toEqual([500, 500]);
  });

  it('pauses only for the program whose records never repeat a shape, and tries again later', () => {
    const [regular, irregular] = [new ShapeReader(kernel, [['id']]), new ShapeReader(kernel, [['id']])];
    countHits(irregular, 200, (index) => uniqueKeys(index, 20));
    for (let turn = 0; turn < 3; turn++) {
      expect(countHits(regular, 10, order)).toEqual([10, 10]);
      expect(countHits(irregular, 10, order)).toEqual([0, 0]);
    }
    countHits(irregular, 20, () => `["${'x'.repeat(1_000_000)}"]`);
    expect(countHits(irregular, 10, order)).toEqual([10, 10]);
  });

  it.each([
    ['orders', ORDERS, 1000],
    ['records with shuffled keys', orbitDataset(), 4000],
    ['webhooks, which take long to learn', webhooksDataset(), 300],
    ['many kinds of event without optional members', eventsDataset({ absentShare: 0 }), 2000],
  ])('keeps filling the slots of %s', (_, dataset, count) => {
    expect(countHits(new ShapeReader(kernel, [['id']]), count, textsOf(dataset))[0]).toBe(count);
  });

  it.each([
    ['long texts', 'label', 'a text much longer than its key'],
    ['keys with a long common prefix', 'resource.attributes.k8s.pod.labels.', 'a text'],
  ])('pauses for members that are mostly absent and have %s', (_, prefix, value) => {
    const reader = new ShapeReader(kernel, [['id']]);
    const random = new Random();
    function labels(index) {
      random.place(1, index);
      const keys = Array.from({ length: 40 }, (_key, key) => `${prefix}${key}`).filter(() => random.below(3) === 0);
      return JSON.stringify(Object.fromEntries(keys.map((key) => [key, value])));
    }
    countHits(reader, 2000, labels);
    expect(countHits(reader, 10, labels)).toEqual([0, 0]);
  });

  it('pauses for many kinds of event with optional members, and forgets them when the topic changes', () => {
    const reader = new ShapeReader(kernel, [['id']]);
    const many = textsOf(eventsDataset({ absentShare: 0.2 }));
    countHits(reader, 1000, many);
    expect(countHits(reader, 10, many)).toEqual([0, 0]);
    countHits(reader, 20, () => `["${'x'.repeat(1_000_000)}"]`);
    // Behind the old kinds' steps, these two would take so long to find that the cache would pause again.
    const few = (index) => JSON.stringify({ ...JSON.parse(many(index)), data: { [`new_${index % 2}`]: 'text' } });
    expect(countHits(reader, 2000, few)).toEqual([2000, 2000]);
  });

  it('learns again after thousands of other programs have filled the cache', () => {
    const first = new ShapeReader(kernel, [['customer', 'name']]);
    // Each program takes about 2 KiB for its walker and as much for its prefilter, so the cache fills twice.
    for (let program = 0; program < 2500; program++) {
      countHits(new ShapeReader(kernel, [[`key-${program}-3`]]), 2, () => uniqueKeys(program, 24));
      // The record during which the cache is emptied goes to the bitmaps.
      if (program % 100 === 0) expect(Math.min(...countHits(first, 3, order))).toBeGreaterThanOrEqual(2);
    }
  });

  it('leaves a record to the bitmaps if it is past a limit of the cache', () => {
    const hitsOf = (text: string): number[] => countHits(new ShapeReader(kernel, [[], [0]], 127), 2, () => text);
    const withKey = (stepBytes: number): string => `{"${'k'.repeat(stepBytes - 5)}":""}`;
    expect([hitsOf(withKey(512)), hitsOf(withKey(513))].flat()).toEqual([2, 2, 0, 0]);
    const withText = (bytes: number): string => `["${'x'.repeat(bytes - 4)}"]`;
    expect([hitsOf(withText(2 ** 20)), hitsOf(withText(2 ** 20 + 1))].flat()).toEqual([2, 2, 0, 0]);
    const nested = (depth: number): string => `${'['.repeat(depth)}1${']'.repeat(depth)}`;
    expect([hitsOf(nested(127)), hitsOf(nested(128))].flat()).toEqual([2, 2, 0, 0]);
    expect(hitsOf(uniqueKeys(0, 50_000))).toEqual([0, 0]);
  });
});
