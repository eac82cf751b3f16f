/** The command and the install accept the versions of Node that `engines` names, and refuse those that can't work. */
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from '../suites.js';
import { MAIN } from '../support/command.js';

/** Runs a program that takes this Node for another version. In this folder, the install finds nothing to build with. */
function runAs(version: string, ...words: string[]) {
  const disguise = `data:text/javascript,Object.defineProperty(process.versions, 'node', { value: '${version}' })`;
  const options = { encoding: 'utf8', cwd: import.meta.dirname } as const;
  return spawnSync(process.execPath, ['--import', disguise, ...words], options);
}

it('engines has only versions that are accepted below', () => {
  const { engines } = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  expect(engines.node).toBe('>=26.0.0');
});

it.each(['26.0.0', '28.1.0'])('accepts Node %s', (version) => {
  expect(runAs(version, MAIN, '--version')).toMatchObject({ status: 0, stderr: '' });
  expect(runAs(version, join(ROOT, 'src/build/prepare.js')).stderr).not.toContain('too old');
});

it.each(['20.20.2', '24.24.0', '25.9.0'])('refuses Node %s in one line', (version) => {
  const stderr = `winnow: Node ${version} is too old. Use Node 26 or later.\n`;
  expect(runAs(version, MAIN, '--version')).toMatchObject({ status: 2, stdout: '', stderr });
  expect(runAs(version, join(ROOT, 'src/build/prepare.js'))).toMatchObject({ status: 1, stderr });
});
