/** Commands with filters of every language, and with what stands beside a filter. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow as run } from '../../support/command.js';

let folder: string;

const winnow = (...parts: readonly string[]) => run(parts, '', folder);

beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'winnow-dialects-'));
  const files = {
    'log.ndjson': '{"n":1}\n{"n":2}\n{"n":1.0}\n{"n":\n',
    'laser.json':
      '{"v":1,"evaluator_version":1,"codec":"json","fault_policy":"drop","expr":{"pred":{"field":"n","op":"eq","value":{"kind":"int","value":1}}}}',
    'net.json': '{"path":"n","value":1}',
    'loose.json': '{"path":"n","value":1,"note":"x"}',
    'iii.json': '{"input.n":{"$eq":1}}',
    'input.json': '{"type":"object","properties":{"m":{}},"additionalProperties":false}',
    'broken.json': '{"type":',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(join(folder, name), text);
});

afterAll(() => rmSync(folder, { recursive: true }));

const III = ['--dialect', 'iii', '--document', 'input'];

describe('a command with --dialect', () => {
  it('scans by the rules of the language', async () => {
    const count = async (...parts: string[]) => {
      const { code, out, error } = await winnow('scan', 'log.ndjson', '--count', '--filter', ...parts);
      return { code, out: out.trim(), stopped: /stopped: (\w+)/.exec(error)?.[1] };
    };
    expect(await count('laser.json')).toEqual({ code: 0, out: '2', stopped: undefined });
    expect(await count('net.json', '--dialect', 'net')).toEqual({ code: 0, out: '1', stopped: undefined });
    expect(await count('iii.json', ...III)).toEqual({ code: 2, out: '2', stopped: 'malformed' });
    expect(await count('iii.json', ...III, '--fault-policy', 'pass')).toEqual({
      code: 0,
      out: '3',
      stopped: undefined,
    });
  });

  it('compares all of a long iii string, which --portable refuses', async () => {
    const text = 'abc'.repeat(5000);
    writeFileSync(join(folder, 'long.json'), JSON.stringify({ 'input.s': { $eq: `${text}x` } }));
    writeFileSync(join(folder, 'long.ndjson'), ['x', 'y', ''].map((end) => `{"s":"${text}${end}"}\n`).join(''));
    const scan = ['scan', 'long.ndjson', '--count', '--filter', 'long.json', ...III];
    expect(await winnow(...scan)).toMatchObject({ code: 0, out: '1\n' });
    expect(await winnow(...scan, '--portable')).toMatchObject({ code: 2, error: expect.stringContaining('8192') });
  });

  it('tests and previews', async () => {
    const tested = await run(['test', 'net.json', '--dialect', 'net', '--payload', '-'], '{"n":1}', folder);
    expect(tested).toMatchObject({ code: 0, out: expect.stringMatching(/^selected .*\n.*n eq 1 {2}match/) });
    const previewed = await winnow('preview', 'log.ndjson', '--filter', 'iii.json', ...III, '--fault-policy', 'drop');
    expect(previewed).toMatchObject({ code: 0, out: expect.stringContaining('2 matched + 1 rejected') });
  });

  it('compares filters of two languages, each with the options that it knows', async () => {
    const same = await winnow(
      'diff',
      'log.ndjson',
      '--filter',
      'laser.json',
      '--with',
      'iii.json',
      '--with-dialect',
      'iii',
      '--document',
      'input',
      '--fault-policy',
      'drop',
    );
    expect(same.out).toContain('the filters deliver the same records');
    expect(same.code).toBe(0);
    const other = await winnow(
      'diff',
      'log.ndjson',
      '--filter',
      'laser.json',
      '--with',
      'net.json',
      '--with-dialect',
      'net',
      '--json',
    );
    expect(JSON.parse(other.out)).toMatchObject({
      only_a: { examples: [2] },
      only_b: { count: 0 },
      both: { count: 1 },
    });
  });

  it('says what is wrong beside a filter, and exits 2', async () => {
    const refusals: [readonly string[], string][] = [
      [['--dialect', 'sql'], 'must be one of laser, net, iii'],
      [['--dialect', 'net', '--document', 'input'], "doesn't support `document`"],
      [['--codec', 'cbor'], 'belongs inside the filter'],
      [['--dialect', 'iii', '--codec', 'avro'], 'needs at least one schema id'],
      [['--dialect', 'iii', '--codec', 'avro', '--schema-ref', 'x'], '--schema-ref takes an integer'],
      [['--codec', 'xml'], 'Allowed choices are json, cbor, avro, protobuf'],
    ];
    const ended = await Promise.all(
      refusals.map(([parts]) => winnow('scan', 'log.ndjson', '--filter', 'net.json', ...parts)),
    );
    for (const [index, { code, error }] of ended.entries()) {
      expect(error).toContain(refusals[index]![1]);
      expect(code).toBe(2);
    }
  });
});

describe('validate', () => {
  it('refuses in the strict form of net what --net-compat reads', async () => {
    const strict = await winnow('validate', 'loose.json', '--dialect', 'net');
    expect(strict).toMatchObject({ code: 1, error: expect.stringContaining('at /note') });
    expect((await winnow('validate', 'loose.json', '--dialect', 'net', '--net-compat')).code).toBe(0);
  });

  it('checks paths against --input-schema', async () => {
    const checked = (schema: string) => winnow('validate', 'iii.json', '--dialect', 'iii', '--input-schema', schema);
    expect(await checked('input.json')).toMatchObject({ code: 1, error: expect.stringContaining('has no `n`') });
    expect(await checked('broken.json')).toMatchObject({
      code: 1,
      error: expect.stringContaining('at --input-schema'),
    });
    expect((await winnow('validate', 'iii.json', '--dialect', 'iii', '--output-schema', 'input.json')).code).toBe(0);
  });
});
