/** A segment that comes with the request gets the checks of any other source. */
import { describe, expect, it } from 'vitest';
import { kafkaBatch, kafkaMessage } from '../../support/kafka/kafka-writer.js';
import { ModelLog } from '../../support/kafka/model-log.js';
import { CODECS } from '../../support/kafka/producer-codecs.js';
import { newRunner, planOf, runPlan, SteppingClock, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { encodeIggySegment, encodePolledBody } from '../../support/segment/iggy-frames.js';
import { encodeBatch, encodeEarlySegment } from '../../support/segment/iggy-writer.js';
import { piecewiseSource } from '../../support/segment/segment-drain.js';

const VALUE = '{"n":"100"}'.padEnd(100);
const FILTER = { id: 'f', dialect: 'cel', filter_text: 'has(n)' };
const usual = newRunner();

/** Returns the page or the problem. */
function scan(segments, more = {}, { runner = usual, bounds = WIDE_BOUNDS } = {}) {
  const place = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments: [segments].flat() };
  const plan = planOf({ ...place, filters: [FILTER], reply: 'offsets', ...more });
  const result = runPlan(
    [runner],
    { ...plan, spec: { ...plan.spec, warns: true }, deadlineAtMs: Infinity },
    { bounds },
  );
  return 'problem' in result ? result.problem : result.pages[0];
}

const iggyRecords = (offsets, value = VALUE) =>
  offsets.map((offset) => ({
    offset,
    payload: Buffer.from(value),
    timestamp: 1_800_000_000_000_000n,
    hasChecksum: true,
  }));
const batchesOf = (offsets, codec?) =>
  offsets.map((baseOffset) => kafkaBatch({ baseOffset, records: [{ value: VALUE }], codec }));
const FORMATS = {
  kafka: (offsets) => ({ bytes: Buffer.concat(batchesOf(offsets)) }),
  'kafka of magic 1': (offsets) => ({
    bytes: Buffer.concat(offsets.map((offset) => kafkaMessage(1, offset, { value: VALUE }))),
  }),
  iggy: (offsets) => ({ bytes: Buffer.from(encodeIggySegment(iggyRecords(offsets))) }),
  iggy_polled: (offsets) => ({
    format: 'iggy_polled',
    bytes: Buffer.from(encodePolledBody(0, 0, iggyRecords(offsets))),
  }),
};
const lines = (offsets) => ({ base_offset: offsets[0], bytes: Buffer.from(`${VALUE}\n`.repeat(offsets.length)) });

describe('checksums', () => {
  it.each(Object.entries(FORMATS))('of %s show a flipped bit, unless the request turns them off', (_, segmentOf) => {
    const [early, late] = [0, 1].map(() => segmentOf([0, 1, 2]));
    early.bytes[early.bytes.indexOf('100')] ^= 8;
    late.bytes[late.bytes.lastIndexOf('100')] ^= 8;
    expect(scan(early)).toMatchObject({ code: 'source_corrupt' });
    expect(scan(late)).toMatchObject({ offsets: [0, 1], stop: 'corrupt' });
    expect(scan({ ...early, verify_checksums: false })).toMatchObject({ offsets: [0, 1, 2] });
  });

  it.each([['no codec', undefined], ...Object.entries(CODECS)])(
    'of 0 are not set with %s, but others still count',
    (_, codec) => {
      const batches = batchesOf([0, 1, 2, 3], codec).map((batch, at) => batch.fill(at === 3 ? 1 : 0, 17, 21));
      const bytes = Buffer.concat(batches);
      expect(scan({ bytes })).toMatchObject({ offsets: [0, 1, 2], stop: 'corrupt' });
      expect(scan({ bytes, verify_checksums: true })).toMatchObject({ code: 'source_corrupt' });
    },
  );

  it('that a caller has not computed are refused with the name of the member that turns them off', () => {
    const bytes = Buffer.concat(batchesOf([0, 1], undefined).map((batch) => batch.fill(255, 17, 21)));
    expect(JSON.stringify(scan({ bytes }))).toMatch(/source_corrupt.*verify_checksums\W+false/);
    expect(scan({ bytes, verify_checksums: false })).toMatchObject({ offsets: [0, 1] });
    expect(JSON.stringify(scan({ bytes, verify_checksums: true }))).not.toContain('verify_checksums');
  });

  const IGGY = {
    iggy: FORMATS.iggy,
    iggy_polled: FORMATS.iggy_polled,
    'early frames': (offsets) => ({ bytes: Buffer.from(encodeEarlySegment(iggyRecords(offsets))) }),
    iggy_batch: (offsets) => ({
      bytes: Buffer.concat(iggyRecords(offsets).map((one) => encodeBatch({ partitionId: 0, records: [one] }))),
    }),
  };

  describe.each(Object.entries(IGGY))('of %s', (_, segmentOf) => {
    const offsets = [...Array(40).keys()];
    const edited = (isEdited) => {
      const segment = segmentOf(offsets);
      for (let index = 0, at = 0; (at = segment.bytes.indexOf('"100"', at) + 1) > 0; index += 1)
        if (isEdited(index)) segment.bytes.write('900', at);
      return segment;
    };

    it.each([
      ['the first record', (index) => index === 0, { code: 'source_corrupt' }],
      ['a later record', (index) => index === 17, { stop: 'corrupt', offsets: offsets.slice(0, 17) }],
      ['the last record', (index) => index === 39, { stop: 'corrupt', offsets: offsets.slice(0, 39) }],
      ['every record, as after decryption', () => true, { code: 'source_corrupt' }],
    ])('stop the scan if %s was changed, unless the request turns them off', (_what, isEdited, stopped) => {
      expect(scan(edited(isEdited))).toMatchObject(stopped);
      expect(scan({ ...edited(isEdited), verify_checksums: false })).toMatchObject({ offsets });
    });
  });
});

it('a Fetch reply that ends inside a batch gets advice that works', () => {
  const bytes = FORMATS.kafka([0, 1]).bytes.subarray(0, -3);
  expect(scan({ bytes }, { start: { offset: 1 } }).detail).toContain('"sealed": false');
  expect(scan({ bytes, sealed: false })).toMatchObject({ offsets: [0], next_scan_offset: 1, stop: 'end_of_visible' });
});

it('a whole last batch with a wrong checksum is damage in an unsealed segment, unless it lies past `last_offset`', () => {
  const { bytes } = FORMATS.kafka([0, 1]);
  const cut = { bytes: bytes.subarray(0, -3), sealed: false, last_offset: 1 };
  expect(scan(cut)).toMatchObject({ offsets: [0], stop: 'end_of_visible' });
  bytes[bytes.lastIndexOf('100')] ^= 8;
  expect(scan({ bytes, sealed: false, last_offset: 1 })).toMatchObject({ offsets: [0], stop: 'corrupt' });
  expect(scan({ bytes, sealed: false, last_offset: 0 })).toMatchObject({ offsets: [0], stop: 'end_of_visible' });
});

describe.each(Object.entries({ ...FORMATS, lines }))('retention in %s', (_, segmentOf) => {
  const segment = { ...segmentOf([10, 11, 12, 13]), log_start: 12 };

  it('tells a reader that is behind what it has missed, once', () => {
    const page = scan(segment, { start: { offset: 5 }, count: 1 });
    expect(page).toMatchObject({ offsets: [12], skipped_offsets: 7 });
    expect(scan(segment, { start: { continue: page.continuation } })).not.toHaveProperty('skipped_offsets');
  });

  it('hides the deleted records from a reader that starts at the first, and from the prefilter', () => {
    const page = scan(segment, {}, { bounds: { ...WIDE_BOUNDS, timeMaxMs: 0 } });
    expect([page.offsets, page.skipped_offsets]).toEqual([[12, 13], undefined]);
    const filters = [{ ...FILTER, filter_text: 'n == "another"', validate: 'candidates' }];
    expect(scan(segment, { filters })).toMatchObject({ examined: 2 });
  });

  it('counts what it took between two segments', () => {
    const segments = [segment, { ...segmentOf([20]), log_start: 20 }];
    expect(scan(segments)).toMatchObject({ offsets: [12, 13, 20], skipped_offsets: 6 });
    const last = scan(segments, { start: 'last' });
    expect([last.offsets, last.skipped_offsets]).toEqual([[20], undefined]);
  });
});

describe('aborted transactions', () => {
  const log = new ModelLog(0, () => undefined);
  for (const outcome of ['abort', 'commit', undefined] as const) {
    log.append([VALUE], { producer: 7 });
    if (outcome !== undefined) log.endTransaction(7, outcome);
  }
  const bytes = Buffer.concat(log.now.batches.map((batch) => batch.bytes));
  const from = (first, more = {}) => ({ producer_id: 7, first_offset: first, ...more });

  it('end at their marker, or with the segment', () => {
    const page = scan({ bytes, aborted: [from(4), from(0)] });
    expect([page.offsets, page.next_scan_offset, page.warnings]).toEqual([[2], 5, undefined]);
  });

  it.each([
    ['lacks an aborted transaction', []],
    ['has a committed transaction', [from(0, { last_offset: 3 })]],
  ])('follow the markers if the list %s', (_, aborted) => {
    expect(scan({ bytes, aborted, last_offset: 3 })).toMatchObject({ offsets: [2], next_scan_offset: 4 });
    expect(scan({ bytes, aborted }, { isolation: 'uncommitted' }).offsets).toEqual([0, 2, 4]);
  });

  it.each([
    ['each has the whole list', () => [from(0), from(4)]],
    ['only the first has the list', (at) => (at === 0 ? [from(0), from(4)] : [])],
  ])('hide the same records if a reply is split into segments, and %s', (_, listOf) => {
    const segments = log.now.batches.map((batch, at) => ({ bytes: batch.bytes, aborted: listOf(at) }));
    expect(scan(segments).offsets).toEqual([2]);
  });

  it("don't reach across a gap between segments, in which their marker may lie", () => {
    const [first, , committed, marker] = log.now.batches.map((batch) => batch.bytes);
    const segments = [{ bytes: first, aborted: [from(0)] }, { bytes: Buffer.concat([committed, marker]) }];
    expect(scan(segments).offsets).toEqual([2]);
  });

  it('need their last offset for a file', () => {
    expect(() => scan({ store: 'data', path: 'a.log', aborted: [from(0)] })).toThrow('.txnindex');
  });
});

describe('slices that the clock ends early', () => {
  const value = VALUE.padEnd(500);
  const offsets = Array.from({ length: 3000 }, (_, offset) => offset);
  const batched = (count) =>
    Buffer.concat(
      offsets
        .filter((offset) => offset % count === 0)
        .map((baseOffset) => kafkaBatch({ baseOffset, records: Array.from({ length: count }, () => ({ value })) })),
    );

  it.each([
    ['lines', () => Buffer.from(`${value}\n`.repeat(offsets.length))],
    ['frames', () => encodeIggySegment(iggyRecords(offsets, value))],
    ['small batches', () => batched(30)],
    ['large batches', () => batched(600)],
  ])("don't read a file of %s twice", (_, make) => {
    const source = piecewiseSource(make());
    let slices = 0;
    const runner = newRunner({ clock: new SteppingClock(1), openSegment: () => ((slices += 1), source) });
    const filters = [{ ...FILTER, filter_text: 'n == ""' }];
    const page = scan({ store: 'data', path: 'a' }, { filters }, { runner, bounds: { ...WIDE_BOUNDS, timeMaxMs: 25 } });
    expect(page).toMatchObject({ examined: offsets.length });
    expect(slices).toBeGreaterThan(4);
    expect(source.reads.reduce((sum, bytes) => sum + bytes) / source.length).toBeLessThan(1.7);
  });
});
