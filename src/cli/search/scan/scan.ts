/**
 * `winnow scan FILE --where EXPRESSION` scans a segment file, or a partition on a Kafka broker, and prints the matching
 * records and exact counts. It uses the same runner as the service and follows continuations to the end.
 *
 * Exit codes, as in grep: 0 some record matched, 1 none did, 2 matches may be missing (a fault under the policy
 * `stop`, damage, an open transaction, an invalid filter).
 */
import { type Command, Option } from 'commander';
import { SCAN_THREADS_MAX } from '../reader/limits.js';
import { guarded, STANDARD_OUTPUT } from '../../command-output.js';
import { filterOptions } from '../../filter-options.js';
import { addOptions } from '../../help.js';
import { clusterOption } from '../../input/cluster-option.js';
import { segmentOptions } from '../../input/segment-argument.js';
import { untilOption } from '../time-options.js';
import type { ScanArguments } from './run.js';

const EXAMPLES = `
Examples:
  winnow scan kafka://localhost:9092/orders/0 --where 'total > 100' --from 5000 --limit 20
  winnow scan 00000000000000000000.log --filter filter.json --count

scan evaluates records as a view or group does: by default it stops at the first
that it can't read. To search past such records, use winnow grep.

Exit code: 0 if a record matched, 1 if none did, 2 if matches may be missing.`;

/** Adds the command to the program. */
export function register(program: Command): void {
  const command = untilOption(filterOptions(segmentOptions(clusterOption(program.command('scan')))))
    .argument(
      '[files...]',
      'segment files (also gzip, zstd), folders, CLUSTER/TOPIC, kafka:// or iggy:// addresses; default: standard input',
    )
    .summary('print the matches with their offsets, and exact counts')
    .description(
      'print the matching records of files or topics with their offsets, and count exactly what was examined',
    )
    .option('--filter <file>', 'filter file, - for standard input')
    .option('--json', 'one JSON object per record instead of a table')
    .option('--count', 'print only the number of records')
    .option('--from <offset>', 'start at this offset')
    .option('--limit <count>', 'stop after this many records');
  addOptions(command, 'files', [
    new Option('--threads <count>', `ndjson: most threads; default: one per processor, up to ${SCAN_THREADS_MAX}`),
  ])
    .addHelpText('after', EXAMPLES)
    .action(async (files: string[], options: ScanArguments) => {
      const { runScanCommand } = await import('./run.js');
      process.exitCode = await guarded('scan', STANDARD_OUTPUT, () => runScanCommand(files, options, STANDARD_OUTPUT));
    });
}
