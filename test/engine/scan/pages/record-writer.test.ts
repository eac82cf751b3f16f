/** A page that is written as bytes is exactly what an encoder gives for its records as objects. */
import { expect, test } from 'vitest';
import { encodeMsgpack } from '../../../../src/api/msgpack.js';
import { writeJsonPage } from '../../../../src/engine/scan/pages/json-page.js';
import { writeMsgpackPage } from '../../../../src/engine/scan/pages/msgpack-records.js';
import { REPLY_FORMATS } from '../../../../src/engine/segment/formats.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { writeU32 } from '../../../../src/engine/segment/little-endian.js';
import {
  MARK_KEY_LAST,
  MARK_NULL_PAYLOAD,
  MARK_ODD_HEADERS,
  PLAIN_MARKS_AT,
} from '../../../../src/engine/segment/plain-frame.js';
import { recordMembers } from '../../../../src/engine/segment/record-parts.js';
import { random, randomBytes, randomHeaders, randomU64, sometimes } from '../../../support/random/random-stored.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';

function randomFrame(format, hasPayload) {
  const isTombstone = format !== 'ndjson' && sometimes(8);
  const payload = randomBytes(hasPayload && !isTombstone ? random.below(sometimes(20) ? 2000 : 20) : 0);
  if (format === 'ndjson') return payload;
  const isOdd = sometimes(3);
  const entries = randomHeaders(isOdd);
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

/** Turns a record of a JSON page into the one that MessagePack has. */
function withBinaryValues(record, hasBinaryHeaders) {
  const decode = (base64) => new Uint8Array(Buffer.from(base64, 'base64'));
  const changed = structuredClone(record);
  const convert = (names, to) => {
    for (const name of names) if (typeof changed[name] === 'string') changed[name] = to(changed[name]);
  };
  convert(['key', 'header_block', 'payload'], decode);
  convert(['timestamp', 'origin_timestamp'], BigInt);
  for (const header of hasBinaryHeaders ? (changed.headers ?? []) : []) {
    if (header.key_kind !== 2) header.key = decode(header.key);
    if (header.value?.kind === 'raw') header.value.value = decode(header.value.value);
  }
  return changed;
}

const cases = Object.keys(REPLY_FORMATS).flatMap((format) => [
  [format, 'records'],
  [format, 'headers'],
]);

test.each(cases)('random %s frames in the form %s give the same members in JSON and MessagePack', (format, form) => {
  const hasPayload = form === 'records';
  for (let seed = 0; seed < 60; seed++) {
    random.place(1, seed);
    const frames = Array.from({ length: seed }, () => randomFrame(format, hasPayload));
    const offsets = frames.map(() => Number(randomU64() % 2n ** 53n));
    const records = frames.map((frame, at) =>
      recordMembers(offsets[at], REPLY_FORMATS[format].partsOf(frame, hasPayload)),
    );
    const written = writeJsonPage({ id: 'é' }, format, pageOf(form, frames, offsets), 'next', false);
    const expected = Buffer.from(JSON.stringify({ id: 'é', records, continuation: 'next' }));
    expect(Buffer.from(written).toString('latin1')).toBe(expected.toString('latin1'));
    const hasBinaryHeaders = seed % 2 === 0;
    const maps = records.map((record) => withBinaryValues(record, hasBinaryHeaders));
    const packed = writeMsgpackPage({ id: 'é' }, format, pageOf(form, frames, offsets), 'next', hasBinaryHeaders);
    expect(Buffer.from(packed).toString('hex')).toBe(
      Buffer.from(encodeMsgpack({ id: 'é', records: maps, continuation: 'next' })).toString('hex'),
    );
  }
});

test('the buffer is reused for ordinary pages, but not kept after a large one', () => {
  const write = (bytes) => writeJsonPage({ v: 1 }, 'ndjson', pageOf('records', [Buffer.alloc(bytes)], [0]), '', true);
  expect(write(1000).buffer).toBe(write(1000).buffer);
  const large = write(6_000_000);
  expect(write(1000).buffer.byteLength).toBeLessThan(10_000);
  expect(JSON.parse(Buffer.from(large).toString()).records[0].payload === 'A'.repeat(8_000_000)).toBe(true);
});
