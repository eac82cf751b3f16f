/**
 * Loads a library or a built-in module on first use, for synchronous code that can't await an `import()`.
 *
 * It keeps start-up short: a scan of JSON lines, for example, never loads the native code for Kafka's checksums. The
 * bundler doesn't see these loads, so a library must be listed in the package's `dependencies`.
 */
import { createRequire } from 'node:module';

/**
 * Returns a function that returns the module. That function throws if the module is not installed. With `file`, it loads
 * only that file of the library, given relative to its main file.
 */
export function lazyModule<Module>(name: string, file?: string): () => Module {
  let loaded: Module | undefined;
  const load = (): Module => {
    const fromHere = createRequire(import.meta.url);
    return file === undefined ? fromHere(name) : createRequire(fromHere.resolve(name))(file);
  };
  return () => (loaded ??= load());
}
