/** `npm run generate`: rewrites the files that are derived from the source. A test fails if one is out of date. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { CONSOLE_FUNCTIONS_FILE, consoleFunctions } from './function-reference.js';
import { ROOT } from './paths.js';
import { defaultToml, withSettingsTable } from './settings-reference.js';

const PAGE = join(ROOT, 'docs/reference/configuration.md');

writeFileSync(join(ROOT, 'config/default.toml'), defaultToml());
writeFileSync(PAGE, withSettingsTable(readFileSync(PAGE, 'utf8')));
writeFileSync(join(ROOT, CONSOLE_FUNCTIONS_FILE), consoleFunctions());
