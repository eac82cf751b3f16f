/** Scans that count by values, against a plain read of the records that the same scan delivers without counting. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Columns } from '../../../../src/cli/search/grep/columns.js';
import { KNOWN_BYTES_MAX, OPEN_RUNS_MAX, RUN_BYTES_MAX } from '../../../../src/engine/scan/count/limits.js';
import { OpenRun } from '../../../../src/engine/scan/count/open-run.js';
import { allFields, needsPayload, RecordRows, UNREAD } from '../../../../src/engine/scan/count/row.js';
import { RecordDecoder, splitDeliveredRecord } from '../../../../src/engine/scan/describe/record-decoder.js';
import {
  type CountedRows,
  forEachRow,
  recordsOf,
  type RowCounts,
  runBytes,
} from '../../../../src/engine/scan/pages/plain-page.js';
import { frameTail } from '../../../../src/engine/scan/describe/selected-frame.js';
import { linesOf } from '../../../../src/search/values.js';
import type { RowSpec } from '../../../../src/engine/scan/plan/spec.js';
import { randomBlock } from '../../../support/random/random-headers.js';
import { breakJson, randomJson, randomScalar } from '../../../support/random/random-json.js';
import { join, TYPED_FIELDS } from '../../../support/random/random-typed.js';
import { Seeded } from '../../../support/random/seeded.js';
import { type Payload, runner, scan, someAvro, someProtobuf, type Stored } from './stage.js';

const rowsBy = (paths: string, padsTimes = false): RowSpec => new Columns(paths, '--count-by', padsTimes).spec;

afterEach(() => void vi.restoreAllMocks());

/** Adds up the matches of each row, the misses of each field, and the counts of each separately counted field. */
function totalOf(runs: readonly CountedRows[], rows: RowSpec) {
  const sum = (parts: readonly RowCounts[]) => {
    const counts: Record<string, number> = {};
    for (const part of parts) forEachRow(part, (text, more) => (counts[text] = (counts[text] ?? 0) + more));
    return counts;
  };
  const each = rows.each?.map((_, at) => {
    const parts = runs.map((run) => run.each[at]!);
    const present = parts.reduce((all, part) => all + part.present, 0);
    return { counts: sum(parts), present, isPartial: parts.some(({ isPartial }) => isPartial) };
  });
  const packed = rows.fields.map((_, at) => runs.reduce((all, { misses }) => all + misses[at]!.packed, 0));
  return { counts: sum(runs), packed, each };
}

/** Decodes every match. `sent` has the offsets of the records without a row. */
function readPlainly(payloads: readonly Stored[], where: string, rows: RowSpec) {
  const { spec, pages } = scan(payloads, where);
  const decoder = new RecordDecoder(runner.compiler, spec.filters[0]!, []);
  const [run, sent] = [new OpenRun(rows), [] as number[]];
  for (const record of pages.flatMap(recordsOf)) {
    const found = { ...splitDeliveredRecord(record), topic: 'orders', partition: spec.partitionId };
    const { json, names } = allFields(rows).some(needsPayload) ? decoder.readable(found, rows.padsTimes) : UNREAD;
    const key = decoder.readableKey(found, rows.padsTimes)?.json;
    if (record.fault !== undefined || json === undefined) sent.push(record.offset);
    else run.add(new RecordRows(found, { payload: json, names, key }, rows.padsTimes));
  }
  return { ...totalOf([run.end()], rows), sent };
}

function count(payloads: readonly Stored[], where: string, rows: RowSpec, recordsMax?: number) {
  const { pages } = scan(payloads, where, rows, recordsMax);
  const [runs, sent] = [pages.flatMap((page) => page.runs ?? []), pages.flatMap(({ offsets }) => offsets)];
  expect(sent.filter((offset) => runs.some(({ from, to }) => offset >= from && offset < to))).toEqual([]);
  return { ...totalOf(runs, rows), sent };
}

const LOOK_ALIKES = String.raw`1 1.0 1.00 1e0 "1" 0 -0 -0.0 "a" "\u0061" "\ud800" "\udc00" "\ufffd" NaN "NaN" null ""
  9007199254740993 18446744073709551616`.split(/\s+/);

/** Too long for the cache of rows, too long to be listed, and too long to be listed only as it is written. */
const LONG_TEXTS = ['x'.repeat(300), 'x'.repeat(1100), String.raw`\u0061`.repeat(200)].map((text) => `"${text}"`);

function someJson(random: Seeded): Payload {
  const scalar = (): string =>
    random.chance(0.5) ? random.pick([...LOOK_ALIKES, ...LONG_TEXTS, '[1,\n\t2 ]']) : randomScalar(random);
  const value = (): string => randomJson(random, { keys: ['a', 'b', 'type_url'], depth: 2, scalar });
  const member = (): string => `"${random.pick(['a', 'b', String.raw`\u0061`])}":${random.pick([scalar, value])()}`;
  const json = Buffer.from(random.chance(0.8) ? `{${member()}, ${member()}}` : value());
  if (random.chance(0.1)) return random.chance(0.5) ? null : breakJson(random, json);
  return json;
}

const JSON_PATHS = ['a', 'b', 'a.a', 'a.b', 'a[0]', 'a.b[1]', 'a.type_url', 'payload', 'payload[0]', 'record.key'];

function someKafkaRecord(random: Seeded): Stored {
  const bytes = () => random.pick([null, '', 'x', '1', '"é', '{"a": 1}', 'y'.repeat(1100), join(255), join(97, 255)]);
  const header = () => [random.pick(['a', 'a', 'é', 'kafka.key', '__proto__', join(255)]), bytes()] as const;
  return { key: bytes(), value: someJson(random), headers: Array.from({ length: random.pick([0, 1, 2, 4]) }, header) };
}

function someIggyRecord(random: Seeded, offset: number): Stored {
  return {
    offset,
    timestamp: BigInt(random.below(2 ** 32)),
    payload: Buffer.from(random.pick(['{"b":1}', '{"a":1.50}', '{'])),
    headers: randomBlock(random),
  };
}

function someLine(random: Seeded): Stored {
  return { line: `{"a":${randomScalar(random)},"b":[1.0,\t2]}${random.pick(['\n', '\r\n', ' \r\r\n'])}` };
}

const RECORD_PATHS = ['a', 'headers.a', 'headers["é"]', 'record.key', 'record.partition', 'record.topic'];

describe('counts equal those of a plain read', () => {
  it.each([
    { name: 'JSON', makers: [someJson], paths: JSON_PATHS },
    { name: 'Avro', makers: [someAvro], paths: TYPED_FIELDS.avro.filter((path) => path[0] !== '(') },
    { name: 'Protobuf', makers: [someProtobuf], paths: [...TYPED_FIELDS.protobuf, 'note', 'none'] },
    {
      name: 'Kafka',
      makers: [someKafkaRecord],
      paths: [...RECORD_PATHS, ...['kafka.key', '__proto__', 'base64:/w=='].map((name) => `headers["${name}"]`)],
    },
    { name: 'Iggy', makers: [someIggyRecord], paths: [...RECORD_PATHS, 'headers.unit', 'headers["agdx.ct"]'] },
    {
      name: 'a mix',
      makers: [someJson, someAvro, someProtobuf],
      paths: ['a', 'amount', 'at', 'ratio', 'items[0].amount', 'record.schema'],
    },
  ])('for random records of $name', ({ makers, paths }) => {
    const random = new Seeded(48);
    for (const list of paths.flatMap((path) => [path, `${path},${random.pick(paths)}`])) {
      const payloads = Array.from({ length: 2000 / paths.length }, (_, at) =>
        random.pick<(random: Seeded, offset: number) => Stored>(makers)(random, at),
      );
      const where = random.pick(['true', 'true', 'payload != null', 'has(payload.b) || ratio > 1']);
      const rows = {
        ...rowsBy(list, random.chance(0.5)),
        ...(random.chance(0.5) && {
          each: [...list.split(','), random.pick(paths)].flatMap((one) => rowsBy(one).fields),
        }),
        ...(random.chance(0.3) && { everyMs: 5000 }),
      };
      const expected = readPlainly(payloads, where, rows);
      expect(Object.keys(expected.counts)).not.toEqual([]);
      expect({ list, ...count(payloads, where, rows, random.pick([13, 4096])) }).toEqual({ list, ...expected });
    }
  });
});

describe('the selected values that a scan prints', () => {
  it.each([
    { name: 'Kafka', make: someKafkaRecord },
    { name: 'Iggy', make: someIggyRecord },
    { name: 'a file', make: someLine },
  ])('equal those of a plain read, for random records of $name', ({ make }) => {
    const random = new Seeded(50);
    for (const names of [['a', 'b.a'], ['payload'], ['a[0]', 'b[]', 'headers.a']]) {
      const records = Array.from({ length: 200 }, (_, at) => make(random, at));
      const { fields } = rowsBy(names.join());
      const selected = { names, valueBytesMax: 400, isText: false };
      const { spec, pages } = scan(records, 'true');
      const decoder = new RecordDecoder(runner.compiler, spec.filters[0]!, []);
      const expected = new Map(
        pages.flatMap(recordsOf).map((record) => {
          const found = splitDeliveredRecord(record);
          const rows = new RecordRows(
            found,
            { payload: decoder.readable(found).json, names: {}, key: undefined },
            false,
          );
          return [record.offset, frameTail(found, rows.selected(fields), selected, rows.isUndecoded)];
        }),
      );
      const lines = linesOf({ select: { names, fields }, ...selected, hasRaw: false });
      const printed = scan(records, 'true', undefined, 4096, 'auto', lines).pages.flatMap((page) =>
        recordsOf({ ...page, unprinted: undefined }).filter((_, at) => !page.unprinted!.includes(at)),
      );
      expect(printed.length).toBeGreaterThan(50);
      for (const record of printed)
        expect(String(splitDeliveredRecord(record).payload)).toBe(expected.get(record.offset));
    }
  });

  it('leave out a record whose header names a schema', () => {
    const records = [
      { value: '{"a":1.0}' },
      { value: '{"a":1.0}', headers: [['apicurio.value.globalId', 'x']] as const },
    ];
    const select = { names: ['a'], fields: rowsBy('a').fields };
    const lines = linesOf({ select, valueBytesMax: 400, isText: false, hasRaw: false });
    expect(scan(records, 'true', undefined, 4096, 'auto', lines).pages[0]!.unprinted).toEqual([1]);
  });
});

describe('a counter', () => {
  it('decodes no record for plain and typed values', () => {
    const decoded = vi.spyOn(RecordDecoder.prototype, 'readable');
    const json = ['{"status":"x"}', '{"status":7}', '{"status":null}', '{"status":true}', '{}'];
    const paid = join(0, 0, 0, 0, 2, 0, 4 << 3, 2);
    const { counts } = count([...json, paid, ...json, paid, paid], 'record.offset >= 0', rowsBy('status'));
    expect(counts).toEqual({ '"x"': 2, 7: 2, null: 2, true: 2, '': 2, '"PAID"': 3 });
    expect(decoded).not.toHaveBeenCalled();
  });

  it.each([
    { make: () => '{"a":[{"b":1.50}]}', paths: 'a[0].b,a,headers.a,record.key,record.topic' },
    { make: someAvro, paths: 'amount,at,ratio,items[0].amount,record.schema' },
    { make: someProtobuf, paths: 'amount,at,took,status,ratio,record.schema' },
  ])('decodes no record to count each of $paths', ({ make, paths }) => {
    const random = new Seeded(49);
    const payloads = Array.from({ length: 50 }, () => make(random));
    const rows = { fields: [], padsTimes: false, each: rowsBy(paths).fields };
    const expected = readPlainly(payloads, 'true', rows);
    const decoded = vi.spyOn(RecordDecoder.prototype, 'readable');
    expect(count(payloads, 'true', rows)).toEqual(expected);
    expect(decoded).toHaveBeenCalledTimes(expected.sent.length);
  });

  it('carries few runs from slice to slice', () => {
    const payloads = Array.from({ length: 20 }, () => '{"a":1}');
    const { pages } = scan(payloads, 'true', rowsBy('a'), 1);
    expect(Math.max(...pages.map(({ runs = [] }) => runs.length))).toBe(OPEN_RUNS_MAX + 1);
  });

  it('uses one decoder for all slices', () => {
    const decoded = vi.spyOn(RecordDecoder.prototype, 'readable');
    count(['{"a":[1]}', '{"a":[2]}', '{"a":[3]}'], 'true', rowsBy('a[]'), 1);
    expect(new Set(decoded.mock.contexts).size).toBe(1);
  });

  it('stays exact, in runs of bounded size, with more values than it can know', () => {
    const values = Array.from({ length: KNOWN_BYTES_MAX / 200 }, (_, at) => `"${String(at).padEnd(240, 'x')}"`);
    const payloads = [...values, ...values].map((value) => `{"a":${value}}`);
    const runs = scan(payloads, 'true', rowsBy('a')).pages.flatMap((page) => page.runs ?? []);
    expect(Math.max(...runs.map(runBytes))).toBeLessThan(RUN_BYTES_MAX + 256);
    expect(count(payloads, 'true', rowsBy('a')).counts).toEqual(Object.fromEntries(values.map((value) => [value, 2])));
  });
});
