/**
 * The names of the two engines that read payloads and header blocks. They give the same results, and differ only in
 * speed and in what they need from the machine.
 */

/**
 * `kernel`: WebAssembly with SIMD. `walker`: the slower TypeScript decoders (`codec/adapter.ts`), which run anywhere.
 */
export const ENGINE_NAMES = ['kernel', 'walker'] as const;
export type EngineName = (typeof ENGINE_NAMES)[number];

/** What may be configured. `auto`: the kernel if the runtime has SIMD, else the walker. */
export const ENGINE_CHOICES = ['auto', ...ENGINE_NAMES] as const;
export type EngineChoice = (typeof ENGINE_CHOICES)[number];

/** What to tell the operator when `choice` has led to the engine `walker`. */
export function slowEngineWarning(choice: EngineChoice): string {
  return choice === 'walker'
    ? 'pool.engine is "walker": results are the same, but scans are many times slower. Set it to "auto"'
    : 'this runtime or processor has no WebAssembly SIMD: results are the same, but scans are many times slower';
}
