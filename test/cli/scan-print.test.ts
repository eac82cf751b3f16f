/** How `winnow scan` shows records of Kafka, whose keys, payloads and header values may be null. */
import { expect, it } from 'vitest';
import {
  NdjsonPrinter,
  type PrintedRecord,
  type RecordPrinter,
  TablePrinter,
} from '../../src/cli/search/scan/print.js';
import { NULL_HEADER_KIND } from '../../src/engine/segment/plain-frame.js';

const NOT_UTF8 = Buffer.from([0xff]);
const [RAW, TEXT, UINT64] = [1, 2, 12];

/** A key or value of a header block. */
function field(kind: number, content: string | Buffer): Buffer {
  const bytes = Buffer.from(content);
  return Buffer.from([kind, bytes.length, 0, 0, 0, ...bytes]);
}

const raw = (content: string | Buffer): Buffer => field(RAW, content);
const NO_VALUE = field(NULL_HEADER_KIND, '');

function recordOf(offset: number, key: Buffer | null, trace: Buffer, payload: Buffer | null): PrintedRecord {
  const headerBlock = Buffer.concat([field(TEXT, 'trace'), trace]);
  return { record: { offset, timestamp: 0n, key, headerBlock, hasOddHeaders: true }, payload };
}

const RECORDS: readonly PrintedRecord[] = [
  recordOf(1, Buffer.from('sat-1'), raw('a1'), Buffer.from('{}')),
  recordOf(2, null, NO_VALUE, null),
  recordOf(3, NOT_UTF8, raw(NOT_UTF8), Buffer.alloc(0)),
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

function lineOf(record: Partial<PrintedRecord['record']>): Record<string, unknown> {
  let line = '';
  const printer = new NdjsonPrinter({ out: (text) => (line = text), error: () => undefined });
  printer.print({ record: { offset: 0, timestamp: 0n, ...record }, payload: null }, undefined);
  return JSON.parse(line) as Record<string, unknown>;
}

it('headers by name keep repeats, bytes, nulls and names that objects inherit', () => {
  const named = [
    ['hop', raw('a')],
    ['span', raw(NOT_UTF8)],
    ['hop', raw('b')],
    ['none', NO_VALUE],
    ['__proto__', raw('é')],
    ['big', field(UINT64, Buffer.alloc(8, 0xff))],
  ] as const;
  const headerBlock = Buffer.concat([
    ...named.flatMap(([key, value]) => [field(TEXT, key), value]),
    raw(NOT_UTF8),
    raw('x'),
  ]);
  expect(JSON.stringify(lineOf({ headerBlock, hasOddHeaders: true })['headers_text'])).toBe(
    '{"hop":["a","b"],"span":{"base64":"/w=="},"none":null,"__proto__":"é","big":"18446744073709551615","base64:/w==":"x"}',
  );
});

it.each([
  [1_769_846_400_000_000, '2026-01-31T08:00:00.000Z'],
  [1_769_846_400_120_034, '2026-01-31T08:00:00.120034Z'],
  [0, undefined],
  ['253402300800000000', undefined],
])('the timestamp %s has the time %s', (timestamp, time) => {
  expect(lineOf({ timestamp: BigInt(timestamp) })['time']).toBe(time);
});
