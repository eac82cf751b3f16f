/**
 * Style is a test, not a wish: the order of imports, the absence of cycles, file sizes, and the short list of
 * banned things. Each rule says why it exists; a file that needs an exception is a design question, not an entry here.
 */
import { existsSync, readFileSync, readdirSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { describe, expect, it } from 'vitest';

const ROOT = resolve(import.meta.dirname, '..');

interface SourceFile {
  /** Path from the repository root, `/`-separated. */
  readonly path: string;
  readonly text: string;
  /** Specifiers as written. */
  readonly imports: readonly string[];
}

function filesBelow(folder: string): string[] {
  return readdirSync(join(ROOT, folder), { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile() && /\.tsx?$/.test(entry.name))
    .map((entry) => relative(ROOT, join(entry.parentPath, entry.name)))
    .sort();
}

const IMPORT =
  /(?:^|\n)\s*(?:import|export)\s(?:(?:\/\/.*\n|[^'"`;/]|\/(?!\/))*?\sfrom\s)?\s*['"]([^'"]+)['"]|\bimport\(\s*(?:\/\*.*?\*\/\s*)?['"`]([^'"`$]+)['"`]/g;

function load(path: string): SourceFile {
  const text = readFileSync(join(ROOT, path), 'utf8');
  const imports = [...text.matchAll(IMPORT)].map((match) => (match[1] ?? match[2])!);
  return { path, text, imports };
}

/** Text without comments and string contents: good enough for the bans below, which name identifiers. */
function codeOnly(text: string): string {
  return text
    .replaceAll(/\/\*[\s\S]*?\*\//g, '')
    .replaceAll(/'(?:[^'\\\n]|\\.)*'/g, "''")
    .replaceAll(/\/\/[^\n]*/g, '');
}

function localTarget(file: SourceFile, specifier: string): string | null {
  if (!specifier.startsWith('.') || specifier.endsWith('.css')) return null;
  const path = relative(ROOT, resolve(ROOT, dirname(file.path), specifier));
  // The kernel's compiler wants specifiers without an ending.
  if (file.path.startsWith('workers/kernel/')) return `${path}.ts`;
  const typed = path.replace(/\.js$/, '.ts');
  return path.startsWith('src/console/') && existsSync(join(ROOT, `${typed}x`)) ? `${typed}x` : typed;
}

/** `src/engine/filter/ir.ts` → `engine`; `workers/scan-worker.ts` → `workers`. */
function partOf(path: string): string {
  const [first, second] = path.split('/');
  return first === 'src' ? second! : first!;
}

/** The innermost folder that the rules name: `src/engine/filter/ir.ts` → `filter`; `src/core/clock.ts` → `core`. */
function folderOf(path: string): string {
  const inner = path.split('/')[2]!;
  return FOLDER_ORDERS[partOf(path)]?.includes(inner) || /^(oidc|http)$/.test(inner) ? inner : partOf(path);
}

const source = filesBelow('src').map(load);
const workers = filesBelow('workers')
  .filter((path) => !path.startsWith('workers/kernel/'))
  .map(load);
/** AssemblyScript: another compiler, another world, and rules of its own below. */
const kernel = filesBelow('workers/kernel').map(load);
const tests = filesBelow('test').map(load);
const benches = filesBelow('bench').map(load);
const examples = filesBelow('examples').map(load);
const product = [...source, ...workers];
const everything = [...product, ...kernel, ...tests, ...benches, ...examples];

/** The scan service (docs/internals/architecture.md). Each of these parts imports only the parts before it. */
const SCAN_SERVICE = ['core', 'api', 'config', 'engine', 'connectors', 'server'];

/** They import the scan service, and never each other. */
const FEATURES = ['search', 'views'];

/** They put the parts together, and may import anything. */
const ROOTS = ['app', 'cli', 'build', 'workers'];

/** What users import or load in a browser. Each may import `core`, and these parts. */
const LIBRARIES: Record<string, readonly string[]> = {
  client: ['api', 'engine'],
  console: ['api', 'client'],
  guard: ['api', 'engine', 'client'],
};

/** Inside a part, a folder imports only the folders before it. */
const FOLDER_ORDERS: Record<string, readonly string[]> = {
  engine: ['segment', 'codec', 'source', 'filter', 'rewrite', 'body', 'scan'],
  connectors: ['remote', 'aws', 'kafka', 'iggy', 'registry'],
  server: ['admission', 'metrics', 'audit', 'catalog', 'pool', 'run', 'status', 'samples', 'column-cache', 'http'],
  views: ['tasks', 'topics', 'positions', 'status', 'drift', 'proxy', 'http'],
};

function mayImport(path: string, target: string): boolean {
  const [part, targetPart] = [partOf(path), partOf(target)];
  if (part === targetPart) {
    const order = FOLDER_ORDERS[part] ?? [];
    return !order.includes(folderOf(path)) || order.indexOf(folderOf(target)) <= order.indexOf(folderOf(path));
  }
  if (ROOTS.includes(part) || targetPart === 'core') return true;
  const below = FEATURES.includes(part) ? SCAN_SERVICE : SCAN_SERVICE.slice(0, SCAN_SERVICE.indexOf(part));
  return (LIBRARIES[part] ?? below).includes(targetPart);
}

/** A library lives in one folder, so that swapping it changes one folder. */
const LIBRARY_HOME: Record<string, string> = {
  '@aws-sdk/credential-provider-node': 'aws',
  aws4fetch: 'aws',
  'node-forge': 'config',
  '@bokuweb/zstd-wasm': 'segment',
  '@bufbuild/cel': 'filter',
  '@bufbuild/protobuf': 'codec',
  '@codemirror/autocomplete': 'console',
  '@codemirror/commands': 'console',
  '@codemirror/state': 'console',
  '@codemirror/view': 'console',
  '@tanstack/virtual-core': 'console',
  preact: 'console',
  '@fastify/swagger': 'http',
  '@fastify/swagger-ui': 'http',
  '@modelcontextprotocol/server': 'cli',
  '@node-rs/crc32': 'segment',
  '@node-rs/xxhash': 'segment',
  'close-with-grace': 'cli',
  'cbor-x': 'api',
  commander: 'cli',
  fastify: 'http',
  jose: 'http',
  'lz4-napi': 'segment',
  msgpackr: 'api',
  oauth4webapi: 'oidc',
  pg: 'catalog',
  pino: 'http',
  piscina: 'pool',
  'prom-client': 'metrics',
  protobufjs: 'codec',
  're2-wasm': 'cli',
  rolldown: 'build',
  rregex: 'workers',
  'smol-toml': 'config',
  snappy: 'segment',
  typebox: 'api',
  ws: 'http',
  zod: 'cli',
};

/** Interfaces and tables that a folder may take of another only in part. */
const NARROWED: readonly { from: string; to: readonly string[]; files: RegExp; why: string }[] = [
  {
    from: 'filter',
    to: ['codec'],
    files:
      /^src\/engine\/codec\/(value|map-keys|slots|walker|adapter|heap-budget|path-trie|repairs|schema-(shape|source|decoders)|json\/decode)\.ts$/,
    why: 'a filter knows values, slots and the JSON in `json(text)`, never the codec of a payload',
  },
  {
    from: 'guard',
    to: ['scan'],
    files: /^src\/engine\/scan\/(compile\/|plan\/|fault-policy\.ts$)/,
    why: 'the guard plans, compiles and applies policies as scans do, but reads no log',
  },
  {
    from: 'column-cache',
    to: ['scan'],
    files: /\/(columns\/(exchange|worker-columns)|task|plan\/[a-z-]+)\.ts$/,
    why: 'to the cache, a block is only bytes',
  },
  { from: 'guard', to: ['client'], files: /\/document-text\.ts$/, why: 'both must give a filter the same digest' },
  { from: 'console', to: ['client'], files: /\/client\.ts$/, why: 'a program can do whatever the console does' },
  { from: 'registry', to: ['kafka'], files: /\/tokens\.ts$/, why: 'a registry gets its tokens as a broker does' },
  {
    from: 'pool',
    to: ['scan'],
    files: /\/((fetch-|view-)?task|worker-setup)\.ts$/,
    why: 'the pool carries tasks, it does not scan',
  },
  { from: 'proxy', to: ['source'], files: /\/log-chunk\.ts$/, why: 'it talks to brokers, and reads no records' },
  { from: 'search', to: ['filter'], files: /\/nearest-word\.ts$/, why: 'filters are compiled in workers' },
  ...['run', 'status', 'samples', 'search', 'proxy', 'drift'].map((from) => ({
    from,
    to: ['scan', 'tasks'],
    files:
      /\/((fetch-|view-|drift-)?task|plan[/-][a-z-]+|count\/(counts|fields|limits|row-text)|plain-page|pass-reply|sparse-slice|progress|control)\.ts$/,
    why: 'the main thread plans, hands out tasks and adds up their counts; scanning happens in workers',
  })),
  {
    from: 'client',
    to: FOLDER_ORDERS['engine']!,
    files: /^src\/engine\/filter\/dialect\/[a-z]+\/build\.ts$/,
    why: 'the client ships builders only',
  },
];

/**
 * What each part of `src/engine/filter` may import of the others; all may import the shared files beside them. The oracle
 * judges the engine in tests, so neither may reach the other.
 */
const FILTER_PARTS: Record<string, readonly string[]> = {
  shared: [],
  reference: [],
  table: [],
  compiled: ['table/'],
  // A filter's cost depends on whether the engine can index it.
  advice: ['reference/', 'compiled/filter-covers.ts'],
  dialect: ['advice/'],
};

/** The shared files: the tree and its paths, comparisons, and the rules for terms, functions, schemas, text and patterns. */
const FILTER_SHARED =
  /\/(ir|paths|compare|requirement|typed-values|listed-schemas|work-budget|(text|functions)\/[a-z0-9-]+|(coerce|term)(-[a-z]+)?)\.ts$/;

/** The files that nothing imports: programs, exports, declarations, and what is loaded by its URL. */
const ENTRY_POINTS = [
  'src/build/generate.ts',
  'src/build/main.ts',
  'src/cli/main.ts',
  'src/cli/start.ts',
  'src/console/main.tsx',
  'src/core/webassembly.d.ts',
  'src/guard/guard.ts',
  'workers/kernel/index.ts',
  'workers/modules.ts',
  'workers/scan-worker.ts',
];

/** Pure folders: time, processes and timers come in as values (docs/internals/architecture.md). */
const PURE = ['core', 'api', 'body', 'segment', 'codec', 'filter', 'admission'];

describe('the imports', () => {
  it('knows every part, and every folder of a part that has an order', () => {
    const parts = new Set(product.map(({ path }) => partOf(path)));
    expect(parts).toEqual(new Set([...SCAN_SERVICE, ...FEATURES, ...ROOTS, ...Object.keys(LIBRARIES)]));
    for (const [part, order] of Object.entries(FOLDER_ORDERS))
      expect(readdirSync(join(ROOT, 'src', part)).filter((name) => !name.endsWith('.ts'))).toEqual(order.toSorted());
  });

  it('lets a part or folder import only what stands before it', () => {
    const faults: string[] = [];
    for (const file of product) {
      for (const specifier of file.imports) {
        const target = localTarget(file, specifier);
        if (target === null) continue;
        if (!mayImport(file.path, target)) faults.push(`${file.path} → ${target}`);
        for (const { from, to, files, why } of NARROWED) {
          if (from === folderOf(file.path) && to.includes(folderOf(target)) && !files.test(target))
            faults.push(`${file.path} → ${target}: ${why}`);
        }
      }
    }
    expect(faults).toEqual([]);
  });

  it('shows in examples only what is published', () => {
    const specifiers = examples.flatMap((file) => file.imports).filter((name) => !/^(node:|\.\/)/.test(name));
    expect(new Set(specifiers)).toEqual(new Set(['winnow/client', 'aedes']));
  });

  it('lets the client run where there is no Node', () => {
    const client = source.filter(({ path }) => folderOf(path) === 'client');
    const faults = client.flatMap(({ path, imports }) =>
      imports.filter((specifier) => !specifier.startsWith('.')).map((specifier) => `${path} → ${specifier}`),
    );
    expect(faults).toEqual([]);
  });

  it('keeps src free of workers, test and bench', () => {
    const faults = source.flatMap((file) =>
      file.imports
        .map((specifier) => localTarget(file, specifier))
        .filter((target) => target !== null && !target.startsWith('src/'))
        .map((target) => `${file.path} → ${target}`),
    );
    expect(faults).toEqual([]);
  });

  it('lets the kernel import nothing but itself', () => {
    const faults = kernel.flatMap((file) =>
      file.imports
        .filter((specifier) => !kernel.some(({ path }) => path === localTarget(file, specifier)))
        .map((specifier) => `${file.path} → ${specifier}`),
    );
    expect(faults).toEqual([]);
    const outside = everything.filter((file) => !kernel.includes(file));
    const intruders = outside.filter((file) =>
      file.imports.some((specifier) => localTarget(file, specifier)?.startsWith('workers/kernel/')),
    );
    expect(intruders.map(({ path }) => path)).toEqual([]);
  });

  // No compiler checks the tests and the benchmarks, and CI doesn't run them all. See also tidy.long.test.ts.
  it('names only files that exist', () => {
    const faults = everything.flatMap((file) =>
      file.imports
        .map((specifier) => localTarget(file, specifier))
        .filter((target) => target !== null && !existsSync(join(ROOT, target.replace(/^dist\//, ''))))
        .map((target) => `${file.path} → ${target}`),
    );
    expect(faults).toEqual([]);
  });

  it('has no cycles', () => {
    const graph = new Map(
      [...product, ...kernel].map((file) => [
        file.path,
        file.imports.map((specifier) => localTarget(file, specifier)).filter((target) => target !== null),
      ]),
    );
    const state = new Map<string, 'open' | 'done'>();
    const cycles: string[] = [];
    const visit = (path: string, trail: readonly string[]): void => {
      if (state.get(path) === 'done') return;
      if (state.get(path) === 'open') {
        cycles.push([...trail.slice(trail.indexOf(path)), path].join(' → '));
        return;
      }
      state.set(path, 'open');
      for (const next of graph.get(path) ?? []) visit(next, [...trail, path]);
      state.set(path, 'done');
    };
    for (const path of graph.keys()) visit(path, []);
    expect(cycles).toEqual([]);
  });

  it('gives each library one home', () => {
    const faults: string[] = [];
    for (const file of product) {
      for (const specifier of file.imports) {
        if (specifier.startsWith('.') || specifier.startsWith('node:')) continue;
        const library = specifier.startsWith('@')
          ? specifier.split('/').slice(0, 2).join('/')
          : specifier.split('/')[0]!;
        if (LIBRARY_HOME[library] !== folderOf(file.path)) faults.push(`${file.path} → ${library}`);
      }
    }
    expect(faults).toEqual([]);
  });

  it('has every runtime library of npm, Python and Rust in development.md', () => {
    const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
    const python = /^dependencies = \[[^\]]*/m.exec(read('src/python/pyproject.toml'))![0].match(/(?<=")[\w-]+/g)!;
    const rust = /\[dependencies\].*?\n\[/s.exec(read('src/rust/Cargo.toml'))![0].match(/^[\w-]+/gm)!;
    const page = read('docs/internals/development.md');
    const libraries = [...Object.keys(LIBRARY_HOME), ...python, ...rust];
    expect(libraries.filter((name) => !page.includes(`\`${name}\``))).toEqual([]);
  });

  it('names every dependency of the package', () => {
    const manifest = JSON.parse(readFileSync(join(ROOT, 'package.json'), 'utf8'));
    const installed = Object.keys({ ...manifest.dependencies, ...manifest.optionalDependencies });
    // The build copies libraries in `devDependencies` into the bundle.
    const notBundled = Object.keys(LIBRARY_HOME).filter((name) => !(name in manifest.devDependencies));
    // Piscina imports this one, and would take any later version.
    const pinnedOnly = ['@napi-rs/nice'];
    expect([...notBundled, ...pinnedOnly].sort()).toEqual(installed.sort());
  });

  it("lets the imports of the proxy's fetch path run one way", () => {
    const layers = ['passes', 'view-logs', 'fetch'].map((name) => `src/views/proxy/${name}/`);
    const layerOf = (path: string): number => layers.findIndex((layer) => path.startsWith(layer));
    const faults = source
      .filter(({ path }) => layerOf(path) >= 0)
      .flatMap((file) =>
        file.imports
          .map((specifier) => localTarget(file, specifier) ?? specifier)
          .filter((target) => layerOf(target) > layerOf(file.path))
          .map((target) => `${file.path} → ${target}`),
      );
    expect(faults).toEqual([]);
  });

  it('keeps the parts of src/engine/filter apart', () => {
    const prefix = 'src/engine/filter/';
    const sectionOf = (path: string): string =>
      /^src\/engine\/filter\/(?!text\/|functions\/)([^/]+)\//.exec(path)?.[1] ?? 'shared';
    const files = source.filter(({ path }) => path.startsWith(prefix));
    expect(new Set(files.map(({ path }) => sectionOf(path)))).toEqual(new Set(Object.keys(FILTER_PARTS)));
    const faults = files.flatMap((file) => {
      const part = sectionOf(file.path);
      return file.imports
        .map((specifier) => localTarget(file, specifier) ?? specifier)
        .filter((target) => ![part, 'shared'].includes(sectionOf(target)))
        .filter((target) => !FILTER_PARTS[part]!.some((allowed) => target.startsWith(prefix + allowed)))
        .map((target) => `${file.path} → ${target}`);
    });
    expect(faults).toEqual([]);
    const shared = files.map(({ path }) => path).filter((path) => sectionOf(path) === 'shared');
    expect(shared.filter((path) => !FILTER_SHARED.test(path))).toEqual([]);
  });
});

describe('a filter language', () => {
  const names = readdirSync(join(ROOT, 'src/engine/filter/dialect')).filter((name) => !name.endsWith('.ts'));
  /** The list of languages, examples for people, the check of fields, `--where`, the client and the console. */
  const mayName =
    /^src\/(engine\/filter\/dialect\/([a-z]+\/|dialect-list\.ts)|\w+\/http\/(routes\/openapi-examples|check\/record-findings)\.ts|cli\/filter-options\.ts|core\/options\/cel-version\.ts|client\/|console\/)/;

  it('is named nowhere outside its folder but in the list', () => {
    const name = `(?:${names.join('|')})`;
    // As a value, as a key, in an import; what descriptions say to people is their business.
    const asCode = new RegExp(`(['"\`])${name}\\1|(?:^|\\{)\\s*${name}\\??:|(?:dialect|'\\.)/${name}/`, 'm');
    const faults = product.flatMap(({ path, text }) => {
      const code = text.replaceAll(/\/\*[\s\S]*?\*\/|(?<!:)\/\/[^\n]*/g, '');
      const found = mayName.test(path) ? null : asCode.exec(code);
      return found === null ? [] : [`${path}: ${found[0]}`];
    });
    expect(faults).toEqual([]);
  });

  it('is a line of the list that nothing else stands in', () => {
    const list = product.find(({ path }) => path === 'src/engine/filter/dialect/dialect-list.ts')!;
    const [, ...lines] = list.text.trimEnd().split('\n');
    expect(lines.toSorted()).toEqual(names.map((name) => `export { ${name} } from './${name}/dialect.js';`).toSorted());
  });
});

describe('the files', () => {
  it('have at most 600 lines', () => {
    const long = everything
      .map((file) => ({ path: file.path, lines: file.text.split('\n').length }))
      .filter((file) => file.lines > 600);
    expect(long).toEqual([]);
  });

  it('are all used by the product', () => {
    const used = new Set(
      [...product, ...kernel].flatMap((file) => file.imports.map((name) => localTarget(file, name))),
    );
    const unused = [...product, ...kernel].map(({ path }) => path).filter((path) => !used.has(path));
    expect(unused.sort()).toEqual(ENTRY_POINTS);
  });

  it('open with their purpose', () => {
    const silent = everything.filter((file) => !/^(#!.*\n)?\/\*\*(\n \*)? \S/.test(file.text)).map((file) => file.path);
    expect(silent).toEqual([]);
  });

  it('are named in kebab-case by what they are', () => {
    const vague = /(^|\/)(utils?|helpers?|common|types|misc|manager|index)\.tsx?$/;
    const faults = everything
      .map((file) => file.path)
      // What the kernel's compiler is handed is called so by its convention.
      .filter((path) => path !== 'workers/kernel/index.ts')
      .filter((path) => vague.test(path) || !/^[a-z0-9/-]+(\.[a-z]+)*\.tsx?$/.test(path));
    expect(faults).toEqual([]);
  });

  it('leave it to the sources whether a broker is Kafka or Iggy', () => {
    const chooses = /^src\/(connectors\/(kafka\/|iggy\/|open-remote-log\.ts)|config\/\w+-url\.ts)/;
    const asks =
      /\b(KafkaLog|IggyLog|IggySettings|readIggyUrl)\b|'(address|addresses)' in |\b(kafka|iggy)s\?:|\b(remote|scheme)\??\.(format|name) [!=]==|startsWith\(.(kafka|iggy)s?:/;
    expect(source.filter(({ path, text }) => !chooses.test(path) && asks.test(text)).map(({ path }) => path)).toEqual(
      [],
    );
    // These measure the groups of the Kafka proxy, whose offsets are in Kafka.
    const users = source.filter(
      ({ path, text }) =>
        ['run', 'status', 'samples', 'search'].includes(folderOf(path)) &&
        /from '.*\/connectors\/(kafka|iggy)\//.test(text),
    );
    expect(users.map(({ path }) => path).toSorted()).toEqual([
      'src/views/status/kafka-group-lag.ts',
      'src/views/status/kafka-lag.ts',
    ]);
  });

  it('hold nothing that generates code, skips a test or postpones work', () => {
    const bans: readonly { pattern: RegExp; where: readonly SourceFile[]; why: string }[] = [
      { pattern: /\beval\s*\(|\bnew Function\b/, where: product, why: 'user text never becomes code' },
      { pattern: /\b(it|test|describe)\.(skip|todo|only|skipIf|runIf)\b/, where: tests, why: 'no test is skipped' },
      { pattern: /\bas any\b|: any\b/, where: product, why: '`any` switches the compiler off' },
      { pattern: /@ts-(ignore|nocheck|expect-error)/, where: product, why: 'errors are mended, not hidden' },
      {
        pattern: /\bnew [A-Z]|\bheap\.|\bmemory\.grow\b/,
        where: kernel,
        why: 'the kernel allocates nothing: no objects, no growth',
      },
      {
        pattern: /^\s*[\w#.!]+\.[\w#]+ = (async )?\(.*\)(: \w+)? =>/m,
        where: source.filter(({ path }) =>
          /^src\/(engine\/scan\/(scan-loop|slice)|server\/http\/trace|views\/tasks\/fetch)/.test(path),
        ),
        why: 'V8 puts a function that is written as `a.b = () => …` in the old generation, and so keeps its whole request',
      },
      {
        pattern: /\b(performance|Date)\.now\b/,
        where: product.filter(({ path }) => path !== 'src/core/clock.ts' && !path.startsWith('src/console/')),
        why: 'the clocks are in core/clock.ts',
      },
      {
        pattern: /\b(Math\.(max|min)\([^()]*|(push|unshift)\(\s*)(?<!\[)\.\.\./,
        where: source.filter(({ path }) =>
          /^src\/(cli\/(admin|apply|browse|terminal)|client|console|connectors\/kafka|\w+\/(http|metrics|positions|run|status|topics))/.test(
            path,
          ),
        ),
        why: 'lists here grow with an installation, and a call with 125,000 arguments overflows the stack',
      },
      { pattern: /[iI]nnerHTML|outerHTML|insertAdjacentHTML/, where: product, why: 'user text never becomes markup' },
      {
        pattern: /^import Type from/m,
        where: product,
        why: '`import * as Type` lets the bundler drop what we don’t use',
      },
      { pattern: /catch\s*(\([^)]*\))?\s*\{\s*\}/, where: product, why: 'no error is swallowed' },
      {
        pattern: /\bprocess\.|\bsetTimeout\b|\bsetInterval\b|\bMath\.random\b/,
        where: source.filter((file) => PURE.includes(folderOf(file.path))),
        why: 'pure folders are handed time and chance',
      },
    ];
    const faults = bans.flatMap((ban) =>
      ban.where.filter((file) => ban.pattern.test(codeOnly(file.text))).map((file) => `${file.path}: ${ban.why}`),
    );
    // Marks of postponed work stand in comments, so they are looked for in the whole text.
    const marks = [...product, ...kernel]
      .filter((file) => /\b(TODO|FIXME|XXX)\b/.test(file.text))
      .map((file) => file.path);
    expect([...faults, ...marks]).toEqual([]);
  });
});
