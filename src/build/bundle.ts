/**
 * Bundles the compiled files and their libraries into a few files in `dist/bundle`.
 *
 * Finding, reading and linking a thousand modules takes far longer than a short scan. Each `import()` in the source
 * stays a file of its own, so a command loads only what it uses. Function names are kept for stack traces.
 *
 * A library in `devDependencies` is copied into the bundle. One in `dependencies` or `optionalDependencies` is loaded
 * from `node_modules`: that is for libraries with native code or files of their own, and those that few commands need.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { build, type Plugin } from 'rolldown';
import { ON_DEMAND, ON_DEMAND_FILES } from './on-demand.js';
import { BUNDLE, COMPILED, ROOT } from './paths.js';

/** Entry points that share code with each other. */
interface Part {
  readonly name: string;
  readonly format: 'cjs' | 'esm';
  readonly entries: readonly string[];
}

const GUARD = 'src/guard/guard.js';

/**
 * The command and its workers are CommonJS, which saves each thread the start of Node's ES module loader. They share
 * the filter languages and the codecs. The guard uses the same files.
 */
const PARTS: readonly Part[] = [
  {
    name: 'program',
    format: 'cjs',
    entries: [
      'src/cli/start.js',
      'src/cli/program.js',
      'workers/modules.js',
      'src/server/pool/thread.js',
      'src/connectors/remote/socket-thread.js',
      'workers/scan-worker.js',
      'workers/task-runner.js',
      GUARD,
    ],
  },
  {
    name: 'library',
    format: 'esm',
    entries: ['src/client/client.js', 'workers/regex-module.js', 'workers/kernel-module.js'],
  },
];

const EXTENSIONS = { cjs: '.cjs', esm: '.js' } as const;

/** Chunks of the AWS SDK get the prefix `aws-sdk`, because their generated names aren't recognisable. */
const AWS_SDK = /node_modules[\\/]@(?:aws-sdk|smithy)[\\/]/;

/** This library is bundled although it is in `dependencies`. It is installed because the client's types import it. */
const INSTALLED_FOR_TYPES = 'typebox';

/**
 * PERF: a shared file's exports are getters, and V8 keeps an object with many getters as a hash table. Every call into
 * that file then looks its function up, and none is inlined. As a prototype, the object gets a fixed layout again.
 */
const QUICK_EXPORTS = 'module.exports = Object.create(exports);';

/** Writes the bundle. Returns the paths of all files that went into it. Rejects on any warning of the bundler. */
export async function writeBundle(): Promise<string[]> {
  const installed = installedLibraries();
  const sources: string[] = [];
  for (const { name, format, entries } of PARTS) {
    const named = [
      ...entries.map((entry) => [basename(entry, '.js'), entry] as const),
      ...(format === 'cjs' ? Object.entries(ON_DEMAND_FILES) : []),
    ];
    const { output } = await build({
      cwd: ROOT,
      input: Object.fromEntries(named.map(([entry, file]) => [entry, join(COMPILED, file)])),
      // For Node, the bundler would add an import of `node:module`, and the client must load in a browser.
      platform: format === 'esm' ? 'neutral' : 'node',
      tsconfig: false,
      external: (id) =>
        id.startsWith('node:') || installed.some((library) => id === library || id.startsWith(`${library}/`)),
      plugins: [ENTRY_URLS, PLAIN_MSGPACKR, format === 'cjs' && [ON_DEMAND, REQUIRED_LIBRARIES]],
      // No module is imported just for its side effects, so one whose exports are unused can be left out.
      treeshake: { moduleSideEffects: false },
      checks: { pluginTimings: false, ineffectiveDynamicImport: false },
      onLog: (level, log, report) => report(level === 'warn' ? 'error' : level, log),
      output: {
        dir: BUNDLE,
        format,
        exports: 'named',
        strict: format === 'cjs',
        entryFileNames: `[name]${EXTENSIONS[format]}`,
        chunkFileNames: ({ moduleIds }) =>
          `${moduleIds.some((id) => AWS_SDK.test(id)) ? 'aws-sdk' : name}-[name]${EXTENSIONS[format]}`,
        footer: ({ isEntry, isDynamicEntry }) => (format === 'cjs' && !isEntry && !isDynamicEntry ? QUICK_EXPORTS : ''),
        // Node reads a short, all-ASCII file faster. Keep line breaks: Node prints the whole line of an uncaught error.
        minify: {
          compress: { keepNames: { function: true, class: true } },
          mangle: { toplevel: true, keepNames: true },
          codegen: { removeWhitespace: false, asciiOnly: true },
        },
        comments: { legal: true, annotation: false, jsdoc: false },
      },
    });
    sources.push(...output.flatMap((file) => (file.type === 'chunk' ? file.moduleIds : [])));
  }
  const names = Object.keys(await import(pathToFileURL(join(COMPILED, GUARD)).href));
  writeFileSync(join(BUNDLE, 'guard.js'), `export { ${names.join(', ')} } from './guard.cjs';\n`);
  return sources;
}

function installedLibraries(): string[] {
  const manifest: Record<string, object> = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
  const names = Object.keys({ ...manifest['dependencies'], ...manifest['optionalDependencies'] });
  return names.filter((name) => name !== INSTALLED_FOR_TYPES);
}

/**
 * Points the URL of a file that is loaded at run time at its bundle: `../../workers/modules.js` → `modules.cjs`. A URL
 * that leads into the bundle already only gets shorter.
 */
const ENTRY_URLS: Plugin = {
  name: 'entry-urls',
  transform: {
    filter: { code: 'import.meta.url' },
    handler: (code, id) =>
      code
        .replace(/'(?:\.\.\/)+bundle\//, "'./")
        .replaceAll(/(?<=new URL\(')[^']+\.js(?=', import\.meta\.url\))/g, (path) => {
          const part = PARTS.find(({ entries }) =>
            entries.some((entry) => join(COMPILED, entry) === join(id, '..', path)),
          );
          if (part === undefined) throw new Error(`${id} loads ${path} by its URL. Add it to PARTS in bundle.ts.`);
          return basename(path, '.js') + EXTENSIONS[part.format];
        }),
  },
};

/** A script from the code cache can't call `import()`. The bundler replaces it only for our own files. */
const REQUIRED_LIBRARIES: Plugin = {
  name: 'required-libraries',
  renderChunk: (code) =>
    code.replaceAll(/\bimport(\("[^"]+"\))/g, 'Promise.resolve().then(() => ({ ...require$1, default: require$1 }))'),
};

/**
 * Bundles msgpackr without its native string decoder, which takes longer to load than it could save: we decode one small
 * value per scan. The JavaScript decoder would drop U+FEFF from the start of a long string, so it is told to keep it.
 */
const PLAIN_MSGPACKR: Plugin = {
  name: 'plain-msgpackr',
  resolveId: {
    filter: { id: /^msgpackr$/ },
    handler(_name, importer) {
      return this.resolve('msgpackr/unpack', importer);
    },
  },
  transform: {
    filter: { id: /msgpackr.unpack\.js$/ },
    handler: (code) => code.replace('new TextDecoder()', "new TextDecoder('utf-8', { ignoreBOM: true })"),
  },
};
