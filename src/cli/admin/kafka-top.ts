/** `winnow kafka top` lists who causes a replica's load (docs/operating/monitoring.md). */
import { type Command, Option } from 'commander';
import { queryText } from '../../client/filters.js';
import { LOAD_LISTS, LOAD_ROWS_MAX, LOAD_SORTS, type LoadList, type LoadSort } from '../../api/load-orders.js';
import type { KafkaLoad, LoadRow } from '../../api/kafka-load.js';
import { countOf } from '../command-output.js';
import { aligned, figure, shown } from '../terminal-text.js';
import { EXIT_DONE, type ServiceArguments, serviceCommand, withService } from './service-command.js';

interface TopArguments extends ServiceArguments {
  readonly only?: LoadList;
  readonly sort: LoadSort;
  readonly limit: string;
}

const NAME_HEADS: Readonly<Record<LoadList, readonly string[]>> = {
  views: ['view'],
  principals: ['principal'],
  readers: ['view or topic', 'principal', 'client id'],
};

const RATES = [
  { head: 'worker ms/s', member: 'worker_ms', unit: 1 },
  { head: 'examined kB/s', member: 'bytes_examined', unit: 1000 },
  { head: 'sent kB/s', member: 'bytes_sent', unit: 1000 },
  { head: 'received kB/s', member: 'bytes_received', unit: 1000 },
  { head: 'requests/s', member: 'requests', unit: 1 },
] as const;

export function addTopCommand(kafka: Command): void {
  serviceCommand(kafka, 'top', "list views, principals and readers by their load in one replica's last minute")
    .addOption(new Option('--sort <figure>', 'what comes first').choices(LOAD_SORTS).default('time'))
    .addOption(new Option('--only <list>', 'print only this list').choices(LOAD_LISTS))
    .option('--limit <n>', 'the most rows of each list', '10')
    .action(top);
}

function top(options: TopArguments): Promise<void> {
  return withService('kafka top', options, async ({ connection, output }) => {
    const query = { only: options.only, sort: options.sort, limit: countOf(options.limit, '--limit', LOAD_ROWS_MAX) };
    const load = await connection.sendWithRetries<KafkaLoad>({ path: `/v1/kafka/load${queryText(query)}` });
    for (const line of options.json ? [JSON.stringify(load)] : linesOf(load)) output.out(line);
    return EXIT_DONE;
  });
}

function linesOf(load: KafkaLoad): string[] {
  const seconds = load.window_ms / 1000;
  const lines = [
    `The last ${Math.ceil(seconds)} s of the replica ${shown(load.replica)}. Each replica has its own load.`,
  ];
  for (const list of LOAD_LISTS) if (load[list] !== undefined) lines.push('', ...tableOf(list, load[list], seconds));
  if (load.omitted > 0) lines.push('', `Raise --limit to see ${figure(load.omitted)} more.`);
  if (!load.complete) lines.push('', `A list had over ${figure(LOAD_ROWS_MAX)} names, so some load wasn't counted.`);
  return lines;
}

function tableOf(list: LoadList, rows: readonly LoadRow[], seconds: number): string[] {
  if (rows.length === 0) return [`No ${list} were active.`];
  const rates = RATES.filter(({ member }) => member !== 'bytes_received' || list === 'principals');
  const cells = rows.map((row) => [
    ...[row.view, row.topic, row.principal, row.address, row.client_id].filter((name) => name !== undefined).map(shown),
    ...rates.map(({ member, unit }) => (row[member] / unit / seconds).toFixed(1)),
    figure(row.connections),
  ]);
  const heads = [...NAME_HEADS[list], ...rates.map(({ head }) => head), 'connections'];
  return aligned([heads, ...cells], [...NAME_HEADS[list].keys()]);
}
