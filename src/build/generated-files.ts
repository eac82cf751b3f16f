/** The files that are derived from the source, wholly or in part. `npm run generate` writes them. */
import { checkTables, conditionTables, reasonTables } from './code-reference.js';
import { commandTables } from './command-reference.js';
import { feedTables } from './feed-reference.js';
import { CONSOLE_FUNCTIONS_FILE, consoleFunctions, functionTable } from './function-reference.js';
import { withGenerated } from './markdown.js';
import { metricTable } from './metric-reference.js';
import { optionTable } from './option-reference.js';
import { routeTables } from './route-reference.js';
import { defaultToml, withSettingsTable } from './settings-reference.js';
import { versionFiles } from './version-files.js';

/** By path from the repository's root: returns what the file should hold, given what it holds now. */
export const GENERATED_FILES: Readonly<Record<string, (present: string) => string>> = {
  'config/default.toml': defaultToml,
  'docs/reference/configuration.md': withSettingsTable,
  [CONSOLE_FUNCTIONS_FILE]: consoleFunctions,
  'docs/reference/cel-functions.md': (page) => withGenerated(page, functionTable()),
  'docs/reference/commands-and-flags.md': (page) => withGenerated(page, commandTables()),
  'docs/reference/supported-systems.md': (page) => withGenerated(page, feedTables()),
  'docs/reference/filters.md': (page) => withGenerated(page, optionTable()),
  'docs/reference/warnings.md': (page) => withGenerated(page, reasonTables(), conditionTables(), checkTables()),
  'docs/reference/metrics.md': (page) => withGenerated(page, metricTable()),
  'docs/reference/routes.md': (page) => withGenerated(page, routeTables()),
  ...versionFiles(),
};
