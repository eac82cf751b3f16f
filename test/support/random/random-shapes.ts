/**
 * Random producers of JSON records. The records of one producer share their shape, as those of a real topic do: they have
 * the same keys in the same order and the same spacing, but other values, optional members and arrays of any length.
 */
import { breakJson, randomScalar, spellString } from './random-json.js';
import type { Seeded } from './seeded.js';

/** Returns another record each time. */
export type Producer = () => string;

/** The long keys differ in one byte, at the start, in the middle or at the end of a block of 16 bytes. */
const LONG_KEY = 'abcdefghijklmnopqrstuvwxyz0123456789ABCDEFGHIJ';
export const LONG_KEYS: readonly string[] = [12, 13, 14, 15, 29, 30, 46].flatMap((length) => [
  LONG_KEY.slice(0, length),
  `${LONG_KEY.slice(0, length - 1)}_`,
  `${LONG_KEY.slice(0, length >> 1)}_${LONG_KEY.slice((length >> 1) + 1, length)}`,
]);
/** `Aa` and `BB` have the same hash in the shape cache. */
const SHORT_KEYS = ['a', 'a', 'b', 'b', 'c', 'mode', 'é', '键', '', 'a.b', 'Aa', 'BB'];

/** The bytes that decide most in JSON, and their neighbours in ASCII and UTF-8. */
const TELLING_BYTES = Buffer.from(
  '"\\,:{}[] \n\t\x0b\0\x1f!#/019;-+.eEuntf\x7f\x80\x8f\x90\x9f\xa0\xbf\xc1\xc2\xe0\xed\xf0\xf4\xf5',
  'latin1',
);

const EDGE_NUMBERS = ['1e99', '1e308', '1e309', '-1e-400', '9'.repeat(308), '9'.repeat(309), `${'9'.repeat(250)}e99`];
const EDGE_STRINGS = ['\u0080\u07ff', '\u0800\ud7ff\ue000', '\u{10000}\u{10ffff}', '\\ud83d\\ude00', '\\\\\\"\\/\\b'];

function randomDigits(random: Seeded, most: number): string {
  return Array.from({ length: 1 + random.below(most) }, () => 1 + random.below(9)).join('');
}

/** Each field of a producer has one of these types. */
const FIELD_TYPES: readonly ((random: Seeded) => string)[] = [
  (random) => String(random.below(random.pick([2, 1000]))),
  (random) => randomDigits(random, 20),
  (random) => String((random.below(20_000) - 5000) / 100),
  (random) => `${random.pick(['', '-'])}${randomDigits(random, 18)}.${randomDigits(random, 18)}`,
  (random) => random.pick(['true', 'false', 'null']),
  (random) => `"${'x'.repeat(random.below(random.pick([6, 70])))}"`,
  (random) => random.pick(['null', '"safe"', '"}],:"', '[]', '{}']),
  (random) => `"${'y'.repeat(random.below(40))}${random.pick(EDGE_STRINGS)}"`,
  (random) => (random.chance(0.1) ? random.pick(EDGE_NUMBERS) : '0'),
  randomScalar,
];

export function randomProducer(random: Seeded): Producer {
  const [comma, colon, inside] = random.pick([
    [',', ':', ''],
    [',', ':', ''],
    [', ', ': ', ''],
    [' ,\r\n\t', ' : ', '\n  '],
  ] as const);
  const enclose = (open: string, entries: string[], close: string): string =>
    `${open}${inside}${entries.join(comma)}${inside}${close}`;

  function createValue(depth: number): Producer {
    const roll = random.below(depth >= 4 ? 6 : 10);
    if (roll >= 6) return roll === 6 ? createArray(depth) : createObject(depth);
    if (roll > 0) return random.pick(FIELD_TYPES).bind(null, random);
    const choices = [createValue(depth + 1), createValue(depth + 1)];
    return () => random.pick(choices)();
  }

  function createArray(depth: number): Producer {
    const element = createValue(depth + 1);
    return () => enclose('[', Array.from({ length: random.below(4) }, element), ']');
  }

  function createObject(depth: number): Producer {
    const members = Array.from({ length: 1 + random.below(depth === 0 ? 6 : 3) }, () => {
      const key = random.pick(random.chance(0.8) ? SHORT_KEYS : LONG_KEYS);
      const written = random.chance(0.03) ? spellString(random, key) : `"${key}"`;
      return { written, value: createValue(depth + 1), share: random.pick([1, 1, 1, 0.5]) };
    });
    return () => {
      const present = members.filter(({ share }) => random.chance(share));
      return enclose(
        '{',
        present.map(({ written, value }) => written + colon + value()),
        '}',
      );
    };
  }

  const root = random.chance(0.15) ? createArray(0) : createObject(0);
  const behind = random.pick(['', '', '', '\n']);
  return () => root() + behind;
}

/** Returns the record with one small change, which usually makes it invalid. */
export function damageRecord(random: Seeded, record: Uint8Array): Uint8Array {
  if (random.chance(0.3)) return breakJson(random, record);
  const at = random.below(record.length + 1);
  const byte = Uint8Array.of(TELLING_BYTES[random.below(TELLING_BYTES.length)]!);
  return Buffer.concat([record.subarray(0, at), byte, record.subarray(at + random.below(2))]);
}
