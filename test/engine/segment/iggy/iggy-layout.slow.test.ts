/**
 * Telling Iggy's layouts apart from the first bytes of a segment or of a poll reply.
 */
import { describe, expect, it } from 'vitest';
import { HEAD_BYTES } from '../../../../src/engine/segment/head.js';
import { encodeHeaders } from '../../../../src/engine/segment/header-encode.js';
import { recogniseIggy, recogniseIggyPolled } from '../../../../src/engine/segment/iggy/layout.js';
import { fuzzScale } from '../../../support/fuzz-mode.js';
import { encodeIggySegment, type IggyRecord } from '../../../support/segment/iggy-frames.js';
import { fixtureBytes, recordedPartitions, recordedReplies } from '../../../support/segment/iggy-fixtures.js';
import {
  earlyHeaders,
  encodeBatch,
  encodeEarlySegment,
  encodeReply,
  join,
} from '../../../support/segment/iggy-writer.js';
import { Seeded } from '../../../support/random/seeded.js';

const BLOCK = encodeHeaders([
  { key: 'severity', value: { kind: 'u32', value: 3 } },
  { key: 'region', value: { kind: 'string', value: 'north' } },
]);

/** Records as a server stamps them, `payloadBytes` each. */
function records(count: number, payloadBytes = 40, fill = 0x61): IggyRecord[] {
  return Array.from({ length: count }, (_, index) => ({
    offset: 7 + index,
    payload: new Uint8Array(payloadBytes).fill(fill),
    id: 2n ** 120n + BigInt(index),
    timestamp: 1_798_134_735_803_099n,
    originTimestamp: 1_798_134_735_801_000n + BigInt(index),
    hasChecksum: true,
  }));
}

/** The same records in every layout. */
function segments(count: number, payloadBytes?: number, fill?: number) {
  const withHeaders = records(count, payloadBytes, fill).map((record) => ({ ...record, headers: BLOCK }));
  return {
    frames: encodeIggySegment(withHeaders),
    early_frames: encodeEarlySegment(withHeaders.map((record) => ({ ...record, headers: earlyHeaders(BLOCK) }))),
    batches: join([encodeBatch({ records: withHeaders.slice(0, 2) }), encodeBatch({ records: withHeaders.slice(2) })]),
  };
}

const LAYOUTS = ['frames', 'early_frames', 'batches'] as const;

/** As a caller looks at a stored segment: only its first bytes. */
function recognise(segment: Uint8Array, sampleBytes = HEAD_BYTES) {
  return recogniseIggy({ bytes: segment.subarray(0, sampleBytes), length: segment.length });
}

describe('the layout of a segment', () => {
  it('is that of the server that wrote it', () => {
    for (const { name, files } of recordedPartitions()) {
      for (const { bytes } of files) {
        expect(recognise(bytes), name).toBe(name.startsWith('iggy-0.8') ? 'frames' : 'batches');
      }
    }
    for (const layout of LAYOUTS) expect(recognise(segments(5)[layout])).toBe(layout);
  });

  it('is told from the header where the first record is larger than the sample', () => {
    for (const layout of LAYOUTS) expect(recognise(segments(3, 20_000)[layout])).toBe(layout);
  });

  it('is told from a first record that was cut off, once 64 bytes of it are there', () => {
    for (const layout of LAYOUTS) {
      const segment = segments(3, 500)[layout];
      for (let length = 64; length < 500; length += 1) {
        expect(recognise(segment.subarray(0, length)), `${layout}, ${length} bytes`).toBe(layout);
      }
    }
  });

  it('is frames where nothing stands yet that a reader could find', () => {
    expect(recognise(new Uint8Array(0))).toBe('frames');
    expect(recognise(new Uint8Array(100_000))).toBe('frames');
    for (const layout of LAYOUTS) expect(recognise(segments(3)[layout].subarray(0, 40))).toBe('frames');
  });

  it('survives any damage to the first record, if a whole one stands behind it in the sample', () => {
    for (const layout of LAYOUTS) {
      const segment = segments(6)[layout];
      for (let at = 0; at < 300; at += 1) {
        const damaged = segment.slice();
        damaged[at]! ^= 0x55;
        expect(recognise(damaged), `${layout}, byte ${at}`).toBe(layout);
      }
    }
  });

  it('survives a piece of a record that a crash left at the start', () => {
    for (const layout of LAYOUTS) {
      const segment = segments(4)[layout];
      for (const torn of [1, 20, 55, 63, 100]) {
        expect(recognise(join([segment.subarray(0, torn), segment])), `${layout}, ${torn} bytes`).toBe(layout);
      }
    }
  });

  it('is frames for callers that leave out checksums and times', () => {
    for (const payloadBytes of [0, 1, 40, 300, 20_000]) {
      const plain = records(5, payloadBytes, 0).map(({ offset, payload }) => ({ offset, payload, headers: BLOCK }));
      expect(recognise(encodeIggySegment(plain)), `${payloadBytes}`).toBe('frames');
    }
  });

  it('is not guessed from payloads that hold segments themselves', () => {
    const inner = segments(3);
    for (const outer of LAYOUTS) {
      for (const payload of Object.values(inner)) {
        const carriers = records(3).map((record) => ({ ...record, payload }));
        const segment = {
          frames: encodeIggySegment(carriers),
          early_frames: encodeEarlySegment(carriers),
          batches: encodeBatch({ records: carriers }),
        }[outer];
        expect(recognise(segment)).toBe(outer);
      }
    }
  });

  it('is null for bytes of another kind', () => {
    const text = Buffer.from('{"seq": 1, "mode": "safe"}\n'.repeat(400));
    expect(recognise(new Uint8Array(text))).toBeNull();
    const random = new Seeded(7);
    for (let round = 0; round < fuzzScale(200); round += 1) {
      const bytes = Uint8Array.from({ length: 64 + random.below(400) }, () => random.below(256));
      expect(recognise(bytes)).toBeNull();
    }
  });
});

describe('the layout of a poll reply', () => {
  it('is that of the server that sent it', () => {
    const [frames, batches] = recordedReplies().map(({ bytes }) =>
      recogniseIggyPolled({ bytes: bytes, length: bytes.length }),
    );
    expect(frames).toEqual({ prefixBytes: 16, layout: 'frames' });
    expect(batches).toEqual({ prefixBytes: 16, layout: 'batches' });
  });

  it('tells the two prefixes apart, whatever follows them', () => {
    for (const layout of LAYOUTS) {
      const body = encodeReply(16, 3, 90, 5, segments(5)[layout]);
      expect(recogniseIggyPolled({ bytes: body, length: body.length })).toEqual({ prefixBytes: 16, layout });
    }
    for (const stored of [segments(5).batches, fixtureBytes('protocol-0.12.2-encoded/producer-section.log')]) {
      const body = encodeReply(40, 3, 90, 5, stored);
      expect(recogniseIggyPolled({ bytes: body, length: body.length })).toEqual({ prefixBytes: 40, layout: 'batches' });
    }
  });

  it('knows an empty reply by its length', () => {
    for (const prefixBytes of [16, 40] as const) {
      const body = encodeReply(prefixBytes, 3, 90, 0, new Uint8Array(0));
      expect(recogniseIggyPolled({ bytes: body, length: body.length }).prefixBytes).toBe(prefixBytes);
    }
  });

  it('is frames behind the short prefix for a body cut inside it', () => {
    for (let length = 0; length < 40; length += 1) {
      const body = encodeReply(40, 3, 90, 0, new Uint8Array(0)).subarray(0, length);
      expect(recogniseIggyPolled({ bytes: body, length })).toEqual({ prefixBytes: 16, layout: 'frames' });
    }
  });
});
