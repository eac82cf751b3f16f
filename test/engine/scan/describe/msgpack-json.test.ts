/** JSON that is written straight from MessagePack is what the reference decoder's value prints as. */
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { expect, it } from 'vitest';
import { decodeMsgpackPayload } from '../../../../src/engine/codec/msgpack/decode.js';
import { readableJson } from '../../../../src/engine/filter/typed-values.js';
import { msgpackJson } from '../../../../src/engine/scan/describe/msgpack-json.js';
import { fuzzSeed } from '../../../support/fuzz-mode.js';

const LIMITS = { maxDepth: 3, maxPayloadBytes: 4096, isTyped: true };
const packr = new Packr({ useRecords: false, variableMapSize: true });

it('agrees with the reference decoder on random payloads, also with a changed byte', async () => {
  const values = fc.anything({ withBigInt: false, withDate: true, stringUnit: 'binary', maxDepth: 4, maxKeys: 4 });
  let written = 0;
  const agrees = fc.property(values, fc.option(fc.tuple(fc.nat(), fc.nat(255)), { freq: 2 }), (value, change) => {
    const payload = Buffer.from(packr.pack({ a: value, b: -7 }));
    if (change !== null) payload[change[0] % payload.length] = change[1];
    const json = msgpackJson(payload, LIMITS);
    if (json === undefined) return;
    written += 1;
    const decoded = decodeMsgpackPayload(payload, LIMITS);
    expect(json).toBe(decoded.ok && readableJson(decoded.value));
  });
  await fc.assert(agrees, { seed: fuzzSeed(1), numRuns: 2000 });
  expect(written).toBeGreaterThan(500);
});

it.each([
  ['a repeated key', '82a16101a16102'],
  ['a key that is a number', '810101'],
  ['a 32-bit float', '81a161ca3dcccccd'],
  ['the largest integer', '81a161cfffffffffffffffff'],
])('leaves %s to the reference decoder', (_, hex) => {
  expect(msgpackJson(Buffer.from(hex, 'hex'), LIMITS)).toBeUndefined();
});
