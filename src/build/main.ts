/**
 * The steps of `npm run build` that follow the stripping of types: compile the kernel, and make `dist/bundle` for the
 * package. The kernel's compiler takes longest, so the other steps run beside it.
 *
 *   --debug       keeps function names in the WebAssembly, which a profile needs
 *   --package     only concerns `build.js`
 *   --no-bundle   builds only the command; `prepare.js` passes it if the bundler can't be loaded
 */
import { chmodSync, copyFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { writeDeclarations } from './declarations.js';
import { writeNotices } from './notices.js';
import { BUNDLE, COMPILED, ROOT } from './paths.js';
import { compileWasm } from './wasm.js';

const FLAG = { type: 'boolean', default: false } as const;
const { values: flags } = parseArgs({ options: { debug: FLAG, package: FLAG, 'no-bundle': FLAG } });
const options = ['--config', 'workers/kernel/asconfig.json', ...(flags.debug ? ['--debug'] : [])];

chmodSync(join(COMPILED, 'src/cli/main.js'), 0o755);
rmSync(BUNDLE, { recursive: true, force: true });

const kernel = compileWasm(ROOT, {
  entry: 'workers/kernel/index.ts',
  inputs: ['workers/kernel'],
  output: 'dist/workers/kernel.wasm',
  options,
});
await Promise.all([kernel, flags['no-bundle'] || makeBundle()]);

async function makeBundle(): Promise<void> {
  const { writeBundle } = await import('./bundle.js');
  const { writeConsole } = await import('./console.js');
  const [program, page] = await Promise.all([writeBundle(), writeConsole(), writeDeclarations(), kernel]);
  writeNotices([...program, ...page]);
  copyFileSync(join(COMPILED, 'workers/kernel.wasm'), join(BUNDLE, 'kernel.wasm'));
}
