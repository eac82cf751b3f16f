/** Scans that count by values, against a plain read of the records that the same scan delivers without counting. */
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Columns } from '../../../../src/cli/search/grep/columns.js';
import { KNOWN_BYTES_MAX, OPEN_RUNS_MAX, RUN_BYTES_MAX } from '../../../../src/engine/scan/count/limits.js';
import { needsPayload, noMisses, RecordRows, UNREAD } from '../../../../src/engine/scan/count/row.js';
import { rowText } from '../../../../src/engine/scan/count/row-text.js';
import { RecordDecoder, splitDeliveredRecord } from '../../../../src/engine/scan/describe/record-decoder.js';
import { forEachRow, recordsOf, runBytes } from '../../../../src/engine/scan/pages/plain-page.js';
import type { RowSpec } from '../../../../src/engine/scan/plan/spec.js';
import { breakJson, randomJson, randomScalar } from '../../../support/random/random-json.js';
import { join, TYPED_FIELDS } from '../../../support/random/random-typed.js';
import { Seeded } from '../../../support/random/seeded.js';
import { type Payload, runner, scan, someAvro, someProtobuf } from './stage.js';

const rowsBy = (paths: string, padsTimes = false): RowSpec => new Columns(paths, '--count-by', padsTimes).spec;

afterEach(() => void vi.restoreAllMocks());

/** Returns the matches of each row, the misses of each field, and the offsets of the records without a row. */
function readPlainly(payloads: readonly Payload[], where: string, rows: RowSpec) {
  const { spec, pages } = scan(payloads, where);
  const decoder = new RecordDecoder(runner.compiler, spec.filters[0]!, []);
  const [counts, misses, sent] = [{} as Record<string, number>, noMisses(rows), [] as number[]];
  for (const record of pages.flatMap(recordsOf)) {
    const found = splitDeliveredRecord(record);
    const { json, names } = rows.fields.some(needsPayload) ? decoder.readable(found, rows.padsTimes) : UNREAD;
    if (record.fault !== undefined || json === undefined) {
      sent.push(record.offset);
      continue;
    }
    const values = new RecordRows(found, { payload: json, names, key: undefined }, rows.padsTimes);
    const text = rowText(values.selected(rows.fields, misses));
    counts[text] = (counts[text] ?? 0) + 1;
  }
  return { counts, packed: misses.map(({ packed }) => packed), sent };
}

function count(payloads: readonly Payload[], where: string, rows: RowSpec, recordsMax?: number) {
  const { pages } = scan(payloads, where, rows, recordsMax);
  const [runs, sent] = [pages.flatMap((page) => page.runs ?? []), pages.flatMap(({ offsets }) => offsets)];
  const counts: Record<string, number> = {};
  for (const run of runs) forEachRow(run, (text, more) => (counts[text] = (counts[text] ?? 0) + more));
  expect(sent.filter((offset) => runs.some(({ from, to }) => offset >= from && offset < to))).toEqual([]);
  const packed = rows.fields.map((_, at) => runs.reduce((sum, { misses }) => sum + misses[at]!.packed, 0));
  return { counts, packed, sent };
}

const LOOK_ALIKES = String.raw`1 1.0 1.00 1e0 "1" 0 -0 -0.0 "a" "\u0061" "\ud800" "\udc00" "\ufffd" NaN "NaN" null ""
  9007199254740993 18446744073709551616`.split(/\s+/);

function someJson(random: Seeded): Payload {
  const scalar = (): string => (random.chance(0.5) ? random.pick(LOOK_ALIKES) : randomScalar(random));
  const value = (): string => randomJson(random, { keys: ['a', 'b', 'type_url'], depth: 2, scalar });
  const member = (): string => `"${random.pick(['a', 'b', String.raw`\u0061`])}":${random.pick([scalar, value])()}`;
  const json = Buffer.from(random.chance(0.8) ? `{${member()}, ${member()}}` : value());
  if (random.chance(0.1)) return random.chance(0.5) ? null : breakJson(random, json);
  return json;
}

const JSON_PATHS = ['a', 'b', 'a.a', 'a.b', 'a[0]', 'a.b[1]', 'a.type_url', 'payload', 'payload[0]', 'record.key'];

describe('counts equal those of a plain read', () => {
  it.each([
    { name: 'JSON', makers: [someJson], paths: JSON_PATHS },
    { name: 'Avro', makers: [someAvro], paths: TYPED_FIELDS.avro.filter((path) => path[0] !== '(') },
    { name: 'Protobuf', makers: [someProtobuf], paths: [...TYPED_FIELDS.protobuf, 'note', 'none'] },
    {
      name: 'a mix',
      makers: [someJson, someAvro, someProtobuf],
      paths: ['a', 'amount', 'at', 'ratio', 'items[0].amount', 'record.schema'],
    },
  ])('for random records of $name', ({ makers, paths }) => {
    const random = new Seeded(48);
    for (const list of paths.flatMap((path) => [path, `${path},${random.pick(paths)}`])) {
      const payloads = Array.from({ length: 2000 / paths.length }, () => random.pick(makers)(random));
      const where = random.pick(['true', 'true', 'payload != null', 'has(payload.b) || ratio > 1']);
      const rows = rowsBy(list, random.chance(0.5));
      const expected = readPlainly(payloads, where, rows);
      expect(Object.keys(expected.counts)).not.toEqual([]);
      expect({ list, ...count(payloads, where, rows, random.pick([13, 4096])) }).toEqual({ list, ...expected });
    }
  });
});

describe('a counter', () => {
  it('decodes no record for plain values, and one for each typed value', () => {
    const decoded = vi.spyOn(RecordDecoder.prototype, 'readable');
    const json = ['{"status":"x"}', '{"status":7}', '{"status":null}', '{"status":true}', '{}'];
    const paid = join(0, 0, 0, 0, 2, 0, 4 << 3, 2);
    const { counts } = count([...json, paid, ...json, paid, paid], 'record.offset >= 0', rowsBy('status'));
    expect(counts).toEqual({ '"x"': 2, 7: 2, null: 2, true: 2, '': 2, '"PAID"': 3 });
    expect(decoded).toHaveBeenCalledOnce();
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
