/**
 * Finds and compiles the WebAssembly kernel once per process. All threads share it.
 *
 * The build puts the binary next to this file's compiled code. The kernel needs SIMD, which old processors lack.
 * `hasWasmSimd` tests for that separately, so a damaged binary is never mistaken for missing SIMD.
 */
import { readFileSync } from 'node:fs';

/** Where the build puts the kernel. */
const KERNEL_URL = new URL('kernel.wasm', import.meta.url);

/** The smallest module with vector instructions: `(func (result v128) i32.const 0 i8x16.splat i8x16.popcnt)`. */
const SIMD_SAMPLE = Buffer.from('0061736d010000000105016000017b030201000a0a0108004100fd0ffd620b', 'hex');

/** Returns true if this runtime and processor support WebAssembly SIMD. */
export function hasWasmSimd(): boolean {
  return WebAssembly.validate(SIMD_SAMPLE);
}

/** Compiles the kernel synchronously, so call it only at start-up. Throws if the binary is missing or damaged. */
export function loadKernelModule(url: URL = KERNEL_URL): WebAssembly.Module {
  let bytes: Uint8Array;
  try {
    bytes = readFileSync(url);
  } catch (thrown) {
    throw new Error(
      `the kernel's binary kernel.wasm cannot be read: run "npm run build" in a checkout, or reinstall winnow`,
      { cause: thrown },
    );
  }
  try {
    return new WebAssembly.Module(bytes);
  } catch (thrown) {
    throw new Error(
      `the kernel's binary kernel.wasm is corrupt: run "npm run build" in a checkout, or reinstall winnow`,
      { cause: thrown },
    );
  }
}
