/** `winnow grep` prints for random irregular records what a plain reference prints, and leaves most of that to workers. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, expect, it, onTestFinished, vi } from 'vitest';
import { GrepPrinter } from '../../src/cli/search/grep/print.js';
import { Payloads } from '../../src/cli/search/payloads.js';
import { LINE_BYTES_MAX } from '../../src/engine/scan/lines/limits.js';
import { fuzzSeed } from '../support/fuzz-mode.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { Seeded } from '../support/random/seeded.js';
import { newFolder, removeFolders } from '../support/scan/column-store.js';
import { runHere } from './run-here.js';

afterAll(removeFolders);

/** Each value as it is stored, and as a cell of CSV. */
const VALUES = [
  ['1.00', '1.00'],
  ['-0', '-0'],
  ['-1.5E+3', '-1.5E+3'],
  ['123456789012345678901234567890', '123456789012345678901234567890'],
  ['null', ''],
  ['true', 'true'],
  ['"=A1"', "'=A1"],
  ['"a,\\"b\\u00e9"', '"a,""bé"'],
  ['"日本\u2028\u007f"', '日本\u2028\u007f'],
  ['[1,\t{"b": 2}]', '"[1,{""b"": 2}]"'],
] as const;

const HOUR_MS = 3_600_000;
const START_MS = Date.UTC(2026, 0, 1);
const SINCE_MS = START_MS + 2 * HOUR_MS;
const SINCE = ['--since', String(SINCE_MS)];

/** Returns lines with what they hold. Of the members that are called `a`, the last counts. */
function randomRecords(count: number, padding: string) {
  const random = new Seeded(fuzzSeed(count));
  let [line, text] = [0, ''];
  const records = Array.from({ length: count }, (_, id) => {
    const timeMs = START_MS + random.below(4 * HOUR_MS);
    const time = random.pick([String(timeMs), JSON.stringify(new Date(timeMs))]);
    const values = Array.from({ length: id < 50 ? 0 : random.below(3) }, () => random.pick(VALUES));
    const members = values.map(([json]) => `,${random.pick(['"a":', '"\\u0061" : '])}${json}`).join('');
    const inner = random.pick([undefined, ...VALUES]);
    const nested = inner === undefined ? '"n":7' : `"n":{"b":${inner[0]}}`;
    const stored = `{"id":${id},"time":${time}${members},${nested},"pad":"${padding}"}${random.pick(['', '', '\r'])}`;
    const before = id > 0 && random.chance(0.01) ? random.pick(['\n', '{"id":\n']) : '';
    text += `${before}${stored}\n`;
    line += before === '' ? 1 : 2;
    return { id, line, timeMs, stored, cells: [[String(id), String(id)], values.at(-1), inner] };
  });
  const file = join(newFolder(), 'lines');
  writeFileSync(file, text);
  return { file, records, hasBroken: text.includes(':\n') };
}

type Line = ReturnType<typeof randomRecords>['records'][number];

const oneLine = (json = 'null') => json.replaceAll(/[\t\r]/g, '');
const isLate = ({ timeMs }: Line) => timeMs >= SINCE_MS;
const selected = ({ cells: [id, a, b] }: Line) => `{"id":${id![0]},"a":${oneLine(a?.[0])},"n.b":${oneLine(b?.[0])}}`;

function countByHour(records: Line[]): string[] {
  const hours = Map.groupBy(records, ({ timeMs }) => new Date(timeMs).toISOString().slice(0, 13));
  return [...hours.keys()].toSorted().map((hour) => `${hours.get(hour)!.length}\t${hour}:00:00Z`);
}

function asJson({ line, stored }: Line, file: string): string {
  const payload = oneLine(stored).replaceAll('\u2028\u007f', '\\u2028\\u007f');
  return `{"file":${JSON.stringify(file)},"line":${line},"payload":${payload}}`;
}

const CASES: [string[], (records: Line[], file: string) => string[]][] = [
  [[], (all) => all.map(({ stored }) => stored)],
  [['-Hn', '-m', '300'], (all, file) => all.slice(0, 300).map(({ line, stored }) => `${file}:${line}:${stored}`)],
  [['--json'], (all, file) => all.map((one) => asJson(one, file))],
  [['--select', 'id,a,n.b'], (all) => all.map(selected)],
  [['--select', 'id,a,n.b', '--hide', 'pad', ...SINCE], (all) => all.filter(isLate).map(selected)],
  [
    ['--select', 'id,a,n.b', '--csv'],
    (all) => ['id,a,n.b\r', ...all.map(({ cells }) => `${cells.map((cell) => cell?.[1]).join()}\r`)],
  ],
  [['--until', String(SINCE_MS)], (all) => all.filter((one) => !isLate(one)).map(({ stored }) => stored)],
  [['-c', ...SINCE], (all) => [String(all.filter(isLate).length)]],
  [['--every', '1h', ...SINCE], (all) => countByHour(all.filter(isLate))],
];

function capture(stream: NodeJS.WriteStream): Buffer[] {
  const written: Buffer[] = [];
  vi.spyOn(stream, 'write').mockImplementation(((bytes: Buffer, done?: () => void) => {
    written.push(Buffer.from(bytes));
    done?.();
    return true;
  }) as never);
  return written;
}

// The second file is larger than a chunk, so workers read its end themselves.
const FILES = [randomRecords(1000, ''), randomRecords(2500, 'p'.repeat(2000))];

it.each(CASES)('%j', async (options, reference) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const [out, errors] = [capture(process.stdout), capture(process.stderr)];
  const printedHere = vi.spyOn(GrepPrinter.prototype, 'match');
  for (const { file, records, hasBroken } of FILES) {
    const { code } = await runHere(['grep', 'id % 4 != 1', file, '--color', 'never', ...options]);
    const matches = records.filter(({ id }) => id % 4 !== 1);
    expect(Buffer.concat(out.splice(0)).toString().split('\n')).toEqual([...reference(matches, file), '']);
    expect(String(Buffer.concat(errors.splice(0)))).not.toContain('no selected record has');
    if (!options.includes('-m')) expect(code).toBe(hasBroken ? 2 : 0);
  }
  expect(printedHere.mock.calls.length).toBeLessThan(500);
});

const TOPIC_CASES: [string[], (one: Line, folder: string) => string][] = [
  [['-n'], ({ id, stored }) => `${id}:${stored}`],
  [['--select', 'id,a,n.b', '--hide', 'pad'], selected],
  [['--select', 'id,a,n.b', '--csv'], ({ cells }) => `${cells.map((cell) => cell?.[1]).join()}\r`],
  [['--select', 'record.key,record.offset'], ({ id }) => `{"record.key":"k${id}","record.offset":${id}}`],
  [
    ['--json'],
    (one, folder) => {
      const stored = `"timestamp":${START_MS}000,"headers":[],"key_text":"k${one.id}","time":"2026-01-01T00:00:00.000Z"`;
      return asJson(one, folder).replace(/"line":\d+/, `"offset":${one.id},${stored}`);
    },
  ],
];

it.each(TOPIC_CASES)('%j for a Kafka partition, whose matches workers print too', async (options, reference) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const out = capture(process.stdout);
  const printedHere = vi.spyOn(Payloads.prototype, 'readable');
  const { records } = FILES[0]!;
  const folder = join(newFolder(), 'orders-0');
  mkdirSync(folder);
  const stored = records.map(({ id, stored: value }) => ({ key: `k${id}`, value, timestamp: START_MS }));
  writeFileSync(join(folder, '00000000000000000000.log'), kafkaBatch({ baseOffset: 0, records: stored }));
  const { code } = await runHere(['grep', 'id % 4 != 1', folder, '--color', 'never', ...options]);
  const lines = String(Buffer.concat(out)).split('\n');
  const expected = records.filter(({ id }) => id % 4 !== 1).map((one) => reference(one, folder));
  expect(lines.slice(options.includes('--csv') ? 1 : 0)).toEqual([...expected, '']);
  expect(code).toBe(0);
  expect(printedHere.mock.calls.length).toBeLessThan(200);
});

it.each([
  [['-c'], '1\n'],
  [['--every', '1h'], '1\t2026-01-01T02:00:00Z\n'],
  [['--select', 'time'], `{"time":${SINCE_MS}}\n`],
])('%j keeps to the time range after a first line that is too long for workers to print', async (options, expected) => {
  onTestFinished(() => void vi.restoreAllMocks());
  const out = capture(process.stdout);
  const lineOf = (time: number, padding: number) => `${JSON.stringify({ time, pad: 'p'.repeat(padding) })}\n`;
  const file = join(newFolder(), 'lines');
  writeFileSync(file, lineOf(START_MS, LINE_BYTES_MAX) + lineOf(START_MS, 300).repeat(8000) + lineOf(SINCE_MS, 0));
  const { code } = await runHere(['grep', 'true', file, '--color', 'never', ...SINCE, ...options]);
  expect([code, String(Buffer.concat(out))]).toEqual([0, expected]);
});
