/** Copies the type declarations of the package's exports, and all that they import, to `dist/bundle/types`. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { BUNDLE, COMPILED } from './paths.js';

/** Matches both forms that `tsc` writes: `from './page.js'` and `import("./page.js")`. */
const RELATIVE_IMPORT = /(?:from |import[ (])['"](\.[^'"]+)\.js['"]/g;

/** `entries` are paths below `dist`, for example `src/client/client.d.ts`. */
export function copyDeclarations(entries: readonly string[]): void {
  const files = new Set(entries);
  // The loop also visits the files that it adds.
  for (const file of files) {
    const text = readFileSync(join(COMPILED, file), 'utf8');
    const copy = join(BUNDLE, 'types', file);
    mkdirSync(dirname(copy), { recursive: true });
    // The types of schemas nest deeply, so tabs make them much smaller.
    writeFileSync(
      copy,
      text.replaceAll(/^(?: {4})+/gm, (spaces) => '\t'.repeat(spaces.length / 4)),
    );
    for (const [, path] of text.matchAll(RELATIVE_IMPORT)) {
      files.add(join(file, '..', `${path}.d.ts`));
    }
  }
}
