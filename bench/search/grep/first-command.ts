/** Shows whether Winnow's code cache depends on the command that wrote it, by timing the starts that follow. */
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { formatExpression } from '../../support/databases.js';
import { inTurns } from '../../support/harness.js';
import { printHead, printRow, rangeOf, ratiosOf } from '../../views/table.js';
import { timeCommand } from '../../support/time-command.js';
import { ordersCase, prepareInput, prepareOneLine } from './cases.js';

/** A start is short, and so needs more rounds than a search. */
const ROUNDS = 11;

export interface Build {
  readonly name: string;
  readonly main: string;
}

export async function compareFirstCommands(builds: readonly Build[], mb: number, data: string, folder: string) {
  const long = ordersCase('gzip');
  const oneLine = prepareOneLine('plain', folder);
  const grep = (main: string, file: string, home: string) =>
    timeCommand([process.execPath, main, 'grep', '-c', formatExpression(long.condition), file], home);

  const sides: { main: string; home: string }[] = [];
  for (const { main } of builds) {
    for (const first of [oneLine, prepareInput(long, mb, data)]) {
      const home = mkdtempSync(join(folder, 'home-'));
      await grep(main, first, home);
      sides.push({ main, home });
    }
  }
  const times = await inTurns(sides, ROUNDS, async ({ main, home }) => (await grep(main, oneLine, home)).processorMs);

  console.log(`\nstart-up, ${ROUNDS} rounds: CPU ms of \`winnow grep -c\` on one line, median (min–max)\n`);
  printHead(['Build', 'The first command read one line', `It read ${mb} MB from a gzip file`, 'Ratio']);
  for (const [at, { name }] of builds.entries()) {
    const [afterShort = [], afterLong = []] = times.slice(2 * at);
    printRow([name, rangeOf(afterShort), rangeOf(afterLong), ratiosOf(afterLong, afterShort)]);
  }
}
