/** The operations that move a group: Winnow's commands, each after its dry run, and Kafka's own tools. */
import { isDeepStrictEqual } from 'node:util';
import * as fc from 'fast-check';
import type { OffsetCopy } from '../../../src/api/offset-copy.js';
import type { Rewind, RewoundGroup } from '../../../src/api/view-rewind.js';
import { commitAsTool, storedOffsets } from './cluster.js';
import { canConsume, consume, start } from './consume.js';
import { isDelivered } from './definition.js';
import type { Life } from './life.js';
import { type Group, POLICIES, type Version } from './model.js';
import { givens, NOTHING, oneIn, operation, type Operations } from './operation.js';
import type { Outcome } from './site.js';

export const GROUPS = fc.constantFrom(...POLICIES);

interface Tried<Reply> extends Outcome {
  /** Absent if the command was refused. */
  readonly reply?: Reply;
  readonly dryReply?: Reply;
}

/** Runs a command as a dry run, and then for real. The first must change nothing, and foretell the second. */
async function withDryRun<Reply>(
  life: Life,
  words: readonly string[],
  planOf: (reply: Reply) => unknown,
): Promise<Tried<Reply>> {
  const name = words[1];
  const before = await allOffsets(life);
  const dry = await life.site.run(...words, '--dry-run', '--json');
  if (!isDeepStrictEqual(before, await allOffsets(life))) life.object(`the dry run of ${name} moves a group`, dry.said);
  const outcome = await life.run(...words, '--json');
  const both = `The dry run: ${dry.said}The command: ${outcome.said}`;
  if (dry.code !== outcome.code) life.object(`the dry run of ${name} has another exit code`, both);
  if (outcome.code !== 0) return outcome;
  life.diary.push(outcome.out.trim());
  const [reply, dryReply] = [outcome, dry.code === 0 ? dry : outcome].map(({ out }) => JSON.parse(out) as Reply);
  if (!isDeepStrictEqual(planOf(reply!), planOf(dryReply!)))
    life.object(`the dry run of ${name} has other offsets`, both);
  return { ...outcome, reply: reply!, dryReply: dryReply! };
}

function allOffsets(life: Life): Promise<unknown> {
  const targets = life.model.allGroups.flatMap((group) => [
    life.subscriptionOf(group, 'view'),
    life.subscriptionOf(group, 'base'),
  ]);
  return Promise.all(targets.map((target) => storedOffsets(life.cluster, target)));
}

async function hasOffsets(life: Life, group: Group): Promise<boolean> {
  return (await storedOffsets(life.cluster, life.subscriptionOf(group))).some((offset) => offset !== undefined);
}

const isOnView = ({ side, hasStarted }: Group): boolean => side === 'view' && hasStarted;

const copy = operation({
  weight: 18,
  commands: ['view copy-offsets'],
  given: givens({ group: GROUPS, namesPolicy: oneIn(3) }),
  applies: ({ model }, { group }) => model.groups[group].hasStarted,
  async run(life, { group: policy, namesPolicy }) {
    const group = life.model.groups[policy];
    await life.stop(group);
    const isToBase = group.side === 'view';
    if (!(await hasOffsets(life, group))) return;
    const words = [
      'view',
      'copy-offsets',
      life.view,
      '--group',
      life.nameOf(group),
      ...(isToBase ? ['--to-base'] : []),
      '--overwrite',
    ];
    const attempt = (...flags: string[]) =>
      withDryRun<OffsetCopy>(life, [...words, ...flags], ({ partitions }) => partitions);
    let outcome = await (namesPolicy ? attempt('--auto-offset-reset', policy) : attempt());
    if (!namesPolicy && outcome.code !== 0 && outcome.said.includes('--auto-offset-reset'))
      outcome = await attempt('--auto-offset-reset', policy);
    if (outcome.reply === undefined) return life.object('a copy is refused', outcome.said);
    const { partitions, warnings } = outcome.reply;
    const isWarned = warnings.some(({ reason }) => reason === 'no_commit' || reason === 'at_log_end');
    for (const { partition_id: partition, offset, basis } of partitions) {
      // The warning excuses no record of an open transaction.
      if (policy === 'latest' && isWarned && (basis === 'none' || basis === 'log_end'))
        group.owedFrom[partition] = basis === 'none' ? undefined : life.model.ends[partition];
      if (basis === 'log_end' && life.model.hasOpenTransaction(partition))
        life.note("a copy goes to the log's end during a transaction");
      if (policy === 'latest' && !isWarned && basis === 'none')
        life.object('a copy leaves a partition out without a warning', outcome.said);
      group.movedInAt[partition] = !group.knowsView && basis === 'commit' ? offset : undefined;
    }
    if (group.knowsView) group.noteMove();
    Object.assign(group, { side: isToBase ? 'base' : 'view', knowsView: true });
  },
});

/** A group that is new to the view goes on at its commits on the base. Where it has none, `latest` means the end. */
const moveWithoutCopy = operation({
  weight: 8,
  commands: [],
  given: givens({ group: GROUPS }),
  applies: ({ model }, { group }) =>
    model.groups[group].hasStarted && !model.groups[group].knowsView && !model.isPaused,
  async run(life, { group: policy }) {
    const { groups, logStarts, retained, definition } = life.model;
    const group = groups[policy];
    await life.stop(group);
    const commits = await storedOffsets(life.cluster, life.subscriptionOf(group));
    for (const [partition, commit = -1] of policy === 'latest' ? commits.entries() : [])
      if (commit < logStarts[partition]!) group.owedFrom[partition] = undefined;
    const unread = retained.filter(({ partition, offset }) => offset >= (group.owedFrom[partition] ?? Infinity));
    if (policy === 'latest' && unread.some((record) => isDelivered(definition, record)))
      life.note('a group with unread matches moves to the view without a copy');
    group.side = 'view';
    await consume(life, group, 'last record');
    await life.stop(group);
  },
});

/**
 * The proxy's first commit must not replace that commit. The member was told that there is none, so it starts at the
 * end, as it would on the base. Only the group's next member shows which commit is stored.
 */
const commitDuringAssignment = operation({
  weight: 4,
  commands: [],
  given: NOTHING,
  applies: ({ cluster, model: { groups, ends, logStarts } }) =>
    cluster.isMock &&
    groups.latest.side === 'view' &&
    !groups.latest.knowsView &&
    ends.every((end, partition) => end > logStarts[partition]! + 1),
  async run(life) {
    const group = life.model.groups.latest;
    group.owedFrom = life.model.logStarts.map((logStart) => logStart + 1);
    life.cluster.commitDuringAssignment(life.subscriptionOf(group), group.owedFrom as number[]);
    group.noteMove();
    await start(life, group);
    await life.stop(group);
    life.note('a commit races with an assignment');
  },
});

/** Runs a `winnow view rewind` to the change `wrong`, and starts its groups again. Returns what the command said. */
export async function rewind(life: Life, words: readonly string[], wrong: Version): Promise<string> {
  const { model } = life;
  const groups = model.allGroups.filter((group) => words.some((word) => word.endsWith(life.nameOf(group))));
  await life.stop(...groups);
  const planOf = (reply: Rewind): unknown => reply.groups.map(({ partitions }) => partitions);
  const { dryReply, said } = await withDryRun(life, words, planOf);
  if (dryReply === undefined) life.object('a rewind is refused', said);
  const undone = model.versions.slice(model.versions.indexOf(wrong), -1);
  for (const group of dryReply === undefined ? [] : groups) {
    const { wasMoved } = group;
    group.noteMove();
    if (group.side === 'base') continue;
    for (const { record, version } of group.passes) {
      const from = group.owedFrom[record.partition];
      if (from !== undefined && undone.includes(version) && !group.had.has(record))
        group.owedFrom[record.partition] = Math.min(from, record.offset);
    }
    const plan = dryReply!.groups.find((one) => one.group === life.nameOf(group))!;
    if (canConsume(life, group)) await checkCounts(life, group, plan, wasMoved);
  }
  return said;
}

/** Runs a `winnow view rewind --since` for all groups. `offsets` are by partition: the first record since that time. */
export async function rewindSince(life: Life, words: readonly string[], offsets: readonly number[]): Promise<void> {
  const { allGroups } = life.model;
  await life.stop(...allGroups);
  const { reply, said } = await withDryRun<Rewind>(life, words, ({ groups }) =>
    groups.map(({ partitions }) => partitions),
  );
  if (reply === undefined) return life.object('a rewind is refused', said);
  if (
    reply.groups.some(({ partitions }) =>
      partitions.some(({ partition_id: id, offset = Infinity }) => offset < offsets[id]!),
    )
  )
    life.object('a rewind to a time goes too far back', said);
  for (const group of allGroups) {
    group.noteMove();
    group.owedFrom = [...offsets];
  }
}

/** After an earlier move, a group may have had a record in a way that its offsets don't show. */
async function checkCounts(
  life: Life,
  group: Group,
  { partitions, counts }: RewoundGroup,
  wasMoved: boolean,
): Promise<void> {
  const { model } = life;
  const had = new Set(group.had);
  const again = (await consume(life, group, 'position')).filter(
    ({ partition, offset }) => offset < (partitions[partition]!.before ?? 0),
  );
  if (counts!.is_estimate || counts!.uncounted > 0 || model.isPaused || model.retained.some(({ isBroken }) => isBroken))
    return;
  const missed = again.filter((record) => !had.has(record)).length;
  if (counts!.missed + counts!.repeated !== again.length || (!wasMoved && counts!.missed !== missed))
    life.object(
      'the dry run of rewind has other counts',
      `It has ${JSON.stringify(counts)}, and ${group.policy} gets ${missed} missed and ${again.length - missed} repeated records.`,
    );
}

const rewindToChange = operation({
  weight: 12,
  commands: ['view rewind'],
  given: givens({ group: GROUPS, steps: fc.integer({ min: 1, max: 3 }) }),
  applies: ({ model }, { group }) => isOnView(model.groups[group]) && model.versions.length > 1,
  async run(life, { group: policy, steps }) {
    const { groups, versions } = life.model;
    if (!(await hasOffsets(life, groups[policy]))) return;
    const wrong = versions.at(-1 - steps) ?? versions[0]!;
    const flags = ['--to-change', String(wrong.number)];
    await rewind(life, ['view', 'rewind', life.view, '--group', life.nameOf(groups[policy]), ...flags], wrong);
  },
});

const reset = operation({
  weight: 4,
  commands: [],
  given: givens({ group: GROUPS }),
  applies: ({ model }, { group }) => model.groups[group].side === 'view',
  async run(life, { group: policy }) {
    const { groups, logStarts } = life.model;
    const group = groups[policy];
    await life.stop(group);
    await commitAsTool(life.cluster, life.subscriptionOf(group), logStarts);
    group.noteMove();
    Object.assign(group, { owedFrom: [...logStarts], movedInAt: [], knowsView: true });
  },
});

const deleteGroup = operation({
  weight: 5,
  commands: [],
  given: givens({ group: GROUPS }),
  applies: ({ model }, { group }) => model.groups[group].hasStarted,
  async run(life, { group: policy }) {
    const group = life.model.groups[policy];
    await life.stop(group);
    await life.cluster.deleteGroup(life.nameOf(group));
    group.forgetOffsets();
    group.noteMove();
  },
});

/** A consumer goes straight to the broker, and commits 0. The status must have the command that puts it right. */
const fall = operation({
  weight: 2,
  commands: [],
  given: givens({ group: GROUPS }),
  applies: ({ model }, { group }) => model.groups[group].side === 'view' && model.groups[group].committed.size > 0,
  async run(life, { group: policy }) {
    const group = life.model.groups[policy];
    await life.stop(group);
    const subscription = life.subscriptionOf(group);
    // Winnow can restore only commits that it has seen, and a life is faster than its watch.
    await life.status();
    const zeros: number[] = [];
    for (const { partition } of group.committed) zeros[partition] = 0;
    await commitAsTool(life.cluster, { ...subscription, address: life.cluster.address }, zeros);
    const { command } = life.readerIn(await life.status(), group)?.fell_to_zero ?? {};
    group.noteMove();
    group.movedInAt = [];
    if (command === undefined) return life.object('a fall to 0 goes unnoticed', policy);
    life.diary.push(`$ ${command}`);
    const offsets: number[] = [];
    for (const [, partition, offset] of command.matchAll(
      new RegExp(`${life.view}[:,](\\d+)(?: --to-offset |,)(\\d+)`, 'g'),
    ))
      offsets[Number(partition)] = Number(offset);
    const address = /--bootstrap-server (\S+)/.exec(command)![1]!;
    await commitAsTool(life.cluster, { ...subscription, address }, offsets);
  },
});

export const POSITION_OPERATIONS: Operations = {
  'copy offsets': copy,
  rewind: rewindToChange,
  'move without a copy': moveWithoutCopy,
  'commit during the assignment': commitDuringAssignment,
  'reset to the start': reset,
  'delete the group': deleteGroup,
  'fall to 0': fall,
};
