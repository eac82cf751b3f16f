/**
 * Builds the messages for a *fall*: a group's commit on a view has dropped to 0 (docs/contract/views.md). A consumer
 * that bypasses Winnow's Kafka proxy finds the view as an empty topic at the broker, and commits 0.
 */
import type { GroupChange, KnownGroup, KnownOffset, ViewName } from '../../server/catalog/views/view.js';
import { commandText, shellWord } from '../../core/shell-word.js';
import type { OffsetFall } from '../../api/views.js';

const CAUSE =
  "Unless someone reset it on purpose, a consumer has the broker's address in bootstrap.servers. At the broker, a view is an empty topic.";

/** Returns undefined unless an offset has fallen. `address` is the proxy's, as the broker would allow only offset 0. */
export function fallOf({ group, offsets }: KnownGroup, view: string, address: string): OffsetFall | undefined {
  const partitions = fallenIn(offsets);
  if (partitions.length === 0) return undefined;
  const tool = `kafka-consumer-groups --bootstrap-server ${shellWord(address)} --group=${shellWord(group)} --reset-offsets`;
  const [{ partition_id: id, offset }] = partitions as [OffsetFall['partitions'][number]];
  // A different offset per partition needs --from-file. The tool reads the file twice, so a pipe won't do.
  const lines = partitions.map((one) => `${view},${one.partition_id},${one.offset}`);
  const command =
    partitions.length === 1
      ? `${tool} --topic ${view}:${id} --to-offset ${offset} --execute`
      : `csv=$(mktemp) && printf '%s\\n' ${lines.join(' ')} > "$csv" && ${tool} --from-file "$csv" --execute`;
  const places = partitions.map((one) => `${one.offset} in partition ${one.partition_id}`).join(', ');
  // The web console already shows this hint below every Kafka command, so its text is empty.
  const remedy = { cli: ' With authentication, add --command-config FILE.', console: '' };
  const advice = `To restore it, stop its consumers and run the command.${remedy.cli}`;
  return { partitions, detail: `Its offset fell to 0 from ${places}. ${CAUSE} ${advice}`, remedy, command };
}

export function isNewFall({ before, offsets }: GroupChange): boolean {
  const old = new Set(fallenIn(before).map(({ partition_id }) => partition_id));
  return fallenIn(offsets).some(({ partition_id }) => !old.has(partition_id));
}

function fallenIn(offsets: readonly KnownOffset[]): OffsetFall['partitions'] {
  return offsets.flatMap(({ partition, offset, hasFallen }) => (hasFallen ? { partition_id: partition, offset } : []));
}

export function fallFields({ stream, name }: ViewName, { group, offsets }: KnownGroup): object {
  const advice = `${CAUSE} For the command that restores the group, run: ${commandText('winnow view show', [name])}`;
  return { stream, view: name, group, partitions: fallenIn(offsets), advice };
}
