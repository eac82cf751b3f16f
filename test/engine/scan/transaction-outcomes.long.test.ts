/** A scan of Kafka segments that the request brings reads only committed records (docs/contract/logs.md §2). */
import { describe, expect, it } from 'vitest';
import { inlineSource } from '../../../src/engine/source/inline.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { Seeded } from '../../support/random/seeded.js';
import { newRunner, scan, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';

const TRANSACTIONAL = 16;
const CONTROL = 32;
const FILTERS = [{ id: 'f', dialect: 'cel', filter_text: 'n > 0' }];
const runner = newRunner();

/** Each step is one batch of one record: `a` is a record of producer a, `a+` commits, `a-` aborts, `.` has no transaction. */
function batchesOf(steps, firstOffset = 0) {
  return steps.map(([producer, outcome], at) => {
    const record = outcome
      ? { key: Buffer.of(0, 0, 0, Number(outcome === '+')), value: Buffer.alloc(6) }
      : { value: '{"n":1}' };
    const attributes = TRANSACTIONAL | (outcome ? CONTROL : 0);
    const ofTransaction = producer !== '.' && { attributes, producerId: BigInt(producer.charCodeAt(0)) };
    return kafkaBatch({ baseOffset: firstOffset + at, records: [record], ...ofTransaction });
  });
}

const bytesOf = (text, firstOffset?) => Buffer.concat(batchesOf(text.split(' '), firstOffset));

function scanOf(segments, more = {}, options = {}, on = runner) {
  const request = requestOf(segments, { filters: FILTERS, reply: 'offsets', count: 10_000, ...more });
  const result = scan([on], request, options);
  if ('problem' in result) return { offsets: [], error: result.problem.detail };
  return { ...result.pages[0], error: result.damage?.detail };
}

describe('a transaction without a marker', () => {
  const bytes = bytesOf('. a a+ b . c c+');

  it('fails a scan of sealed segments, after the matches before it', () => {
    const page = scanOf([{ bytes }]);
    expect(page).toMatchObject({ offsets: [0, 1], stop: 'flushed', next_scan_offset: 3 });
    expect(page.error).toContain('offset 3');
    expect(scanOf([{ bytes }], { start: { continue: page.continuation } })).toEqual({ offsets: [], error: page.error });
  });

  it('holds back the rest of a segment that is still being written, until its marker is there', () => {
    const page = scanOf([{ bytes, sealed: false }]);
    expect(page).toMatchObject({ offsets: [0, 1], stop: 'end_of_visible', next_scan_offset: 3, held_back: 4 });
    const grown = [{ bytes: bytesOf('. a a+ b . c c+ b+'), sealed: false }];
    expect(scanOf(grown, { start: { continue: page.continuation } }).offsets).toEqual([3, 4, 5]);
  });

  it('gives each filter of a sparse scan a page that says what is held back', () => {
    expect(scanOf([{ bytes, sealed: false }], { sparse: true }, { framed: true })).toMatchObject({ held_back: 4 });
  });

  it('is committed up to `last_offset`, unless `aborted` has it', () => {
    expect(scanOf([{ bytes, last_offset: 6 }]).offsets).toEqual([0, 1, 3, 4, 5]);
    const aborted = [{ producer_id: 'b'.charCodeAt(0), first_offset: 3 }];
    expect(scanOf([{ bytes, aborted }])).toMatchObject({ offsets: [0, 1, 4, 5], stop: 'end_of_visible' });
  });

  it('takes its marker from the next segment, but not across a gap', () => {
    expect(scanOf([{ bytes }, { bytes: bytesOf('b- b b+', 7) }]).offsets).toEqual([0, 1, 4, 5, 8]);
    expect(scanOf([{ bytes }, { bytes: bytesOf('b b+', 8) }])).toMatchObject({ offsets: [0, 1], stop: 'flushed' });
  });
});

it('an abort marker with a flipped bit commits nothing', () => {
  const bytes = bytesOf('. a a-');
  bytes[bytes.length - 9] ^= 1;
  expect(scanOf([{ bytes, verify_checksums: false }]).offsets).toEqual([0, 1]);
  expect(scanOf([{ bytes }])).toMatchObject({ offsets: [0], error: expect.stringContaining('behind damage') });
});

it('damage before a marker fails the scan of a segment that is still being written too', () => {
  const batches = batchesOf('. a a+ .'.split(' '));
  batches[2][batches[2].length - 3] ^= 1;
  const page = scanOf([{ bytes: Buffer.concat(batches), sealed: false }]);
  expect(page).toMatchObject({ offsets: [0], error: expect.stringContaining('behind damage') });
});

it("a later commit doesn't revive a listed transaction whose abort marker wasn't sent", () => {
  const bytes = Buffer.concat([bytesOf('a'), bytesOf('a a+', 5)]);
  const aborted = [{ producer_id: 'a'.charCodeAt(0), first_offset: 0, last_offset: 1 }];
  expect(scanOf([{ bytes, aborted }]).offsets).toEqual([5]);
});

it("one long transaction makes a scan read a file's batch headers once, and not once for each slice", () => {
  const bytes = Buffer.concat(batchesOf([...Array(5000).fill('a'), 'a+']));
  let bytesRead = 0;
  const openSegment = () => {
    const source = inlineSource(bytes);
    const read = (...range) => ((bytesRead += range[3]), source.read(...range));
    const file = { version: 'one long transaction', changedAtMs: 0 };
    return { length: bytes.length, identity: 'file', file, resident: null, read, close: () => {} };
  };
  const bounds = { ...WIDE_BOUNDS, recordsMax: 500 };
  const filters = [{ ...FILTERS[0], filter_text: 'n > 1' }];
  const readFor = (isolation) => {
    bytesRead = 0;
    const page = scanOf([{ store: 'data', path: 'a' }], { isolation, filters }, { bounds }, newRunner({ openSegment }));
    expect(page.examined).toBe(5000);
    return bytesRead;
  };
  expect(readFor('committed') - readFor('uncommitted')).toBeLessThan(1.5 * bytes.length);
});

it('random transactions in random segments and slices give the committed records before the first open one', () => {
  const random = new Seeded(fuzzSeed(1));
  for (let round = 0; round < fuzzScale(2000); round++) {
    const open = new Map();
    const [steps, committed] = [[], []];
    for (let offset = 0, length = 1 + random.below(random.pick([12, 600])); offset < length; offset++) {
      const producer = random.pick(['.', 'a', 'b', 'c']);
      const outcome = open.has(producer) && random.chance(0.4) ? random.pick(['+', '-']) : '';
      steps.push(producer + outcome);
      if (producer === '.') committed.push(offset);
      else if (outcome === '') open.set(producer, [...(open.get(producer) ?? []), offset]);
      if (outcome === '+') committed.push(...open.get(producer));
      if (outcome !== '') open.delete(producer);
    }
    const stable = Math.min(steps.length, ...[...open.values()].map(([first]) => first));
    const batches = batchesOf(steps);
    const cuts = [0, random.below(steps.length), random.below(steps.length), steps.length].sort((a, b) => a - b);
    const segments = cuts.slice(1).map((end, at) => ({ bytes: Buffer.concat(batches.slice(cuts[at], end)) }));
    const page = scanOf(segments, {}, { bounds: { ...WIDE_BOUNDS, recordsMax: random.pick([3, 4096]) } });
    const expected = committed.filter((offset) => offset < stable).sort((a, b) => a - b);
    expect([page.offsets, page.error !== undefined], steps.join(' ')).toEqual([expected, stable < steps.length]);
  }
});
