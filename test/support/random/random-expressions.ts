/** Seeded random CEL expressions with every kind of term, and records whose values are at the edges of their rules. */
import { Refusal } from '../../../src/core/error-codes.js';
import { MARK_KEY_LAST, MARK_ODD_HEADERS } from '../../../src/core/record/record-marks.js';
import { encodeHeaders } from '../../../src/engine/segment/header-encode.js';
import { loweredIn } from '../filter/languages.js';
import { breakJson } from './random-json.js';
import { randomMadeCondition, randomMadeValue } from './random-made-values.js';
import { maybeOdd, randomRecord } from './random-record.js';
import type { Seeded } from './seeded.js';
import type { RecordBytes } from '../codec/staged-batch.js';

const words = (text: string) => text.split(/\s+/);

export const EDGE_NUMBERS =
  words(`0 -0 1 -1 2 3 -7 1.0 2.5 -0.5 0.1 1e22 1e23 1e308 5e-324 0.30000000000000004 4294967296
  9007199254740991 9007199254740992 9007199254740993 -9007199254740993 9223372036854775807 9223372036854775808
  -9223372036854775808 -9223372036854775809 18446744073709551615 18446744073709551616 253402300799 253402300800`);
export const EDGE_TIMES = [
  '2026-01-31 08:00:00.25+0130',
  ...words(`2026-01-31T06:30:00.250000001Z 2024-02-29t23:59:59-23:59 2100-02-29T00:00:00Z 1969-12-31T23:59:59.5z
  0001-01-01T00:00:00Z 0000-12-31T23:30:00-01:00 9999-12-31T23:59:59.999999999Z`),
];
export const EDGE_DURATIONS = words(`0 -0 5m +1h30m -1.5s .5ms 1.us 7µs 1.9ns 0.0000000001h 999999999ms 1d
  2562047h47m16.854775807s 2562047h47m16.854775808s -2562047h47m16.854775808s`);
export const EDGE_TEXTS = [
  '',
  'a\nb',
  ...words('a b ab Ab aab aaab é 😀 \uffff \ufeffa +5 007 .5 5. 1e999 NaN -inf - true'),
  ...words('10.0.0.1 10.0.0.0/8 1:0::A ::/0'),
];

const FIELDS = ['a', 'b', 'c'];
const RELATIONS = words('== == != < <= > >=');
const CONSTANTS = words('0 1 2 2.5 -1 9007199254740993 "a" "a" "b" "ab" "" true null');
const OTHER_INPUTS = words('headers.h headers.n headers.raw headers.kind record.key record.offset record.time payload');

const SOUGHT = ['', 'a\nb', ...words('a b c ab AB é É 😀 / u00 true 1 0 .0 -7 e2 e+2 993 616 NaN 01-31T { [ "')];
const IN_JSON_TEXTS = words('{"a": ,"b": ,"a": "": [] {} [" 1, 0] e+ \\n \\" é/ null true');

export function randomSearch(random: Seeded, texts: readonly string[]): string {
  return `search(${JSON.stringify(random.pick(texts))}${random.pick(['', '', ', "i"'])})`;
}

/** Returns an expression that compiles for every codec. `fields` are the paths of the payload that it may read. */
export function randomExpression(random: Seeded, fields: readonly string[] = FIELDS): string {
  for (let tries = 1; ; tries++) {
    const text = condition(random, fields, 1 + random.below(3));
    try {
      loweredIn('cel', text, { codec: 'json' });
      return text;
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || tries === 100) throw thrown;
    }
  }
}

function condition(random: Seeded, names: readonly string[], depth: number): string {
  const any = () => value(random, names, random.below(depth + 1));
  const other = () => (random.chance(0.5) ? random.pick(CONSTANTS) : any());
  const inner = (more: readonly string[] = []) => condition(random, [...names, ...more], depth - 1);
  const element = `e${depth}`;
  const loop = () =>
    `${any()}.${random.pick(['exists', 'all', 'exists_one'])}(${element}, ${inner(Array(2 * names.length).fill(element))})`;
  const tests = [
    () => `${any()} ${random.pick(RELATIONS)} ${other()}`,
    () => `${other()} ${random.pick(RELATIONS)} ${any()}`,
    () => `${other()} in ${any()}`,
    () => `${any()} in [${other()}, ${other()}]`,
    () => `${any()}.${random.pick(['startsWith', 'endsWith', 'contains'])}(${other()})`,
    () => random.pick([`${any()}.matches("^a+b")`, `has(${any()}.a)`, 'has(a)', '"h" in headers', any()]),
    () => randomSearch(random, SOUGHT),
    () => `${optional(random, any)}.hasValue()`,
    () => random.pick([`cidr("10.0.0.0/8").containsIP(${any()})`, `${any()}.containsCIDR(${any()})`, `isIP(${any()})`]),
    () => randomMadeCondition(random, any),
    () => randomMadeCondition(random, () => random.pick(names)),
    () => `string(${random.pick(['payload', ...names])}).contains(${JSON.stringify(random.pick(IN_JSON_TEXTS))})`,
  ];
  const groups = [
    () => `(${inner()} ${random.pick(['&&', '||'])} ${inner()})`,
    () => `(${inner()} && ${random.pick(['headers.kind', ...names])} == "a")`,
    () => `(${random.pick(['headers.kind', ...names])} == "a" && ${inner()})`,
    () => `!(${inner()})`,
    () => `(${inner()} ? ${inner()} : ${inner()})`,
    loop,
    loop,
  ];
  return random.pick(depth > 0 && random.chance(0.6) ? groups : tests)();
}

function value(random: Seeded, names: readonly string[], depth: number): string {
  if (depth === 0) return random.pick(random.chance(0.15) ? OTHER_INPUTS : names);
  const inner = () => value(random, names, random.below(depth));
  return random.pick([
    () => `${inner()}.${random.pick(FIELDS)}`,
    () => `${inner()}[${random.pick(['0', '1', inner()])}]`,
    () => `${random.pick(words('int uint double string timestamp duration'))}(${inner()})`,
    () => `${random.pick(['size', 'json'])}(${inner()})`,
    () => random.pick([`${inner()}.lowerAscii()`, `(-${inner()})`]),
    () => `(${inner()} ${random.pick(words('+ + - * / %'))} ${random.pick(['2', inner()])})`,
    () => randomMadeValue(random, inner),
    () => randomMadeValue(random, inner),
    () => `${optional(random, inner)}.${random.pick(['value()', `orValue(${random.pick([...CONSTANTS, inner()])})`])}`,
    () => `${random.pick(['ip', 'cidr'])}(${inner()})`,
  ])();
}

function optional(random: Seeded, operand: () => string): string {
  const step = (mark: string) =>
    random.pick([`.${mark}${random.pick(FIELDS)}`, `[${mark}${random.pick(['0', '1', operand()])}]`]);
  const path = operand() + step('?') + (random.chance(0.3) ? step(random.pick(['', '?'])) : '');
  return random.chance(0.2) ? `${path}.or(${optional(random, operand)})` : path;
}

/** Returns JSON with repeated and escaped keys, and with JSON inside texts. */
export function edgeJson(random: Seeded, depth: number): string {
  const inner = () => edgeJson(random, depth - 1);
  const several = (make: () => string) =>
    Array.from({ length: random.below(5) }, make).join(random.pick([',', ' ,\t']));
  const scalars = [
    () => random.pick(CONSTANTS),
    () => random.pick(words('"a" "\\u0061" "\\ud83d\\ude00" "\\u00E9\\/\\uffff" false')),
    () => random.pick(EDGE_NUMBERS),
    () => JSON.stringify(random.pick(random.pick([EDGE_NUMBERS, EDGE_TIMES, EDGE_DURATIONS, EDGE_TEXTS]))),
  ];
  const containers = [
    () => `[${several(inner)}]`,
    () => `{${several(() => `"${random.pick([...FIELDS, '\\u0061', ''])}":${inner()}`)}}`,
    () => JSON.stringify(random.chance(0.05) ? '['.repeat(65) : inner()),
  ];
  return random.pick(depth > 0 && random.chance(0.55) ? containers : scalars)();
}

export function edgePayload(random: Seeded): Uint8Array {
  const values = FIELDS.map(() => edgeJson(random, 2));
  const members = FIELDS.filter(() => random.chance(0.9)).map((name) => `"${name}":${random.pick(values)}`);
  return Buffer.from(`{${members.join(',')}}`);
}

/** A record with an offset, and often with a time and a key. Some are broken. */
export function edgeRecord(random: Seeded): RecordBytes {
  const payload = edgePayload(random);
  const record: RecordBytes = {
    payload: random.chance(0.05) ? breakJson(random, payload) : payload,
    headerBlock: randomRecord(random).headerBlock,
    entry: {
      offset: random.pick([0, 1, 2, Number.MAX_SAFE_INTEGER]),
      timestampHigh: random.pick([0, 412_073, 2 ** 32 - 1]),
      timestampLow: random.pick([0, 1_000_000, 2 ** 32 - 1]),
    },
  };
  if (random.chance(0.15)) {
    const floats = ['h', 'n', 'kind'].map((key) => {
      const number = random.pick([0.1, 19.99, 1.5, -0, 123_456_789, 2 ** 63, 1e-40, NaN, Infinity]);
      return { key, value: { kind: random.pick(['f32', 'f32', 'f64'] as const), value: number } };
    });
    return { ...record, headerBlock: encodeHeaders(floats) };
  }
  if (random.chance(0.6)) return maybeOdd(random, record);
  const entries = ['raw', 'kind', 'kafka.key'].map((key) => {
    const bytes = random.chance(0.2) ? Buffer.of(0xff) : Buffer.from(random.pick(['a', '', edgeJson(random, 1)]));
    return { key, value: { kind: 'raw', value: bytes } as const };
  });
  return {
    ...record,
    headerBlock: encodeHeaders(entries, true),
    marks: MARK_ODD_HEADERS | (random.chance(0.8) ? MARK_KEY_LAST : 0),
  };
}
