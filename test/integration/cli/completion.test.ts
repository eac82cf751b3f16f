/** What the shell offers after `winnow completion bash`: the script runs in a real one. */
import { execFileSync } from 'node:child_process';
import { beforeAll, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';

let script: string;
beforeAll(async () => {
  script = (await winnow(['completion', 'bash'])).out;
});

/** What stands in the place of the last word of a line. */
function offered(...words: string[]): string[] {
  const ask = 'COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1)); _winnow; printf "%s\\n" "${COMPREPLY[@]}"';
  const out = execFileSync('bash', ['-c', `${script}\n${ask}`, 'bash', 'winnow', ...words], { encoding: 'utf8' });
  return out.split('\n').filter((word) => word !== '');
}

it('completes commands, and those below them', () => {
  expect(offered('pre')).toEqual(['preview']);
  expect(offered('view', '')).toEqual(expect.arrayContaining(['create', 'change', 'show', 'delete']));
  expect(offered('group', '')).toEqual(expect.arrayContaining(['create', 'configure', 'offsets', 'ack']));
  expect(offered('catalog', 're')).toEqual(['restore']);
  expect(offered('completion', '')).toEqual(['bash', 'zsh']);
});

it('completes options of the command that the line names, and their choices', () => {
  expect(offered('filter', 'register', 'a-name', '--d')).toEqual(['--description', '--dialect', '--document']);
  expect(offered('filter', 'list', '--state', 'a')).toEqual(['active', 'archived']);
  expect(offered('scan', '--d')).toEqual(['--dialect', '--document']);
});

it('leaves files and free text to the shell', () => {
  expect(offered('scan', '')).toEqual([]);
  expect(offered('scan', '--filter', '')).toEqual([]);
  // Here it is a file, not a command.
  expect(offered('scan', 'filter', '')).toEqual([]);
});
