/** `npm run generate`: rewrites the files that are derived from the source. A test fails if one is out of date. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { GENERATED_FILES } from './generated-files.js';
import { ROOT } from './paths.js';

for (const [path, update] of Object.entries(GENERATED_FILES)) {
  const file = join(ROOT, path);
  const present = readFileSync(file, 'utf8');
  const wanted = update(present);
  // Don't rewrite an unchanged file: the tests and cargo use modification times to detect changes.
  if (wanted !== present) writeFileSync(file, wanted);
}
