/** The MessagePack walker finds the values and the faults that the decoder finds, and filters get the same verdicts. */
import { describe, expect, it } from 'vitest';
import { meaningAt } from '../../../src/core/record/meaning.js';
import { SLOT_ARRAY, SLOT_OBJECT, SLOT_PLAIN, SLOT_TYPED, Slots } from '../../../src/core/record/slots.js';
import { ValueTape } from '../../../src/core/record/value-tape.js';
import { MALFORMED, NO_REASON, type Reason, TOO_DEEP, TOO_LARGE } from '../../../src/core/record/verdict.js';
import { Adapter } from '../../../src/engine/codec/adapter.js';
import { decodeMsgpackPayload } from '../../../src/engine/codec/msgpack/decode.js';
import { MsgpackWalker } from '../../../src/engine/codec/msgpack/walker.js';
import type { DecoderLimits, PayloadWalker } from '../../../src/engine/codec/walker.js';
import { pathsInOrder } from '../../support/codec/payload-corpus.js';
import { slotValue, textAt } from '../../support/codec/slot-value.js';
import { compareFilters } from '../../support/filter/language-differential.js';
import { loweredIn } from '../../support/filter/languages.js';
import { shown } from '../../support/filter/program.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';

const SEED = fuzzSeed(43);
const PLAIN = { maxPayloadBytes: 1 << 20, maxDepth: 64 };
const CEL: DecoderLimits = { ...PLAIN, isTyped: true, celRules: 'all' };
const STEPS = ['a', 'b', '1', '-3', 'true', 'type', 'data', '\ufffd', '18446744073709551615', 0, 1, 10];
const PATHS = [
  [],
  ...STEPS.flatMap((step) => [
    [step],
    ...STEPS.flatMap((next) => [[step, next], ...(next === 'data' ? [[step, next, 1]] : [])]),
  ]),
];

const KEYS = `a161 a161 a161 a162 d90162 c40161 01 cc01 d30000000000000001 a131 a23031 00 a130 0a a23130 fd a22d33 c3 c2
  a474727565 a474797065 a464617461 a1ff c401c3 a3efbfbd a0 cfffffffffffffffff d38000000000000000`.split(/\s+/);
const SCALARS = `c0 c2 c3 00 01 7f e0 ff ccff d080 d1ff7f ceffffffff d280000000 cf001fffffffffffff cf0020000000000000
  d3ffe0000000000001 d3ffe0000000000000 d3ffdfffffffffffff d37fffffffffffffff ca419feb85 ca7fc00000 cb8000000000000000
  a0 a161 a178 a2c3a9 a178 a3efbbbf a2c378 a5616263f09f d7ffee6b280000000000 d5ff0000 c70005 d46300`.split(/\s+/);

function randomHex(random: Seeded, bytes: number): string {
  return Buffer.from(Array.from({ length: bytes }, () => random.below(256))).toString('hex');
}

function hexOf(number: number, bytes: number): string {
  return number.toString(16).padStart(2 * bytes, '0');
}

/** Returns a head with a length of 1, 2 or 4 bytes. `first` is the code of the shortest. */
function sized(random: Seeded, first: number, length: number): string {
  const form = random.below(3);
  return hexOf(first + form, 1) + hexOf(length, 1 << form);
}

function randomValue(random: Seeded, depth: number): string {
  const count = random.pick([0, 1, 2, 2, 3, 4, 11]);
  switch (depth === 0 && random.chance(0.8) ? 0 : random.below(depth < 2 ? 10 : 7) + (depth < 2 ? 0 : 3)) {
    case 0:
    case 1: {
      const members = Array.from({ length: count }, () => random.pick(KEYS) + randomValue(random, depth + 1));
      return random.pick([hexOf(0x80 + count, 1), `de${hexOf(count, 2)}`, `df${hexOf(count, 4)}`]) + members.join('');
    }
    case 2: {
      const elements = Array.from({ length: count }, () => randomValue(random, depth + 1));
      return random.pick([hexOf(0x90 + count, 1), `dc${hexOf(count, 2)}`, `dd${hexOf(count, 4)}`]) + elements.join('');
    }
    case 3:
      return sized(random, 0xc4, count) + randomHex(random, count);
    case 4:
      return sized(random, 0xc7, count) + random.pick(['05', 'ff', '80', '62']) + randomHex(random, count);
    case 5: {
      const wide = `c70cff0${randomHex(random, 4).slice(1)}${random.pick(['0000003a', 'fffffff1', '00000000'])}`;
      return random.pick(['d6ff', `d7ff${randomHex(random, 4)}`, wide]) + randomHex(random, 4);
    }
    case 6: {
      const code = 0xca + random.below(10);
      return hexOf(code, 1) + randomHex(random, [4, 8, 1, 2, 4, 8, 1, 2, 4, 8][code - 0xca]!);
    }
    case 7: {
      const text =
        '78'.repeat(random.pick([0, 1, 3, 4, 7, 130])) + random.pick(['', '', 'c3a9', 'ff']) + '79'.repeat(count);
      return sized(random, 0xd9, text.length / 2) + text;
    }
    default:
      return random.pick(SCALARS);
  }
}

/** Most payloads are whole. The others are cut off, or have another byte somewhere. */
function randomPayload(random: Seeded): Buffer {
  const payload = Buffer.from(randomValue(random, 0), 'hex');
  if (random.chance(0.2)) payload[random.below(payload.length)] = random.below(256);
  return random.chance(0.1) ? payload.subarray(0, random.below(payload.length)) : payload;
}

/** Describes a slot or a cell without its entries. */
function describeValue(walker: PayloadWalker, bytes: Uint8Array, slots: Slots, index: number): string {
  const plain = new Slots(1);
  plain.take(0, slots, index);
  const kind = (plain.kinds[0]! &= SLOT_PLAIN);
  const value = kind >= SLOT_ARRAY ? kind : slotValue(walker, plain, 0, bytes);
  const meaning = slots.kinds[index]! >= SLOT_TYPED ? meaningAt(walker, slots, index).kind : '';
  return `${kind >= SLOT_ARRAY ? 'container' : typeof value} ${Object.is(value, -0) ? '-0' : String(value)} ${meaning}`;
}

function describeCell(walker: PayloadWalker, bytes: Uint8Array, tape: ValueTape, cell: number): string {
  const entries = new Map<string | number, string>();
  for (let entry = cell + 1; entry < tape.past[cell]!; entry = tape.past[entry]!) {
    const value = describeCell(walker, bytes, tape, entry);
    const keyKind = tape.keyKinds[entry]!;
    if (tape.slots.kinds[cell] !== SLOT_OBJECT) entries.set(entry, value);
    else {
      const key = textAt(walker, bytes, keyKind & SLOT_PLAIN, tape.keyStarts[entry]!, tape.keyEnds[entry]!);
      entries.set(key, `${key} ${keyKind >= SLOT_TYPED}: ${value}`);
    }
  }
  return `${describeValue(walker, bytes, tape.slots, cell)} [${[...entries.values()].join()}]`;
}

const tape = new ValueTape();

function findings(walker: PayloadWalker, bytes: Uint8Array, start: number, end: number): [Reason, ...string[]] {
  const reason = walker.walk(bytes, start, end);
  if (reason !== NO_REASON) return [reason];
  const found: string[] = [];
  for (let slot = 0; slot < walker.slots.count; slot++) {
    if (walker.slots.kinds[slot] === 0) continue;
    found.push(`${slot}: ${describeValue(walker, bytes, walker.slots, slot)}`);
    if ((walker.slots.kinds[slot]! & SLOT_PLAIN) < SLOT_ARRAY) continue;
    tape.clear();
    walker.writeTape(tape, bytes, slot);
    found.push(describeCell(walker, bytes, tape, 0));
  }
  return [reason, ...found];
}

/** Returns a function that compares the walker with the decoder, on a payload alone and amid other bytes. */
function trialOf(limits: DecoderLimits, wanted = PATHS): (payload: Buffer) => Reason {
  const paths = pathsInOrder(wanted);
  const [walker, adapter] = [new MsgpackWalker(paths, limits), new Adapter(paths, limits, [decodeMsgpackPayload])];
  return (payload) => {
    const expected = findings(adapter, payload, 0, payload.length);
    const amid = Buffer.concat([Buffer.of(0xc3, 0x91, 0xff), payload, Buffer.alloc(16, payload.length * 37)]);
    const name = payload.toString('hex', 0, 500);
    expect(findings(walker, payload, 0, payload.length).join('\n'), name).toBe(expected.join('\n'));
    expect(findings(walker, amid, 3, 3 + payload.length).join('\n'), name).toBe(expected.join('\n'));
    return expected[0];
  };
}

describe('the MessagePack walker', () => {
  it(`agrees with the decoder on whole, cut and damaged payloads, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const rules = [CEL, CEL, PLAIN, { ...PLAIN, isTyped: true }, { ...CEL, maxDepth: 1, maxPayloadBytes: 200 }];
    const trials = rules.flatMap((limits) => [
      trialOf(limits),
      trialOf(
        limits,
        PATHS.filter(() => random.chance(0.1)),
      ),
    ]);
    const reasons = Array.from({ length: fuzzScale(30_000) }, () => random.pick(trials)(randomPayload(random)));
    expect(new Set(reasons)).toEqual(new Set([NO_REASON, MALFORMED, TOO_DEEP, TOO_LARGE]));
  });

  const trial = trialOf(CEL);

  it('agrees with the decoder on every first byte, as a value and as a key', () => {
    for (let code = 0; code < 256; code++)
      for (const zeros of [0, 1, 2, 3, 4, 5, 8, 9, 17, 30])
        for (const before of ['', '81']) trial(Buffer.from(before + hexOf(code, 1) + '00'.repeat(zeros), 'hex'));
  });

  it.each([
    ['the deepest nesting', `${'91'.repeat(64)}01`, NO_REASON],
    ['one level more', `${'91'.repeat(65)}01`, TOO_DEEP],
    ['a cut-off value that is too deep', `${'91'.repeat(65)}cd01`, MALFORMED],
    ['endless nesting', '8101'.repeat(400_000), TOO_DEEP],
    ['nested lists that each claim the whole payload', `${'dc1000'.repeat(60)}${'00'.repeat(4096)}`, MALFORMED],
    ['LZ4 of .NET', 'd5630000', MALFORMED],
    ['more bytes than the tape has cells', `92c50800${'07'.repeat(2048)}c8100005${'07'.repeat(4096)}`, NO_REASON],
    ...['c6', 'c9', 'db', 'dd', 'df'].flatMap((code) =>
      ['7fffffff', '80000000', 'ffffffff'].map((length) => [`${code} ${length}`, `${code}${length}0101`, MALFORMED]),
    ),
  ] as [string, string, Reason][])('has the reason of the decoder for %s', (_name, hex, reason) => {
    expect(trial(Buffer.from(hex, 'hex'))).toBe(reason);
  });

  it('reads a payload that has too many values for the decoder', () => {
    const payload = Buffer.concat([
      Buffer.from('82a162dd00200000', 'hex'),
      Buffer.alloc(2 ** 21, 0x80),
      Buffer.from('a16107', 'hex'),
    ]);
    const walker = new MsgpackWalker([['a']], { ...CEL, maxPayloadBytes: payload.length });
    expect(findings(walker, payload, 0, payload.length)).toEqual([NO_REASON, '0: bigint 7 ']);
  });

  it(`prints a timestamp as Temporal does, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const walker = new MsgpackWalker([[]], CEL);
    const [min, max] = [-62_135_596_800, 253_402_300_799];
    for (const seconds of [
      min,
      max,
      -1,
      0,
      ...Array.from({ length: 500 }, () => min + Math.floor(random.next() * (max - min))),
    ]) {
      const nanos = random.below(1000) * 10 ** random.below(7);
      const payload = Buffer.from(`c70cff${hexOf(nanos, 4)}${'00'.repeat(8)}`, 'hex');
      payload.writeBigInt64BE(BigInt(seconds), 7);
      const time = new Temporal.Instant(BigInt(seconds) * 10n ** 9n + BigInt(nanos)).toString();
      expect(findings(walker, payload, 0, payload.length)).toEqual([NO_REASON, `0: string ${time} timeText`]);
    }
  });

  it(`gives filters the verdicts of the reference evaluator, seed ${SEED}`, () => {
    const random = new Seeded(SEED);
    const texts = [
      'a == "x" || b == 1',
      'a > 19.98',
      'a == b',
      'a.join("-").size() > 1 || a.split("-")[0] < "2" || a.getHours("Asia/Tokyo") > 9',
      'a[-3] != null || payload[-3] != null',
      'a[1] > 0 || payload[1] != null',
      'a["1"] != null && has(a.b)',
      '"x" in a || 1 in a',
      'a.exists(x, x == 1 || x == true || x == "data")',
      'size(a) == 2',
      'hex(a.data) < "8" || hex(a) < "8"',
      'a > timestamp("2030-01-01T00:00:00Z") || a.startsWith("20")',
      'a.contains("\ufffd")',
      'string(payload).size() % 2 == 0',
      ...['x', 'type', 'true', '20', '\ufffd'].map((text) => `search("${text}")`),
    ];
    const verdicts = new Set<string>();
    for (let round = 0; round < fuzzScale(200); round++) {
      const some = random.shuffled(texts).slice(0, random.pick([1, 3, texts.length]));
      const filters = some.map((text) => loweredIn('cel', text, { codec: 'msgpack' }));
      const records = Array.from({ length: 60 }, () => ({
        payload: randomPayload(random),
        headerBlock: new Uint8Array(0),
      }));
      for (const outcome of compareFilters(filters, records, PLAIN, random, some).flat())
        verdicts.add(shown(outcome).verdict);
    }
    expect([...verdicts]).toEqual(expect.arrayContaining(['selected', 'rejected', 'fault']));
  });
});
