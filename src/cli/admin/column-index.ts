/**
 * `winnow index` shows, builds and deletes the columns of a running service (docs/operating/columns.md).
 *
 * `build` exits with 1 if it built nothing, or stopped at the size limit.
 */
import { type Command, Option } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { IndexBuilt, IndexSize, IndexStatus } from '../../api/column-index.js';
import { countOf } from '../command-output.js';
import {
  type FilterArguments,
  filterOf,
  sentFilterOptions,
  hasFilter,
  refuseWithoutFilter,
} from '../filter-options.js';
import { joinLists } from '../option-flags.js';
import {
  EXIT_DONE,
  memberLines,
  type ServiceAccess,
  type ServiceArguments,
  serviceCommand,
  withService,
} from './service-command.js';
import { aligned, figure, shown } from '../terminal-text.js';

const EXIT_INCOMPLETE = 1;

/**
 * How long `build` waits for a reply. The service replies only at the end of a segment, and a compressed segment of 1
 * GiB takes about 20 s if no scan runs at the same time.
 */
const BUILD_SILENCE_MS = 300_000;

interface BuildArguments extends ServiceArguments, FilterArguments {
  readonly store: string;
  readonly partition: string;
  readonly filter?: string;
  readonly group?: string;
  readonly isolation?: string;
}

type Name = string | undefined;

export function register(program: Command): void {
  const parent = program.command('index').description('manage the columns that make repeated scans fast');
  serviceCommand(parent, 'status', 'show which topics have columns, and their size').action(
    (options: ServiceArguments) =>
      withService('index status', options, async ({ connection, output }) => {
        const status = await connection.sendWithRetries<IndexStatus>({ path: '/v1/index' });
        for (const line of options.json === true ? [JSON.stringify(status)] : statusLines(status)) output.out(line);
        return EXIT_DONE;
      }),
  );
  sentFilterOptions(
    serviceCommand(parent, 'build', 'build the columns that a filter or a group reads')
      .argument('<stream>')
      .argument('<topic>')
      .requiredOption('--store <name>', 'store that has the partitions; for a single file, use POST /v1/index/build')
      .requiredOption('--partition <ids>', 'the partitions, such as 0 or 0,1,2', joinLists)
      .option('--filter <file>', 'filter file, - for standard input')
      .addOption(new Option('--group <name>', "use this group's filter").conflicts(['filter', 'where']))
      .addOption(
        new Option('--isolation <level>', 'how scans read Kafka; default: committed').choices([
          'committed',
          'uncommitted',
        ]),
      ),
  ).action((stream: string, topic: string, options: BuildArguments) =>
    withService('index build', options, (access) => build(access, { stream, topic }, options)),
  );
  serviceCommand(parent, 'drop', 'delete the columns of a topic, of a stream, or all')
    .argument('[stream]', 'exact name; default: all streams')
    .argument('[topic]', 'exact name; default: all topics of the stream')
    .action((stream: Name, topic: Name, options: ServiceArguments) =>
      withService('index drop', options, async ({ connection, output }) => {
        const query = new URLSearchParams();
        if (stream !== undefined) query.set('stream', stream);
        if (topic !== undefined) query.set('topic', topic);
        const size = await connection.sendWithRetries<IndexSize>({ method: 'DELETE', path: `/v1/index?${query}` });
        output.out(options.json === true ? JSON.stringify(size) : `dropped ${sizeText(size)}`);
        if (size.blocks === 0 && /[/*]/.test([stream, topic].join('')))
          output.error(
            'winnow index drop: Nothing has that name. Give exact names as separate words, such as: shop orders',
          );
        return EXIT_DONE;
      }),
    );
}

async function build({ connection, output }: ServiceAccess, source: object, options: BuildArguments): Promise<number> {
  const { store, isolation } = options;
  const { sentSchemasOf } = await import('./saved-filter.js');
  const filters = [{ id: 'index', ...entryOf(options) }];
  const request = { v: 1, source, store, isolation, start: 'first', filters, schemas: sentSchemasOf(options) };
  let blocks = 0;
  for (const partition_id of options.partition.split(',').map((id) => countOf(id, '--partition'))) {
    let built: IndexBuilt | undefined;
    do {
      const body: object = { ...request, partition_id, from_path: built?.next_path };
      built = await connection.sendWithRetries<IndexBuilt>({
        method: 'POST',
        path: '/v1/index/build',
        body,
        silenceMs: BUILD_SILENCE_MS,
      });
      blocks += built.blocks;
      const text = `partition ${partition_id}: built ${sizeText(built)}, skipped ${counted(built.segments_skipped, 'segment')}`;
      output.out(options.json === true ? JSON.stringify({ partition_id, ...built }) : text);
    } while (built.stop === 'deadline');
    if (built.stop === 'full') {
      output.error('winnow index build: The rest does not fit. Raise columns.memory_max or columns.folder_max.');
      return EXIT_INCOMPLETE;
    }
  }
  if (blocks > 0) return EXIT_DONE;
  output.error(
    'winnow index build: Nothing was built. No segment is sealed yet (the newest file never is), the topic is in ' +
      'columns.forbidden_topics, the group has no filter, or columns cannot help this filter.',
  );
  return EXIT_INCOMPLETE;
}

function entryOf(options: BuildArguments): object {
  if (hasFilter(options.filter, options)) return filterOf(options.filter, options);
  if (options.group === undefined)
    refuse('invalid_request', 'Columns are built for a filter. Give --where, --filter or --group.');
  refuseWithoutFilter(options);
  return { group: options.group };
}

function statusLines(status: IndexStatus): string[] {
  const totals = memberLines([
    ['mode', status.mode],
    ['kept', sizeText(status)],
    ['limit', counted(status.bytes_max, 'byte')],
    ['builds waiting', status.builds_waiting],
  ]);
  const rows = status.topics.map(({ stream, topic, segments, blocks, bytes }) => [
    shown(`${stream}/${topic}`),
    ...[segments, blocks, bytes].map(figure),
  ]);
  return rows.length === 0
    ? totals
    : [...totals, '', ...aligned([['topic', 'segments', 'blocks', 'bytes'], ...rows], [0])];
}

function counted(count: number, noun: string): string {
  return `${figure(count)} ${noun}${count === 1 ? '' : 's'}`;
}

function sizeText({ segments, blocks, bytes }: IndexSize): string {
  return `${counted(blocks, 'block')} of ${counted(segments, 'segment')} (${counted(bytes, 'byte')})`;
}
