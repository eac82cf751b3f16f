/** `winnow view copy-offsets` copies a Kafka group's offsets from a source topic (the *base*) to its view, or back. */
import { type Command, Option } from 'commander';
import { refuse } from '../../core/error-codes.js';
import type { CopiedPartition, CopyOffsetsRequest, OffsetCopy } from '../../api/offset-copy.js';
import type { ClusterArguments } from '../input/cluster-option.js';
import { aligned, shown } from '../terminal-text.js';
import { printWarnings } from '../warnings.js';
import type { ServiceAccess, ServiceArguments } from './service-command.js';

export interface CopyArguments extends ServiceArguments, Pick<ClusterArguments, 'commandConfig'> {
  readonly group: string;
  readonly toGroup?: string;
  readonly toBase?: true;
  readonly autoOffsetReset?: CopyOffsetsRequest['auto_offset_reset'];
  readonly base?: string;
  readonly ifFallen?: CopyOffsetsRequest['if_fallen'];
  readonly overwrite?: true;
  readonly dryRun?: true;
}

interface CopyCall extends ServiceAccess {
  readonly name: string;
  readonly options: CopyArguments;
}

const BASIS_TEXTS: Readonly<Record<CopiedPartition['basis'], string>> = {
  commit: 'its commit',
  log_start: 'the log start',
  log_end: 'the log end',
  kept: 'left as it is',
  none: 'no commit',
  before_fall: 'its commit before it fell to 0',
};

const BYPASS_ADVICE = 'While Winnow is down, add --base kafka://BROKER:PORT/BASE. The copy then needs only the broker.';

export function copyOptions(command: Command): Command {
  const reset = "the consumers' setting; with it, partitions without a commit get an offset too";
  const fallen = 'where a commit on the view fell to 0: restore the one before, or copy the 0';
  return command
    .requiredOption('--group <id>', 'the Kafka group whose offsets are copied')
    .option('--to-base', 'copy from the view back to its source topic')
    .option('--base <topic>', 'with --to-base, use only the broker: kafka://HOST:PORT/TOPIC or CLUSTER/TOPIC')
    .option('--command-config <file>', 'connect as this client.properties or kcat file says; --base is then a topic')
    .option('--to-group <id>', 'give the offsets to this group instead')
    .addOption(new Option('--auto-offset-reset <policy>', reset).choices(['earliest', 'latest']))
    .addOption(new Option('--if-fallen <choice>', fallen).choices(['restore', 'copy']))
    .option('--overwrite', 'replace the commits that the group has there already')
    .option('--dry-run', 'print the offsets and what would stop the copy, and change nothing');
}

/** Returns what `--json` prints, and the lines for a person. A dry run that finds an obstacle fails as the copy would. */
export async function copyOffsets(call: CopyCall): Promise<[reply: object, lines: string[]]> {
  const { connection, output, name, options } = call;
  const { group, toGroup, toBase, autoOffsetReset, ifFallen, overwrite, dryRun, base } = options;
  if (base === undefined && options.commandConfig !== undefined)
    refuse('invalid_request', '--command-config needs --base.');
  const body = {
    group,
    to_group: toGroup,
    to_base: toBase,
    auto_offset_reset: autoOffsetReset,
    if_fallen: ifFallen,
    overwrite,
    dry_run: dryRun,
  } as CopyOffsetsRequest;
  const offerBypass = async (thrown: unknown): Promise<never> => {
    const { ConnectionError } = await import('../../client/errors.js');
    if (toBase && thrown instanceof ConnectionError) output.error(`winnow view copy-offsets: ${BYPASS_ADVICE}`);
    throw thrown;
  };
  const path = `/v1/views/${encodeURIComponent(name)}/copy-offsets`;
  const copy =
    base === undefined
      ? await connection.sendWithRetries<OffsetCopy>({ method: 'POST', path, body }).catch(offerBypass)
      : await (await import('./view-copy-direct.js')).copyAtBroker(name, base, body, options);
  printWarnings(output, copy.warnings);
  if (copy.obstacles.length === 0) return [copy, [...tableOf(copy), '', shown(outcomeOf(copy, options))]];
  for (const line of options.json === true ? [JSON.stringify(copy)] : tableOf(copy)) output.out(line);
  refuse('conflict', `The copy would be refused. ${copy.obstacles.join(' ')}`);
}

function tableOf({ partitions }: OffsetCopy): string[] {
  const rows = partitions.map(({ partition_id, before = '-', offset = '-', basis }) =>
    [partition_id, before, offset, BASIS_TEXTS[basis]].map(String),
  );
  return aligned([['partition', 'before', 'after', 'from'], ...rows], [3]);
}

function outcomeOf({ to, partitions }: OffsetCopy, { dryRun, toBase }: CopyArguments): string {
  if (partitions.every(({ offset, before }) => offset === before))
    return `Nothing to copy: the group ${to.group} has these offsets on ${to.topic} already.`;
  const address = toBase ? "the broker's address" : "the listener's address";
  return dryRun
    ? `The group ${to.group} would get these offsets on ${to.topic}. Nothing was changed.`
    : `The group ${to.group} now has these offsets on ${to.topic}. Start its consumers with that topic and ${address}.`;
}
