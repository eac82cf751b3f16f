/** Formats a consumer group's status, and the parts that a view's status shares (docs/contract/catalog.md §8). */
import type { GroupObject } from '../../client/change.js';
import { refuse } from '../../core/error-codes.js';
import {
  faultAdvice,
  faultText,
  groupAdvice,
  leftOutText,
  OVERSIZED_BATCH,
  PREVIEW_HINT,
} from '../../core/record/fault-advice.js';
import type { AdviceTarget, NamedFault } from '../../core/record/fault-advice.js';
import { commandText } from '../../core/shell-word.js';
import { CONDITIONS } from '../../api/view-health.js';
import type {
  GroupFault,
  GroupStatus,
  Membership,
  PartitionStatus,
  ViewFigures,
  ViewReader,
} from '../../api/group-status.js';
import { schemaText } from '../faults.js';
import { shown } from '../terminal-text.js';
import { type PrintedMember, type ServiceAccess, timeText, unless } from './service-command.js';

/** A group or a view, as messages and commands name it. */
export interface GroupOrView extends AdviceTarget {
  readonly names: readonly string[];
  readonly title: string;
  readonly topic: string;
}

type Figures = Omit<ViewFigures, 'groups' | 'groups_problem'>;

export function groupSubject({ stream, topic, group }: Pick<GroupObject, 'stream' | 'topic' | 'group'>): GroupOrView {
  return { kind: 'group', title: `Group ${group}`, topic, names: [stream, topic, group] };
}

export const LIST_HEADINGS = ['group', 'partition', 'done up to', 'end', 'lag', 'matches left', 'state'];

/** Returns a table row for each partition, including partitions that appear only in `status.waiting`. */
export function listRows(status: GroupStatus): string[][] {
  const { partitions, waiting = [] } = status;
  const others = waiting.filter((wait) => !partitions.some(({ partition_id }) => partition_id === wait.partition_id));
  const all = [...partitions, ...others.map(({ partition_id }) => ({ partition_id }))];
  return (all.length === 0 ? [{}] : all).map((partition) => listRow(status, partition));
}

function listRow(status: GroupStatus, partition: Partial<PartitionStatus>): string[] {
  const { partition_id, stored_offset, end_offset, lag, estimated_matches_left, stuck, last_fault: fault } = partition;
  const problem = partition.problem ?? (lag === undefined ? status.problem : undefined);
  const wait = status.waiting?.find((one) => one.partition_id === partition_id);
  const notes: string[] = [];
  if (fault !== undefined) {
    const state = stuck === true ? 'stuck' : 'last fault';
    notes.push(`${state} at ${fault.offset}: ${fault.reason}${schemaText(fault)} (${timeText(fault.at_micros)})`);
  }
  if (wait !== undefined) notes.push(`waits at ${wait.offset}: ${faultText(wait)}`);
  if (status.mostly_left_out === true) notes.push('the group leaves out nearly all records');
  if (status.schema_drift) notes.push('schema drift: see "winnow group show"');
  if (status.offsets_in_kafka === true) notes.push('offsets are in Kafka');
  if (problem !== undefined) notes.push(problem.detail);
  return [
    shown(`${status.stream}/${status.topic}/${status.group}`),
    ...[partition_id, stored_offset, end_offset, lag, estimated_matches_left].map((value) => String(value ?? '-')),
    notes.length === 0 ? 'ok' : shown(notes.join('; ')),
  ];
}

/**
 * Returns undefined if the status isn't available. For example, an administrator may see a group but not its status.
 */
export async function statusOf(
  { winnow }: ServiceAccess,
  [stream, topic, group]: readonly string[],
): Promise<GroupStatus | undefined> {
  return (await unless(winnow.groups({ stream, topic, group }).next()))?.value;
}

/**
 * Says where a partition continues after a skip. `before` is the status from before the skip, which alone shows whether
 * an oversized batch is skipped as a whole.
 */
export function skipText(partition: number, offset: number, before: readonly PartitionStatus[] | undefined): string {
  if (before === undefined) return `partition ${partition} goes on after offset ${offset}`;
  const fault = before.find(({ partition_id }) => partition_id === partition)?.last_fault;
  return fault?.offset === offset && fault.reason === OVERSIZED_BATCH
    ? `partition ${partition} leaves out the whole batch at offset ${offset}, and goes on after it`
    : `partition ${partition} goes on at offset ${offset + 1}`;
}

/** Returns the commits of a group that keeps its offsets in Kafka, as pairs of partition and last processed offset. */
export function commitsOf(status: GroupStatus | undefined): [number, number][] {
  if (status?.offsets_in_kafka !== true) return [];
  if (status.partitions.length === 0 && status.problem !== undefined)
    refuse('unavailable', `The group's offsets are in Kafka. ${shown(status.problem.detail)}`);
  return status.partitions.flatMap(({ partition_id, stored_offset }) =>
    stored_offset === undefined ? [] : [[partition_id, stored_offset]],
  );
}

/**
 * Sums the partitions' lags. Like kafka-consumer-groups, it ignores partitions without a commit. If another partition's
 * lag is unknown, or none is left, it returns the total that the service reported, if any.
 */
export function knownLag({ lag: whole, partitions }: Omit<ViewReader, 'group'>): number | undefined {
  const lags = partitions.filter(({ problem }) => problem?.code !== 'no_commit').map(({ lag }) => lag ?? NaN);
  return lags.length === 0 || lags.includes(NaN) ? whole : lags.reduce((sum, lag) => sum + lag);
}

/** For example `unknown: …`, or where offsets are in Kafka, `100; no commit yet on partition 4`. */
export function lagText(reader: Omit<ViewReader, 'group'>): string {
  const lag = knownLag(reader);
  const ids = reader.partitions.flatMap(({ partition_id, problem }) => (problem ? partition_id : []));
  if (lag === undefined) return `unknown: ${reader.problem?.detail}`;
  return ids.length === 0 ? String(lag) : `${lag}; no commit yet on partition ${ids.join(', ')}`;
}

/** Returns the lines about a group's members, or none if the service doesn't report members. */
export function membershipLines({
  members,
  members_problem: problem,
  kafka_state: state,
}: Membership): PrintedMember[] {
  if (members === undefined) return [['members', problem && `unknown: ${problem.detail}`]];
  const lines = members.map(({ member_id, client_id, host, partitions }): PrintedMember => {
    const held = partitions?.length === 0 ? 'no partition' : `partitions ${partitions?.join(', ') ?? 'not known yet'}`;
    return ['', `${member_id}${host === undefined ? '' : ` (client ${client_id} at ${host})`}: ${held}`];
  });
  return [['members', `${members.length}${state ? `; Kafka's state is ${state}` : ''}`], ...lines];
}

/** The lines that a status adds to `winnow group show` and `winnow view show`. */
export function statusMembers(
  status: Figures,
  subject: GroupOrView,
  ownAdvice?: (fault: NamedFault, skip: string) => string[] | undefined,
): PrintedMember[] {
  const { listener, partitions, waiting = [], left_out: leftOut, examined, unvalidated } = status;
  const { schema_drift: drift, drift_not_watched: unwatched } = status;
  const members: PrintedMember[] = [['drift', drift?.detail], ...(drift?.steps ?? []).map(adviceMember)];
  if (drift?.accept_command)
    members.push(adviceMember(`To end the warning, if it is false or harmless: ${drift.accept_command}`));
  for (const { detail } of status.past_drifts ?? []) members.push(['past drift', detail]);
  members.push(['note', unwatched && `It isn't watched for schema drift. ${unwatched}`]);
  if (listener !== undefined) {
    members.push(
      ['counts', 'records and bytes since the service started, on the replica that answered'],
      ['records', `${listener.records_examined} examined, ${listener.records_matched} delivered`],
      [
        'bytes',
        `${listener.bytes_examined} examined, ${listener.bytes_returned} sent, ${listener.bytes_avoided} avoided`,
      ],
    );
    for (const { partition_id, offset } of listener.last_offsets)
      members.push(['evaluated', `partition ${partition_id} up to offset ${offset}`]);
  }
  if (unvalidated !== undefined) members.push(['validated', `${examined! - unvalidated} of ${examined} examined`]);
  if (leftOut !== undefined) {
    const { counts, faults } = leftOutText(leftOut);
    // A few malformed records don't suggest a wrong codec, so give advice on them only if most are left out.
    const isTelling = ({ reason }: NamedFault): boolean => reason !== 'malformed' || status.mostly_left_out === true;
    // These reasons are also reported as problems of the view, with advice. Don't print the advice twice.
    const isProblem = ({ reason }: NamedFault): boolean => Object.hasOwn(CONDITIONS, reason);
    members.push(
      ['left out', `${counts} (of ${judgedText(status)})`],
      ...leftOutAdvice(
        faults.filter((one) => isTelling(one) && !isProblem(one)),
        subject,
      ).map(adviceMember),
    );
  }
  for (const wait of waiting)
    members.push(['waits', `partition ${wait.partition_id} at ${wait.offset}: ${faultText(wait)}`]);
  for (const { stuck, last_fault: fault } of partitions) {
    if (!stuck || fault === undefined) continue;
    const { partition_id: id, offset } = fault;
    const skip = `To go on without the record: ${skipCommand(subject, fault)}`;
    members.push(
      ['stuck', `partition ${id} at ${offset}${othersText(fault)}: ${faultText(fault)}`],
      ...(ownAdvice?.(fault, skip) ?? groupAdvice([fault], skip, subject)).map(adviceMember),
    );
    if (fault.reason !== 'source_changed' || subject.kind !== 'group') continue;
    const reset = commandText('winnow group reset', subject.names, `--partition ${id} --to earliest`);
    members.push(adviceMember(`To read the log again from its start: ${reset}`));
  }
  return members;
}

/**
 * Returns advice on records that were left out. It suggests `winnow group preview` or `winnow view preview` in place of
 * `winnow preview`, for which the user would have to supply a filter and an input.
 */
function leftOutAdvice(faults: readonly NamedFault[], subject: GroupOrView): string[] {
  const hint = `"${commandText(`winnow ${subject.kind} preview`, subject.names)}" shows which one differs.`;
  return groupAdvice(faults, undefined, subject).map((advice) => advice.replace(PREVIEW_HINT, () => hint));
}

/** Says how many records were checked for being malformed, such as `900 validated` or `1000 examined`. */
function judgedText({ examined, unvalidated }: Figures): string {
  return unvalidated === undefined ? `${examined} examined` : `${examined! - unvalidated} validated`;
}

function adviceMember(advice: string): PrintedMember {
  return ['', advice];
}

/**
 * Says at which records a group or view is stuck, with advice. `told` collects the records that block several views, so
 * that each is reported only once.
 */
export function stuckTexts({ partitions, waiting = [] }: Figures, subject: GroupOrView, told: Set<string>): string[] {
  const { kind, title, topic } = subject;
  const problems: string[] = [];
  for (const { partition_id: partition, stuck, last_fault: fault } of partitions) {
    if (!stuck || fault === undefined) continue;
    const skip = `To go past it: ${skipCommand(subject, fault)}`;
    const place = `${topic}, partition ${partition}, offset ${fault.offset}`;
    // `waitTexts` already reports a stalled partition that is in `waiting`.
    if (fault.reason === 'stalled' && waiting.some((wait) => wait.partition_id === partition)) continue;
    let advice = groupAdvice([fault], skip, subject);
    if (fault.other_views !== undefined) {
      if (told.has(`${place} ${fault.reason}`)) continue;
      told.add(`${place} ${fault.reason}`);
      // Don't suggest changing this view's fault policy, because the other views would stay stuck.
      advice = [faultAdvice(fault), ...advice.filter((text) => text === skip)];
    }
    problems.push(
      fault.reason === 'source_corrupt'
        ? `${title} is stuck at a damaged batch (${place})${othersText(fault)}. Move ${kind === 'view' ? "its groups' offsets" : 'its offset'} in Kafka.`
        : `${title} is stuck at a record (${faultText(fault)}) in ${place}${othersText(fault)}. ${advice.join(' ')}`.trimEnd(),
    );
  }
  return problems;
}

export function waitTexts({ waiting = [] }: Figures, { title, topic }: GroupOrView): string[] {
  return waiting.map((wait) => {
    const advice = wait.reason === 'schema_pending' ? ` ${faultAdvice(wait)}` : '';
    return `${title} waits in ${topic}, partition ${wait.partition_id}, offset ${wait.offset} (${faultText(wait)}).${advice}`;
  });
}

export function mostlyLeftOutText(status: Figures, subject: GroupOrView): string {
  const { counts, faults } = leftOutText(status.left_out ?? {});
  return `${subject.title} misses nearly all recent records of ${subject.topic}, because its filter can't evaluate them (of ${judgedText(status)}: ${counts}). ${leftOutAdvice(faults, subject).join(' ')}`;
}

function othersText({ other_views: count }: GroupFault): string {
  return count === undefined ? '' : `, with ${count} other ${count === 1 ? 'view' : 'views'}`;
}

function skipCommand({ kind, names }: GroupOrView, { partition_id, offset, other_views }: GroupFault): string {
  const reach = other_views === undefined ? '' : ' --all-views';
  return commandText(`winnow ${kind} skip`, names, `--partition ${partition_id} --offset ${offset}${reach}`);
}
