/** The build skips work that is done, and never leaves old code in use. */
import { cpSync, mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { compileWasm } from '../../../src/build/wasm.js';
import { Project, ROOT, succeeds } from './project.js';

const project = new Project();

it('compiles WebAssembly again only if a source, an option or the output has changed', async () => {
  mkdirSync(project.path('source'));
  project.write('source/entry.ts', "export { value } from './value';");
  project.write('source/value.ts', 'export const value = 1;');
  const compile = (...options: string[]): Promise<boolean> =>
    compileWasm(project.folder, { entry: 'source/entry.ts', inputs: ['source'], output: 'out.wasm', options });
  expect(await compile()).toBe(true);
  expect(await compile()).toBe(false);
  project.write('source/value.ts', 'export const value = 2;');
  expect(await compile()).toBe(true);
  project.write('out.wasm', '');
  expect(await compile()).toBe(true);
  expect(await compile('--debug')).toBe(true);
});

it('runs the bundle, or the compiled files if there is none', async () => {
  const main = 'dist/src/cli/main.js';
  const printed = async (): Promise<string> => (await succeeds(project.run(process.execPath, [main]))).out;
  cpSync(join(ROOT, main), project.path(main));
  project.write('dist/src/cli/program.js', "export const runProgram = () => console.log('compiled');");
  expect(await printed()).toBe('compiled\n');
  mkdirSync(project.path('dist/bundle'));
  project.write('dist/bundle/start.cjs', "exports.runProgram = () => console.log('bundled');");
  expect(await printed()).toBe('bundled\n');
});

it.each([
  [{ npm_command: 'ci' }, 0, 'nothing was built'],
  [{ npm_command: 'pack' }, 1, 'npm ci'],
  [{ npm_command: 'install', npm_config_global: 'true' }, 1, 'npm pack'],
])('without build tools, prepare for %o exits with %i and says what to do', async (variables, code, advice) => {
  const ended = await project.run(process.execPath, [join(ROOT, 'src/build/prepare.js')], variables);
  expect(ended).toEqual({ code, out: '', error: expect.stringContaining(advice) });
});
