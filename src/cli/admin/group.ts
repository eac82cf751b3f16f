/**
 * `winnow group …` manages the consumer groups of a running service, with their filters and offsets
 * (docs/contract/catalog.md §2, §4).
 *
 * Exit codes: 0 success, 2 the service refused or was unreachable. `test` and `preview` have the exit codes of `winnow
 * test` and `winnow preview`.
 */
import { type Command, Option } from 'commander';
import { validationOf } from '../../server/catalog/selection.js';
import type { GroupObject, Warned } from '../../client/change.js';
import { pathNamed } from '../../client/group-address.js';
import type { ConsumerGroup, ResetTo } from '../../client/group.js';
import type { TopicOptions } from '../../client/winnow.js';
import { refuse } from '../../core/error-codes.js';
import { type CheckArguments, checkFirst, checkOptions, decide, sendChecked } from '../check/check-first.js';
import { groupDeletionFindings } from '../check/group-deletion.js';
import { keyboardFor } from '../check/question.js';
import { printWarnings } from '../warnings.js';
import { countOf } from '../command-output.js';
import { GROUP_ADVISER } from '../faults.js';
import { type FilterArguments, hasFilter, refuseWithoutFilter } from '../filter-options.js';
import { type RecordArguments, recordOf, recordOptions } from '../explain/record-options.js';
import { APPLIES_FROM_NOW, type ChoiceArguments, choiceOptions, chosenFilter, resetOption } from './chosen-filter.js';
import { definitionOf, definitionOptions } from './saved-filter.js';
import { type PreviewArguments, previewGroup, previewOptions } from './preview-commands.js';
import { schemasOption } from '../schemas-option.js';
import {
  EXIT_DONE,
  type PrintedMember,
  memberLines,
  type ServiceAccess,
  type ServiceArguments,
  serviceCommand,
  timeText,
  unless,
  withService,
} from './service-command.js';
import { aligned } from '../terminal-text.js';
import { printTest } from '../explain/test.js';
import { ACCEPT_DRIFT, type AcceptDriftArguments, acceptDriftOptions, acceptedLines } from './accept-drift.js';
import { findCommand, findHint, hintAtViews } from './group-find.js';
import {
  commitsOf,
  groupSubject,
  lagText,
  LIST_HEADINGS,
  listRows,
  membershipLines,
  skipText,
  statusMembers,
  statusOf,
} from './group-status.js';
import { rethrowWithViewAdvice } from './view-slips.js';

interface GenerationArguments extends ServiceArguments {
  readonly generation?: string;
}

interface CreateArguments extends GenerationArguments, FilterArguments, CheckArguments {}

interface ConfigureArguments extends ServiceArguments, ChoiceArguments {
  readonly replace?: true;
}

interface AckArguments extends GenerationArguments {
  readonly partition: string;
  readonly offset: string;
  readonly groupId?: string;
  readonly policyGeneration?: string;
}

interface ResetArguments extends ServiceArguments {
  readonly partition: string;
  readonly to: string;
  readonly store?: string;
  readonly broker?: string;
}

/** A time must include its zone, so that it means the same on every machine. */
const TIME_PATTERN = /^\d{4}-\d{2}-\d{2}T\d{2}:\d{2}(:\d{2}(\.\d{1,9})?)?(Z|[+-]\d{2}:\d{2})$/i;

const OFFSETS_HELP =
  '\nA group that reads through the Kafka proxy has its offsets in Kafka.\nWinnow shows those, and kafka-consumer-groups moves them.';

const KAFKA_UNMOVED = 'Consumers that read through the Kafka listener have not moved, because Kafka has their offsets.';

/** The first three arguments of every group command. */
type Names = readonly [stream: string, topic: string, group: string];

export function register(program: Command): void {
  const group = program
    .command('group')
    .description('manage the consumer groups of a running service, their filters and offsets');
  const command = (name: string, description: string): Command =>
    serviceCommand(group, name, description)
      .argument('<stream>', 'the stream; for the Kafka proxy "kafka", unless kafka.stream is set')
      .argument('<topic>', 'the topic')
      .argument('<group>', "the group; for the Kafka proxy, the consumer's group.id");

  listCommand(group);
  findCommand(group);
  command('show', 'show a group and its filter')
    .showHelpAfterError(findHint())
    .action((...[s, t, g, options]: [...Names, ServiceArguments]) =>
      withService('group show', options, (access) => show(access, [s, t, g], options)),
    );
  definitionOptions(command('create', 'create a group unless it exists, optionally with its own filter'))
    .argument('[file]', 'filter file, - for standard input')
    .option('--generation <text>', 'generation of the source, the same as in scan requests')
    .action((...[s, t, g, file, options]: [...Names, string | undefined, CreateArguments]) =>
      changeGroup('create', [s, t, g], options, (one, access) => {
        const filter = hasFilter(file, options) ? definitionOf(file, options) : void refuseWithoutFilter(options);
        const proposal = { target: { stream: s, topic: t, group: g }, filter, file };
        if (filter === undefined && options.strict) return checkFirst(access, proposal, options, () => one.create());
        return sendChecked(access, proposal, options, (consent) => one.create(filter && { filter, ...consent }));
      }),
    );
  choiceOptions(command('configure', 'give a group a filter of its own, or a saved one'))
    .option('--replace', "replace the group's filter, or only some of its options; the offsets stay")
    .addOption(resetOption())
    .action((...[s, t, g, file, options]: [...Names, string | undefined, ConfigureArguments]) =>
      changeGroup(
        'configure',
        [s, t, g],
        options,
        (_one, access) => configure(access, [s, t, g], file, options),
        (one) => [...groupLines(one), ...(options.replace === true ? ['', APPLIES_FROM_NOW] : [])],
      ),
    );
  acceptDriftOptions(command(...ACCEPT_DRIFT)).action(
    (...[s, t, g, options]: [...Names, ServiceArguments & AcceptDriftArguments]) =>
      withService('group accept-drift', options, async ({ winnow, output }) => {
        const fields = await groupOf(winnow, [s, t, g], {}).acceptDrift(options.field);
        const lines = acceptedLines(options.field, fields);
        for (const line of options.json === true ? [JSON.stringify({ fields })] : lines) output.out(line);
        return EXIT_DONE;
      }),
  );
  command('release', 'let a group read unfiltered; its filter stays saved').action(
    (...[s, t, g, options]: [...Names, ServiceArguments]) =>
      changeGroup('release', [s, t, g], options, (one) => one.filter().release()),
  );
  checkOptions(command('delete', 'delete a group with its offsets and its own filter'))
    .option('--only-filter', 'delete its own filter only: the group reads unfiltered')
    .action(
      (...[s, t, g, options]: [...Names, ServiceArguments & CheckArguments & { readonly onlyFilter?: boolean }]) =>
        changeGroup(
          'delete',
          [s, t, g],
          options,
          async (one, { winnow, output }) => {
            if (options.onlyFilter === true) return one.filter().delete();
            const findings = await groupDeletionFindings(winnow, [s, t, g]);
            printWarnings(output, findings);
            await decide(findings, options, keyboardFor());
            return one.delete();
          },
          options.onlyFilter === true ? undefined : deletedLines,
        ),
    );
  recordOptions(command('test', "run a group's filter on one record and explain every node")).action(
    (...[s, t, g, options]: [...Names, ServiceArguments & RecordArguments]) =>
      withService('group test', options, async ({ winnow, output }) =>
        printTest(await groupOf(winnow, [s, t, g]).filter().test(recordOf(options)), options, output, GROUP_ADVISER),
      ),
  );
  previewOptions(schemasOption(command('preview', "show what a group's filter does with a sample of records")))
    .option(
      '--store <name>',
      "read from this store of the service: the topic, or one file, whose format isn't detected then, so give --format unless it is iggy",
    )
    .action((...[s, t, g, names, options]: [...Names, string[], PreviewArguments]) =>
      withService('group preview', options, ({ winnow, output }) =>
        previewGroup(groupOf(winnow, [s, t, g]).filter(), names, options, output),
      ),
    );
  command('offsets', 'show the last acknowledged offset of each partition')
    .addHelpText('after', OFFSETS_HELP)
    .action((...[s, t, g, options]: [...Names, ServiceArguments]) =>
      withService('group offsets', options, (access) => offsets(access, [s, t, g], options)),
    );
  command('reset', "move a group's offset in a partition, forwards or backwards")
    .addHelpText('after', OFFSETS_HELP)
    .requiredOption('--partition <id>', 'the partition, or "all"')
    .requiredOption(
      '--to <place>',
      'earliest, latest, the offset to read next, or a time such as 2026-01-31T08:00:00Z to read from',
    )
    .option(
      '--store <name>',
      "store in which to find `latest` or a time; default: the stream's broker, the group's last Iggy server, or the only source",
    )
    .option('--broker <name>', 'broker in which to find `latest` or a time')
    .action((...[s, t, g, options]: [...Names, ResetArguments]) =>
      withService('group reset', options, (access) =>
        reset(access, [s, t, g], options).catch((thrown: unknown) =>
          rethrowWithViewAdvice(thrown, { ...access, name: t, options }, g),
        ),
      ),
    );
  skipCommand(command('skip', 'move a group past the one record that stops it'));
  command('ack', 'acknowledge a partition up to an offset; the stored offset never goes back')
    .addHelpText('after', OFFSETS_HELP)
    .requiredOption('--partition <id>', 'the partition')
    .requiredOption('--offset <offset>', 'the last offset that is done')
    .option('--generation <text>', "source generation of the page; default: the group's current one")
    .option('--group-id <id>', "group id in the page's policy; default: the current one")
    .option('--policy-generation <number>', "the group's version when the page was read; default: its current one")
    .action((...[s, t, g, options]: [...Names, AckArguments]) =>
      withService('group ack', options, (access) => acknowledge(access, [s, t, g], options)),
    );
}

function groupOf(
  winnow: ServiceAccess['winnow'],
  [stream, topic, group]: Names,
  flags: TopicOptions = {},
): ConsumerGroup {
  // Pass on only these four of the command's flags, because the client warns about options that it doesn't know.
  const { generation = '', store, broker, isolation } = flags;
  return winnow.stream(stream).topic(topic, { generation, store, broker, isolation }).consumerGroup(group);
}

async function show(access: ServiceAccess, names: Names, { json }: ServiceArguments): Promise<number> {
  const asked = groupOf(access.winnow, names).info();
  if ((await unless(asked, 'not_found')) === undefined) await hintAtViews(access, names[2]);
  const group = await asked;
  const status = await statusOf(access, names);
  const runs = group.binding && (await unless(groupOf(access.winnow, names).filter().get()))?.revision;
  const validate = runs && validationOf(runs.options, runs.beside['validate']);
  const lines =
    json === true
      ? [
          JSON.stringify({
            ...group,
            validate: validate === 'all' ? undefined : validate,
            cel_version: runs?.cel_version,
            examined: status?.examined,
            left_out: status?.left_out,
            unvalidated: status?.unvalidated,
            lag: status?.offsets_in_kafka && status.lag,
            overtaken: status?.overtaken,
          }),
        ]
      : groupLines(group, [
          ['validate', validate],
          ['cel_version', runs?.cel_version],
          ['offsets', status?.offsets_in_kafka && 'in Kafka: it reads through the listener'],
          ['lag', status && (status.offsets_in_kafka || status.lag === undefined) ? lagText(status) : status?.lag],
          ...(status
            ? [
                ['note', status.overtaken?.detail] as const,
                ...statusMembers(status, groupSubject(group)),
                ...membershipLines(status),
              ]
            : []),
        ]);
  for (const line of lines) access.output.out(line);
  return EXIT_DONE;
}

/** Runs `change`, and prints the group that it returns. */
function changeGroup(
  command: string,
  names: Names,
  options: GenerationArguments,
  change: (group: ConsumerGroup, access: ServiceAccess) => Promise<Warned<GroupObject>>,
  linesOf: (group: GroupObject) => string[] = groupLines,
): Promise<void> {
  return withService(`group ${command}`, options, async (access) => {
    const group = await change(groupOf(access.winnow, names, { generation: options.generation }), access);
    const lines = options.json === true ? [JSON.stringify(group)] : linesOf(group);
    for (const line of lines) access.output.out(line);
    return EXIT_DONE;
  });
}

function deletedLines({ stream, topic, group }: GroupObject): string[] {
  return memberLines([['deleted', `${stream}/${topic}/${group}`]]);
}

function groupLines(
  { stream, topic, group, identity, policy_generation, binding }: GroupObject,
  more: readonly PrintedMember[] = [],
): string[] {
  const runs = binding === undefined ? 'nothing: it reads unfiltered' : `filter ${binding.filter_id}`;
  return memberLines([
    ['group', `${stream}/${topic}/${group}`],
    ['id', identity.group_id],
    ['generation', identity.source_generation],
    ['runs', binding === undefined ? runs : `${runs}, revision ${binding.revision}`],
    ['see', binding && `winnow filter show ${binding.filter_id} --revision ${binding.revision}`],
    ['digest', binding?.digest],
    ['since', binding && timeText(binding.bound_at_micros)],
    ['version', `${policy_generation} (goes up when the filter changes or an offset is reset)`],
    ...more,
  ]);
}

async function configure(
  access: ServiceAccess,
  names: Names,
  file: string | undefined,
  options: ConfigureArguments,
): Promise<GroupObject> {
  const [stream, topic, name] = names;
  const group = groupOf(access.winnow, names);
  const { replace = false, saved } = options;
  const keepsText = replace || (options.validate !== undefined && !hasFilter(file, options));
  const before = keepsText && saved === undefined ? await group.info() : undefined;
  const present = before?.binding && (await group.filter().get()).revision;
  const filter = await chosenFilter(access.winnow.filters, file, options, present);
  const how = { replace, ...(before && { ifChangedAt: before.changed_at }) };
  return sendChecked(access, { target: { stream, topic, group: name }, filter, file }, options, (consent) =>
    'filter' in filter
      ? group.filter().configure(filter, { ...how, ...consent })
      : group.filter().configureWith(filter.filter_id, filter.revision, { ...how, ...consent }),
  );
}

async function offsets(access: ServiceAccess, names: Names, { json }: ServiceArguments): Promise<number> {
  const { winnow, output } = access;
  const own = [...(await groupOf(winnow, names).offsets())];
  const stored = own.length > 0 ? own : commitsOf(await statusOf(access, names));
  if (json === true) {
    for (const [partition_id, offset] of stored) output.out(JSON.stringify({ partition_id, offset }));
    return EXIT_DONE;
  }
  const rows = stored.map(([partition, offset]) => [String(partition), String(offset)]);
  for (const line of aligned([['partition', 'done up to'], ...rows], [])) output.out(line);
  return EXIT_DONE;
}

async function reset(access: ServiceAccess, names: Names, options: ResetArguments): Promise<number> {
  const { winnow, output } = access;
  const to = parseResetTarget(options.to);
  const isAll = options.partition === 'all';
  for (const partition of isAll ? await partitionsOf(access, names) : [countOf(options.partition, '--partition')]) {
    const done = await groupOf(winnow, names, options).reset(partition, to);
    const { stored_before: before, stored_offset: now, stuck_cleared, kafka_unmoved } = done.reset;
    const nextRecord = now === undefined ? 'the first record that is retained' : `offset ${now + 1}`;
    const earlier = before === undefined ? 'nothing was stored' : `it was done up to ${before}`;
    if (options.json === true) output.out(JSON.stringify(done));
    else if (stuck_cleared === true)
      output.out(`partition ${partition} is no longer marked as stuck; its offset in Kafka has not moved`);
    else {
      output.out(`partition ${partition} goes on at ${nextRecord}; ${earlier}`);
      if (kafka_unmoved === true) output.error(KAFKA_UNMOVED);
    }
  }
  return EXIT_DONE;
}

/** Lists the topic's partition ids. Throws if no end offset is known, because the list may then be incomplete. */
async function partitionsOf(access: ServiceAccess, names: Names): Promise<number[]> {
  const { partitions = [], problem } = (await statusOf(access, names)) ?? {};
  if (partitions.some(({ end_offset }) => end_offset !== undefined)) return partitions.map((one) => one.partition_id);
  const cause = problem?.detail ?? "The group doesn't exist, or your key lacks source:read on it.";
  return refuse('unavailable', `The group's partitions can't be listed, so give --partition ID. ${cause}`);
}

function parseResetTarget(text: string): ResetTo {
  if (text === 'earliest' || text === 'latest') return text;
  if (/^\d+$/.test(text)) return countOf(text, '--to');
  const time = new Date(TIME_PATTERN.test(text) ? text : NaN);
  if (!Number.isNaN(time.getTime())) return time;
  return refuse(
    'invalid_request',
    `--to takes earliest, latest, an offset or a time such as 2026-01-31T08:00:00Z, not ${JSON.stringify(text)}.`,
  );
}

/** Acknowledges an offset. Options that are left out default to the group's current identity and policy. */
async function acknowledge(
  { winnow, connection, output }: ServiceAccess,
  names: Names,
  options: AckArguments,
): Promise<number> {
  const [stream, topic, group] = names;
  const numbers = {
    partition_id: countOf(options.partition, '--partition'),
    offset: countOf(options.offset, '--offset'),
    ...(options.groupId === undefined ? {} : { group_id: countOf(options.groupId, '--group-id') }),
    ...(options.policyGeneration === undefined
      ? {}
      : { policy_generation: countOf(options.policyGeneration, '--policy-generation') }),
  };
  const { identity, policy_generation, binding } = await groupOf(winnow, names).info();
  const generation = options.generation ?? identity.source_generation;
  const body = {
    generation,
    group_id: identity.group_id,
    policy_generation,
    ...(binding === undefined ? { mode: 'unfiltered' } : { mode: 'filtered', digest: binding.digest }),
    ...numbers,
  };
  const path = `${pathNamed({ stream, topic }, group)}/acks`;
  const { offset, kafka_unmoved } = await connection.sendWithRetries<{ offset: number; kafka_unmoved?: true }>({
    method: 'POST',
    path,
    body,
  });
  const { partition_id } = numbers;
  output.out(
    options.json === true
      ? JSON.stringify({ partition_id, offset, kafka_unmoved })
      : `partition ${partition_id} is done up to ${offset}`,
  );
  if (kafka_unmoved === true) output.error(KAFKA_UNMOVED);
  return EXIT_DONE;
}

type Name = string | undefined;

/** `winnow group list` shows each group's lag and faults, one partition a line (docs/contract/catalog.md §8). */
function listCommand(parent: Command): void {
  serviceCommand(parent, 'list', 'list groups with their lag and what stops them')
    .argument('[stream]')
    .argument('[topic]')
    .argument('[group]')
    .action((stream: Name, topic: Name, group: Name, options: ServiceArguments) =>
      withService('group list', options, async (access) => {
        const { winnow, output } = access;
        const rows = [LIST_HEADINGS];
        for await (const status of winnow.groups({ stream, topic, group })) {
          if (options.json === true) output.out(JSON.stringify(status));
          else for (const row of listRows(status)) rows.push(row);
        }
        if (options.json === true) return EXIT_DONE;
        for (const line of aligned(rows, [0, LIST_HEADINGS.length - 1])) output.out(line);
        if (rows.length === 1 || process.stderr.isTTY) await hintAtViews(access, group);
        return EXIT_DONE;
      }),
    );
}

interface SkipArguments extends ServiceArguments {
  readonly partition: string;
  readonly offset: string;
  readonly store?: string;
  readonly broker?: string;
  readonly isolation?: 'committed' | 'uncommitted';
}

/** Adds the options and action of `group skip` to a command that already takes a stream, a topic and a group. */
function skipCommand(command: Command): void {
  command
    .requiredOption('--partition <id>', 'the partition')
    .requiredOption('--offset <offset>', 'the record to skip; it must be the next one of the group')
    .option(
      '--store <name>',
      "store that has the partition; default: the stream's broker, the group's last Iggy server, or the only source",
    )
    .option('--broker <name>', 'broker that has the partition')
    .addOption(
      new Option('--isolation <level>', 'how the group reads Kafka; default: committed').choices([
        'committed',
        'uncommitted',
      ]),
    )
    .action((stream: string, topic: string, name: string, options: SkipArguments) =>
      withService('group skip', options, async (access) => {
        const { winnow, output } = access;
        const partition_id = countOf(options.partition, '--partition');
        const group = groupOf(winnow, [stream, topic, name], options);
        const wanted = countOf(options.offset, '--offset');
        const before = await statusOf(access, [stream, topic, name]);
        const offset = await group.skip(partition_id, wanted);
        output.out(
          options.json === true
            ? JSON.stringify({ partition_id, offset })
            : skipText(partition_id, offset, before?.partitions),
        );
        return EXIT_DONE;
      }),
    );
}
