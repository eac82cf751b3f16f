/** The fast and the ordinary reader of JSON bodies get the same good and damaged input, and must agree. */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import { Refusal } from '../../../src/core/error-codes.js';
import { readJsonBody, runBodyTask } from '../../../src/engine/body/body.js';
import { readJsonFast } from '../../../src/engine/body/json-body.js';
import { SegmentArena } from '../../../src/engine/body/segment-room.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const PIECE_BYTES = 32 * 1024;
const random = new Seeded(fuzzSeed(1));
const NOISE = Buffer.from(Array.from({ length: 100_000 }, () => random.below(256)));

/** As PHP, .NET and Gson write them. */
const ESCAPES = Object.entries({ '/': '\\/', '+': '\\u002B', '=': '\\u003d' });
const DAMAGE = [...'-_= \n\0"\\,:{}[]Aé', '', '==', '\\"', '\\\\', '\\n', '\\u0141', '\\ud800', '\\u00', '"bytes":"'];
const DECOYS = [
  '"filters":[{"filter":{"bytes":"QUJD"}}]',
  '"a\\"bytes":"QUJD"',
  '"bytes":""',
  '"segments":[]',
  '"list":["bytes",":","QUJD"]',
];

function randomSegment(): string {
  const length = random.chance(0.15) ? random.pick([0.75, 0.9, 1.5]) * PIECE_BYTES - 6 : 0;
  const from = random.below(40_000);
  let text = NOISE.toString('base64', from, from + Math.floor(length) + random.below(14));
  for (const [plain, escaped] of ESCAPES) if (random.chance(0.3)) text = text.replaceAll(plain, escaped);
  return `{"format":"kafka","bytes"${random.pick([':', ': ', ' :\n\t'])}"${text}"}`;
}

function randomBody(): string {
  const segments = Array.from({ length: 1 + random.below(3) }, randomSegment);
  return `{"é":{"type":"bytes"},"segments":[${segments.join()}],"n":18446744073709551615}`;
}

function damaged(text: string): Buffer {
  if (random.chance(0.1)) return Buffer.from(text.replace('{', `{${random.pick(DECOYS)},`));
  if (random.chance(0.05)) return Buffer.from(text.replace(',"bytes"', ',"b\\u0079tes"'));
  const body = Buffer.from(text);
  const at = body.length > PIECE_BYTES + 80 ? PIECE_BYTES + 50 + random.below(25) : random.below(body.length);
  if (random.chance(0.05)) return body.subarray(0, at);
  const put = random.chance(0.3) ? Buffer.of(random.below(256)) : Buffer.from(random.pick(DAMAGE));
  return Buffer.concat([body.subarray(0, at), put, body.subarray(at + random.pick([0, 1, put.length]))]);
}

/** Checks base64 by its grammar, so it doesn't depend on what Node makes of wrong characters. */
function readOrdinarily(bytes: Buffer): unknown {
  const body = readJsonBody(bytes) as { segments?: unknown } | null;
  for (const segment of Array.isArray(body?.segments) ? body.segments : []) {
    const text = segment?.bytes;
    if (typeof text === 'string' && text.length % 4 === 0 && /^[A-Za-z0-9+/]*={0,2}$/.test(text))
      segment.bytes = Buffer.from(text, 'base64');
  }
  return body;
}

function outcomeOf(read: () => unknown): unknown {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof Refusal) return thrown.problem;
    throw thrown;
  }
}

/** The room has old bytes, and so has the memory behind the body. */
function expectAgreement(body: Buffer, what: string): void {
  const bytes = Buffer.concat([body, Buffer.from('QUJD"}]}')]).subarray(0, body.length);
  const room = Buffer.alloc(Math.ceil(bytes.length * 0.75), 'old');
  const fast = outcomeOf(() => runBodyTask({ kind: 'body', bytes, room }));
  const ordinary = outcomeOf(() => readOrdinarily(body));
  expect(isDeepStrictEqual(fast, ordinary), what).toBe(true);
}

it('the fast reader takes every good body itself, with escapes too', FUZZ_SUITE, () => {
  for (let round = 0; round < fuzzScale(4000, 10_000); round += 1) {
    const body = Buffer.from(randomBody());
    const fast = readJsonFast(body, new SegmentArena(Buffer.alloc(body.length, 'old')));
    expect(isDeepStrictEqual(fast, readOrdinarily(body)), `round ${round}`).toBe(true);
  }
});

it('a damaged body gives the same value or the same refusal', FUZZ_SUITE, () => {
  for (let round = 0; round < fuzzScale(20_000, 50_000); round += 1)
    expectAgreement(damaged(randomBody()), `round ${round}`);
});

it('every byte counts the same at the end of a piece and of a segment', () => {
  const head = '{"segments":[{"bytes":"';
  for (const place of [-1, 0, 3]) {
    for (let byte = 0; byte < 256; byte += 1) {
      const body = Buffer.from(`${head}${'A'.repeat(PIECE_BYTES + 4)}"}]}`);
      body[head.length + PIECE_BYTES + place] = byte;
      expectAgreement(body, `byte ${byte} at ${place}`);
    }
  }
});
