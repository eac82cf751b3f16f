/** Every form of input gives the same records however its bytes arrive, and none is silently short. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { chunksOf } from '../../src/cli/input/open.js';
import { bounded } from '../../src/cli/input/spool.js';
import { otherTextKind, textKindForScan } from '../../src/cli/input/text-kind.js';
import { datumEnds } from '../../src/engine/codec/avro/datum-ends.js';
import { compileAvro } from '../../src/engine/codec/avro/schema.js';
import { fuzzSample } from '../support/fuzz-mode.js';
import { type Reading, recordsIn } from '../support/read-chunks.js';

async function read(input: string | Buffer, reading: Reading = {}): Promise<string[]> {
  const whole = await recordsIn(input, reading);
  expect(await recordsIn(input, { ...reading, size: 1 })).toEqual(whole);
  return whole;
}

const [A, B, C] = ['{"a":1}', '{"a":2}', '{"a":3}'];
const cut = (line: number): string => `!The JSON is cut off in line ${line}.`;
const broken = (line: number, expected: string): string =>
  `!The JSON is malformed in line ${line}: expected ${expected}. The rest was not read.`;

describe('JSON', () => {
  it.each([
    ['indented', '\uFEFF\n{\r\n  "a": 1\r\n}\r\n\uFEFF{\r\n  "a": 2\r\n}', [`2:${A}`, `5:${B}`]],
    ['wrapped', '{"a":\n1}\n{"a":\n2}', [`1:${A}`, `3:${B}`]],
    ['without newlines', `${A}${B} ${C}`, [`1:${A}`, `1:${B}`, `1:${C}`]],
    ['of scalars', '1 "a b" null\n2', ['1:1', '1:"a b"', '1:null', '2:2']],
    ['in an indented array', `[\n  ${A},\n  [ 1, [] ],\n  "]"\n]\n`, [`2:${A}`, '3:[1,[]]', '4:"]"']],
    ['in an array with leading commas', `[\n${A}\n,${B}\n]`, [`2:${A}`, `3:${B}`]],
    ['in an array on one line', `[${A},${B}]\n\n`, [`1:${A}`, `1:${B}`]],
    ['in the arrays of several pages', `[${A},${B}][][${C}]`, [`1:${A}`, `1:${B}`, `1:${C}`]],
    ['in an empty array', '[\n]', []],
    ['as a sequence', `\x1e${A}\n\x1e\x1e[\n1]\n\x1e7\n`, [`1:${A}`, '2:[1]', '4:7']],
    ['with long numbers', '[\n 9007199254740993, 1.10, -1E+400]', ['2:9007199254740993', '2:1.10', '2:-1E+400']],
    ['with escapes', '{\n "a \\" }": "\\\\", "é": "\\n"}', ['1:{"a \\" }":"\\\\","é":"\\n"}']],
  ])('%s is read, with the line where each record starts', async (_, text, records) => {
    expect(await read(text)).toEqual(records);
  });

  it.each([
    ...Array.from('{"k":[1,{"b":"c"}],"d":2}', (_, end) => '{"k":[1,{"b":"c"}],"d":2}'.slice(0, end + 1)),
    '[',
    '[1,',
    `[${A},`,
    `[${A}]`,
    '[1,2]',
    `${A}{"a":`,
    `${A} left over`,
    `${A},`,
    '[INFO] [main] up',
    '2026 10 started',
    'starting [',
    '}',
    '"',
  ])('lines stay lines after the first line %s', async (first) => {
    const lines = [first, A, B, '{"broken', C];
    expect(await read(lines.join('\n'))).toEqual(lines.map((line, at) => `${at + 1}:${line}`));
  });

  it.each([
    [`[\n ${A},\n ${B}`, [`2:${A}`, `3:${B}`, cut(3)]],
    [`[${A},{"a`, [`1:${A}`, cut(1)]],
    [`${A}{"a":`, [`1:${A}`, cut(1)]],
    ['[\n 1, 23', ['2:1', cut(2)]],
    ['[\n 1 2]', ['2:1', broken(2, 'a comma or ]')]],
    [`[\n ${A},]`, [`2:${A}`, broken(2, 'a value')]],
    [`{\n "a" 1,\n "b": [\n${A}\n]}`, [broken(2, 'a colon')]],
    [`{\n "a": "x\n"}`, [broken(2, 'a closing quote')]],
    [`${A}${B}{"a":[1}}${C}`, [`1:${A}`, `1:${B}`, broken(1, 'a comma or ]')]],
  ])('%j is reported after the records before the mistake', async (text, records) => {
    expect(await read(text)).toEqual(records);
  });

  it('loses only the broken records of a sequence, and keeps them broken', async () => {
    expect(await read(`\x1e{"a":\x1e${A}\n\x1e[1 2] ${B}\n\x1e"a\nb"\n\x1e12\x1e${C}\n`)).toEqual([
      '1:{"a":\x1e',
      `1:${A}`,
      '2:[12',
      '3:"a\x1e',
      '5:12\x1e',
      `5:${C}`,
    ]);
  });

  it('bounds the nesting', async () => {
    expect(await recordsIn(`[\n ${'['.repeat(20_000)}`)).toEqual([broken(2, 'at most 10000 levels')]);
  });

  it('leaves the unfinished end of an unsealed text', async () => {
    expect(await read(`[\n ${A},\n {"a"`, { options: { unsealed: true } })).toEqual([`2:${A}`]);
  });

  it.each([{ options: { codec: 'text' } }, { options: { format: 'ndjson' } }, { reader: { keepsLines: true } }])(
    'is not looked for with %j',
    async (reading) => expect(await read(`[\n ${A}]`, reading)).toEqual(['1:[', `2: ${A}]`]),
  );

  it.each([
    [`${A}\n`, {}],
    [`${A}${B}`, {}],
    ['{\n "a": 1\n}', {}],
    [`[\n ${A}`, {}],
    [`[\n${A},\n`, {}],
    [`\x1e${A}`, {}],
    [`[${A}]`, { follow: true }],
    [`[${`${A},`.repeat(140_000)}`, {}],
  ])('gives the first record of stream %# before its end', async (text, options) => {
    async function* endless(): ByteChunks {
      yield Buffer.from(text);
      await new Promise(() => undefined);
    }
    expect(String((await chunksOf(endless(), options, {}).next()).value?.text(0))).toBe(A);
  });
});

describe.each([
  ['little', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le')],
  ['big', (text: string) => Buffer.from(`\uFEFF${text}`, 'utf16le').swap16()],
])('%s-endian UTF-16', (_, encode) => {
  it('is read as lines and as documents', async () => {
    expect(await read(encode('"😀\u0a0a"\r\n2'))).toEqual(['1:"😀\u0a0a"\r', '2:2']);
    expect(await read(encode(`[\r\n ${A}]`))).toEqual([`2:${A}`]);
  });

  it('reports half a pair, and a cut', async () => {
    expect(await read(encode('"\ud83d"\n1'))).toEqual(['!The UTF-16 text is damaged.']);
    expect(await read(encode('1\n2').subarray(0, -1))).toEqual(['1:1', '!The UTF-16 text is cut off.']);
  });
});

describe('--skip-prefix', () => {
  const TIME = '2026-01-31T08:00:00.123456789Z';
  const PREFIXES = [
    `${TIME} `,
    `${TIME} stdout F `,
    'web-1  | ',
    `\x1b[36mweb_1  |\x1b[0m ${TIME} `,
    `[pod/web-7d9/app] ${TIME} `,
    'Jan  3 08:00:00 host app[12]: ',
    '2026-01-31T08:00:00.123456+01:00 host app: @cee: ',
    '<34>1 2026-01-31T08:00:00Z host app 12 - [a b="{c\\]"] \uFEFF',
  ];
  const options = { skipPrefix: true };

  it.each(PREFIXES)('skips %j, and no text after it', async (prefix) => {
    const said = `ERROR db: no use for ${B}`;
    const text = [A, '', said].map((line) => `${prefix}${line}\n`).join('');
    for (const codec of ['auto', 'text'])
      expect(await read(text, { options: { ...options, codec } })).toEqual([`1:${A}`, `3:${said}`]);
    expect(otherTextKind(Buffer.from(`Attaching to web-1\n${text}`))).toMatch(/prefix.* Give --skip-prefix\.$/);
    expect(textKindForScan(Buffer.from(text))).toContain('winnow grep --skip-prefix');
  });

  it('skips other words before an object, and leaves lines without a prefix', async () => {
    const lines = [`{"b":${A}}`, `[${A}]`, `"b":${A}`];
    expect(await read([...lines, `web app ${B}`].join('\n'), { options })).toEqual(
      [...lines, B].map((line, at) => `${at + 1}:${line}`),
    );
  });

  it('joins the parts of a message for each stream, and reports one without its end', async () => {
    const lines = ['stdout P {"a":"x', 'stderr P {"a"', 'stdout P  ', 'stderr F :2}', 'stdout F y"}', 'stdout P {'];
    expect(await read(lines.map((line) => `${TIME} ${line}\n`).join(''), { options })).toEqual([
      `2:${B}`,
      '1:{"a":"x y"}',
      '!The message that begins in line 6 is cut off.',
    ]);
  });
});

describe('an Avro container file', () => {
  const fileOf = (name: string): Buffer =>
    readFileSync(join(import.meta.dirname, `../fixtures/avro-files/${name}.avro`));
  const datumsIn = (bytes: Buffer, size = Infinity): Promise<string[]> => recordsIn(bytes, { size, encoding: 'hex' });
  const plain = fileOf('fastavro-null');
  const endOfSync = (bytes: Buffer, from = 0): number => bytes.indexOf(bytes.subarray(-16), from) + 16;

  it.each(['deflate', 'snappy', 'zstandard'])('has the same records with %s, from fastavro and Java', async (codec) => {
    const records = await datumsIn(plain);
    expect(records.map((record) => record.slice(0, 6))).toEqual([1, 2, 3, 4, 5, 6].map((line) => `${line}:c301`));
    expect(await datumsIn(fileOf(`fastavro-${codec}`), 1)).toEqual(records);
    expect(await datumsIn(fileOf(`java-${codec}`))).toEqual(records);
  });

  it('is refused with the name of another codec', async () => {
    expect(await datumsIn(fileOf('fastavro-bzip2'))).toEqual([expect.stringContaining('the codec "bzip2"')]);
  });

  it('is reported if it is cut anywhere but between blocks', async () => {
    const all = await datumsIn(plain);
    for (const end of fuzzSample(plain.keys()).filter((at) => at >= 4)) {
      const part = plain.subarray(0, end);
      const records = await datumsIn(part);
      if (!part.subarray(-16).equals(plain.subarray(-16)))
        expect(records.pop()).toBe(`!The Avro file is cut off after ${records.length} records.`);
      expect(records).toEqual(all.slice(0, records.length));
    }
  });

  it.each([
    ['null', 0, [6], "a block doesn't fit the schema"],
    ['null', 0, [0xfe, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff], 'a number is too long'],
    ['null', 1, [0x80, 0x80, 0x80, 0x80, 0x01], 'a length is'],
    ['null', 1, [0x01], 'a length is'],
    ['null', 1, [0x02], 'a sync marker is wrong'],
    ['deflate', 2, [0xff], "a block doesn't decompress"],
    ['snappy', 9, [0x55], "a block doesn't decompress"],
    ['zstandard', 3, [0], "a block doesn't decompress"],
  ])('with %s and damage at byte %i of a block gives the blocks before it', async (codec, at, bytes, why) => {
    const file = fileOf(`fastavro-${codec}`);
    file.set(bytes, endOfSync(file, endOfSync(file)) + at);
    expect(await datumsIn(file)).toEqual([
      ...(await datumsIn(plain)).slice(0, 2),
      expect.stringContaining(`!The Avro file is damaged after 2 records: ${why}`),
    ]);
  });

  it('has its datums measured without believing counts', () => {
    const endsOf = (schema: unknown, bytes: number[], count: number): number[] | undefined => {
      const ends = datumEnds(compileAvro(JSON.stringify(schema)).root, Uint8Array.from(bytes), count);
      return ends && [...ends];
    };
    const many = Array.from({ length: 70_000 }, (_, index) => index + 1);
    expect(endsOf('boolean', many, many.length)).toEqual(many);
    expect(endsOf('boolean', many, many.length - 1)).toBeUndefined();
    expect(endsOf('null', [], 2 ** 20 + 1)).toHaveLength(2 ** 20 + 1);
    expect(endsOf({ type: 'array', items: 'int' }, [3, 4, 7, 7, 2, 7, 0, 0], 2)).toEqual([7, 8]);
    expect(endsOf({ type: 'fixed', name: 'f', size: 2 }, [1, 2, 3, 4], 2)).toEqual([2, 4]);
    expect(endsOf('null', [], 2)).toEqual([0, 0]);
    expect(endsOf('null', [], 2 ** 40)).toBeUndefined();
    expect(endsOf({ type: 'array', items: 'int' }, [0xfe, 0xff, 0xff, 0xff, 0x7f], 1)).toBeUndefined();
    expect(endsOf({ type: 'record', name: 'r', fields: [{ name: 'r', type: 'r' }] }, [], 1)).toBeUndefined();
  });
});

it.each([
  [10 * 2 ** 20, 5, 'half of the free space'],
  [2 ** 40, 4096, 'the most that it may have'],
])('with %i bytes free, a temporary file gets at most %i MiB', async (free, mib, why) => {
  const part = Buffer.alloc(2 ** 20);
  async function* endless(): ByteChunks {
    for (;;) yield part;
  }
  let count = 0;
  const copy = async (): Promise<void> => {
    for await (const _ of bounded(endless(), free)) count += 1;
  };
  await expect(copy()).rejects.toThrow(`over ${mib} MiB, which is ${why}`);
  expect(count).toBe(mib);
});
