/**
 * Compiles AssemblyScript to WebAssembly, unless the output is up to date.
 *
 * The kernel takes over ten seconds to compile, and both `npm ci` and `npm test` build. So a digest of the sources, the
 * options, the compiler's version and the output itself is stored beside the output and compared on the next build.
 */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join, relative } from 'node:path';
import { promisify } from 'node:util';

const COMPILER_MANIFEST = createRequire(import.meta.url).resolve('assemblyscript/package.json');
const COMPILER = join(dirname(COMPILER_MANIFEST), 'bin/asc.js');

/** One WebAssembly module to build. Paths are relative to the root folder. */
export interface WasmTarget {
  readonly entry: string;
  /** The folders of all files that the compiler reads. */
  readonly inputs: readonly string[];
  readonly output: string;
  readonly options: readonly string[];
}

/** Returns true if the compiler had to run. Rejects with the compiler's messages if it fails. */
export async function compileWasm(root: string, target: WasmTarget): Promise<boolean> {
  const output = join(root, target.output);
  const stamp = `${output}.digest`;
  // The inputs are read first, so that a file saved while the compiler runs counts as a change next time.
  const inputs = digestOfInputs(root, target);
  const digest = (): string => createHash('sha256').update(inputs).update(readFileSync(output)).digest('hex');
  if (existsSync(output) && existsSync(stamp) && readFileSync(stamp, 'utf8') === digest()) return false;
  const command = [COMPILER, target.entry, ...target.options, '--outFile', target.output];
  const { stderr } = await promisify(execFile)(process.execPath, command, { cwd: root });
  // The optimizer repeats its passes until one gains nothing. Its note about that last pass reads like a fault.
  process.stderr.write(stderr.replace(/^Last converge was suboptimal\.\s*/m, ''));
  writeFileSync(stamp, digest());
  return true;
}

function digestOfInputs(root: string, target: WasmTarget): Buffer {
  const files = target.inputs
    .flatMap((folder) => readdirSync(join(root, folder), { recursive: true, withFileTypes: true }))
    .filter((entry) => entry.isFile())
    .map((entry) => join(entry.parentPath, entry.name));
  const hash = createHash('sha256').update(JSON.stringify(target)).update(readFileSync(COMPILER_MANIFEST));
  for (const file of files.sort()) hash.update(`\0${relative(root, file)}\0`).update(readFileSync(file));
  return hash.digest();
}
