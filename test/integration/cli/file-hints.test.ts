/** The hints that commands give about a single segment file, and that they give none that doesn't apply. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { unsealedHints } from '../../../src/cli/input/file-hints.js';
import { winnow } from '../../support/command.js';

const ACTIVE = 'test/fixtures/kafka/preallocated-active/00000000000000000030.log';
const TRANSACTIONS = 'test/fixtures/kafka/transactions-open-at-end/00000000000000000013.log';
const FILTER = JSON.stringify({
  v: 1,
  evaluator_version: 1,
  expr: { present: 'a' },
  codec: 'json',
  fault_policy: 'pass',
});

const run = (...words: string[]) => winnow([...words, '--filter', '-'], FILTER);

describe('a command on one file', () => {
  it.each([[['scan']], [['scan', '--from', '1000']], [['preview']]])(
    'suggests --unsealed for a preallocated file: %j',
    async (words) => {
      expect(await run(...words, ACTIVE)).toMatchObject({ code: 2, error: expect.stringContaining('--unsealed') });
    },
  );

  it('reads that file with --unsealed, and prints only the summary', async () => {
    expect((await run('scan', ACTIVE, '--unsealed')).error).toMatch(/^examined .*\n$/);
  });

  it('does not suggest --unsealed for a batch that is complete', async () => {
    expect(await unsealedHints(ACTIVE, {}, 0)).toEqual([]);
  });

  it('counts the committed records, and fails at a transaction that the file does not end', async () => {
    const { code, out, error } = await run('scan', TRANSACTIONS, '--count');
    expect([code, out, error]).toEqual([
      2,
      '0\n',
      expect.stringMatching(/examined 19 .*offset 44 belongs to a transaction/s),
    ]);
  });

  it('names a missing file', async () => {
    expect(await run('scan', 'nope.log')).toMatchObject({
      code: 2,
      error: 'winnow scan: nope.log: No such file. Check the path.\n',
    });
  });
});

it.each([
  ['reads the record after a byte order mark', '\ufeff{"a":1}\r\n', ['--dialect', 'net'], '1 matched'],
  ['says why lines were dropped', '{\n"a":1\n}\n', ['--dialect', 'net'], 'one JSON record per line'],
  ['suggests a forgotten --dialect', '{"a":1}\n', [], 'name it with --dialect'],
  ['names the option that is wrong', '{"a":1}\n', ['--dialect', 'net', '--codec', 'cbor'], 'at --codec'],
])('a scan of JSON lines %s', async (_, text, options, said) => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-hints-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'log'), text);
  const { error } = await winnow(['scan', join(folder, 'log'), '--filter', '-', ...options], '{"path":"a","value":1}');
  expect(error).toContain(said);
});
