/** How `winnow scan` shows records of Kafka, whose keys, payloads and header values may be null. */
import { expect, it } from 'vitest';
import {
  NdjsonPrinter,
  type PrintedRecord,
  type RecordPrinter,
  TablePrinter,
} from '../../src/cli/search/scan-print.js';

const base64 = (text: string) => Buffer.from(text).toString('base64');
const raw = (text: string) => ({ kind: 'raw', value: base64(text) });

const RECORDS: readonly PrintedRecord[] = [
  {
    offset: 1,
    timestamp: 0,
    key: base64('sat-1'),
    headers: [{ key: 'trace', value: raw('a1') }],
    payload: base64('{}'),
  },
  { offset: 2, timestamp: 0, key: null, headers: [{ key: 'trace', value: null }], payload: null },
  {
    offset: 3,
    timestamp: 0,
    key: '/w==',
    headers: [{ key: 'trace', value: { kind: 'raw', value: '/w==' } }],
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
