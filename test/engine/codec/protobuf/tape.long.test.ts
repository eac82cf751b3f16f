/** Protobuf values on tapes: everything in an array or object, as the obvious decoder has it, over kernel and adapter. */
import { describe, expect, it } from 'vitest';
import { protobufDecoder } from '../../../../src/engine/codec/protobuf/decode.js';
import { compileProtoText } from '../../../../src/engine/codec/protobuf/proto-text.js';
import { compileProtobuf } from '../../../../src/engine/codec/protobuf/schema.js';
import { comparePaths, type Path } from '../../../../src/core/record/path.js';
import { ValueTape } from '../../../../src/core/record/value-tape.js';
import { NO_REASON } from '../../../../src/core/record/verdict.js';
import { heapGrowth } from '../../../support/allocation.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { releaseTests } from '../../../support/release-test.js';
import { fittingProtobufPaths, randomDescriptorSet, randomPayload } from '../../../support/random/random-protobuf.js';
import { ProtobufBytes } from '../../../support/random/random-protobuf-bytes.js';
import { EVERY_KIND, EVERY_KIND_MESSAGE } from '../../../support/random/random-protobuf-messages.js';
import { CopyingWalker, kernelTape, ProtobufTrial } from '../../../support/random/random-protobuf-trial.js';
import { Seeded } from '../../../support/random/seeded.js';
import { valueOfTape } from '../../../support/codec/tape-value.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 127 };
const QUIET_BYTES = 32 * 1024;
const STYLE = { chanceLeft: 0.2, chanceFault: 0, levelsMax: 3 };
const write = new ProtobufBytes();

const bytesOf = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));

/** A tape with the root of `bytes`. */
function writtenTape(walker: CopyingWalker, bytes: Uint8Array): ValueTape {
  const tape = new ValueTape();
  expect(walker.walk(bytes, 0, bytes.length)).toBe(NO_REASON);
  walker.writeTape(tape, bytes, 0);
  return tape;
}

describe('a value on a tape', () => {
  it('is what the decoder makes of random payloads, with the root and places below it', () => {
    const seed = fuzzSeed(1);
    let valid = 0;
    for (let round = 0; round < fuzzScale(120); round++) {
      const random = new Seeded(seed * 7919 + round);
      const schema = compileProtobuf(randomDescriptorSet(random, 0), 'r.M0');
      const paths = fittingProtobufPaths(random, schema.root).filter((path) => path.length > 0);
      const trial = new ProtobufTrial([schema], [[], ...paths], LIMITS);
      for (let turn = 0; turn < 8; turn++) {
        const payload = randomPayload(random, schema.root, STYLE);
        if (payload.length < 5000 && trial.check(payload) === NO_REASON) valid++;
      }
    }
    expect(valid).toBeGreaterThan(fuzzScale(600));
  });

  it('merges messages level by level, and what a oneof replaced stays away', () => {
    const schema = compileProtoText(
      `syntax = "proto3";
      message M {
        M one = 1; repeated M many = 2; int32 x = 3; map<sint64, M> map = 4;
        oneof o { M left = 5; string text = 6; bytes raw = 7; }
      }`,
      'M',
    );
    const paths: Path[] = [[], ['one'], ['one', 'one'], ['one', 'many'], ['left'], ['left', 'many'], ['raw']];
    paths.push(['map'], ['map', '-1'], ['map', '0'], ['map', '0', 'map'], ['map', '-1', 'many', 1], ['many', 1, 'one']);
    const trial = new ProtobufTrial([schema], paths.sort(comparePaths), LIMITS);
    const payloads = [
      '',
      // `one` in three pieces, `many` in two of them, among other fields.
      '0a04 1200 1801 1807 0a06 0a02 1805 1200 1200 0a04 0a02 1200',
      // `left`, then `text`, then `left` again: of the first nothing is left; `raw` at last.
      '2a02 1801 2a02 1200',
      '2a02 1801 3200 2a02 1200',
      '2a02 1801 3a020102',
      // Keys that are not written, negative ones, values replaced and not written, keys behind their values.
      '2200 2202 0801 2206 1202 1801 0801 2208 0801 1204 1200 1200',
      '2204 1202 2200 2202 1200',
    ];
    for (const payload of payloads) expect(trial.check(bytesOf(payload)), payload).toBe(NO_REASON);
  });

  it("is the same at whichever cell the kernel's tape runs out", () => {
    const schema = compileProtoText(
      'syntax = "proto3"; message M { repeated M many = 1; bytes raw = 2; repeated int32 l = 3; map<int32, M> map = 4; }',
      'M',
    );
    const walker = new CopyingWalker([[]], LIMITS, [schema]);
    const bytes = bytesOf('0a02 0a00 1202 0708 1a02 0102 1803 1a00 2206 0805 1202 1801 0a00');
    const { count } = writtenTape(walker, bytes);
    for (let left = 0; left <= count + 2; left++) {
      const tape = kernelTape();
      const first = tape.past.length - left;
      tape.count = first;
      walker.writeTape(tape, bytes, 0);
      const value = valueOfTape(tape, first, bytes, walker);
      expect({ ok: true, value }).toEqual(protobufDecoder(schema)(bytes, LIMITS));
    }
  });

  it('keeps its defaults in parts that have nothing but empty messages', () => {
    const schema = compileProtoText('syntax = "proto3"; message M { repeated M many = 1; }', 'M');
    const trial = new ProtobufTrial([schema], [[]], LIMITS);
    for (const unit of ['0a02 0a00', '0a00']) expect(trial.check(bytesOf(unit.repeat(9000)))).toBe(NO_REASON);
  });

  it('may nest as deep as payloads do', () => {
    const schema = compileProtoText(
      'syntax = "proto3"; message M { M one = 1; repeated M many = 2; int32 x = 3; }',
      'M',
    );
    for (const field of [1, 2]) {
      let bytes: Uint8Array = new Uint8Array(0);
      for (let level = 0; level < 127; level++) bytes = write.joined([write.tag(field, 2), write.sized(bytes)]);
      expect(new ProtobufTrial([schema], [[], ['one', 'one']], LIMITS).check(bytes)).toBe(NO_REASON);
    }
  });
});

describe('defaults', () => {
  const names = Array.from({ length: 500 }, (_, index) => `f${index}`);
  const fields = names.map((name, index) => `int32 ${name} = ${index + 2};`);
  const schema = compileProtoText(`syntax = "proto3"; message M { repeated M m = 1; ${fields.join('')} }`, 'M');
  const walker = new CopyingWalker([[]], LIMITS, [schema]);

  it('take no cells of their own in every message: a tape has few more than the payload has bytes', () => {
    const bytes = new Uint8Array(1 << 20);
    for (let at = 0; at < bytes.length; at += 2) bytes[at] = 0x0a;
    expect(writtenTape(walker, bytes).count).toBeLessThan(bytes.length + 1000);
  });

  it('are written once for all values on a tape, and again when it was cleared or is another', () => {
    const bytes = bytesOf('0a00 1005');
    const tape = writtenTape(walker, bytes);
    const first = tape.count;
    walker.writeTape(tape, bytes, 0);
    expect(tape.count - first).toBeLessThan(10);
    const value = valueOfTape(tape, 0, bytes, walker) as Map<string, unknown>;
    expect(value.size).toBe(501);
    expect([value.get('f0'), value.get('f499')]).toEqual([5n, 0n]);
    expect(valueOfTape(tape, first, bytes, walker)).toEqual(value);
    expect(valueOfTape(writtenTape(walker, bytes), 0, bytes, walker)).toEqual(value);
    tape.clear();
    walker.writeTape(tape, bytes, 0);
    expect(tape.count).toBe(first);
    expect(valueOfTape(tape, 0, bytes, walker)).toEqual(value);
  });
});

releaseTests('memory', () => {
  it('is not taken by writing the tape', () => {
    const random = new Seeded(3);
    const schema = compileProtoText(EVERY_KIND, EVERY_KIND_MESSAGE);
    const walker = new CopyingWalker([[], ['kinds'], ['many']], LIMITS, [schema]);
    const payloads = Array.from({ length: 200 }, () => randomPayload(random, schema.root, { ...STYLE, levelsMax: 1 }));
    const valid = payloads.filter((payload) => walker.walk(payload, 0, payload.length) === NO_REASON);
    expect(valid.length).toBeGreaterThan(20);
    const bytes = write.joined(valid);
    const tape = kernelTape();
    let cells = 0;
    const run = () => {
      for (let round = 0; round < 20; round++) {
        let start = 0;
        for (let at = 0; at < valid.length; at++) {
          const end = start + valid[at]!.length;
          walker.walk(bytes, start, end);
          tape.clear();
          for (let slot = 0; slot < 3; slot++) walker.writeTape(tape, bytes, slot);
          cells += tape.count;
          start = end;
        }
      }
    };
    run();
    expect(heapGrowth(run, QUIET_BYTES)).toBeLessThan(QUIET_BYTES);
    expect(cells).toBeGreaterThan(10_000);
  });
});
