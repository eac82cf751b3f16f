/** The parts of a long line in Docker's files become one record, and no other lines do. */
import { expect, it } from 'vitest';
import { type Reading, recordsIn } from '../support/read-chunks.js';

const PART_BYTES = 16_384;
const TIME = '2026-01-31T08:00:00.000000001Z';

const entry = (log: string, stream = 'stdout', more = {}): string =>
  JSON.stringify({ log, stream, ...more, time: TIME });

/** Cuts bytes as Docker does, also through a character. */
function entriesOf(text: string, stream?: string): string[] {
  const bytes = Buffer.from(text);
  return Array.from({ length: Math.ceil(bytes.length / PART_BYTES) }, (_, at) =>
    entry(bytes.toString('utf8', at * PART_BYTES, (at + 1) * PART_BYTES), stream),
  );
}

async function read(lines: readonly string[], reading: Reading = {}): Promise<string[]> {
  const text = lines.map((line) => `${line}\n`).join('');
  const whole = await recordsIn(text, reading);
  expect(await recordsIn(text, { ...reading, size: 5000 })).toEqual(whole);
  return whole;
}

const numbered = (lines: readonly string[]): string[] => lines.map((line, at) => `${at + 1}:${line}`);

const SHORT = entry('up\n');
const FULL = 'x'.repeat(PART_BYTES);
const LONG = `${JSON.stringify({ trace: 'at "step","stream":"\\\n'.repeat(1500) })}\n`;

it.each([{}, { codec: 'text' }, { skipPrefix: true }])('joins the parts of each stream with %j', async (options) => {
  const [first, second, third] = entriesOf(LONG) as [string, string, string];
  const [ofErrors, endOfErrors] = entriesOf(`${FULL}\n`, 'stderr') as [string, string];
  const warning = entry('late\n', 'stderr');
  expect(await read([first, warning, ofErrors, second, endOfErrors, third, SHORT], { options })).toEqual([
    `2:${warning}`,
    `3:${entry(`${FULL}\n`, 'stderr')}`,
    `1:${entry(LONG)}`,
    `7:${SHORT}`,
  ]);
});

it('joins parts that were cut through a character', async () => {
  expect(await read(entriesOf(`${FULL.slice(1)}€!\n`))).toEqual([
    `1:${entry(`${FULL.slice(1)}\uFFFD\uFFFD\uFFFD!\n`)}`,
  ]);
});

it("keeps the first part's members, and ends a line where its container did", async () => {
  const attrs = { tag: 'web', stream: 'stderr' };
  expect(await read([entry(FULL, 'stdout', { attrs }), entry('bye'), SHORT])).toEqual([
    `1:${entry(`${FULL}bye`, 'stdout', { attrs })}`,
    `3:${SHORT}`,
  ]);
});

it.each([9, SHORT.length - 5])('knows the file though %i bytes are cut off its first line', async (cut) => {
  expect(await read([SHORT.slice(cut), entry(FULL), SHORT])).toEqual([
    `1:${SHORT.slice(cut)}`,
    `2:${entry(`${FULL}up\n`)}`,
  ]);
});

it('hands on a line without its last part and reports it, unless the file may grow', async () => {
  const lines = [SHORT, entry(FULL), entry(FULL)];
  expect(await read(lines)).toEqual([
    `1:${SHORT}`,
    `2:${entry(FULL + FULL)}`,
    '!Docker split what begins in line 2 into parts, and the file ends before the last one.',
  ]);
  expect(await read(lines, { options: { unsealed: true } })).toEqual([`1:${SHORT}`]);
});

it.each<[string, string[], Reading?]>([
  ['entries without line ends', [entry('a'), entry(`${FULL}x`), entry(FULL.slice(1)), entry('b')]],
  ['a whole line of 16 KiB', [entry(`${FULL.slice(1)}\n`), SHORT]],
  ['entries with other members', [entry(FULL, 'stdout', { pod: 'a' }), entry('b', 'stdout', { pod: 'b' })]],
  ['the entries around a broken one', [entry(FULL), '{"log":"broken', SHORT]],
  ['another file', ['{"a":1}', '{"a":2}', entry(FULL), SHORT]],
  ['lines with --format', [entry(FULL), SHORT], { options: { format: 'ndjson' } }],
  ['lines whose offsets count', [entry(FULL), SHORT], { reader: { keepsLines: true } }],
])('leaves %s as they are', async (_, lines, reading) => {
  expect(await read(lines, reading)).toEqual(numbered(lines));
});
