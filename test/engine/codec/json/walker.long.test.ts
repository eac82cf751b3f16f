/** The JSON walkers against the obvious decoder: the same verdict on every payload, the same values in the slots. */
import { describe, expect, it } from 'vitest';
import { comparePaths, type Path } from '../../../../src/core/record/path.js';
import { SLOT_DOUBLE, SLOT_INTEGER, SLOT_STRING, SLOT_STRING_ESCAPED } from '../../../../src/core/record/slots.js';
import { MALFORMED, NO_REASON, REASON_NAMES, TOO_DEEP, TOO_LARGE } from '../../../../src/core/record/verdict.js';
import { recordCases } from '../../../support/filter/cases.js';
import { AROUND, MALFORMED_TEXTS, NOT_UTF8, WELL_FORMED_TEXTS } from '../../../support/codec/json-texts.js';
import { fuzzSample, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { ANY_DOCUMENT, breakJson, randomJson } from '../../../support/random/random-json.js';
import { Seeded } from '../../../support/random/seeded.js';
import { MISSING, slotValue } from '../../../support/codec/slot-value.js';
import { RANDOM_PATHS, wholeValue } from '../../../support/codec/walker-comparison.js';
import { BITMAPS_ENGINE, KERNEL_ENGINE, WALKER_ENGINES } from '../../../support/codec/walker-engines.js';
import { WalkerTrial } from '../../../support/codec/walker-trial.js';

const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const utf8 = new TextEncoder();

describe.each([...WALKER_ENGINES, BITMAPS_ENGINE])('the $name', (engine) => {
  const bytes = engine.stage;

  /** Puts a payload at the start of the engine's bytes, and returns its length. */
  function place(text: string | Uint8Array): number {
    const payload = typeof text === 'string' ? utf8.encode(text) : text;
    bytes.set(payload);
    return payload.length;
  }

  function read(text: string, ...paths: Path[]) {
    const sorted = [...paths].sort(comparePaths);
    const walker = engine.makeWalker(sorted, LIMITS);
    const length = place(text);
    expect(walker.walk(bytes, 0, length)).toBe(NO_REASON);
    return paths.map((path) => wholeValue(walker, sorted.indexOf(path), bytes));
  }

  function reasonOf(text: string | Uint8Array, limits = LIMITS): string {
    const length = place(text);
    return REASON_NAMES[engine.makeWalker([['a']], limits).walk(bytes, 0, length)];
  }

  describe('slots of wanted paths', () => {
    it('hold the values at keys and indexes, the root and containers included', () => {
      const text = ' {"a": {"b": [1, [true, {"c": "x"}], null]}, "z": -0} ';
      expect(read(text, ['a', 'b', 0], ['a', 'b', 1, 1, 'c'], ['a', 'b', 2], ['z'], ['a', 'b', 3], ['a', 0])).toEqual([
        1n,
        'x',
        null,
        -0,
        MISSING,
        MISSING,
      ]);
      expect(read(text, [], ['a', 'b', 1])).toEqual([
        new Map<string, unknown>([
          ['a', new Map([['b', [1n, [true, new Map([['c', 'x']])], null]]])],
          ['z', -0],
        ]),
        [true, new Map([['c', 'x']])],
      ]);
      expect(read('"root"', [])).toEqual(['root']);
    });

    it('hold the last of a repeated key, with nothing left of the earlier ones', () => {
      expect(read('{"a":{"b":1,"c":2},"a":{"c":3}}', ['a', 'b'], ['a', 'c'])).toEqual([MISSING, 3n]);
      expect(read('{"a":{"b":1},"a":[5]}', ['a', 'b'], ['a', 0])).toEqual([MISSING, 5n]);
      expect(read('{"a":[5,6],"a":7}', ['a', 1], ['a'])).toEqual([MISSING, 7n]);
      expect(read('{"a":{"b":{"c":1}},"\\u0061":{"b":null}}', ['a', 'b', 'c'], ['a', 'b'])).toEqual([MISSING, null]);
      expect(read('[{"a":1},{"a":2}]', [0, 'a'], [1, 'a'])).toEqual([1n, 2n]);
    });

    it('are found by keys compared after unescaping', () => {
      expect(
        read('{"\\u006do\\u0064e":1,"\\u00e9":2,"\\ud83d\\ude80":3,"é2":4}', ['mode'], ['é'], ['🚀'], ['é2']),
      ).toEqual([1n, 2n, 3n, 4n]);
      expect(read('{"mode ":1,"Mode":2,"mod":3}', ['mode'])).toEqual([MISSING]);
    });

    it('are found among hundreds of keys of one object', () => {
      const keys = Array.from({ length: 500 }, (_, index) => `key${index}`);
      const text = `{${keys.map((key, index) => `"${key}":${index}`).join()}}`;
      expect(read(text, ...keys.map((key) => [key]))).toEqual(keys.map((_, index) => BigInt(index)));
    });

    it('keep integers exact to 64 bits and make every other number a double', () => {
      const cases: [string, bigint | number][] = [
        ['9007199254740991', 9007199254740991n],
        ['9007199254740992', 9007199254740992n],
        ['-9007199254740991', -9007199254740991n],
        ['-9007199254740992', -9007199254740992n],
        ['18446744073709551615', 18446744073709551615n],
        ['18446744073709551616', 2 ** 64],
        ['10000000000000000000', 10n ** 19n],
        ['19999999999999999999', 2e19],
        ['30000000000000000000', 3e19],
        ['-10000000000000000000', -1e19],
        ['-9223372036854775808', -9223372036854775808n],
        ['-9223372036854775807', -9223372036854775807n],
        ['-4294967296000000000', -4294967296000000000n],
        ['-9223372036854775809', -(2 ** 63)],
        ['-0', -0],
        ['0', 0n],
        ['5.0', 5],
        ['1e3', 1000],
        ['1e-999', 0],
        ['-1e-999', -0],
      ];
      for (const [text, value] of cases) expect(read(`[${text}]`, [0])).toEqual([value]);
    });
  });

  describe('faults', () => {
    it.each(MALFORMED_TEXTS)('%j is malformed, wherever it stands', (text) => {
      for (const around of AROUND) expect(reasonOf(around(text)), around(text)).toBe('malformed');
    });

    it.each(['', ' ', '\n\t'])('%j holds no value and is malformed', (text) => {
      expect(reasonOf(text)).toBe('malformed');
    });

    it.each(NOT_UTF8)('bytes %s that are not UTF-8 are malformed', (hex) => {
      expect(reasonOf(Uint8Array.from(Buffer.from(hex, 'hex')))).toBe('malformed');
    });

    it('rank size before depth and depth before syntax', () => {
      const limits = { maxPayloadBytes: 9, maxDepth: 2 };
      expect(reasonOf('[[1]]', limits)).toBe('none');
      expect(reasonOf('[[[[1]]]]]', limits)).toBe('too_large');
      expect(reasonOf('[[[1', limits)).toBe('too_deep');
      expect(reasonOf('x[[[', limits)).toBe('too_deep');
      expect(reasonOf(']]]x[[[', limits)).toBe('too_deep');
      expect(reasonOf('"[[[', limits)).toBe('malformed');
      expect(reasonOf('"\\"[[[', limits)).toBe('malformed');
      expect(reasonOf('x"a"[[[', limits)).toBe('too_deep');
      expect(reasonOf('[][][]', limits)).toBe('malformed');
      expect(reasonOf('1', { maxPayloadBytes: 9, maxDepth: 0 })).toBe('none');
      expect(reasonOf('[]', { maxPayloadBytes: 9, maxDepth: 0 })).toBe('too_deep');
    });

    it('nest to the ceiling of 127 and no deeper, whatever limit is asked', () => {
      const nested = (depth: number) => '['.repeat(depth) + ']'.repeat(depth);
      const limits = { maxPayloadBytes: 1 << 20, maxDepth: 127 };
      expect(reasonOf(nested(127), limits)).toBe('none');
      expect(reasonOf(nested(128), limits)).toBe('too_deep');
      expect(reasonOf('{"a":'.repeat(127) + '1' + '}'.repeat(127), limits)).toBe('none');
    });
  });

  describe('reading inside a larger buffer', () => {
    it('never looks past the end, at any alignment', () => {
      const text = '{"a":"0123456789","b":[12345,"x"],"c":true}';
      for (let before = 0; before < 9; before++) {
        place(`${'"'.repeat(before)}${text}"]}9e1`);
        const walker = engine.makeWalker([['a'], ['b', 0]], LIMITS);
        expect(walker.walk(bytes, before, before + text.length)).toBe(NO_REASON);
        expect(slotValue(walker, walker.slots, 0, bytes)).toBe('0123456789');
        for (let cut = 0; cut < text.length; cut++) {
          expect(walker.walk(bytes, before, before + cut)).toBe(MALFORMED);
        }
      }
    });

    it('forgets the record before, faults included', () => {
      const walker = engine.makeWalker([['a'], ['b']], LIMITS);
      const good = '{"a":1,"b":"x"}';
      const bad = '{"a":2,"b":';
      expect(walker.walk(bytes, 0, place(good))).toBe(NO_REASON);
      expect(walker.walk(bytes, 0, place(bad))).toBe(MALFORMED);
      const other = '{"b":3}';
      expect(walker.walk(bytes, 0, place(other))).toBe(NO_REASON);
      expect(slotValue(walker, walker.slots, 0, bytes)).toBe(MISSING);
      expect(slotValue(walker, walker.slots, 1, bytes)).toBe(3n);
    });
  });

  describe('a root that is no container', () => {
    it.each(['1,2', '"a","b"', '1]', '1],[2', ']', '"a":1', '"a\\', '"a', '1,', ',', '1 2', 'true,[]'])(
      '%j is malformed',
      (text) => expect(reasonOf(text)).toBe('malformed'),
    );

    it('is read up to its end, and leaves the bytes around it as they were', () => {
      const trial = new WalkerTrial([[], [0], ['a']], LIMITS, [engine]);
      for (const text of ['12', ' -1.5e3 ', 'null', '"a,]"', '"\\n"', '1e', 'tru', `"${'é'.repeat(30)}"`]) {
        for (const at of [0, 1, 63]) {
          trial.check(utf8.encode(text), { at, before: 1, after: 2 });
          expect(trial.isUntouched()).toBe(true);
        }
      }
    });
  });

  describe('wanted paths', () => {
    it('may be none: the payload is then only validated', () => {
      const walker = engine.makeWalker([], LIMITS);
      const length = place('{"a":[1,2,{"b":"c"}]}');
      expect(walker.walk(bytes, 0, length)).toBe(NO_REASON);
      expect(walker.walk(bytes, 0, length - 1)).toBe(MALFORMED);
    });

    it('give an integer and a double their own kinds', () => {
      const walker = engine.makeWalker([[0], [1]], LIMITS);
      const length = place('[5,5.0]');
      expect(walker.walk(bytes, 0, length)).toBe(NO_REASON);
      expect([...walker.slots.kinds.subarray(0, 2)]).toEqual([SLOT_INTEGER, SLOT_DOUBLE]);
    });
  });
});

describe('only the kernel', () => {
  const { stage: bytes, makeWalker } = KERNEL_ENGINE;

  it('tells plain text from text with escapes, and points between the quotes', () => {
    const walker = makeWalker([['a'], ['b']], LIMITS);
    const { written } = utf8.encodeInto('{"a":"é plain","b":"tab\\t"}', bytes);
    expect(walker.walk(bytes, 0, written)).toBe(NO_REASON);
    expect([...walker.slots.kinds.subarray(0, 2)]).toEqual([SLOT_STRING, SLOT_STRING_ESCAPED]);
    expect(bytes.subarray(walker.slots.starts[0], walker.slots.ends[0])).toEqual(utf8.encode('é plain'));
  });

  it('needs its paths in order without repeats', () => {
    expect(() => makeWalker([['b'], ['a']], LIMITS)).toThrow('strictly ascending');
    expect(() => makeWalker([['a'], ['a']], LIMITS)).toThrow('strictly ascending');
  });

  it('reads a payload of 32 MiB that has a literal in every block', () => {
    const size = 32 << 20;
    const walker = makeWalker([[size / 64 - 1]], { ...LIMITS, maxPayloadBytes: size });
    const payload = Buffer.from(bytes.buffer, bytes.byteOffset, size).fill(',true'.padEnd(64));
    payload.write('[');
    payload.write(']', size - 1);
    expect(walker.walk(bytes, 0, size)).toBe(NO_REASON);
    expect(slotValue(walker, walker.slots, 0, bytes)).toBe(true);
    payload.write(',trux', size - 64);
    expect(walker.walk(bytes, 0, size)).toBe(MALFORMED);
  });
});

describe('against the decoder', () => {
  const paths = RANDOM_PATHS;

  it('chosen texts give the same values and reasons, wherever they stand', () => {
    const trial = new WalkerTrial(paths, LIMITS);
    for (const text of [...WELL_FORMED_TEXTS, ...MALFORMED_TEXTS]) {
      for (const around of AROUND) trial.check(utf8.encode(around(text)));
    }
  });

  it('random documents give the same values and damaged ones the same reason', () => {
    const random = new Seeded(fuzzSeed(1));
    const limits = { maxPayloadBytes: 300, maxDepth: 3 };
    const trial = new WalkerTrial(paths, limits);
    const seen = new Map<number, number>();
    for (let round = 0; round < fuzzScale(20_000); round++) {
      let bytes = utf8.encode(randomJson(random, ANY_DOCUMENT));
      if (random.chance(0.4)) bytes = breakJson(random, bytes) as Uint8Array<ArrayBuffer>;
      const reason = trial.check(bytes);
      seen.set(reason, (seen.get(reason) ?? 0) + 1);
    }
    for (const reason of [NO_REASON, MALFORMED, TOO_LARGE, TOO_DEEP])
      expect(seen.get(reason)).toBeGreaterThan(fuzzScale(500));
  });

  it('every truncation of every conformance payload up to 4 KiB gives the same reason', () => {
    const trial = new WalkerTrial(paths, LIMITS, [KERNEL_ENGINE]);
    const payloads = distinctPayloads().filter((payload) => payload.length <= 4096);
    expect(payloads.length).toBeGreaterThan(150);
    for (const payload of payloads) {
      for (let length = payload.length; length >= 0; length--) trial.check(payload.slice(0, length));
    }
  });

  it('every single-byte change of short conformance payloads gives the same reason', () => {
    const trial = new WalkerTrial(paths, LIMITS, [KERNEL_ENGINE]);
    const payloads = distinctPayloads().filter((payload) => payload.length > 0 && payload.length <= 120);
    const changes = [
      0x00, 0x1f, 0x20, 0x22, 0x2c, 0x2d, 0x2e, 0x30, 0x39, 0x3a, 0x5b, 0x5c, 0x5d, 0x65, 0x75, 0x7b, 0x7d,
    ];
    let changed = 0;
    for (const payload of fuzzSample(payloads, 11)) {
      for (let at = 0; at < payload.length; at++) {
        for (const byte of [...changes, 0x7f, 0x80, 0xc3, 0xed, 0xff]) {
          const copy = payload.slice();
          copy[at] = byte;
          trial.check(copy);
          changed++;
        }
      }
    }
    expect(changed).toBeGreaterThan(fuzzScale(50_000));
  });

  function distinctPayloads(): Uint8Array[] {
    const payloads = new Map<string, Uint8Array>();
    for (const { payload } of [...recordCases('laser-eval-json'), ...recordCases('laser-explain')]) {
      payloads.set(Buffer.from(payload).toString('latin1'), payload);
    }
    return [...payloads.values()];
  }
});
