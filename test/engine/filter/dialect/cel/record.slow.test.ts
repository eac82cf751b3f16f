/** Tombstones, binary keys and headers, and times in other units: the program and the oracle give the same answers. */
import { describe, expect, it } from 'vitest';
import { decodeJson } from '../../../../../src/engine/codec/json/decode.js';
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD, MARK_ODD_HEADERS } from '../../../../../src/core/record/record-marks.js';
import { cel } from '../../../../../src/engine/filter/dialect/cel/build.js';
import { compileCel } from '../../../../../src/engine/filter/dialect/cel/compile.js';
import { conversionBetween } from '../../../../../src/engine/filter/dialect/convert.js';
import { compileProgram } from '../../../../../src/engine/filter/compiled/program.js';
import { Evaluator } from '../../../../../src/engine/filter/reference/evaluate.js';
import { encodeHeaders } from '../../../../../src/engine/segment/header-encode.js';
import { ADAPTER_ENGINE } from '../../../../support/codec/walker-engine.js';
import { storedRecord } from '../../../../support/filter/oracle.js';
import { DEFAULT_LIMITS, shown } from '../../../../support/filter/program.js';
import { cachedRegexEngine as regex } from '../../../../support/filter/regex-engine.js';
import { fuzzScale, fuzzSeed } from '../../../../support/fuzz-mode.js';
import { Seeded } from '../../../../support/random/seeded.js';
import { problemFrom } from '../../../../support/refused.js';
import { compiled } from './judge.js';

/** `selected`, `rejected` or a reason. The record has the bytes of `hex` as its header `x` and as its key. */
function verdict(text: string, json: string | null, hex = ''): string {
  const { lowered } = compiled(text);
  const key = Buffer.from(hex, 'hex');
  const value = { kind: 'raw', value: key } as const;
  const headers = ['x', ''].map((name) => ({ key: name, value }));
  const block = encodeHeaders(headers, true);
  const payload = Buffer.from(json ?? '');
  const marks = MARK_KEY_LAST | MARK_ODD_HEADERS | (json === null ? MARK_NULL_PAYLOAD : 0);
  const record = { ...storedRecord(block, payload, marks), key };
  const wanted = shown(new Evaluator(lowered, decodeJson, regex).evaluate(record, DEFAULT_LIMITS));
  const program = compileProgram([lowered], ADAPTER_ENGINE.programInputs(DEFAULT_LIMITS));
  program.setActive(0, true);
  program.begin(
    Buffer.concat([payload, block]),
    0,
    payload.length,
    payload.length,
    payload.length + block.length,
    marks,
  );
  if (wanted.verdict === 'selected') expect(program.select(), text).toBe(1);
  expect(shown(program.evaluate(0)), `${text} on ${json} and ${hex}`).toEqual(wanted);
  return wanted.reason ?? wanted.verdict;
}

describe('a tombstone', () => {
  it.each([
    'payload == null',
    'null == payload',
    'dyn(payload == null)',
    '!(payload != null)',
    'payload == null || a == 1',
  ])('and a JSON null are selected by %s', (text) => {
    expect([null, 'null', '{}'].map((json) => verdict(text, json))).toEqual(['selected', 'selected', 'rejected']);
  });

  it.each(['payload != null', 'dyn(payload != null)', 'payload != 5', 'a != 1', 'a == null', 'payload in [null]'])(
    'is not selected by %s',
    (text) => expect(verdict(text, null)).toBe('rejected'),
  );

  it('is not selected by a filter that was converted from net', () => {
    const options = { netCompat: false, document: 'input', regex } as const;
    const { text } = conversionBetween('net', 'cel')('{"path":"","value":null}', options);
    expect([null, 'null'].map((json) => verdict(text, json))).toEqual(['rejected', 'selected']);
  });

  it.each(['laser', 'net', 'iii'])('is not lost in a conversion to %s', (to) => {
    const convert = () =>
      conversionBetween('cel', to)('payload == null', { netCompat: false, document: 'input', regex });
    expect(problemFrom(convert).detail).toContain('no exact form');
  });
});

describe('binary data', () => {
  it.each([
    [String.raw`headers.x == b"\x00\xc8" && record.key == b'\000\310'`, '00c8', 'selected'],
    [String.raw`headers.x == b"\x00\x03" && headers.x in [b"\xff", b"\x00\x03"]`, '0003', 'selected'],
    [String.raw`record.key < b"\x00\x80" && record.key != b"\x00"`, '0003', 'selected'],
    ['record.key == b"é" && record.key == "é"', 'c3a9', 'selected'],
    ['hex(headers.x) == "00c8" && hex(record.key).startsWith("00")', '00c8', 'selected'],
    ['hex(record.key) == ""', '', 'selected'],
    ['bigEndian(record.key) == 1234', '00000000000004d2', 'selected'],
    ['bigEndian(headers.x) == -2', 'fffffffe', 'selected'],
    ['bigEndian(headers.x) == 9007199254740993', '0020000000000001', 'selected'],
    ['bigEndian(headers.x) == 0', '', 'type_mismatch'],
    ['bigEndian(headers.x) == 0', '000000000000000000', 'type_mismatch'],
    [String.raw`id == b"\x00\xc8" && hex(id) == "00c8" && bigEndian(id) == 200`, '', 'selected'],
    ['hex(wide) != ""', '', 'type_mismatch'],
    ['n != b"5"', '', 'selected'],
  ])('%s on the bytes "%s" is %s', (text, hex, wanted) => {
    expect(verdict(text, '{"id":[0,200],"wide":[256],"n":5}', hex)).toBe(wanted);
  });

  it('is read by bigEndian as Java writes integers', () => {
    const random = new Seeded(fuzzSeed(31));
    for (let round = 0; round < 1000 * fuzzScale; round++) {
      const bytes = Buffer.from(
        Array.from({ length: 1 + random.below(8) }, () => random.pick([0, 255, random.below(256)])),
      );
      const wanted = Buffer.concat([Buffer.alloc(8 - bytes.length, bytes[0]! > 127 ? 255 : 0), bytes]).readBigInt64BE();
      expect(verdict(`bigEndian(record.key) == ${wanted}`, '{}', bytes.toString('hex'))).toBe('selected');
    }
  });

  it('has one spelling in the canonical text and in templates', () => {
    expect(compiled(String.raw`a == B'A\310'`).canonical).toBe(String.raw`a == b"\x41\xc8"`);
    expect(cel`a == ${Uint8Array.of(65, 200)}`.filter).toBe(String.raw`a == b"\x41\xc8"`);
  });
});

describe('`timestamp` with a second argument', () => {
  it.each([
    ['s', '1767225600.123', '2026-01-01T00:00:00.123Z'],
    ['s', '-0.25', '1969-12-31T23:59:59.75Z'],
    ['ms', '1767225600123', '2026-01-01T00:00:00.123Z'],
    ['ms', '1767225600123.5', '2026-01-01T00:00:00.1235Z'],
    ['ms', '-1', '1969-12-31T23:59:59.999Z'],
    ['us', '1767225600123456', '2026-01-01T00:00:00.123456Z'],
    ['ns', '1767225600123456789', '2026-01-01T00:00:00.123456789Z'],
    ['ns', '18446744073709551615', '2554-07-21T23:34:33.709551615Z'],
    ['ns', '-9223372036854775807', '1677-09-21T00:12:43.145224193Z'],
    ['UTC', '"2026-01-01 08:00:00"', '2026-01-01T08:00:00Z'],
    ['UTC', '"2026-01-01T08:00:00.5"', '2026-01-01T08:00:00.5Z'],
    ['UTC', '"2026-01-01T08:00:00+02:00"', '2026-01-01T06:00:00Z'],
  ])('"%s" reads %s as %s', (form, value, time) => {
    expect(verdict(`timestamp(a, "${form}") == timestamp("${time}")`, `{"a":${value}}`)).toBe('selected');
  });

  it.each([
    ['s', '1767225600123'],
    ['ms', '1e300'],
    ['ms', '"5"'],
    ['UTC', '5'],
    ['UTC', '"2026-01-01"'],
    ['UTC', '"2026-01-01T08:00:00."'],
  ])('"%s" finds a mismatch in %s', (form, value) => {
    expect(verdict(`timestamp(a, "${form}") > timestamp(0)`, `{"a":${value}}`)).toBe('type_mismatch');
  });

  it('gives the same time for a field as for a literal', () => {
    const random = new Seeded(fuzzSeed(32));
    for (let round = 0; round < 2000 * fuzzScale; round++) {
      const digits = (count: number) => Array.from({ length: count }, () => random.below(10)).join('');
      const value = `${random.pick(['', '-'])}1${digits(random.below(19))}${random.pick(['', `.${digits(7)}`])}`;
      const form = random.pick(['s', 'ms', 'us', 'ns']);
      expect(verdict(`timestamp(a, "${form}") == timestamp(${value}, "${form}")`, `{"a":${value}}`)).not.toBe(
        'rejected',
      );
    }
  });
});

it('a record without a topic fits no test of its name', () => {
  for (const text of ['record.topic == ""', 'record.topic != "a"', '!(record.topic == "a")', 'has(record.topic)'])
    expect(verdict(text, '{"topic":"b"}'), text).toBe('rejected');
});

describe('a mistake', () => {
  it.each([
    ['timestamp(a, "Europe/Oslo") > timestamp(0)', '"UTC" for a string'],
    ['timestamp(a, unit) > timestamp(0)', '"ms"'],
    ['timestamp("soon", "UTC") > timestamp(0)', 'a date and a time'],
    ['a.startsWith(b"x")', '`string(…)`'],
    [String.raw`a == b"\u00e9"`, 'each byte'],
    ['record.stream == "a"', '`record.topic`, `record.partition`'],
  ])('in %s is refused with advice', (text, advice) => {
    expect(problemFrom(() => compiled(text)).detail).toContain(advice);
  });

  it('may be a division that other engines round', () => {
    const texts = ['a / 2 == 2', 'int(a / 2) == 2', 'double(a) / double(2) == 2', 'a * 1.0 / b == 2'];
    const warned = texts.map((text) => compileCel(text, { strict: true, regex, seeksMistakes: true }).warnings);
    expect(warned).toMatchObject([[{ reason: 'exact_division' }], [], [], []]);
    expect(warned[0]![0]!.hint).toContain('`int(a / 2)`');
  });
});
