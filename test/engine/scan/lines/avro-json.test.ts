/** An Avro datum that is turned straight into JSON reads exactly like its decoded value. */
import { expect, it } from 'vitest';
import { avroDecoder } from '../../../../src/engine/codec/avro/decode.js';
import { compileAvro } from '../../../../src/engine/codec/avro/schema.js';
import { uniformTypeOf } from '../../../../src/engine/codec/avro/uniform-types.js';
import { readableJson } from '../../../../src/engine/filter/typed-values.js';
import { withPaddedTimes } from '../../../../src/engine/scan/describe/padded-times.js';
import { AvroJson } from '../../../../src/engine/scan/lines/avro-json.js';
import { fuzzSeed } from '../../../support/fuzz-mode.js';
import { randomAvroDatum, randomAvroSchema } from '../../../support/random/random-avro.js';
import { Seeded } from '../../../support/random/seeded.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 127, isTyped: true };
const LOGICAL = [
  { type: 'long', logicalType: 'timestamp-micros' },
  { type: 'int', logicalType: 'date' },
  { type: 'bytes', logicalType: 'decimal', precision: 9, scale: 2 },
  { type: 'fixed', name: 'Id', size: 16, logicalType: 'uuid' },
];

const out = Buffer.alloc(1 << 16);

function convert(schema: unknown, datum: readonly number[], padsTimes = false, lengthMax = Infinity) {
  const type = uniformTypeOf(compileAvro(JSON.stringify(schema)).root);
  const bytes = Buffer.from([0xff, ...datum, 0xff]);
  const length = new AvroJson(out, padsTimes).write(type, bytes, 1, bytes.length - 1, lengthMax);
  return length < 0 ? undefined : out.toString('utf8', 0, length);
}

it('prints random datums as the reference decoder does', () => {
  const random = new Seeded(fuzzSeed(7));
  const seen = { valid: 0, printed: 0 };
  for (let round = 0; round < 1500; round++) {
    const written = round % 5 === 0 ? random.pick(LOGICAL) : randomAvroSchema(random);
    const schema = compileAvro(JSON.stringify(written));
    const datum = randomAvroDatum(random, schema.root);
    const decoded = avroDecoder(schema)(Uint8Array.from(datum), LIMITS);
    if (!decoded.ok || decoded.isRepaired) continue;
    seen.valid += 1;
    const padsTimes = random.chance(0.5);
    const json = convert(written, datum, padsTimes);
    if (json === undefined) continue;
    seen.printed += 1;
    expect(json).toBe(readableJson(padsTimes ? withPaddedTimes(decoded.value) : decoded.value));
  }
  expect(seen.valid).toBeGreaterThan(1000);
  expect(seen.printed).toBeGreaterThan(0.85 * seen.valid);
});

it('gives up on a repeated key, on bytes after the datum, and on more JSON than it may write', () => {
  const map = { type: 'map', values: 'int' };
  expect(convert(map, [4, 2, 0x61, 2, 2, 0x62, 4, 0])).toBe('{"a":1,"b":2}');
  expect(convert(map, [4, 2, 0x61, 2, 2, 0x61, 4, 0])).toBeUndefined();
  expect(convert('int', [2, 0])).toBeUndefined();
  const nulls = { type: 'array', items: 'null' };
  expect([11, 10].map((lengthMax) => convert(nulls, [4, 0], false, lengthMax))).toEqual(['[null,null]', undefined]);
  expect(convert(nulls, [0xfe, 0xff, 0xff, 0xff, 0x7f, 0])).toBeUndefined();
});
