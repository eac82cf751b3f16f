/**
 * Loads the bundle's CommonJS files through Winnow's own code cache. Libraries are left
 * to Node, except for the parser that nearly every command needs.
 *
 * Invariant: a file runs once on a thread, even if it is loaded through `createRequire` or Node has loaded it before.
 */
import { readFileSync } from 'node:fs';
import { createRequire, isBuiltin } from 'node:module';
import { dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { CodeCache } from './code-cache.js';
import { codeFolderOf } from './code-file.js';

const CEL_PARSER = '/@bufbuild/cel/dist/cjs/';

/** A long command can't save the cache at exit, since V8 has flushed bytecode by then. So it saves after startup. */
const EARLY_SAVE_MS = 1000;

const HEAD = Buffer.from('(function (exports, require, module, __filename, __dirname) {');
const TAIL = Buffer.from('\n})');

/** Returns the exports of an entry point. If it `saves`, the cache is brought up to date when the process exits. */
export function loadCached<Exports>(entry: string, saves: boolean): Exports {
  const folder = codeFolderOf(process.env);
  if (folder === undefined || !entry.endsWith('.cjs')) return createRequire(entry)(entry);
  const bundle = dirname(entry);
  const cache = new CodeCache(folder, bundle);
  if (saves) {
    setTimeout(() => cache.save('early'), EARLY_SAVE_MS).unref();
    process.once('exit', () => cache.save('exit'));
  }
  const loadedByNode = createRequire(entry).cache;
  const modules = new Map<string, { exports: unknown } | undefined>(Object.entries(loadedByNode));

  function load(path: string): unknown {
    const loaded = modules.get(path);
    if (loaded !== undefined) return loaded.exports;
    const run = cache.compile(path, Buffer.concat([HEAD, readFileSync(path), TAIL])).runInThisContext();
    const module = { exports: {} };
    modules.set(path, module);
    try {
      run.call(module.exports, module.exports, requireFrom(path), module, path, dirname(path));
    } catch (thrown) {
      modules.delete(path);
      throw thrown;
    }
    return module.exports;
  }

  function requireFrom(parent: string): (name: string) => unknown {
    const isInBundle = dirname(parent.startsWith('file:') ? fileURLToPath(parent) : parent) === bundle;
    const resolve = (name: string): string => createRequire(parent).resolve(name);
    const required = (name: string): unknown => {
      if (isInBundle && name.startsWith('./')) return load(bundle + name.slice(1));
      if (name === 'node:module') return { ...process.getBuiltinModule(name), createRequire: requireFrom };
      if (isBuiltin(name)) return process.getBuiltinModule(name);
      const path = resolve(name);
      return dirname(path) === bundle || path.includes(CEL_PARSER) ? load(path) : createRequire(parent)(path);
    };
    return Object.assign(required, { resolve, cache: loadedByNode });
  }

  return load(entry) as Exports;
}
