/**
 * Prepares newly assigned filtered partitions, before their member hears of them (docs/contract/kafka-progress.md).
 *
 * | The partition has                        | It gets                                                 |
 * |------------------------------------------|---------------------------------------------------------|
 * | neither commit nor floor                 | a floor at its last stable offset                       |
 * | a floor, and its group starts at the end | a resume offset, or a commit at the log's start if that is later |
 * | a commit below the log's start           | with sarama, a commit at the log's start                |
 *
 * Invariants:
 * - A commit that is written here skips no record: it is a floor, or the log's start.
 * - If the catalog or a leader fails, the assignment still goes on, and the failure is reported.
 */
import { randomUUID } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { NotedClient, StartNote, Uncommitted } from '../../catalog/groups/start-note.js';
import { notesOf, startsAtEnd } from '../../catalog/groups/start-rules.js';
import { WALL_CLOCK } from '../../core/clock.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import type { AskBroker } from '../../kafka/client/questions.js';
import { floorCommit, floorOf, NO_OFFSET } from '../../kafka/floor.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import type { Range } from '../../source/remote/remote-log.js';
import { ifTold } from '../../source/remote/retries.js';
import { libraryOf } from '../libraries.js';
import { findBases, type ViewCall } from '../views/bases.js';
import type { ClientOfConnection, Floors } from './floors.js';
import { type FoundCommit, type PartitionCommit, readCommits, replaceCommits } from './member-commits.js';
import type { Assigned } from './membership.js';

/** The group has moved on, and the member's next assignment gets another try. */
const SUPERSEDED: ReadonlySet<number> = new Set([
  KAFKA_ERRORS.illegalGeneration,
  KAFKA_ERRORS.unknownMember,
  KAFKA_ERRORS.rebalancing,
  KAFKA_ERRORS.staleMemberEpoch,
]);

export interface Assigning {
  readonly floors: Floors;
  readonly call: ViewCall;
  readonly ask: AskBroker;
  readonly client: ClientOfConnection;
  readonly noted: NotedClient;
}

/** One topic of an assignment. */
interface Preparing extends Pick<Assigning, 'floors' | 'client' | 'noted'>, Pick<Assigned, 'member' | 'isNewcomer'> {
  readonly topic: string;
  /** Aborts when the assignment can be held no longer. */
  readonly late: AbortSignal;
}

/** `assigned` has names, and only topics that may be filtered. */
export async function prepareAssignment(assigning: Assigning, assigned: Assigned): Promise<void> {
  const { floors, call, ask, client, noted } = assigning;
  const { member, isNewcomer } = assigned;
  const late = AbortSignal.timeout(assigned.heldMsMax);
  // Each topic's questions add a listener.
  setMaxListeners(0, late);
  const partitions = await filteredOf(floors, client, assigned, late);
  if (partitions.size === 0) return;
  const bases = await basesOf(floors, call, [...partitions.keys()]);
  const found = await readCommits(ask, member, partitions);
  const prepared = Array.from(bases, async ([topic, base]) => {
    const preparing = { floors, client, member, isNewcomer, noted, topic, late };
    const commits = found.get(topic) ?? [];
    if (commits.length < partitions.get(topic)!.length) reportNoFloor(preparing, "its commits couldn't be read");
    return [topic, await prepareTopic(preparing, base, commits)] as const;
  });
  for (const { topic, error } of await replaceCommits(ask, member, found, new Map(await Promise.all(prepared)))) {
    if (SUPERSEDED.has(error)) continue;
    reportNoFloor({ floors, client, member, topic }, `the broker refused its floor (Kafka error ${error})`);
  }
}

async function filteredOf(
  floors: Floors,
  { clientId }: ClientOfConnection,
  { member, partitions }: Assigned,
  late: AbortSignal,
): Promise<Assigned['partitions']> {
  const hasNamedFilter = floors.hasNamedFilter(clientId);
  const all = [...partitions];
  const areFiltered = await Promise.all(
    all.map(([topic]) => ifTold(late, () => floors.isFiltered(topic, member.group, hasNamedFilter))),
  );
  return new Map(all.filter((_, at) => areFiltered[at] !== false));
}

/**
 * Returns the topics that have the records. A floor shows an offset, so it is undefined for a view whose offsets the
 * client isn't told now.
 */
async function basesOf(
  { options: { policies, settings } }: Floors,
  call: ViewCall,
  topics: readonly string[],
): Promise<Map<string, string | undefined>> {
  const views = topics.flatMap((topic) => policies.lastKafkaTopics(settings.stream)?.viewNamed(topic) ?? []);
  const found = await findBases(call, views);
  const bases = new Map<string, string | undefined>(topics.map((topic) => [topic, topic]));
  for (const { name, topic } of views) {
    const error = found.get(name)?.error;
    if (error === undefined || error === KAFKA_ERRORS.topicForbidden) bases.delete(name);
    else bases.set(name, error === KAFKA_ERRORS.none ? topic : undefined);
  }
  return bases;
}

/** Returns what is to be committed. */
async function prepareTopic(
  preparing: Preparing,
  base: string | undefined,
  commits: readonly FoundCommit[],
): Promise<PartitionCommit[]> {
  const { client } = preparing;
  const { checksCommit } = libraryOf(client.software ?? client.clientId);
  // Metadata that isn't a floor is the program's own.
  const lacking = commits.filter((one) => one.offset === NO_OFFSET && (!one.metadata || floorOf(one) !== undefined));
  const ranges = base !== undefined && (lacking.length > 0 || checksCommit) ? await rangesOf(preparing, base) : [];
  const uncommitted = lacking.flatMap((commit): Uncommitted[] => {
    const [partition, floor, range] = [commit.index, floorOf(commit), ranges[commit.index]];
    if (range === undefined) return floor === undefined ? [] : [{ partition, floor, start: -1, end: floor }];
    // A floor beyond the end is from a log that was cut or replaced.
    return [
      { partition, floor: (floor ?? Infinity) > range.end ? undefined : floor, start: range.start, end: range.end },
    ];
  });
  if (uncommitted.length < lacking.length)
    reportNoFloor(preparing, "the principal in kafka.broker wasn't told the log's end");
  const committed = commits.filter(({ offset }) => offset >= 0n).map(({ index }) => index);
  const notes = new Map(
    (await noteAssignment(preparing, uncommitted, committed)).map((note) => [note.partition, note]),
  );
  return commits.flatMap((commit): PartitionCommit[] => {
    const { index } = commit;
    const [note, range] = [notes.get(index), ranges[index]];
    if (range === undefined) return [];
    if (note === undefined) return checksCommit ? raised(preparing, commit, range) : [];
    if ((floorOf(commit) ?? Infinity) > range.end) return [{ index, ...floorCommit(range.end) }];
    return startsAtEnd(note.state) && !note.resumes ? [{ index, offset: BigInt(range.start), metadata: '' }] : [];
  });
}

/** sarama compares its commit with the log's start itself, and never sends the Fetch that would make a resume offset. */
function raised(preparing: Preparing, { index, offset, metadata }: FoundCommit, { start }: Range): PartitionCommit[] {
  if (offset < 0n || offset >= start) return [];
  const fields = { ...fieldsOf(preparing), partition: index, committed: Number(offset), log_start: start };
  const why = "retention has passed its commit. Any matches between the two that it hadn't read are gone";
  preparing.floors.options.warn("a group goes on at the log's start", why, fields);
  return [{ index, offset: BigInt(start), metadata }];
}

/** By partition. One whose leader doesn't answer in time has none. */
async function rangesOf({ floors, late }: Preparing, topic: string): Promise<readonly (Range | undefined)[]> {
  const { rangesOf: ask, settings } = floors.options;
  const found = await ifTold(late, () =>
    ask({ stream: settings.stream, topic, isCommitted: true }, {}).catch(asRefusal),
  );
  if (found === undefined || found instanceof Refusal) return [];
  return found.partitions.map((range) => (range instanceof Refusal ? undefined : range));
}

async function noteAssignment(
  preparing: Preparing,
  uncommitted: readonly Uncommitted[],
  committed: readonly number[],
): Promise<readonly StartNote[]> {
  const { floors, member, isNewcomer, noted, topic, late } = preparing;
  const assignee = { ...noted, owner: floors.digest(member.group), topic, id: randomUUID() };
  const assignment = { assignee, isNewcomer, uncommitted, committed };
  const size = uncommitted.length + committed.length;
  const writing = floors.notes.write({ client: noted, size, run: (starts) => starts.assign(assignment) });
  const written = await ifTold(late, () => writing);
  if (written === undefined && uncommitted.some(({ floor }) => floor !== undefined))
    floors.reportCatalogAway(fieldsOf(preparing));
  if (written?.isShared === true) {
    const why =
      'another group with the same client id has just returned to these partitions. Give each its own client.id';
    floors.options.warn("a group may be told another group's floor as the end", why, fieldsOf(preparing));
  }
  return written?.notes ?? notesOf(assignment, new Map(), WALL_CLOCK.unixMs());
}

type Reported = Pick<Preparing, 'floors' | 'client' | 'member' | 'topic'>;

function reportNoFloor(reported: Reported, why: string): void {
  reported.floors.reportLost('no_floor', why, fieldsOf(reported));
}

function fieldsOf({ client, member, topic }: Reported): object {
  return { group: member.group, topic, client_id: client.clientId };
}
