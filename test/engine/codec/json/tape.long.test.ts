/** JSON values on tapes: everything in an array or object, as the obvious decoder has it, by every engine. */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../src/engine/codec/json/decode.js';
import type { PayloadWalker } from '../../../../src/engine/codec/walker.js';
import { SLOT_STRING, SLOT_STRING_ESCAPED } from '../../../../src/core/record/slots.js';
import { ValueTape } from '../../../../src/core/record/value-tape.js';
import { NO_REASON } from '../../../../src/core/record/verdict.js';
import { heapGrowth } from '../../../support/allocation.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { AROUND, WELL_FORMED_TEXTS } from '../../../support/codec/json-texts.js';
import { DOUBLE_TEXTS, integerTexts } from '../../../support/codec/number-texts.js';
import { datasetPayloads, shortPayloads } from '../../../support/codec/payload-corpus.js';
import { releaseTest } from '../../../support/release-test.js';
import { ANY_DOCUMENT, randomJson } from '../../../support/random/random-json.js';
import { Seeded } from '../../../support/random/seeded.js';
import { bareRecords, gapsFor, stageBatch } from '../../../support/codec/staged-batch.js';
import { compareTapes } from '../../../support/codec/tape-comparison.js';
import { valueOfTape } from '../../../support/codec/tape-value.js';
import { RANDOM_PATHS } from '../../../support/codec/walker-comparison.js';
import type { WalkerEngine } from '../../../support/codec/walker-engine.js';
import { KERNEL_ENGINE, WALKER_ENGINES } from '../../../support/codec/walker-engines.js';
import { WalkerTrial } from '../../../support/codec/walker-trial.js';

const SEED = fuzzSeed(23);
const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 127 };
const utf8 = new TextEncoder();

describe('a value on a tape', () => {
  it('is what the decoder makes of whatever is valid, wherever it stands', () => {
    const trial = new WalkerTrial(RANDOM_PATHS, LIMITS);
    for (const text of WELL_FORMED_TEXTS) {
      for (const around of AROUND) expect(trial.check(utf8.encode(around(text)))).toBe(NO_REASON);
    }
  });

  it(`is what the decoder makes of random documents, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const trial = new WalkerTrial(RANDOM_PATHS, LIMITS);
    for (let round = 0; round < fuzzScale(3000, 200_000); round++) {
      expect(trial.check(utf8.encode(randomJson(random, ANY_DOCUMENT)))).toBe(NO_REASON);
    }
  });

  it('holds numbers at the edges of integers and doubles exactly, in arrays and objects', () => {
    const trial = new WalkerTrial([[]], LIMITS);
    const numbers = [...integerTexts(), ...DOUBLE_TEXTS].filter((text) => decodeJson(utf8.encode(text), LIMITS).ok);
    for (let from = 0; from < numbers.length; from += 40) {
      const some = numbers.slice(from, from + 40);
      expect(trial.check(utf8.encode(`[${some.join()}]`))).toBe(NO_REASON);
      expect(trial.check(utf8.encode(`{${some.map((text, at) => `"${at}": ${text} `).join()}}`))).toBe(NO_REASON);
    }
  });

  releaseTest('may nest as deep and have as many cells as a payload has, also more than the kernel holds', () => {
    const trial = new WalkerTrial([['a']], LIMITS);
    expect(trial.check(utf8.encode(`{"a":${'['.repeat(126)}${']'.repeat(126)}}`))).toBe(NO_REASON);
    expect(trial.check(utf8.encode(`${'{"a":'.repeat(127)}1${'}'.repeat(127)}`))).toBe(NO_REASON);
    for (const count of [60_000, 70_000, 100]) {
      const items = Array.from({ length: count }, (_, index) => (index % 3 === 0 ? '{"a":1}' : '"x"'));
      expect(trial.check(utf8.encode(`{"a":[${items.join()}]}`))).toBe(NO_REASON);
    }
  });
});

/** Writes the root of `text`, which stands alone in the stage, from the cell on that the engine's tape has come to. */
function writeTape({ stage, tape, makeWalker, moveTo }: WalkerEngine, text: string): PayloadWalker {
  const payload = utf8.encode(text);
  moveTo?.(-1);
  stage.set(payload);
  const walker = makeWalker([[]], LIMITS);
  expect(walker.walk(stage, 0, payload.length)).toBe(NO_REASON);
  walker.writeTape(tape, stage, 0);
  return walker;
}

// The adapter gets a new tape. Other files share its usual one, and a tape that they made a little larger stays so.
const ENGINES = WALKER_ENGINES.map((engine) =>
  engine === KERNEL_ENGINE ? engine : { ...engine, tape: new ValueTape() },
);

describe.each(ENGINES)('cells of the $name', (engine) => {
  const { stage, tape } = engine;

  it('stand behind those that were there before, which keep their values when the tape grows', () => {
    // What came before may have left it grown.
    for (const serial of [1, 2]) tape.beginFor(engine, serial);
    const { past } = tape;
    const written = [`[${'1,'.repeat(40_000)}2]`, '[1e-300,{"a":1}]', `[${'3,'.repeat(40_000)}4]`].map((text) => {
      const cell = tape.count;
      const walker = writeTape(engine, text);
      return { cell, values: () => valueOfTape(tape, cell, stage, walker) as unknown[] };
    });
    expect(written.map(({ cell }) => cell)).toEqual([0, 40_002, 40_006]);
    expect(written[0]!.values().at(-1)).toBe(2n);
    expect(written[1]!.values()[0]).toBe(1e-300);
    expect(written[2]!.values().at(-1)).toBe(4n);
    expect(tape.past).not.toBe(past);
    // Once a record was small again, the tape goes back to where it was, and the kernel can write there.
    tape.beginFor(engine, 3);
    writeTape(engine, '[1]');
    tape.beginFor(engine, 4);
    expect(tape.past).toBe(past);
  });

  it('are those of the current row, whichever records were walked ahead', () => {
    const random = new Seeded(SEED);
    const pool = [...shortPayloads(random, 400, 60, 300), ...datasetPayloads(60, 40)].filter(
      (payload) => decodeJson(payload, LIMITS).ok,
    );
    const walker = engine.makeWalker(RANDOM_PATHS, LIMITS);
    let written = 0;
    for (let round = 0; round < 20; round++) {
      const records = bareRecords(Array.from({ length: 100 }, () => random.pick(pool)));
      for (const [index, record] of stageBatch(engine, records, gapsFor(random, records)).entries()) {
        if (random.chance(0.2)) continue;
        const { bytes, start, payloadEnd } = record;
        engine.moveTo?.(bytes === stage ? index : -1);
        expect(walker.walk(bytes, start, payloadEnd)).toBe(NO_REASON);
        const decoded = decodeJson(bytes.slice(start, payloadEnd), LIMITS);
        tape.clear();
        if (decoded.ok) written += compareTapes(walker, RANDOM_PATHS, tape, bytes, decoded.value);
      }
    }
    expect(written).toBeGreaterThan(1000);
  });

  it('are written from bytes outside the stage, and on any tape', () => {
    const walker = engine.makeWalker([['a']], LIMITS);
    engine.moveTo?.(-1);
    const payload = utf8.encode('{"a":[1,"x",{"b":2.5}]}');
    const value = new Map([['a', [1n, 'x', new Map([['b', 2.5]])]]]);
    stage.set(payload, 5);
    for (const on of [tape, new ValueTape()]) {
      expect(walker.walk(payload, 0, payload.length)).toBe(NO_REASON);
      expect(compareTapes(walker, [['a']], on, payload, value)).toBe(1);
      expect(walker.walk(stage, 5, 5 + payload.length)).toBe(NO_REASON);
      expect(compareTapes(walker, [['a']], on, stage, value)).toBe(1);
    }
  });
});

describe('cells that the kernel writes', () => {
  const engine = KERNEL_ENGINE;
  const { stage, tape } = engine;

  it('stand in written order, each container before what is in it', () => {
    tape.clear();
    const walker = writeTape(engine, ' {"a" : [1, [], {"b\\n": "x"}], "a": "\\n", "é":{}} ');
    expect(tape.count).toBe(8);
    expect([...tape.past.subarray(0, 8)]).toEqual([8, 6, 3, 4, 6, 6, 7, 8]);
    expect(valueOfTape(tape, 1, stage, walker)).toEqual([1n, [], new Map([['b\n', 'x']])]);
    const keys = [1, 5, 6, 7].map((cell) => tape.keyKinds[cell]);
    expect(keys).toEqual([SLOT_STRING, SLOT_STRING_ESCAPED, SLOT_STRING, SLOT_STRING]);
    expect([...tape.slots.kinds.subarray(5, 7)]).toEqual([SLOT_STRING, SLOT_STRING_ESCAPED]);
  });

  it('are the same wherever a large value is cut into parts', () => {
    const item = '{"a":[[],{"\\n":"x"}],"b":-9223372036854775808,"c":1e-7}';
    // The item has seven cells, so each of them comes last in a part once.
    const texts = [0, 1, 2, 3, 4, 5, 6].map((shift) => `[${'0,'.repeat(shift)}${`${item},`.repeat(1200)}0]`);
    for (const text of [...texts, `${'['.repeat(127)}${'0,'.repeat(20_000)}"x"${']'.repeat(127)}`]) {
      const trial = new WalkerTrial([[]], LIMITS, [{ ...engine, tape: new ValueTape() }]);
      expect(trial.check(utf8.encode(text))).toBe(NO_REASON);
    }
  });

  releaseTest('leave nothing on the heap', () => {
    const items = Array.from({ length: 50 }, (_, at) => {
      return `{"id":${at}.25,"é":"t\\n","w":1844674407370955161${at % 6},"h":9007199254740993e${at}}`;
    });
    tape.clear();
    const walker = writeTape(engine, `[${items.join()}]`);
    const growth = heapGrowth(() => {
      for (let round = 0; round < 1000; round++) {
        tape.clear();
        walker.writeTape(tape, stage, 0);
      }
    });
    expect(tape.count).toBe(251);
    expect(growth).toBeLessThan(16 * 1024);
  });
});
