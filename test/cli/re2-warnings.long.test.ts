/** `winnow validate` and `winnow convert` warn about patterns that we run and RE2 refuses. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it, onTestFinished, vi } from 'vitest';
import { re2Warnings } from '../../src/cli/explain/re2-warnings.js';
import { compileCel } from '../../src/engine/filter/dialect/cel/compile.js';
import { MAIN, winnow } from '../support/command.js';
import { cachedRegexEngine } from '../support/filter/regex-engine.js';

const EMOJI = String.raw`name.matches(r"\p{Emoji}")`;

/** Throws if Winnow itself refuses the expression. */
function warningsOf(text: string) {
  compileCel(text, { strict: true, regex: cachedRegexEngine });
  return re2Warnings(text);
}

it.each([
  [String.raw`\p{Emoji}`, 'invalid character class range'],
  [String.raw`\p{Letter}`, 'invalid character class range'],
  [String.raw`\p{greek}`, 'invalid character class range'],
  ['(a{40}){40}', 'invalid repetition size'],
  ['(?<name>a)', 'invalid perl operator'],
])('warns about %s', async (pattern, error) => {
  expect(await warningsOf(`a.matches(r"${pattern}")`)).toEqual([
    { pointer: '', position: 10, reason: 're2_refuses', hint: expect.stringContaining(error) },
  ]);
});

it.each([String.raw`(?i)^\p{Greek}+\d$`, String.raw`\Qa/b\u\c\E`, '(?P<n>a)(?P<n>b)', 'é😀', ''])(
  'says nothing about %j',
  async (pattern) => {
    expect(await warningsOf(`a.matches(r"${pattern}")`)).toEqual([]);
  },
);

it('finds patterns in loops and in both forms of the call, but not in other texts', async () => {
  const text = 'a["é"] == "(a{40}){40} matches" && l.exists(x, matches(x, "(?<n>a)")) || b.matches("(?<m>b)")';
  const positions = ['"(?<n>', '"(?<m>'].map((part) => Buffer.from(text).indexOf(part));
  expect((await warningsOf(text)).map(({ position }) => position)).toEqual(positions);
});

it('says that a pattern was not checked if RE2 runs out of memory, prints nothing, and goes on', async () => {
  const write = vi.spyOn(process.stderr, 'write');
  onTestFinished(() => write.mockRestore());
  const reasons = (await re2Warnings(String.raw`a.matches(r"\pL{1000}") || ${EMOJI}`)).map(({ reason }) => reason);
  expect(reasons).toEqual(['re2_not_checked', 're2_refuses']);
  expect(write).not.toHaveBeenCalled();
});

it('validate accepts the filter, and has the warning in --json', async () => {
  const { code, out, error } = await winnow(['validate', '--json', '--strict', '--where', EMOJI]);
  expect({ code, error }).toEqual({ code: 0, error: '' });
  expect(JSON.parse(out).warnings).toContainEqual(expect.objectContaining({ reason: 're2_refuses', position: 13 }));
});

it('convert warns about an expression that it reads, and about one that it writes', async () => {
  const laser = await winnow(['convert', '--to', 'laser', '--where', 'a.matches("(x{40}){40}")']);
  const cel = await winnow(['convert', '--from', 'laser', '--to', 'cel'], laser.out);
  expect(cel.out).toBe('a.matches("(x{40}){40}")\n');
  for (const ended of [laser, cel])
    expect(ended).toMatchObject({ code: 0, error: expect.stringMatching(/re2_refuses.*\n.*\n {20}\^\n$/) });
});

it('where RE2 cannot load, only a filter with a pattern notices', async () => {
  const command = ['--disallow-code-generation-from-strings', MAIN, 'validate', '--where'];
  const validate = (where: string) => promisify(execFile)(process.execPath, [...command, where]);
  expect(await validate(EMOJI)).toEqual({ stdout: expect.stringContaining('re2_not_checked'), stderr: '' });
  expect((await validate('matches > 1')).stdout).not.toContain('warning');
});
