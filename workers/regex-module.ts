/**
 * Finds and compiles the WebAssembly of the Rust regex engine.
 *
 * Only this file knows which package ships it. Filters get the compiled module through `rustRegexEngine`. We use the
 * package's `.wasm` file, never its JavaScript.
 */
import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import type { WorkerModules } from '../src/engine/scan/worker-setup.js';
import { patchRegexBinary } from './regex-patch.js';

/**
 * Patches and compiles about 1 MiB synchronously, which can take tens of milliseconds, so call it only once. Throws if the
 * package is missing or its file is damaged.
 */
export function loadRegexModule(): WebAssembly.Module {
  const entry = createRequire(import.meta.url).resolve('rregex');
  return new WebAssembly.Module(patchRegexBinary(readFileSync(join(dirname(entry), 'rregex.wasm'))));
}

/**
 * Loads the regex engine on first use, because few commands have a regex. The service loads it at start-up, when it
 * copies these modules to its workers.
 */
export function withLazyRegex(kernel: WebAssembly.Module | null): WorkerModules {
  let regex: WebAssembly.Module | undefined;
  return {
    get regex() {
      return (regex ??= loadRegexModule());
    },
    kernel,
  };
}
