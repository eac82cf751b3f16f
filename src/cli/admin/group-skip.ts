/**
 * `winnow group skip` moves a group past one record (docs/contract/catalog.md §4).
 */
import { type Command, Option } from 'commander';
import { countOf } from '../command-output.js';
import { EXIT_DONE, type ServiceArguments, withService } from './service-command.js';

interface SkipArguments extends ServiceArguments {
  readonly partition: string;
  readonly offset: string;
  readonly store?: string;
  readonly broker?: string;
  readonly isolation?: 'committed' | 'uncommitted';
}

/** Completes a command that already takes a stream, a topic and a group. */
export function skipCommand(command: Command): void {
  command
    .requiredOption('--partition <id>', 'the partition')
    .requiredOption('--offset <offset>', 'the record to skip; it must be the next one of the group')
    .option('--store <name>', "store that has the partition; default: the stream's broker, or the only store")
    .option('--broker <name>', 'broker that has the partition')
    .addOption(
      new Option('--isolation <level>', 'how the group reads Kafka; default: committed').choices([
        'committed',
        'uncommitted',
      ]),
    )
    .action((stream: string, topic: string, name: string, options: SkipArguments) =>
      withService('group skip', options, async ({ winnow, output }) => {
        const partition_id = countOf(options.partition, '--partition');
        const group = winnow.stream(stream).topic(topic, options).consumerGroup(name);
        const offset = await group.skip(partition_id, countOf(options.offset, '--offset'));
        output.out(
          options.json === true
            ? JSON.stringify({ partition_id, offset })
            : `partition ${partition_id} goes on at offset ${offset + 1}`,
        );
        return EXIT_DONE;
      }),
    );
}
