/**
 * `winnow group list` shows each group's lag and faults, one partition a line (docs/contract/catalog.md §8).
 */
import type { Command } from 'commander';
import type { GroupStatus, PartitionStatus } from '../../wire/group-status.js';
import { EXIT_DONE, type ServiceArguments, serviceCommand, timeText, withService } from './service-command.js';
import { aligned, shown } from '../terminal-text.js';

const HEADINGS = ['group', 'partition', 'done up to', 'end', 'lag', 'matches left', 'state'];

type Name = string | undefined;

export function listCommand(parent: Command): void {
  serviceCommand(parent, 'list', 'list groups with their lag and what stops them')
    .argument('[stream]')
    .argument('[topic]')
    .argument('[group]')
    .action((stream: Name, topic: Name, group: Name, options: ServiceArguments) =>
      withService('group list', options, async ({ winnow, output }) => {
        const rows = [HEADINGS];
        for await (const status of winnow.groups({ stream, topic, group })) {
          if (options.json === true) output.out(JSON.stringify(status));
          else if (status.partitions.length === 0) rows.push(rowOf(status, {}));
          else for (const partition of status.partitions) rows.push(rowOf(status, partition));
        }
        if (options.json !== true) for (const line of aligned(rows, [0, HEADINGS.length - 1])) output.out(line);
        return EXIT_DONE;
      }),
    );
}

function rowOf(status: GroupStatus, partition: Partial<PartitionStatus>): string[] {
  const { partition_id, stored_offset, end_offset, lag, estimated_matches_left, stuck, last_fault: fault } = partition;
  const problem = partition.problem ?? (lag === undefined ? status.problem : undefined);
  const notes: string[] = [];
  if (fault !== undefined) {
    const state = stuck === true ? 'stuck' : 'last fault';
    notes.push(`${state} at ${fault.offset}: ${fault.reason} (${timeText(fault.at_micros)})`);
  }
  if (status.offsets_in_kafka === true) notes.push('offsets and lag are in Kafka');
  if (problem !== undefined) notes.push(problem.detail);
  return [
    shown(`${status.stream}/${status.topic}/${status.group}`),
    ...[partition_id, stored_offset, end_offset, lag, estimated_matches_left].map((value) => String(value ?? '-')),
    notes.length === 0 ? 'ok' : shown(notes.join('; ')),
  ];
}
