/** The commands that the demo suggests. They work when pasted in the folder where the user started it. */
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { findOnPath } from '../../test/support/installed.js';
import { bodyLines } from './scans.js';
import { SEGMENT } from './topic.js';

const MAIN = fileURLToPath(new URL('../../src/cli/main.js', import.meta.url));

export function nextCommands(folder: string): string[] {
  // Before `npm link`, the name is unknown or belongs to another program.
  const winnow = findOnPath('winnow') === MAIN ? 'winnow' : `node ${pathToPaste(MAIN)}`;
  return [
    '# Search the same records with a filter of your own.',
    `${winnow} grep -m 3 'after.fuel < 10' ${pathToPaste(join(folder, SEGMENT))}`,
    '# Serve them. That prints the address of the console.',
    `WINNOW_STORES_KAFKA=${quoted(folder)} ${winnow} serve --catalog ${pathToPaste(join(folder, 'catalog.db'))}`,
    '# Scan them from another terminal.',
    "curl http://127.0.0.1:7373/v1/scan -H 'content-type: application/json' -d \\",
    ...quoted(bodyLines({ count: 5, reply: 'offsets' }).join('\n ')).split('\n'),
  ];
}

/** npm runs a script in the root of the clone, and names the user's own folder in `INIT_CWD`. */
function pathToPaste(path: string): string {
  return quoted(relative(process.env['INIT_CWD'] ?? process.cwd(), path));
}

function quoted(text: string): string {
  return /^[\w./-]+$/.test(text) ? text : `'${text.replaceAll("'", String.raw`'\''`)}'`;
}
