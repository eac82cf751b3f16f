/**
 * Loads a library with native code on first use, and falls back to our own JavaScript in `portable/` if it can't.
 *
 * These libraries ship their binaries as optional packages, one for each platform. So `npm install --omit=optional`,
 * which users run to leave out the catalog's drivers, leaves the binaries out too. The fallbacks give the same results,
 * more slowly.
 */
import { lazyModule } from '../../core/lazy-module.js';

/** Returns a function that returns the library `name` or else `portable`, which must have the same interface. */
export function nativeLibrary<Library>(name: string, portable: Library): () => Library {
  const load = lazyModule<Library>(name);
  let library: Library | undefined;
  return () => {
    try {
      return (library ??= load());
    } catch {
      return (library = portable);
    }
  };
}
