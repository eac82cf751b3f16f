/** The commands read what jq reads, and the other forms of input, from files, pipes and archives. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { MAIN, winnow } from '../../support/command.js';
import { fuzzSeed } from '../../support/fuzz-mode.js';
import { Seeded } from '../../support/random/seeded.js';
import { recordsIn } from '../../support/read-chunks.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';

afterAll(removeFolders);

const AVRO = join(import.meta.dirname, '../../fixtures/avro-files');
const [A, B] = ['{"a":1}', '{"a":18446744073709551615}'];

function folderWith(files: Record<string, string | Buffer>): string {
  const folder = newFolder();
  for (const [name, content] of Object.entries(files)) writeUnder(folder, name, content);
  return folder;
}

/** Returns a JSON text with `gap()` around each token. Its numbers are exact as doubles, because jq rounds. */
function randomJson(random: Seeded, gap: () => string, depth: number, kind = random.below(depth > 0 ? 4 : 2)): string {
  const text = (): string => JSON.stringify(random.pick(['', 'a b', '"', '\\', '}]', '[{,:', 'é😀', '\n', '\x1e']));
  const some = (one: () => string): string => Array.from({ length: random.below(4) }, one).join(`${gap()},${gap()}`);
  const inner = (): string => randomJson(random, gap, depth - 1);
  if (kind < 2) return kind === 0 ? text() : random.pick(['0', '-12', '1.5e3', 'true', 'false', 'null']);
  if (kind === 2) return `[${gap()}${some(inner)}${gap()}]`;
  return `{${gap()}${some(() => `${text()}${gap()}:${gap()}${inner()}`)}${gap()}}`;
}

it('finds the records that jq finds in random layouts, and reports each cut that jq reports', async () => {
  const random = new Seeded(fuzzSeed(27));
  for (let round = 0; round < 80; round++) {
    const gaps = random.pick([[''], ['', ' '], ['', '', '\n'], ['\n  ', ' ', '\r\n\t']]);
    const gap = (): string => random.pick(gaps);
    const value = (kind?: number): string => randomJson(random, gap, 3, kind);
    const more = Array.from({ length: 1 + random.below(4) }, () => value());
    // A text whose first value has a line to itself would be JSON lines.
    const [text, words] = random.pick<[string, string[]]>([
      [`${value(3)}${random.pick(['', ' '])}${value(3)}${more.map((one) => `${gap()} ${one}`).join('')}\n`, ['.']],
      [`{${gap()}"a":\n${value()}}${more.map((one) => `\n${one}`).join('')}\n`, ['.']],
      [`[${gap()}${[value(3), ...more].join(`${gap()},${gap()}`)}${gap()}]${gap()}`, ['.[]']],
      [more.map((one) => `\x1e${one}\n`).join(''), ['--seq', '.']],
    ]);
    const byJq = (input: string): unknown[] =>
      execFileSync('jq', ['-c', ...words], { input, encoding: 'utf8', stdio: 'pipe' })
        .split('\n')
        .filter(Boolean)
        .map((line) => JSON.parse(line.replace('\x1e', '')));
    const size = random.pick([1, 3, 64, Infinity]);
    const records = await recordsIn(text, { size });
    expect(
      records.map((record) => JSON.parse(record.replace(/^\d+:/, ''))),
      text,
    ).toEqual(byJq(text));
    if (words[0] !== '.[]') continue;
    const part = text.slice(0, 1 + random.below(text.lastIndexOf(']')));
    const before = await recordsIn(part, { size });
    expect(() => byJq(part)).toThrow('parse error');
    // Before its first object, an array that is cut off is a bad line.
    if (!part.includes('{')) continue;
    expect(before.pop(), part).toContain('cut off');
    expect(before).toEqual(records.slice(0, before.length));
  }
});

it('prints each record on one line with its digits, and the line where it starts', async () => {
  const folder = folderWith({
    'array.gz': gzipSync(`[\n  {\n    "a": 1\n  },\n  ${B}\n]\n`),
    joined: A + B,
    sequence: `\x1e${A}\n\x1e${B}\n`,
    windows: Buffer.from(`\uFEFF${A}\r\n${B}`, 'utf16le'),
  });
  expect(await winnow(['grep', '-n', 'a > 1', 'array.gz', 'joined', 'sequence', 'windows'], '', folder)).toEqual({
    code: 0,
    out: [5, 1, 2, 2].map((line) => `${line}:${B}\n`).join(''),
    error: '',
  });
});

it('splits a lone array unless the expression can judge it whole', async () => {
  const folder = folderWith({
    line: `[${A},${B}]`,
    indented: `[\n ${A},\n ${B}]`,
    long: `[${Array(200_000).fill(A)}]`,
  });
  const counts = async (where: string, ...files: string[]): Promise<string> =>
    (await winnow(['grep', '-c', where, ...files], '', folder)).out;
  expect(await counts('a > 0', 'line', 'indented', 'long')).toBe('line:2\nindented:2\nlong:200000\n');
  expect(await counts('true', 'line', 'indented', 'long')).toBe('line:1\nindented:2\nlong:1\n');
  expect(await counts('payload.exists(x, x.a == 1)', 'line', 'indented')).toBe('line:1\nindented:1\n');
  expect(await counts('payload[0].a == 1', 'line', 'indented')).toBe('line:1\nindented:1\n');
});

it('splits a lone array for -F, but not a line of text that is JSON by chance', async () => {
  const folder = folderWith({ array: `[${A},${B}]`, access: '"GET" 200\n"PUT" 615 slow\n' });
  expect((await winnow(['grep', '-F', '615', 'array', 'access'], '', folder)).out).toBe(`${B}\n"PUT" 615 slow\n`);
});

it('selects the same records with --select as without', async () => {
  const words = ['grep', 'payload.exists(x, x.a > 1)', '--select', 'payload[0].a'];
  expect((await winnow(words, `[\n ${A},\n ${B}]`)).out).toBe('{"payload[0].a":1}\n');
});

it('does not take a document that is cut off for no match', async () => {
  expect(await winnow(['grep', 'a == 2'], `[\n ${A},\n`)).toEqual({
    code: 2,
    out: '',
    error: 'winnow grep: (standard input): The JSON is cut off in line 3.\n',
  });
});

it('follows an array while it is written, and reports a rotation inside it and goes on', async () => {
  const file = join(folderWith({ log: `[\n ${A}` }), 'log');
  const child = spawn(process.execPath, [MAIN, 'grep', '--follow', 'a > 0', file]);
  try {
    expect(String(await once(child.stdout, 'data'))).toBe(`${A}\n`);
    appendFileSync(file, `,\n ${B}`);
    expect(String(await once(child.stdout, 'data'))).toBe(`${B}\n`);
    writeFileSync(file, '[\n {"a":3}');
    expect(String(await once(child.stderr, 'data'))).toContain('The JSON is cut off in line 3.');
    expect(String(await once(child.stdout, 'data'))).toBe('{"a":3}\n');
  } finally {
    child.kill();
  }
});

it('names a prefix once, and reads the lines when the advice is followed', async () => {
  const text = `web-1  | ${A}\nweb-1  | ${B}\n`;
  const { code, error } = await winnow(['grep', 'a > 1'], text);
  expect([code, error.match(/prefix before|--skip-prefix|line \d/g)]).toEqual([2, ['prefix before', '--skip-prefix']]);
  expect(await winnow(['grep', 'a > 1', '--skip-prefix'], text)).toEqual({ code: 0, out: `${B}\n`, error: '' });
  expect((await winnow(['fields'], text)).error).toContain('Give --skip-prefix.');
  expect((await winnow(['grep', '-F', 'no', '--skip-prefix'], 'no route for {id}\n')).out).toBe('no route for {id}\n');
});

it('gives filters the decimals, times, enums and type name of an Avro file', async () => {
  const where = 'price == 20.02 && at > timestamp("2026-01-31T08:00:00Z") && status == "PAID"';
  const piped = gzipSync(readFileSync(join(AVRO, 'java-snappy.avro')));
  const order =
    '{"id":9007199254740996,"status":"PAID","price":20.02,"at":"2026-01-31T08:00:03Z","note":"é\\n3","tags":[],' +
    '"m":{"x":1.5},"last":-7}';
  const words = ['grep', '--json', `${where} && record.schema == "shop.Order"`, 'fastavro-zstandard.avro', '-'];
  expect(await winnow(words, piped, AVRO)).toEqual({
    code: 0,
    out: ['fastavro-zstandard.avro', '(standard input)']
      .map((file) => `{"file":"${file}","line":4,"schema":"shop.Order","payload":${order}}\n`)
      .join(''),
    error: '',
  });
  const preview = await winnow(['preview', 'java-deflate.avro', '--where', where], '', AVRO);
  expect(preview.out).toContain('examined 6 = 1 matched');
});

it('keeps the offsets of scan by line, and sends other forms to grep', async () => {
  const forms = { array: `[${A}]`, indented: '{\n "a": 1\n}', joined: A + A, sequence: `\x1e${A}\n` };
  const folder = folderWith({ ...forms, avro: readFileSync(join(AVRO, 'java-snappy.avro')) });
  for (const name of [...Object.keys(forms), 'avro'])
    expect((await winnow(['scan', name, '--where', 'a == 1'], '', folder)).error, name).toContain('winnow grep');
  const windows = join(folderWith({ log: Buffer.from(`\uFEFF${A}\n${B}\n`, 'utf16le').swap16() }), 'log');
  expect(JSON.parse((await winnow(['scan', windows, '--where', 'a > 1', '--json'])).out)).toMatchObject({ offset: 1 });
});

it('names UTF-16 without a byte order mark', async () => {
  const little = Buffer.from(`${A}\n${B}\n`, 'utf16le');
  const { error } = await winnow(['grep', 'true', '.'], '', folderWith({ a: little, b: Buffer.from(little).swap16() }));
  expect(error.match(/iconv -f \S+/g)).toEqual(['iconv -f UTF-16LE', 'iconv -f UTF-16BE']);
});

it.each([
  ['grep', 'true'],
  ['scan', '--where=true'],
])('%s refuses a stream that is no log without waiting for its end', async (...words) => {
  const child = spawn(process.execPath, [MAIN, ...words]);
  child.stdin.on('error', () => undefined).write(gzipSync(Buffer.alloc(2 ** 20, 1)));
  let error = '';
  child.stderr.on('data', (text) => (error += text));
  expect([(await once(child, 'close'))[0], error]).toEqual([2, expect.stringContaining('not a log in a known format')]);
});
