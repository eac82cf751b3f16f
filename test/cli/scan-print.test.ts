/** How `winnow scan` shows records of Kafka, whose keys, payloads and header values may be null. */
import { expect, it } from 'vitest';
import {
  NdjsonPrinter,
  type PrintedRecord,
  type RecordPrinter,
  TablePrinter,
} from '../../src/cli/search/scan-print.js';

const base64 = (text: string) => Buffer.from(text).toString('base64');
const raw = (text: string) => ({ kind: 'raw', value: base64(text) }) as const;

const RECORDS: readonly PrintedRecord[] = [
  {
    offset: 1,
    timestamp: 0,
    key: base64('sat-1'),
    headers: [{ key: 'trace', key_kind: 2, value: raw('a1') }],
    payload: base64('{}'),
  },
  { offset: 2, timestamp: 0, key: null, headers: [{ key: 'trace', key_kind: 2, value: null }], payload: null },
  {
    offset: 3,
    timestamp: 0,
    key: '/w==',
    headers: [{ key: 'trace', key_kind: 2, value: { kind: 'raw', value: '/w==' } }],
    payload: '',
  },
];

function printed(make: (output: ConstructorParameters<typeof NdjsonPrinter>[0]) => RecordPrinter): string[] {
  const lines: string[] = [];
  const printer = make({ out: (line) => lines.push(line), error: (line) => lines.push(line) });
  for (const record of RECORDS) printer.print(record, undefined);
  return lines;
}

it('lines for programs have keys and payloads as text where they are, and null where there is none', () => {
  const lines = printed((output) => new NdjsonPrinter(output)).map((line) => JSON.parse(line) as object);
  expect(lines).toMatchObject([
    { offset: 1, key_text: 'sat-1', payload_text: '{}' },
    { offset: 2, key: null, headers: [{ key: 'trace', value: null }], payload: null },
    { offset: 3, key: '/w==', payload_text: '' },
  ]);
});

it('the table shows the key as filters name it, and header values as text where they are', () => {
  const [, first, second, third] = printed((output) => new TablePrinter(output));
  expect(first).toMatch(/kafka\.key=sat-1 trace=a1 +\{\}$/);
  expect(second).toMatch(/- +trace=null +no payload$/);
  expect(third).toMatch(/kafka\.key=\/w== trace=\/w==$/);
});

function lineOf(record: Partial<PrintedRecord>): Record<string, unknown> {
  let line = '';
  const printer = new NdjsonPrinter({ out: (text) => (line = text), error: () => undefined });
  printer.print({ offset: 0, timestamp: 0, ...record }, undefined);
  return JSON.parse(line) as Record<string, unknown>;
}

it('headers by name keep repeats, bytes, nulls and names that objects inherit', () => {
  const named = [
    ['hop', raw('a')],
    ['span', { kind: 'raw', value: '/w==' }],
    ['hop', raw('b')],
    ['none', null],
    ['__proto__', raw('é')],
    ['big', { kind: 'uint', value: '18446744073709551615' }],
  ] as const;
  const headers = [
    ...named.map(([key, value]) => ({ key, key_kind: 2, value })),
    { key: '/w==', key_kind: 1, value: raw('x') },
  ];
  expect(JSON.stringify(lineOf({ headers })['headers_text'])).toBe(
    '{"hop":["a","b"],"span":{"base64":"/w=="},"none":null,"__proto__":"é","big":"18446744073709551615","base64:/w==":"x"}',
  );
});

it.each([
  [1_769_846_400_000_000, '2026-01-31T08:00:00.000Z'],
  [1_769_846_400_120_034, '2026-01-31T08:00:00.120034Z'],
  [0, undefined],
  ['253402300800000000', undefined],
])('the timestamp %s has the time %s', (timestamp, time) => {
  expect(lineOf({ timestamp })['time']).toBe(time);
});
