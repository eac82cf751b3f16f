/**
 * Implements `Catalog` on a SQL database (docs/contract/catalog.md §6). Each method is one transaction. The mutations
 * themselves are in separate files.
 *
 * Invariant: a mutation's writes, its outcome and the new position are committed together. A retry therefore finds
 * either the outcome or no trace of the first attempt.
 */
import { WALL_CLOCK, type Clock, PROCESS_CLOCK } from '../../core/clock.js';
import { type Problem, Refusal } from '../../core/error-codes.js';
import type { GroupMember } from '../../api/group-status.js';
import type { Assignment } from '../../api/members.js';
import { adoptIdentity, readOffset, readOffsets, storeOffset } from './groups/acknowledge.js';
import type {
  Acknowledgment,
  Catalog,
  FilterObject,
  FilterWithGroups,
  GroupKey,
  GroupObject,
  Heartbeat,
  LastDelivery,
  ListQuery,
  LogFinding,
  Operation,
  OperationOutcome,
  GroupPolicy,
  ResetGroup,
  Revision,
  StoredOffset,
  StreamTopics,
} from './catalog.js';
import { beginChange, type Change, readEpoch } from './change.js';
import { changeLine, type LogLine, removedBy } from './change-log.js';
import { checkUnchanged } from './condition.js';
import type { Database, Sql } from './db/database.js';
import { EpochGuard, epochText, hasLost } from './epochs.js';
import * as filters from './filter-mutations.js';
import { withGroups } from './filter-use.js';
import * as bindings from './groups/group-mutations.js';
import { sqlDriftNotes } from './groups/drift-notes.js';
import { SqlGroupProgress } from './groups/group-progress.js';
import { GroupStarts } from './groups/group-starts.js';
import { createGroup, groupRow, groupWithId } from './groups/groups.js';
import { listFilters, listRevisions } from './lists.js';
import { Leases, removeMember } from './groups/members.js';
import { MutationLimiter } from './mutation-limiter.js';
import {
  type OperationRequest,
  findOutcome,
  identifyOperation,
  OutcomeCache,
  readOutcome,
  saveOutcome,
} from './operations.js';
import { readPolicy } from './groups/policy.js';
import { resetOffset } from './groups/reset-offset.js';
import { readRevision } from './revisions.js';
import { type CatalogSettings, DEFAULT_SETTINGS } from './settings.js';
import { sqlViewHistories } from './views/history.js';
import { checkStillLast, readLastDelivery } from './views/last-delivery.js';
import { readStreamTopics } from './views/stream-topics.js';
import { sqlTopicNotes } from './views/topic-notes.js';
import type { TopicNotes, StoredView, ViewHistories } from './views/view.js';
import { deleteView, putView, setViewPaused, setViewRate } from './views/view-mutations.js';
import { readView, readViews } from './views/views.js';

/**
 * Creates a catalog on a migrated database. Closing the catalog closes the database. `nowMicros` returns the wall-clock
 * time for stored timestamps. `clock` times the leases, and must never jump.
 */
export function sqlCatalog(
  database: Database,
  settings: CatalogSettings = DEFAULT_SETTINGS,
  nowMicros: () => number = () => WALL_CLOCK.unixMs() * 1000,
  clock: Clock = PROCESS_CLOCK,
): Catalog {
  return new SqlCatalog(database, settings, nowMicros, clock);
}

class SqlCatalog implements Catalog {
  readonly progress: SqlGroupProgress;
  readonly topicNotes: TopicNotes;
  readonly history: ViewHistories;
  readonly driftNotes: Catalog['driftNotes'];
  readonly starts: GroupStarts;
  readonly #database: Database;
  readonly #epochs: EpochGuard;
  readonly #settings: CatalogSettings;
  readonly #nowMicros: () => number;
  readonly #limiter: MutationLimiter;
  readonly #outcomes: OutcomeCache;
  readonly #leases: Leases;

  constructor(database: Database, settings: CatalogSettings, nowMicros: () => number, clock: Clock) {
    this.#leases = new Leases(clock);
    this.#limiter = new MutationLimiter(clock);
    this.#database = database;
    this.#epochs = new EpochGuard(database, nowMicros, (begun, reached) => settings.warn?.(epochText(begun, reached)));
    this.#settings = settings;
    this.#nowMicros = nowMicros;
    const guarded: Pick<Database, 'read' | 'write'> = {
      read: (work) => this.#read(work),
      write: (work) => this.#write(work),
    };
    this.progress = new SqlGroupProgress(guarded, nowMicros);
    this.topicNotes = sqlTopicNotes(guarded, nowMicros);
    this.history = sqlViewHistories(guarded, nowMicros);
    this.driftNotes = sqlDriftNotes(guarded);
    this.starts = new GroupStarts(guarded, nowMicros);
    this.#outcomes = new OutcomeCache(settings.outcomes_cached);
  }

  position(): Promise<number> {
    return this.#epochs.position();
  }

  seenPosition(): number {
    return this.#epochs.seen;
  }

  hasLost(position: number): Promise<boolean> {
    return this.#read((sql) => hasLost(sql, position));
  }

  async apply(
    operation: Operation,
    authorize: () => void,
    log?: (...line: LogLine) => void,
  ): Promise<OperationOutcome> {
    const asked = identifyOperation(operation);
    const known = this.#outcomes.has(asked) ? this.#outcomes.find(asked, await this.#read(readEpoch)) : undefined;
    if (known !== undefined) return known;
    const { outcome, line } = await this.#limiter.run(asked.caller, () =>
      this.#write((sql) => this.#applyOnce(sql, asked, operation, authorize)),
    );
    this.#epochs.note(outcome.catalog_position);
    this.#outcomes.keep(asked, outcome);
    if (line !== undefined) log?.(...line);
    return outcome;
  }

  outcome(operationId: string, caller: string): Promise<OperationOutcome> {
    // Use a write transaction: a read could see an outcome whose commit no standby has confirmed yet.
    return this.#write((sql) => readOutcome(sql, operationId, caller));
  }

  listFilters(query: ListQuery): Promise<readonly FilterObject[]> {
    return this.#read((sql) => listFilters(sql, query));
  }

  filter(id: number): Promise<FilterObject> {
    return this.#read((sql) => filters.readFilter(sql, id));
  }

  filterWithGroups(id: number): Promise<FilterWithGroups> {
    return this.#read(async (sql) => withGroups(sql, await filters.readFilter(sql, id)));
  }

  listRevisions(filterId: number, query: ListQuery): Promise<readonly Revision[]> {
    return this.#read((sql) => listRevisions(sql, filterId, query));
  }

  revision(filterId: number, revision: number): Promise<Revision> {
    return this.#read((sql) => readRevision(sql, filterId, revision));
  }

  group(key: GroupKey): Promise<GroupObject> {
    return this.#read(async (sql) => (await groupRow(sql, key)).group);
  }

  groupWithId(topic: Pick<GroupKey, 'stream' | 'topic'>, groupId: number): Promise<GroupObject> {
    return this.#read((sql) => groupWithId(sql, topic, groupId));
  }

  view(stream: string, name: string): Promise<StoredView> {
    return this.#read((sql) => readView(sql, { stream, name }));
  }

  lastDelivery(stream: string, name: string): Promise<LastDelivery> {
    return this.#read((sql) => readLastDelivery(sql, { stream, name }));
  }

  views(stream: string): Promise<readonly StoredView[]> {
    return this.#read((sql) => readViews(sql, stream));
  }

  kafkaTopics(stream: string, known?: StreamTopics): Promise<StreamTopics> {
    return this.#read((sql) => readStreamTopics(sql, stream, known));
  }

  policy(key: GroupKey, sourceGeneration: string): Promise<GroupPolicy> {
    return this.#read((sql) => readPolicy(sql, key, sourceGeneration));
  }

  acknowledge(acknowledgment: Acknowledgment, authorize: () => void): Promise<{ readonly offset: number }> {
    return this.#write(async (sql) => {
      authorize();
      return { offset: await storeOffset(sql, acknowledgment) };
    });
  }

  heartbeat(heartbeat: Heartbeat, authorize: () => void): Promise<Assignment> {
    return this.#write(async (sql) => {
      authorize();
      return this.#leases.renew(sql, heartbeat);
    });
  }

  members(key: GroupKey): Promise<GroupMember[]> {
    return this.#read((sql) => this.#leases.live(sql, key));
  }

  leave(key: GroupKey, member: string, authorize: () => void): Promise<void> {
    return this.#write(async (sql) => {
      authorize();
      await removeMember(sql, key, member);
    });
  }

  offsets(key: GroupKey): Promise<ReadonlyMap<number, number>> {
    return this.#read((sql) => readOffsets(sql, key));
  }

  offset(key: GroupKey, partitionId: number): Promise<StoredOffset | null> {
    return this.#read((sql) => readOffset(sql, key, partitionId));
  }

  adoptIdentity(finding: LogFinding): Promise<void> {
    return this.#write((sql) => adoptIdentity(sql, finding));
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  #read<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#epochs.run('read', work);
  }

  #write<T>(work: (sql: Sql) => Promise<T>): Promise<T> {
    return this.#epochs.run('write', work);
  }

  async #applyOnce(
    sql: Sql,
    asked: OperationRequest,
    operation: Operation,
    authorize: () => void,
  ): Promise<{ outcome: OperationOutcome; line?: LogLine }> {
    const first = await findOutcome(sql, asked);
    if (first !== undefined) return { outcome: first };
    // A permission error isn't stored as the outcome, so the caller can retry once it has the permission.
    authorize();
    const { mutation, checked_against } = operation;
    if (mutation.kind === 'put_view' && checked_against !== undefined)
      await checkStillLast(sql, mutation, checked_against);
    const change = await beginChange(sql, this.#settings.limits, this.#nowMicros(), operation.author);
    const removed = await removedBy(sql, mutation);
    const outcome = await outcomeOf(change, operation);
    await change.save();
    await saveOutcome(sql, asked, outcome);
    if (outcome.status !== 'applied' || !change.isMade) return { outcome };
    return { outcome, line: await changeLine(sql, mutation, outcome, removed) };
  }
}

async function outcomeOf(change: Change, operation: Operation): Promise<OperationOutcome> {
  const { operation_id, mutation, if_changed_at } = operation;
  try {
    await checkUnchanged(change.sql, mutation, if_changed_at);
    const result = await mutate(change, operation);
    return { operation_id, status: 'applied', result, catalog_position: change.counters.catalog_position };
  } catch (thrown) {
    const problem = rejectionOf(thrown);
    // A refusal after a write is a bug. Storing it would commit half a change, so rethrow to roll back.
    if (problem === undefined || change.isMade) throw thrown;
    return { operation_id, status: 'rejected', problem, catalog_position: change.counters.catalog_position };
  }
}

/** Returns why a mutation was rejected. Returns undefined for a database failure, which isn't a final outcome. */
function rejectionOf(thrown: unknown): Problem | undefined {
  if (!(thrown instanceof Refusal) || thrown.code === 'catalog_unavailable') return undefined;
  return thrown.problem;
}

async function mutate(
  change: Change,
  { mutation, located, snapshot }: Operation,
): Promise<FilterWithGroups | Revision | GroupObject | ResetGroup | StoredView> {
  switch (mutation.kind) {
    case 'register':
      return filters.register(change, mutation);
    case 'revise':
      return filters.revise(change, mutation);
    case 'describe':
      return filters.describe(change, mutation);
    case 'set_revision_enabled':
      return filters.setRevisionEnabled(change, mutation);
    case 'archive':
      return filters.archive(change, mutation);
    case 'drop':
      return filters.drop(change, mutation);
    case 'bind':
      return bindings.bind(change, mutation);
    case 'unbind':
      return bindings.unbind(change, mutation);
    case 'configure_group':
      return bindings.configureGroup(change, mutation);
    case 'release':
      return bindings.release(change, mutation);
    case 'delete_group_filter':
      return bindings.deleteGroupFilter(change, mutation);
    case 'create_group':
      return createGroup(change, mutation);
    case 'delete_group':
      return bindings.deleteGroup(change, mutation);
    case 'reset_offset':
      return resetOffset(change, mutation, located);
    case 'put_view':
      return putView(change, mutation, snapshot);
    case 'set_view_rate':
      return setViewRate(change, mutation, snapshot);
    case 'set_view_paused':
      return setViewPaused(change, mutation);
    case 'delete_view':
      return deleteView(change, mutation);
  }
}
