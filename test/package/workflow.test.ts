/** `.ci/run`, the forge's workflow and Dependabot's settings stay in step with the repository. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { read, ROOT } from '../docs/pages.js';

const WORKFLOW = parse(read('.github/workflows/ci.yml'));
const NODES: string[] = WORKFLOW.jobs.quick.strategy.matrix.node;

const MANIFESTS: Record<string, string> = {
  npm: 'package.json',
  cargo: 'Cargo.toml',
  pip: 'pyproject.toml',
  gomod: 'go.mod',
  'docker-compose': 'compose.yaml',
  'github-actions': '.github/workflows',
};

const SCRIPT = read('.ci/run');

/** The steps of a plain `.ci/run`. */
const STEPS = [...SCRIPT.matchAll(/^  run ([a-z ]+)/gm)].flatMap(([, steps]) => steps!.trim().split(' '));

it.each([
  ['quick', 'npm test'],
  ['integration', 'TEST_SUITE=integration npx vitest run --config test/vitest.config.ts'],
  ['long', 'TEST_SUITE=long npx vitest run --config test/vitest.config.ts'],
])('runs all of the %s suite in .ci/run', (step, command) => {
  expect(STEPS).toContain(step);
  expect(SCRIPT).toContain(`step_${step}() { ${command}; }`);
});

it('has a job for each step of .ci/run', () => {
  const inMatrix: string[] = WORKFLOW.jobs.checks.strategy.matrix.steps.join(' ').split(' ');
  expect(['install', 'quick', ...inMatrix]).toEqual(expect.arrayContaining(STEPS));
  expect(inMatrix.filter((step) => !SCRIPT.includes(`step_${step}()`))).toEqual([]);
});

it('runs npm test on the Node that engines names', () => {
  expect(NODES.map((major) => `>=${major}.0.0`)).toEqual([JSON.parse(read('package.json')).engines.node]);
});

it('lets no job do more than read the repository', () => {
  expect(WORKFLOW.permissions).toEqual({ contents: 'read' });
  expect(Object.values<object>(WORKFLOW.jobs).filter((job) => 'permissions' in job)).toEqual([]);
});

it('sends Dependabot to folders that have a manifest', () => {
  const updates: Record<string, string>[] = parse(read('.github/dependabot.yml')).updates;
  const files = updates.map((update) => join(ROOT, update['directory']!, MANIFESTS[update['package-ecosystem']!]!));
  expect(files.filter((file) => !existsSync(file))).toEqual([]);
});
