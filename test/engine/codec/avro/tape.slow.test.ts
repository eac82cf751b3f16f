/** Avro values on tapes: everything in an array or object, as the obvious decoder has it, over the adapter and the kernel. */
import { describe, expect, it } from 'vitest';
import { compileAvro } from '../../../../src/engine/codec/avro/schema.js';
import type { Path } from '../../../../src/core/record/path.js';
import { NO_REASON } from '../../../../src/core/record/verdict.js';
import { heapGrowth } from '../../../support/allocation.js';
import { avroOnKernel, kernel } from '../../../support/codec/binary-engines.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { releaseTests } from '../../../support/release-test.js';
import { randomAvroDatum, randomAvroSchema } from '../../../support/random/random-avro.js';
import { AvroTrial } from '../../../support/random/random-avro-trial.js';
import { Seeded } from '../../../support/random/seeded.js';
import { valueOfTape } from '../../../support/codec/tape-value.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 127 };
const QUIET_BYTES = 32 * 1024;

const compile = (schema: unknown) => compileAvro(JSON.stringify(schema));
const bytesOf = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));

const TREE = {
  type: 'record',
  name: 'Tree',
  fields: [
    { name: 'id', type: 'long' },
    { name: 'stage', type: { type: 'enum', name: 'Stage', symbols: ['EGG', 'CHICK'] } },
    { name: 'left', type: ['null', 'Tree'] },
    { name: 'all', type: { type: 'map', values: ['Tree', 'bytes', { type: 'array', items: 'null' }] } },
  ],
};

describe('a value on a tape', () => {
  it('is what the decoder makes of random data, with the root and every place below it', () => {
    const random = new Seeded(fuzzSeed(1));
    const paths: Path[] = [[], [0], ['a'], ['a', 'b'], ['b'], ['mode'], ['mode', 0]];
    for (let round = 0; round < fuzzScale(400); round++) {
      const schema = compile(randomAvroSchema(random));
      const trial = new AvroTrial([schema], paths, LIMITS);
      for (let turn = 0; turn < 5; turn++) trial.check(Uint8Array.from(randomAvroDatum(random, schema.root)));
    }
  });

  it('has the last value of a repeated key, also on the way to another', () => {
    const trial = new AvroTrial([compile(TREE)], [[], ['all'], ['all', 'k'], ['all', 'k', 'all']], LIMITS);
    // Under one key, in three blocks: a tree, then bytes and an empty array, then a tree with a map that has something.
    const blocks = ['02 026b 00 04020000', '04 026b 02 04ffff 026b 04 00', '01 1a 026b 00 060000 02 0278 02 02aa 00'];
    expect(trial.check(bytesOf(`000000 ${blocks.join('')} 00`))).toBe(NO_REASON);
  });

  it('may nest as deep and have as many items without bytes as a datum may', () => {
    const tree = new AvroTrial([compile(TREE)], [[], ['left', 'left']], LIMITS);
    // Each tree is two levels below the one around it.
    const deep = Buffer.from(`${'000002'.repeat(62)}000000${'00'.repeat(63)}`, 'hex');
    expect(tree.check(deep)).toBe(NO_REASON);
    const nulls = new AvroTrial([compile({ type: 'array', items: 'null' })], [[]], LIMITS);
    expect(nulls.check(bytesOf('80b518 00'))).toBe(NO_REASON);
  });
});

describe('a walker of several schemas', () => {
  it('writes what was walked last, whatever schema was chosen since', () => {
    const schemas = [
      { type: 'array', items: 'int' },
      { type: 'map', values: 'string' },
    ].map(compile);
    const walker = avroOnKernel([[]], LIMITS, schemas);
    const bytes = bytesOf('04 02 04 00 02 026b 0278 00');
    const { tape } = kernel;
    tape.clear();
    tape.beginFor(walker, 0);
    expect(walker.walk(bytes, 0, 4)).toBe(NO_REASON);
    walker.chooseSchema(1);
    walker.writeTape(tape, bytes, 0);
    const next = tape.count;
    expect(walker.walk(bytes, 4, bytes.length)).toBe(NO_REASON);
    walker.writeTape(tape, bytes, 0);
    expect(valueOfTape(tape, 0, bytes, walker)).toEqual([1n, 2n]);
    expect(valueOfTape(tape, next, bytes, walker)).toEqual(new Map([['k', 'x']]));
  });
});

releaseTests('memory', () => {
  it('is not taken by writing the tape, once the tape has grown', () => {
    const random = new Seeded(5);
    const schema = compile(TREE);
    const walker = avroOnKernel([[], ['all']], LIMITS, [schema]);
    const payloads = Array.from({ length: 200 }, () => Uint8Array.from(randomAvroDatum(random, schema.root)));
    const valid = payloads.filter((payload) => walker.walk(payload, 0, payload.length) === NO_REASON);
    const bytes = Buffer.concat(valid);
    const { tape } = kernel;
    tape.clear();
    tape.beginFor(walker, 0);
    let cells = 0;
    const run = () => {
      for (let round = 0; round < 40; round++) {
        let start = 0;
        for (let at = 0; at < valid.length; at++) {
          const end = start + valid[at]!.length;
          walker.walk(bytes, start, end);
          tape.clear();
          walker.writeTape(tape, bytes, 0);
          walker.writeTape(tape, bytes, 1);
          cells += tape.count;
          start = end;
        }
      }
    };
    run();
    expect(heapGrowth(run, QUIET_BYTES)).toBeLessThan(QUIET_BYTES);
    expect(valid.length).toBeGreaterThan(100);
    expect(cells).toBeGreaterThan(10_000);
  });
});
