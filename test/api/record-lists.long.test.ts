/** Random lists of records become the same frames as an obvious writer makes, however they are encoded and read. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { JSON_VALUES_MAX } from '../../src/core/limits/limits.js';
import { encodeHeaders, type HeaderInput } from '../../src/engine/segment/header-encode.js';
import { PackedRecords } from '../../src/engine/segment/list/packed-records.js';
import { readJsonBody, runBodyTask } from '../../src/engine/body/body.js';
import { readJsonFast } from '../../src/engine/body/json-body.js';
import { readMsgpackInPlace } from '../../src/engine/body/msgpack-body.js';
import { encodeMsgpack } from '../../src/api/msgpack.js';
import { bytesIn, SegmentArena } from '../../src/engine/body/segment-room.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';
import { Seeded } from '../support/random/seeded.js';
import { problemFrom } from '../support/refused.js';

afterEach(() => void vi.restoreAllMocks());

const LENGTHS = [0, 1, 2, 3, 4, 5, 7, 8, 31, 32, 63, 64, 254, 255, 256, 257, 700];
const EDGES = [0n, 7n, 8n, 15n, 16n, 31n, 32n, 53n, 63n, 64n].flatMap((bits) => [2n ** bits - 1n, 2n ** bits]);
const FLOATS = [0.5, -1.25, 1e-7, 3, 1e20, 1.1e300];
const STORED_KINDS = { int: 'i64', uint: 'u64', float: 'f64', string: 'string', raw: 'raw', bool: 'bool' };

/** A map whose names may repeat. */
class Pairs {
  entries;
  constructor(entries) {
    this.entries = entries;
  }
}

function generator(seed: number) {
  const random = new Seeded(fuzzSeed(seed));
  const several = (most, make) => Array.from({ length: random.below(most + 1) }, make);
  const bytes = () => Buffer.from(Array.from({ length: random.pick(LENGTHS) }, () => random.below(256)));
  const integer = (min, max) => {
    const edges = [...EDGES, ...EDGES.map((edge) => -edge), BigInt(Math.floor(random.next() * 2 ** 53))];
    return random.pick(edges.filter((edge) => edge >= min && edge <= max));
  };

  function text() {
    const characters = Array.from({ length: random.pick(LENGTHS) }, () => random.pick([...'az"\\\n\0']));
    if (random.chance(0.3)) characters[random.below(characters.length)] = random.pick([...'é€😀\uFFFD\uFEFF']);
    return characters.join('');
  }

  function header() {
    const values = {
      string: text,
      raw: bytes,
      int: () => integer(-(2n ** 63n), 2n ** 63n - 1n),
      uint: () => integer(0n, 2n ** 64n - 1n),
      float: () => random.pick(FLOATS),
      bool: () => random.chance(0.5),
    };
    const kind = random.pick(Object.keys(values));
    const value = random.chance(0.1) ? null : { kind, value: values[kind]() };
    if (random.chance(0.03)) return { key: bytes().toString('base64'), key_kind: 1n, value };
    return { key: text(), key_kind: random.pick([undefined, null, 2n]), value };
  }

  function content(name) {
    if (random.chance(0.3)) return { [`${name}_text`]: text(), [name]: random.pick([undefined, null]) };
    return { [name]: random.chance(0.1) ? null : bytes(), [`${name}_text`]: random.pick([undefined, null]) };
  }

  /** Up to three lists, whose offsets rise. */
  function lists() {
    let offset = integer(0n, 2n ** 32n) - 1n;
    if (random.chance(0.1)) offset = 2n ** 53n - 2n ** 40n;
    const record = () => ({
      offset: (offset += 1n + (random.chance(0.5) ? 0n : integer(0n, 2n ** 32n))),
      timestamp: random.pick([undefined, null, integer(0n, 2n ** 64n - 1n)]),
      headers: random.pick([undefined, null, several(3, header), several(random.pick([2, 2, 2, 18]), header)]),
      ...content('payload'),
      ...(random.chance(0.5) && content('key')),
    });
    return Array.from({ length: 1 + random.below(3) }, () => [record(), ...several(3, record)]);
  }

  function entriesOf(value) {
    const entries = value instanceof Pairs ? value.entries : Object.entries(value);
    const given = entries.filter(([, member]) => member !== undefined).map((entry) => [random.next(), entry]);
    return given.sort(([a], [b]) => a - b).map(([, entry]) => entry);
  }

  /** `forms` has each code, with the bytes and the range of the number behind it. A short form is its own number. */
  function head(number: bigint, short, forms, isShortest = false) {
    if (short !== undefined && (isShortest || random.chance(0.7))) return Buffer.of(short);
    const [code, width] = random.pick(forms.filter(([, , min, end]) => number >= min && number < end));
    const wide = Buffer.alloc(8);
    wide.writeBigUInt64BE(BigInt.asUintN(64, number));
    return Buffer.of(code, ...wide.subarray(8 - width));
  }
  const unsigned = (code, widths) => widths.map((width, at) => [code + at, width, 0n, 2n ** BigInt(8 * width)]);
  const signed = [1, 2, 4, 8].map((width, at) => {
    const half = 2n ** BigInt(8 * width - 1);
    return [0xd0 + at, width, -half, half];
  });
  const sized = (size, fixed, fixedEnd, code, widths, isShortest?) =>
    head(BigInt(size), size < fixedEnd ? fixed + size : undefined, unsigned(code, widths), isShortest);

  /** Writes each value in any of its forms, and members in any order. */
  function msgpack(value, isName = false): Buffer {
    if (value === null) return Buffer.of(0xc0);
    if (typeof value === 'boolean') return Buffer.of(value ? 0xc3 : 0xc2);
    if (typeof value === 'bigint') {
      if (BigInt.asIntN(54, value) === value && random.chance(0.1)) return msgpack(Number(value));
      const short = value >= -32n && value < 128n ? Number(value & 0xffn) : undefined;
      return head(value, short, [...unsigned(0xcc, [1, 2, 4, 8]), ...signed]);
    }
    if (typeof value === 'number') {
      const isSingle = Math.fround(value) === value && random.chance(0.5);
      const float = Buffer.alloc(isSingle ? 5 : 9, isSingle ? 0xca : 0xcb);
      float[isSingle ? 'writeFloatBE' : 'writeDoubleBE'](value, 1);
      return float;
    }
    if (typeof value === 'string') {
      const isShortest = (isName || value in STORED_KINDS) && random.chance(0.99);
      return Buffer.concat([
        sized(Buffer.byteLength(value), 0xa0, 32, 0xd9, [1, 2, 4], isShortest),
        Buffer.from(value),
      ]);
    }
    if (value instanceof Buffer) return Buffer.concat([sized(value.length, 0, 0, 0xc4, [1, 2, 4]), value]);
    if (Array.isArray(value))
      return Buffer.concat([sized(value.length, 0x90, 16, 0xdc, [2, 4]), ...value.map((item) => msgpack(item))]);
    const entries = entriesOf(value);
    const parts = entries.flatMap(([name, member]) => [msgpack(name, true), msgpack(member)]);
    return Buffer.concat([sized(entries.length, 0x80, 16, 0xde, [2, 4]), ...parts]);
  }

  function jsonText(value): string {
    if (typeof value === 'bigint') return random.chance(0.2) ? `"${value}"` : `${value}`;
    if (value instanceof Buffer) return `"${value.toString('base64')}"`;
    if (value === null || typeof value !== 'object') return JSON.stringify(value);
    if (Array.isArray(value)) return `[${value.map(jsonText).join()}]`;
    const colon = random.pick([':', ' : ']);
    return `{${entriesOf(value).map(([name, member]) => `"${name}"${colon}${jsonText(member)}`)}}`;
  }

  /** Repeats, drops, renames or replaces a member here and there. */
  function spoilt(value) {
    if (Array.isArray(value)) return value.map(spoilt);
    if (value === null || typeof value !== 'object' || value instanceof Buffer) return value;
    const others = [null, true, -1n, 2n, 2n ** 53n, 0.5, '', 'QQ==', 'raw', Buffer.of(0xff), [], {}];
    const entries = entriesOf(value).flatMap(([name, member]) => {
      const renamed = random.pick([`${name}s`, name.replace(/.$/, 'x'), name.replace(/(?<=^.{4})./, 'x'), 'bytes']);
      const changes = [[], [[name, member]], [[renamed, member]], [[name, random.pick(others)]]];
      return random.chance(0.02) ? [...random.pick(changes), ...random.pick(changes)] : [[name, spoilt(member)]];
    });
    return new Pairs(entries);
  }

  /** Memory that another caller has used. It may be too small, or missing. */
  const room = (body) =>
    random.pick([undefined, Buffer.alloc(3 + Math.ceil(body.length * random.pick([0.75, 4])), 0xee).subarray(3)]);
  const encode = (isMsgpack, value) => (isMsgpack ? msgpack(value) : Buffer.from(jsonText(value)));
  return { random, lists, spoilt, room, encode };
}

function frameOf(record): Buffer {
  const [payload, key] = ['payload', 'key'].map((name) => record[name] ?? record[`${name}_text`] ?? null);
  const entries: HeaderInput[] = (record.headers ?? []).map(({ key: name, key_kind: kind, value }) => ({
    key: kind === 1n ? Buffer.from(name, 'base64') : name,
    value: value === null ? { kind: 'null', value } : { kind: STORED_KINDS[value.kind], value: value.value },
  }));
  if (key !== null) entries.push({ key: 'kafka.key', value: { kind: 'raw', value: Buffer.from(key) } });
  const block = encodeHeaders(entries, true);
  const isOdd = 'thrown' in outcomeOf(() => encodeHeaders(entries));
  const head = Buffer.alloc(64);
  head.writeBigUInt64LE(record.offset, 24);
  head.writeBigUInt64LE(record.timestamp ?? 0n, 32);
  head.writeUInt32LE(block.length, 48);
  head.writeUInt32LE(Buffer.byteLength(payload ?? ''), 52);
  head[56] = (payload === null ? 1 : 0) | (isOdd ? 2 : 0) | (key === null ? 0 : 4) | (record.timestamp ? 0 : 8);
  return Buffer.concat([head, Buffer.from(payload ?? ''), block]);
}

function outcomeOf(run) {
  try {
    return { result: run() };
  } catch (thrown: any) {
    return { thrown: thrown.problem ?? thrown };
  }
}

const bodyOf = (lists) => ({ segments: lists.map((records) => ({ records })) });
const framesIn = (body) =>
  bytesIn(body).map(({ bytes, firstTime }: any) => [Buffer.from(bytes).toString('hex'), firstTime > 0]);
const withoutFastReader = () => vi.spyOn(PackedRecords.prototype, 'read').mockReturnValue(undefined);

describe.each([
  ['JSON', false],
  ['MessagePack', true],
])('in %s,', FUZZ_SUITE, (_, isMsgpack) => {
  it('a valid list becomes the frames of its records', () => {
    const { lists, room, encode } = generator(1);
    const read = vi.spyOn(PackedRecords.prototype, 'read');
    const rounds = fuzzScale(4000, 40_000);
    let fastRecords = 0;
    for (let round = 0; round < rounds; round += 1) {
      const given = lists();
      const bytes = encode(isMsgpack, bodyOf(given));
      const expected = given.map((records) => [
        Buffer.concat(records.map(frameOf)).toString('hex'),
        records.some(({ timestamp }) => timestamp > 0n),
      ]);
      expect(framesIn(runBodyTask({ kind: 'body', bytes, isMsgpack, room: room(bytes) }))).toEqual(expected);
      fastRecords += read.mock.results.filter(({ value }) => value !== undefined).length;
      if (isMsgpack) expect(framesIn(readMsgpackInPlace(bytes))).toEqual(expected);
      else expect(framesIn(readJsonFast(bytes, new SegmentArena()))).toEqual(expected);
      read.mockClear();
    }
    expect(fastRecords > 2 * rounds).toBe(isMsgpack);
  });

  it('a damaged list gets the same frames or refusal without the fast readers', () => {
    const { random, lists, spoilt, room, encode } = generator(2);
    const rounds = fuzzScale(12_000, 120_000);
    let refusals = 0;
    for (let round = 0; round < rounds; round += 1) {
      const given = lists().slice(0, 1);
      let bytes = encode(isMsgpack, bodyOf(round % 2 === 0 ? spoilt(given) : given));
      if (round % 8 === 1) bytes = bytes.subarray(0, random.below(bytes.length));
      else if (round % 2 === 1) bytes[random.below(bytes.length)]! ^= random.pick([0x80, 1 + random.below(255)]);
      const read = (more) => outcomeOf(() => framesIn(runBodyTask({ kind: 'body', bytes, isMsgpack, ...more })));
      const fast = read({ room: room(bytes) });
      const off = withoutFastReader();
      const readOrdinarily = () => framesIn(new SegmentArena().takeSegments(readJsonBody(bytes)));
      expect(fast).toEqual(isMsgpack ? read({}) : outcomeOf(readOrdinarily));
      off.mockRestore();
      expect(fast.thrown).not.toBeInstanceOf(Error);
      refusals += Number('thrown' in fast);
    }
    expect(refusals / rounds).toBeGreaterThan(0.2);
    expect(refusals / rounds).toBeLessThan(0.8);
  });
});

const TOO_MANY_VALUES = { code: 'too_large', limit: JSON_VALUES_MAX, detail: expect.stringContaining('headers') };

it('the values of a MessagePack list count towards the limit of its body', () => {
  const headers = Array.from({ length: 10 }, () => ({ key: 'k', value: { kind: 'bool', value: true } }));
  const [valuesAround, valuesEach] = [8, 7 + 9 * headers.length];
  const count = Math.floor((JSON_VALUES_MAX - valuesAround) / valuesEach);
  const records = Array.from({ length: count }, (_, offset) => ({ offset, payload: null, headers }));
  const read = (more: number) => {
    const rest = Array.from({ length: JSON_VALUES_MAX - valuesAround - count * valuesEach + more }, () => 0);
    return runBodyTask({ kind: 'body', isMsgpack: true, bytes: encodeMsgpack({ rest, segments: [{ records }] }) });
  };
  expect(bytesIn(read(0))).toHaveLength(1);
  expect(problemFrom(() => read(1))).toMatchObject(TOO_MANY_VALUES);
});

it('a JSON list with too many values is too large as well', () => {
  const headers = [{ key: 'k', value: { kind: 'raw', value: Array(JSON_VALUES_MAX).fill(0) } }];
  const bytes = Buffer.from(JSON.stringify({ segments: [{ records: [{ offset: 0, payload: null, headers }] }] }));
  expect(problemFrom(() => runBodyTask({ kind: 'body', bytes }))).toMatchObject(TOO_MANY_VALUES);
});
