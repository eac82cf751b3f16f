/** `winnow scan` on files that are large enough for several threads. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { FRAME_BYTES_MAX } from '../../src/core/limits/limits.js';
import { winnow } from '../support/command.js';
import { fuzzSample } from '../support/fuzz-mode.js';
import { linesFilter } from '../support/random/random-lines.js';

/** 1,000 lines of 1,000,000 bytes in all. The last one matches. */
const BLOCK = `${'{"a":0}'.padEnd(998)}\r\n`.repeat(999) + `${'{"a":1}'.padEnd(999)}\n`;

it.each(
  fuzzSample([
    ['a blank line', 0, 'stop', 0, 110, 'next offset 110000'],
    ['a broken line', 1, 'stop', 2, 70, 'malformed at offset 70000'],
    ['a huge line that is dropped', 9 << 20, 'drop', 0, 110, 'next offset 110001'],
    ['a huge line that is passed', 9 << 20, 'pass', 0, 111, 'next offset 110001'],
    ['a line too long to read', FRAME_BYTES_MAX + 1, 'drop', 2, 70, 'at byte 70000003, after offset 69999'],
  ] as const),
)('one thread and two agree on %s deep in a file', async (_, lineBytes, policy, code, matches, error) => {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-large-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'lines'), `\ufeff${BLOCK.repeat(70)}${'x'.repeat(lineBytes)}\n${BLOCK.repeat(40)}`);
  const scan = (...words: string[]) =>
    winnow(['scan', 'lines', '--filter', '-', ...words], linesFilter(policy), folder);
  const alone = await scan('--json', '--threads', '1');
  expect(alone).toMatchObject({
    code,
    error: expect.stringContaining(error),
    out: expect.stringContaining('"offset":69999,'),
  });
  expect(await scan('--json', '--threads', '2')).toEqual(alone);
  expect(await scan('--count', '--threads', '2')).toEqual({ ...alone, out: `${matches}\n` });
});
