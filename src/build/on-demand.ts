/**
 * A bundler plugin that loads some modules lazily, when one of their exports is first used. The source keeps its static
 * named imports, so this also works for synchronous code and libraries. Each use goes through a `Proxy`, so don't list
 * a module that is called once per record.
 */
import { join } from 'node:path';
import type { Plugin } from 'rolldown';
import { COMPILED } from './paths.js';

/** Our own files, by their names in the bundle. */
export const ON_DEMAND_FILES: Readonly<Record<string, string>> = {
  apicurio: 'src/connectors/registry/apicurio.js',
  brokers: 'src/connectors/open-remote-log.js',
  'client-file': 'src/config/client-file/client-file.js',
  'compare-definitions': 'src/views/tasks/compare/compare-definitions.js',
  'compare-sample': 'src/views/tasks/drift/compare-sample.js',
  'fetch-filter': 'src/views/proxy/passes/fetch-filter.js',
  'filter-fields': 'src/views/tasks/drift/filter-fields.js',
  rewriter: 'src/engine/rewrite/record-rewriter.js',
  'saved-members': 'src/api/saved-members.js',
  'schema-registry': 'src/connectors/registry/schema-registry.js',
  search: 'src/search/search.js',
  'table-rewriter': 'src/engine/rewrite/table/table-rewriter.js',
  trial: 'src/views/tasks/trial/trial.js',
};

const BUILT_INS = ['node:child_process', 'node:fs/promises', 'node:net', 'node:tls', 'node:zlib'];

const BUNDLED = new Map(Object.entries(ON_DEMAND_FILES).map(([name, file]) => [join(COMPILED, file), `./${name}.cjs`]));

export const ON_DEMAND: Plugin = {
  name: 'on-demand',
  resolveId(specifier, importer, { kind }) {
    const id = kind === 'import-statement' && importer && BUNDLED.get(join(importer, '..', specifier));
    return id ? { id, external: true } : null;
  },
  renderChunk: (code) =>
    code.replaceAll(/\brequire\("([^"]+)"\)/g, (call, name: string) =>
      [...BUILT_INS, ...BUNDLED.values()].includes(name)
        ? `new Proxy({}, { get: (held, key) => (held.module ??= ${call})[key] })`
        : call,
    ),
};
