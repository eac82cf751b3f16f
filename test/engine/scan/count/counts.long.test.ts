/** What workers select and count (docs/contract/search.md §7), against a model that works on parsed records. */
import { Encoder } from 'cbor-x';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import type { CodecName } from '../../../../src/core/codecs.js';
import { Counts } from '../../../../src/engine/scan/count/counts.js';
import { parseRowField } from '../../../../src/engine/scan/count/fields.js';
import {
  LISTED_VALUE_LENGTH_MAX,
  LISTED_VALUES_MAX,
  RECORD_ROWS,
  REPLY_TALLY,
} from '../../../../src/engine/scan/count/limits.js';
import { describeRecords } from '../../../../src/engine/scan/describe/describe-records.js';
import { recordsOf } from '../../../../src/engine/scan/pages/plain-page.js';
import type { RowField, RowSpec } from '../../../../src/engine/scan/plan/spec.js';
import type { DescribeReply, DescribeTask } from '../../../../src/engine/scan/task.js';
import { Seeded } from '../../../support/random/seeded.js';
import { problemFrom } from '../../../support/refused.js';
import { type Payload, runner, scan, someAvro, someProtobuf, timeMsAt } from './stage.js';

type Scanned = ReturnType<typeof scan>;

const fieldsOf = (paths: readonly string[]): RowField[] => paths.map((path) => parseRowField(path, 'count_by'));
const selecting = (names: string[]) => ({ select: { names, fields: fieldsOf(names) } });

function specOf(paths: string[], each: string[] = [], everyMs?: number): RowSpec {
  return { fields: fieldsOf(paths), each: fieldsOf(each), everyMs, padsTimes: false };
}

function described({ spec, pages }: Scanned, more: Partial<DescribeTask>): DescribeReply {
  const records = pages.flatMap(recordsOf).map((record) => ({ ...record, partition: 0 }));
  if (records.length === 0) return { text: '', count: 0 };
  const form = {
    filter: spec.filters[0]!,
    schemas: [],
    topic: spec.topic,
    valueBytesMax: 65_536,
    hasRaw: false,
    isText: false,
  };
  const terms = { told: { keys: undefined, payloads: undefined }, isRegistryDown: false, timeMaxMs: Infinity };
  return describeRecords(runner.compiler, { kind: 'describe', records, ...form, ...terms, ...more }, PROCESS_CLOCK);
}

function framesOf(scanned: Scanned, more: Partial<DescribeTask> = {}): Record<string, unknown>[] {
  return described(scanned, more)
    .text.trim()
    .split('\n')
    .map((line) => JSON.parse(line));
}

/** Adds up the runs of a scan and the records that it has delivered, as the route does. */
function countsOf(scanned: Scanned, countBy: RowSpec): Counts {
  const counts = new Counts(countBy);
  for (const run of scanned.pages.flatMap(({ runs = [] }) => runs)) counts.add(run);
  const { counted } = described(scanned, { countBy });
  if (counted !== undefined) counts.add(counted);
  return counts;
}

const count = (payloads: Payload[], spec: RowSpec): Counts => countsOf(scan(payloads, 'true', spec), spec);

/** The model's value at a path without `[]`. */
function valueAt(payload: unknown, path: string): unknown {
  if (path === 'payload') return payload;
  if (path === 'record.topic') return 'orders';
  if (path.endsWith(')')) {
    const text = valueAt(payload, path.slice('json('.length, -1));
    return typeof text === 'string' && text.startsWith('{') ? JSON.parse(text) : undefined;
  }
  const [, above = 'payload', key = path, index] = /^(.+)(?:\.(\w+)|\[(\d+)\])$/.exec(path) ?? [];
  const parent = valueAt(payload, above);
  return parent instanceof Object ? (parent as Record<string, unknown>)[index ?? key] : undefined;
}

/** Returns the path up to its first `[]`, without the calls that are still open there. */
function firstList(path: string): string {
  const start = path.slice(0, path.indexOf('[]'));
  return start.slice('json('.length * (start.split('(').length - start.split(')').length));
}

function modelValue(payload: unknown, path: string): unknown {
  if (!path.includes('[]')) return valueAt(payload, path);
  const list = valueAt(payload, firstList(path));
  return Array.isArray(list)
    ? list.map((_, at) => modelValue(payload, path.replace('[]', `[${at}]`)) ?? null)
    : undefined;
}

/** Writes each index of a list into all paths that name the list. */
function modelRows(payload: unknown, paths: string[]): unknown[][] {
  const open = paths.find((path) => path.includes('[]'));
  if (open === undefined) return [paths.map((path) => valueAt(payload, path))];
  const name = firstList(open);
  const list = valueAt(payload, name);
  const at = (index: number): string[] =>
    paths.map((path) => (path.includes('[]') && firstList(path) === name ? path.replace('[]', `[${index}]`) : path));
  return (Array.isArray(list) && list.length > 0 ? [...list.keys()] : [0]).flatMap((index) =>
    modelRows(payload, at(index)),
  );
}

function sums(rows: (readonly [row: unknown[], count: number])[]): Record<string, number> {
  const found: Record<string, number> = {};
  for (const [row, more] of rows) {
    const key = row.map((value) => JSON.stringify(value)).join('|');
    found[key] = (found[key] ?? 0) + more;
  }
  return found;
}

function someOrder(random: Seeded, depth = 1): object {
  const scalar = (): unknown => random.pick(['a', 'b,"]\n', 'é', 1, 2.5, true, null]);
  const listOf = (make: () => unknown): unknown =>
    random.chance(0.1) ? scalar() : Array.from({ length: random.below(4) }, make);
  const members = {
    state: scalar(),
    tags: listOf(scalar),
    ...(depth >= 0 && { items: listOf(() => someOrder(random, -1)) }),
    log: depth > 0 ? JSON.stringify(someOrder(random, 0), null, 1) : random.pick(['{"state":1}', 'no JSON']),
  };
  return Object.fromEntries(Object.entries(members).filter(() => random.chance(0.85)));
}

const ORDER_PATHS = `state tags tags[] items[].state items[].tags[] items[0].state json(log).state json(log).tags[]
  json(log).items[].state json(items[].log).state json(json(log).log).state record.topic`;
const someJson = (random: Seeded): string => JSON.stringify(someOrder(random));
const cbor = new Encoder({ useRecords: false });
const msgpack = new Packr({ useRecords: false });

it.each<[string, CodecName, (random: Seeded) => Payload, string]>([
  ['JSON', 'json', someJson, ORDER_PATHS],
  ['CBOR', 'cbor', (random) => cbor.encode(someOrder(random)), ORDER_PATHS],
  ['MessagePack', 'msgpack', (random) => msgpack.pack(someOrder(random)), ORDER_PATHS],
  ['text', 'text', someJson, 'payload state json(payload).state json(payload).items[].tags[]'],
  ['Avro', 'auto', someAvro, 'amount at either amounts[] items[] items[].amount times.a'],
  ['Protobuf', 'auto', someProtobuf, 'status at list[] history[] items[].region items[].status regions[] meta.a'],
])('selects and counts random records of %s as a plain read does', (_name, codec, make, words) => {
  const random = new Seeded(49);
  const somePaths = (): string[] => [
    ...new Set(Array.from({ length: random.below(4) }, () => random.pick(words.split(/\s+/)))),
  ];
  for (let round = 0; round < 25; round++) {
    const stored = Array.from({ length: 25 }, () => (random.chance(0.05) ? null : make(random)));
    const [paths, each, everyMs] = [
      somePaths(),
      random.chance(0.5) ? somePaths() : [],
      random.pick([undefined, 1, 3000]),
    ];
    const plain = scan(stored, 'true', undefined, 4096, codec);
    const payloads = framesOf(plain).map(({ payload }) => payload);
    expect(framesOf(plain, selecting(paths)).map(({ values }) => values)).toEqual(
      payloads.map((payload) => Object.fromEntries(paths.map((path) => [path, modelValue(payload, path)]))),
    );

    const wanted = payloads.flatMap((payload, offset) => {
      const timeMs = timeMsAt(offset);
      const startUs = everyMs && timeMs && (timeMs - (timeMs % everyMs)) * 1000;
      return modelRows(payload, paths).map((row) => [startUs, ...row]);
    });
    const spec = specOf(paths, each, everyMs);
    for (const scanned of [plain, scan(stored, 'true', spec, random.pick([7, 4096]), codec)]) {
      const counts = countsOf(scanned, spec);
      const found = sums(
        counts.rows().map((row) => [[row.startUs, ...row.values.map((json) => json && JSON.parse(json))], row.count]),
      );
      expect(found, paths.join()).toEqual(sums(wanted.map((row) => [row, 1])));
      counts.fields().forEach(({ present, values }, at) => {
        const rows = payloads.map((payload) =>
          modelRows(payload, [each[at]!]).filter(([value]) => value !== undefined),
        );
        expect(present).toBe(rows.filter((own) => own.length > 0).length);
        expect(sums(values.map((one) => [[JSON.parse(one.json)], one.count]))).toEqual(
          sums(rows.flat().map((row) => [row, 1])),
        );
      });
    }
  }
});

describe('counts', () => {
  it('come oldest first, with the records that have no time last', () => {
    const rows = count(
      Array.from({ length: 11 }, () => 'no JSON'),
      specOf([], [], 60_000),
    ).rows();
    expect(rows.map(({ startUs }) => startUs)).toEqual([1_767_225_540_000_000, 1_767_225_600_000_000, undefined]);
  });

  it.each([0, 1])('are marked only if a record has more rows than the limit: %i more', (more) => {
    const counts = count([JSON.stringify({ a: Array.from({ length: RECORD_ROWS.values + more }) })], specOf(['a[]']));
    expect([counts.rows()[0]!.count, counts.isApproximate]).toEqual([RECORD_ROWS.values, more > 0]);
  });

  it('end for a record whose lists have billions of combinations', () => {
    const a = Array.from({ length: 2000 }, () => 1);
    expect(count([JSON.stringify({ a, b: a, c: a })], specOf(['a[]', 'b[]', 'c[]'])).isApproximate).toBe(true);
  });

  it('of one field stay exact beside a field with too many values, or with a long one', () => {
    const payloads = Array.from({ length: REPLY_TALLY.values + 1 }, (_, id) => `{"id":${id},"a":1}`);
    const long = `{"note":"${'x'.repeat(LISTED_VALUE_LENGTH_MAX)}"}`;
    const counts = count([...payloads, long], specOf(['id'], ['id', 'a', 'note']));
    const [id, a, note] = counts.fields();
    expect([counts.isApproximate, id!.isApproximate, id!.present]).toEqual([true, true, payloads.length]);
    expect(id!.values.length).toBeLessThanOrEqual(LISTED_VALUES_MAX);
    expect(a).toEqual({
      present: payloads.length,
      values: [{ json: '1', count: payloads.length }],
      isApproximate: false,
    });
    expect(note).toEqual({ present: 1, values: [], isApproximate: true });
  });

  it("have a match that doesn't decode as one without fields, and say so", () => {
    const counts = count(['{"a":', '{}'], specOf(['a']));
    expect([counts.rows(), counts.undecoded]).toEqual([[{ count: 2, values: [undefined] }], 1]);
  });
});

it('selected values keep their digits, and a frame says what it lacks', () => {
  const scanned = scan(['{"a":[9007199254740993]}', `{"a":["${'x'.repeat(30)}"]}`, '{"a":'], 'true');
  const frames = framesOf(scanned, { ...selecting(['a[]']), isText: true, valueBytesMax: 20 });
  expect(frames.map(({ values_json, cut, is_undecoded }) => ({ values_json, cut, is_undecoded }))).toEqual([
    { values_json: { 'a[]': '[9007199254740993]' } },
    { values_json: {}, cut: { 'a[]': `["${'x'.repeat(18)}` } },
    { values_json: {}, is_undecoded: true },
  ]);
});

describe('a path', () => {
  it('may have brackets in a name', () => {
    expect(fieldsOf(['payload["a[]"][]'])).toEqual([
      { root: 'payload', path: ['a[]'], inner: [{ of: 'elements', path: [] }] },
    ]);
  });

  it.each(['[]', 'json()', 'json("1")', 'json(a, b)', 'size(a)', 'a[b[]]', 'json(record)', 'record[]'])(
    'is not %s',
    (text) => {
      expect(problemFrom(() => parseRowField(text, 'select', '/select/0'))).toMatchObject({
        code: 'invalid_request',
        field: '/select/0',
      });
    },
  );
});
