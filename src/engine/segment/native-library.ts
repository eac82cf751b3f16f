/** Loads a library with native code on first use. Such a library ships its binaries as optional packages. */
import { refuse } from '../../core/error-codes.js';
import { lazyModule } from '../../core/lazy-module.js';

/** Returns a function that returns the library `name`, or throws `unsupported` if its binary isn't installed. */
export function nativeLibrary<Library>(name: string): () => Library {
  const load = lazyModule<Library>(name);
  return () => {
    try {
      return load();
    } catch {
      return refuse('unsupported', `${name} has no binary here. Install Winnow again without --omit=optional.`);
    }
  };
}
