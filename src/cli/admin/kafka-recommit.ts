/**
 * `winnow kafka commit-floors`, `upgrade-floors` and `renew-offsets` commit offsets on behalf of stopped consumer
 * groups. A *floor* is the offset at which a group without a commit began a partition.
 *
 * Exit codes: 0 all groups are done, 2 at least one group was refused. The other groups are still processed.
 */
import { type Command, Option } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { Recommit, RecommitRequest, RecommittedGroup } from '../../api/recommit.js';
import { EXIT_TROUBLE } from '../command-output.js';
import { aligned, shown } from '../terminal-text.js';
import { EXIT_DONE, type ServiceArguments, serviceCommand, withService } from './service-command.js';

interface RecommitArguments extends ServiceArguments {
  readonly group?: string;
  readonly allGroups?: true;
  readonly topic?: string;
  readonly autoOffsetReset?: RecommitRequest['auto_offset_reset'];
  readonly dryRun?: true;
}

const BASIS_TEXTS: Readonly<Record<RecommittedGroup['partitions'][number]['basis'], string>> = {
  floor: 'its floor',
  log_start: 'the log start',
  raised: 'the log start, because retention has deleted the records in between',
  kept: 'the same place',
};

export function addRecommitCommands(kafka: Command): void {
  const add = (name: string, action: RecommitRequest['action'], description: string): Command =>
    serviceCommand(kafka, name, description)
      .option('--group <id>', 'the Kafka group, whose consumers must be stopped')
      .option('--all-groups', 'every group that reads through a filter')
      .option('--topic <name>', 'only this view or topic')
      .option('--dry-run', 'print the offsets and what would be refused, and change nothing')
      .action((options: RecommitArguments) => recommit(`kafka ${name}`, action, options));
  const reset =
    "the consumers' setting: latest commits the floor, and earliest the log start; for by_duration, give latest";
  add('commit-floors', 'commit_floors', "turn a stopped group's floors into plain commits").addOption(
    new Option('--auto-offset-reset <policy>', reset).choices(['earliest', 'latest']).makeOptionMandatory(),
  );
  add('upgrade-floors', 'upgrade_floors', "rewrite the floors of 0.6.0 so that Kafka's tools can read them");
  add('renew-offsets', 'renew_offsets', "commit a stopped group's offsets again, so that Kafka keeps them longer");
}

function recommit(command: string, action: RecommitRequest['action'], options: RecommitArguments): Promise<void> {
  return withService(command, options, async ({ connection, output }) => {
    const { group, allGroups, topic, autoOffsetReset, dryRun } = options;
    if ((group === undefined) === (allGroups === undefined))
      refuse('invalid_request', 'Give either --group or --all-groups.');
    const body = { action, group, all_groups: allGroups, topic, auto_offset_reset: autoOffsetReset, dry_run: dryRun };
    const reply = await connection.sendWithRetries<Recommit>({ method: 'POST', path: '/v1/kafka/recommit', body });
    for (const line of options.json ? [JSON.stringify(reply)] : linesOf(reply, dryRun === true)) output.out(line);
    const refused = reply.groups.filter(({ obstacle }) => obstacle !== undefined);
    for (const one of refused)
      output.error(shown(`winnow ${command}: Refused for ${one.group} on ${one.topic}. ${one.obstacle}`));
    return refused.length === 0 ? EXIT_DONE : EXIT_TROUBLE;
  });
}

function linesOf({ groups }: Recommit, isDryRun: boolean): string[] {
  if (groups.length === 0) return ['There is nothing to change.'];
  const rows = groups.flatMap(({ group, topic, partitions }) =>
    partitions.map(({ partition_id, before, offset, basis }) =>
      [shown(group), shown(topic), partition_id, before, offset, BASIS_TEXTS[basis]].map(String),
    ),
  );
  if (rows.length === 0) return [];
  const table = aligned([['group', 'topic', 'partition', 'before', 'after', 'from'], ...rows], [0, 1, 5]);
  return [...table, '', isDryRun ? 'This was a dry run. Nothing was changed.' : 'Kafka has stored these offsets.'];
}
