/**
 * Builds the console into `dist/bundle/console`: one script, one style sheet, the page and its icon. The files are
 * stored gzipped, as the service sends them.
 */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { build, type Plugin } from 'rolldown';
import { BUNDLE, ROOT } from './paths.js';

const SOURCE = join(ROOT, 'src/console');

/** Stubs out the client's group consumer. The console never uses it, but tree shaking keeps what a method refers to. */
const WITHOUT_GROUP_READER: Plugin = {
  name: 'without-group-reader',
  load: {
    filter: { id: /src[\\/]client[\\/](reader|consumer)\.ts$/ },
    handler: () =>
      'function missing() { throw new Error("The console is built without readers."); }' +
      'export { missing as GroupReader, missing as Consumer, missing as Commit };',
  },
};

/**
 * Stubs out CodeMirror's parser framework. The editor colours filters with its own tokens, and binds no command that
 * needs a syntax tree. Only Backspace asks for the width of an indentation.
 */
const WITHOUT_SYNTAX_TREES: Plugin = {
  name: 'without-syntax-trees',
  load: {
    filter: { id: /node_modules[\\/](@codemirror[\\/]language|@lezer[\\/]common)[\\/]/ },
    handler: () =>
      'function missing() { throw new Error("The console is built without syntax trees."); }' +
      'export const getIndentUnit = () => 2;' +
      'export { missing as syntaxTree, missing as matchBrackets, missing as NodeProp, missing as IndentContext,' +
      ' missing as getIndentation, missing as indentString, missing as indentUnit };',
  },
};

/** The console needs only the levels of warning codes. Their meanings are for the reference, and weigh 2 kB. */
const WITHOUT_MEANINGS: Plugin = {
  name: 'without-meanings',
  load: {
    filter: { id: /src[\\/]api[\\/]warning-codes\.ts$/ },
    handler: (id) =>
      readFileSync(id, 'utf8').replaceAll(/\b(mistake|required|unchecked|note|warning)\((['"]).*\2\)/g, "$1('')"),
  },
};

/** Nor does it need the texts that describe the filter options in `--help` and in the OpenAPI document. */
const WITHOUT_OPTION_TEXTS: Plugin = {
  name: 'without-option-texts',
  load: {
    filter: { id: /src[\\/]core[\\/]options[\\/]filter-options\.ts$/ },
    handler: (id) => readFileSync(id, 'utf8').replaceAll(/^ {4}(about|description):.*(?:\n {6}.*)*/gm, "$1: '',"),
  },
};

/** Returns the paths of all files that went into it. Rejects on any warning of the bundler. */
export async function writeConsole(): Promise<string[]> {
  const sheets = new Map<string, string>();
  const { output } = await build({
    cwd: ROOT,
    input: join(SOURCE, 'main.tsx'),
    platform: 'browser',
    tsconfig: join(SOURCE, 'tsconfig.json'),
    plugins: [styleSheets(sheets), WITHOUT_GROUP_READER, WITHOUT_SYNTAX_TREES, WITHOUT_MEANINGS, WITHOUT_OPTION_TEXTS],
    checks: { pluginTimings: false },
    onLog: (level, log, report) => report(level === 'warn' ? 'error' : level, log),
    write: false,
    output: { format: 'esm', minify: true, comments: false },
  });
  const { code, moduleIds } = output[0];
  const files = {
    'console.js': code,
    'console.css': moduleIds.flatMap((id) => sheets.get(id) ?? []).join(''),
    'index.html': readFileSync(join(SOURCE, 'index.html')),
    'icon.svg': readFileSync(join(SOURCE, 'icon.svg')),
  };
  mkdirSync(join(BUNDLE, 'console'), { recursive: true });
  for (const [name, content] of Object.entries(files))
    writeFileSync(join(BUNDLE, 'console', `${name}.gz`), gzipSync(content, { level: 9 }));
  return moduleIds;
}

/** Collects the imported style sheets, which the bundler can't read. Each stays in the list of modules, for its order. */
function styleSheets(sheets: Map<string, string>): Plugin {
  return {
    name: 'style-sheets',
    load: {
      filter: { id: /\.css$/ },
      handler(id) {
        sheets.set(id, readFileSync(id, 'utf8').replaceAll(/\/\*.*?\*\/|^ +/gms, ''));
        return { code: '', moduleType: 'js', moduleSideEffects: 'no-treeshake' };
      },
    },
  };
}
