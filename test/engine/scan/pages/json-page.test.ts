/** A JSON page that is written as bytes is exactly what `JSON.stringify` gives for its records as objects. */
import { expect, test } from 'vitest';
import { writeJsonPage } from '../../../../src/engine/scan/pages/json-page.js';
import { REPLY_FORMATS } from '../../../../src/engine/segment/formats.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { writeU32 } from '../../../../src/engine/segment/little-endian.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  PLAIN_MARKS_AT,
} from '../../../../src/engine/segment/plain-frame.js';
import { JSON_NOTATION, recordMembers } from '../../../../src/engine/segment/record-parts.js';
import { Random } from '../../../support/datasets/random.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';

const random = new Random();
const TEXTS = [
  'a',
  'trace-id',
  'Malmö 衛星 🛰',
  '\ufeffx',
  '\u2028\x7f',
  'a"b',
  'a\\b',
  'a\nb',
  '\x1f',
  ' '.repeat(255),
];
const EDGES = [0n, 10n, 10n ** 9n, 2n ** 31n, 2n ** 32n, 9n * 10n ** 15n, 2n ** 53n, 2n ** 63n, 2n ** 64n];
const FLOATS = [0, -0, 1.5, -3, 1e21, 2 ** 53, 1e-7, Number.NaN, -Infinity];
/** Bytes of each kind of header value from 3 (bool) to 15 (f64). */
const WIDTHS = [1, 1, 2, 4, 8, 16, 1, 2, 4, 8, 16, 4, 8];

const sometimes = (oneIn) => random.below(oneIn) === 0;
const randomBytes = (length) => Uint8Array.from({ length }, () => random.pick([0, 1, 255, random.below(256)]));
const randomU64 = () => BigInt.asUintN(64, random.pick(EDGES) + BigInt(random.between(-2, 2) * random.pick([1, 7919])));

function randomValue(isOdd) {
  const code = random.between(3, 15);
  return random.pick([
    { kind: 'string', value: random.pick(TEXTS) },
    { kind: 'raw', value: randomBytes(random.between(isOdd ? 0 : 1, 9)) },
    { kind: 'bool', value: sometimes(2) },
    { kind: random.pick(['f32', 'f64']), value: random.pick(FLOATS) },
    { kind: 'u64', value: randomU64() },
    { kind: 'code', code, value: randomBytes(WIDTHS[code - 3]) },
    isOdd
      ? { kind: 'null', value: null }
      : { kind: 'code', code: random.pick([2, 3, 6, 99, 255]), value: randomBytes(2) },
  ]);
}

function randomFrame(format, hasPayload) {
  const isTombstone = format !== 'ndjson' && sometimes(8);
  const payload = randomBytes(hasPayload && !isTombstone ? random.below(sometimes(20) ? 2000 : 20) : 0);
  if (format === 'ndjson') return payload;
  const isOdd = sometimes(3);
  const entries = Array.from({ length: random.below(4) }, () => ({
    key: sometimes(8) ? randomBytes(random.between(isOdd ? 0 : 1, 3)) : random.pick(TEXTS),
    keyCode: random.pick([1, 2, 12]),
    value: randomValue(isOdd),
  }));
  const hasKey = format !== 'iggy' && !sometimes(3);
  if (hasKey) entries.push({ key: 'kafka.key', value: { kind: 'raw', value: randomBytes(random.below(9)) } });
  let headers = encodeHeaders(entries, true);
  // Only Iggy's blocks come unchecked from a file.
  if (format === 'iggy' && sometimes(8)) headers = headers.subarray(0, random.below(headers.length));
  const id = (random.pick([0n, randomU64()]) << 64n) | randomU64();
  const frame = encodeIggySegment([
    { offset: 0, payload, headers, id, timestamp: randomU64(), originTimestamp: randomU64() },
  ]);
  const marks = (isTombstone ? MARK_NULL_PAYLOAD : 0) | (hasKey ? MARK_KEY_LAST : 0) | (isOdd ? MARK_ODD_HEADERS : 0);
  writeU32(frame, PLAIN_MARKS_AT, marks);
  return frame;
}

/** The page's bytes begin in the middle of their buffer, as in shared memory, and end with the last frame. */
function pageOf(form, frames, offsets) {
  const positions = [0];
  for (const { length } of frames) positions.push(positions.at(-1) + length);
  const bytes = new Uint8Array(Buffer.concat([Buffer.alloc(3), ...frames])).subarray(3);
  return { form, bytes, recordCount: frames.length, offset: (at) => offsets[at], position: (at) => positions[at] };
}

const cases = Object.keys(REPLY_FORMATS).flatMap((format) => [
  [format, 'records'],
  [format, 'headers'],
]);

test.each(cases)('random %s frames in the form %s give the bytes of JSON.stringify', (format, form) => {
  const hasPayload = form === 'records';
  for (let seed = 0; seed < 60; seed++) {
    random.place(1, seed);
    const frames = Array.from({ length: seed }, () => randomFrame(format, hasPayload));
    const offsets = frames.map(() => Number(randomU64() % 2n ** 53n));
    const records = frames.map((frame, at) =>
      recordMembers(offsets[at], REPLY_FORMATS[format].partsOf(frame, hasPayload), JSON_NOTATION),
    );
    const written = writeJsonPage({ id: 'é' }, format, pageOf(form, frames, offsets), 'next', false);
    const expected = Buffer.from(JSON.stringify({ id: 'é', records, continuation: 'next' }));
    expect(Buffer.from(written).toString('latin1')).toBe(expected.toString('latin1'));
  }
});

test('the buffer is reused for ordinary pages, but not kept after a large one', () => {
  const write = (bytes) => writeJsonPage({ v: 1 }, 'ndjson', pageOf('records', [Buffer.alloc(bytes)], [0]), '', true);
  expect(write(1000).buffer).toBe(write(1000).buffer);
  const large = write(6_000_000);
  expect(write(1000).buffer.byteLength).toBeLessThan(10_000);
  expect(JSON.parse(Buffer.from(large).toString()).records[0].payload === 'A'.repeat(8_000_000)).toBe(true);
});
