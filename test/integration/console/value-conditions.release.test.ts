/** The conditions that a click on a value offers, for every value of many records, judged by the real service. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { celField, type SearchRecord } from '../../../src/client/client.js';
import { toRequestFields, type TopicLocation } from '../../../src/console/parts/place.js';
import { conditionsFor } from '../../../src/console/records/conditions.js';
import { childrenOf, type Json } from '../../../src/core/json/json-levels.js';
import { TopicReader } from '../../../src/console/records/topic-reader.js';
import {
  type BytesValue,
  keyPath,
  type ValuePath,
  pathOf,
  plainText,
  valueAt,
} from '../../../src/console/records/values.js';
import { kafkaInputOf, RECORDED_RECORDS, startRecordedRegistry } from '../../support/kafka/recorded-topics.js';
import type { MockRegistry } from '../../support/mock-registry.js';
import { Stage } from './stage.js';

let registry: MockRegistry;
beforeAll(async () => void (registry = await startRecordedRegistry()));
afterAll(() => registry.stop());
const stage = new Stage(() => ({ WINNOW_SCHEMAS_REGISTRY_URL: registry.url }));

const placeOf = (topic: string): TopicLocation => ({ kind: 'store', name: 'shop', stream: 'shop', topic });

function search(topic: string, filter: string): Promise<SearchRecord[]> {
  return Array.fromAsync(
    stage.winnow.search({ ...toRequestFields(placeOf(topic)), filter: { dialect: 'cel', filter }, onProblem() {} }),
  );
}

/** Yields the decoded values that have none inside, and the lists of numbers, which may be bytes. */
function* valuesOf(record: SearchRecord, path: ValuePath): Generator<readonly [ValuePath, Json | BytesValue]> {
  const value = valueAt(record, path);
  if (!('isCut' in value) || (value.kind === 'bytes' && path.owner === 'payload')) return;
  const steps = value.kind === 'json' ? [...new Set(Array.from(childrenOf(value), ([step]) => step))] : [];
  if (steps.length === 0 || /^\[[\d,]+\]$/.test(value.text!)) yield [path, value];
  for (const step of steps) yield* valuesOf(record, { ...path, steps: [...path.steps, step] });
}

/**
 * Clicks each distinct value of a topic. `is` must select just the records that show the same value, and `isNot` all
 * others. Returns what was offered, and the faults.
 */
async function clickAll(topic: string): Promise<{ offered: string[]; faults: string[] }> {
  const records = await search(topic, 'true');
  const reader = new TopicReader(stage.winnow, placeOf(topic), undefined);
  const [seen, offered, faults] = [new Set<string>(), [] as string[], [] as string[]];
  for (const record of records) {
    const headers = (record.headers ?? []).map(({ key }) => ({ owner: 'headers', steps: [key] }));
    const roots = [keyPath(record), ...headers, pathOf('payload')!];
    for (const [path, value] of roots.flatMap((root) => [...valuesOf(record, root)])) {
      const name = `${celField(path.steps, path.owner)}: ${value.text ?? plainText(value)}`;
      if (seen.has(name)) continue;
      seen.add(name);
      const conditions = await conditionsFor(reader, record, path, value);
      if (typeof conditions === 'string') {
        faults.push(`${name}: ${conditions}`);
        continue;
      }
      offered.push(conditions.is);
      const isSame = (other: SearchRecord): boolean => JSON.stringify(valueAt(other, path)) === JSON.stringify(value);
      for (const [filter, wanted] of [
        [conditions.is, true],
        [conditions.isNot, false],
      ] as const) {
        const found = (await search(topic, filter)).map(({ offset }) => offset).join();
        const expected = records
          .filter((other) => isSame(other) === wanted)
          .map(({ offset }) => offset)
          .join();
        if (found !== expected) faults.push(`${filter} selects ${found}, not ${expected}`);
      }
    }
  }
  return { offered, faults };
}

test('each value in JSON selects the records that have it, or all the others', async () => {
  const numbers = ['2252587866922698251', '2252587866922698252', '18446744073709551615', '-9223372036854775808'];
  const longer = ['123456789012345678901234567890', '123456789012345678901234567891', '-9923372036854775809'];
  const fractions = [
    '0.1',
    '0.30000000000000004',
    '0.3',
    '-1.50',
    '1E+3',
    '5e-324',
    '12345678901234567.89',
    '12345678901234567.88',
  ];
  const texts = [
    '"18"',
    '18',
    '""',
    '"a \\"b\\" \\\\ \'c\'"',
    '"é😀\\n\\u0000"',
    '"\u202eabc\u{e0041}"',
    '"a || b"',
    '"NaN"',
  ];
  const others = ['"2026-01-31T08:00:00Z"', '"2026-01-31T09:00:00+01:00"', 'true', 'null', '[]', '{}'];
  const names = [
    'log.level',
    '',
    '0',
    'in',
    'null',
    'as',
    'headers',
    'record',
    'payload',
    '__proto__',
    'a"b',
    'é😀',
    'has',
    'size',
    '\u202e',
  ];
  stage.write('json', [
    ...[...numbers, ...longer, ...fractions, ...texts, ...others].map((text) => ({ value: `{"v":${text}}` })),
    { value: JSON.stringify(Object.fromEntries(names.map((name) => [name, { [name]: 1 }]))) },
    {
      value: '{"items":[{"sku":"A"},{"sku":"B"},[1,2]]}',
      key: 'A1',
      headers: [
        ['ce-type', 'x'],
        ['in', '5'],
      ],
    },
    {
      value: '{"items":[{"sku":"A"}]}',
      headers: [
        ['ce-type', Buffer.of(255, 0)],
        ['none', null],
      ],
    },
    { value: '{"items":null}' },
    { value: '{"items":[]}', key: Buffer.of(255, 254) },
    { value: '{"items":[null,7]}', key: 'a key of many bytes' },
    { value: '"text"' },
    { value: null, key: 'A1' },
  ]);
  stage.write(
    'long-keys',
    [Buffer.of(0, 0, 4, 210), Buffer.of(0, 0, 0, 7), null].map((key) => ({ key, value: '[1,"two"]' })),
  );
  stage.write(
    'json-keys',
    ['{"id":7}', '{"id":8}', '{"other":7}', null].map((key) => ({ key, value: null })),
  );
  const all = await Promise.all(['json', 'long-keys', 'json-keys'].map(clickAll));
  expect(all.flatMap(({ faults }) => faults)).toEqual([]);
  expect(all.flatMap(({ offered }) => offered)).toEqual(
    expect.arrayContaining([
      'v == 2252587866922698251',
      'payload.headers.headers == 1',
      'bigEndian(record.key) == 1234',
    ]),
  );
});

test.each<[string, RegExp[]]>([
  ['avro', [/ == timestamp\(/, /^blob == b"/m, /^amount == 12.50$/m, /^string\(amount\) == /m]],
  ['protobuf', [/ == timestamp\(/, / == duration\(/, / == "PAID"/]],
  ['json-schema', []],
  ['avro-primitives', [/^decoded\(record.key\) == /m]],
  ['events', []],
  ['cloud-binary', [/^headers/m]],
  ['cdc-avro', [/^record.key.id == /m]],
  ['cdc-protobuf', []],
])('so does each value that real serializers wrote to the topic %s', async (topic, forms) => {
  stage.write(topic, RECORDED_RECORDS.filter((record) => record.topic === topic).map(kafkaInputOf));
  const { offered, faults } = await clickAll(topic);
  expect(faults).toEqual([]);
  expect(offered.length).toBeGreaterThan(0);
  for (const form of forms) expect(offered.join('\n')).toMatch(form);
});

test('a lone surrogate and its neighbour get a condition', async () => {
  stage.write('lone-surrogate', [{ value: '{"a":1,"b":"\\ud800"}' }]);
  const { offered, faults } = await clickAll('lone-surrogate');
  expect(faults).toEqual([]);
  expect(offered).toEqual(expect.arrayContaining(['a == 1', expect.stringMatching(/^b == /)]));
});

test.each([
  ['a value that a later member replaces', '{"a":1,"a":2}', /^No condition/],
  ['a long text', `{"a":"${'x'.repeat(2000)}"}`, /too long/],
  [
    'a record beyond the limit of depth',
    `{"a":1,"b":${'['.repeat(70)}${']'.repeat(70)}}`,
    /can't evaluate this record/,
  ],
])('%s gets no condition, but a reason', async (name, value, reason) => {
  const topic = name.replaceAll(' ', '-');
  stage.write(topic, [{ value }]);
  const [record] = await search(topic, 'true');
  const [[step, first]] = [...childrenOf({ kind: 'json', text: value, isCut: false })] as [[string, Json]];
  const reader = new TopicReader(stage.winnow, placeOf(topic), undefined);
  expect(await conditionsFor(reader, record!, pathOf(step)!, first)).toMatch(reason);
});
