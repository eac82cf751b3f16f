/**
 * Runs ruff on all Python files, and mypy on the client. With `--fix`, ruff mends and formats what it can.
 * It is no part of `npm run lint`, which needs only Node.
 */
import { spawnSync } from 'node:child_process';
import { pythonEnvironment } from './python-tools.js';

const SETTINGS = 'src/python/pyproject.toml';
const RUFF_FLAGS = ['--no-cache', '--config', SETTINGS];
const shouldFix = process.argv.includes('--fix');

for (const command of [
  ['ruff', 'check', ...RUFF_FLAGS, ...(shouldFix ? ['--fix'] : [])],
  ['ruff', 'format', ...RUFF_FLAGS, ...(shouldFix ? [] : ['--check'])],
  ['mypy', '--config-file', SETTINGS, '--cache-dir', 'dist/mypy', 'src/python/winnow_client'],
]) {
  const { status } = spawnSync('python3', ['-m', ...command], { env: pythonEnvironment(), stdio: 'inherit' });
  if (status !== 0) process.exitCode = 1;
}
