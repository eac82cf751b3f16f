/** Writes the type declarations of the package's exports, and all that they import, to `dist/bundle/types`. */
import { execFile } from 'node:child_process';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { BUNDLE, COMPILED, ROOT } from './paths.js';

const COMPILE = ['node_modules/typescript-7/bin/tsc', '-p', 'src/build/tsconfig.types.json'];
const EXPORTS = ['src/client/client.d.ts', 'src/guard/guard.d.ts'];

/** Matches both forms that `tsc` writes: `from './page.js'` and `import("./page.js")`. */
const RELATIVE_IMPORT = /(?:from |import[ (])['"](\.[^'"]+)\.js['"]/g;

/** Only these files keep their comments. The others describe the engine, and are there to make the types complete. */
const SEEN_BY_USERS = /\b(client|guard|wire|build|error-codes|header-value)\b/;
const DOC_COMMENT = /^ *\/\*\*(?:(?!\*\/)[^])*\*\/\n/gm;
const PRIVATE_COMMENT = new RegExp(`${DOC_COMMENT.source}(?= *private )`, 'gm');

export async function writeDeclarations(): Promise<void> {
  await promisify(execFile)(process.execPath, COMPILE, { cwd: ROOT });
  // The compiler also writes types that only function bodies use. The package gets those that the exports lead to.
  const files = new Set(EXPORTS);
  // The loop also visits the files that it adds.
  for (const file of files) {
    const text = readFileSync(join(COMPILED, file), 'utf8');
    const copy = join(BUNDLE, 'types', file);
    mkdirSync(dirname(copy), { recursive: true });
    const kept = text.replaceAll(SEEN_BY_USERS.test(file) ? PRIVATE_COMMENT : DOC_COMMENT, '');
    // The types of schemas nest deeply, so tabs make them much smaller.
    writeFileSync(
      copy,
      kept.replaceAll(/^(?: {4})+/gm, (spaces) => '\t'.repeat(spaces.length / 4)),
    );
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      files.add(join(file, '..', `${path}.d.ts`));
    }
  }
}
