/**
 * A catalog whose answers the test chooses: groups and their policies, revisions, offsets and failures. It is for tests
 * of reads, and enforces none of the real catalog's rules.
 */
import type {
  Catalog,
  FilterObject,
  FilterState,
  GroupKey,
  GroupObject,
  OperationOutcome,
  GroupPolicy,
  Revision,
  StoredOffset,
} from '../../../src/server/catalog/catalog.js';
import { sqlViewHistories } from '../../../src/server/catalog/views/history.js';
import { sqlTopicNotes } from '../../../src/server/catalog/views/topic-notes.js';
import { SqlGroupProgress } from '../../../src/server/catalog/groups/group-progress.js';
import { GroupStarts } from '../../../src/server/catalog/groups/group-starts.js';
import { type ErrorCode, refuse } from '../../../src/core/error-codes.js';
import { SliceRunner } from '../../../src/engine/scan/slice.js';
import { newRunner } from '../scan/scan-harness.js';
import { filterText } from '../scan/scan-requests.js';
import { defineFilter } from '../../../src/engine/scan/compile/filter-tasks.js';
import { writtenOptions, planDefine } from '../../../src/engine/scan/plan/plan-filter.js';

let compiler: SliceRunner | undefined;

/** A revision of a filter as the service would save it; by default one that matches `{"n":1}`. */
export function revisionOf(more: Partial<Revision> = {}, entry: object = { filter_text: filterText() }): Revision {
  const task = planDefine(entry);
  const { canonical, digest, options } = defineFilter((compiler ??= newRunner()).compiler, task);
  return {
    filter_id: 7,
    revision: 3,
    dialect: task.filter.dialect,
    filter_text: canonical,
    digest,
    options,
    beside: writtenOptions(task.filter),
    created_at_micros: 1,
    enabled: true,
    ...more,
  };
}

export class FakeCatalog implements Catalog {
  readonly progress = new SqlGroupProgress({ read: unasked, write: unasked }, unasked);
  readonly topicNotes = sqlTopicNotes({ read: unasked, write: unasked }, () => 0);
  readonly history = sqlViewHistories({ read: unasked, write: unasked }, unasked);
  readonly starts = new GroupStarts({ read: unasked, write: unasked }, unasked);
  /** Where it stands; every change by a test raises it. */
  at = 1;
  /** Questions so far, by method. */
  readonly asked: Record<string, number> = {};
  /** Answers every question instead, if set: throws, or never resolves. */
  fails: (() => Promise<never>) | undefined;
  /** Of every stored offset. */
  logIdentity: string | null = null;
  private readonly groups = new Map<string, { policy: GroupPolicy; offsets: Map<number, number> }>();
  private readonly revisions = new Map<number, { revision: Revision; state: FilterState }>();

  /** Binds a group of topic `t`, source generation `g`, to a revision, or to none. */
  bind(group: string, revision: Revision | null, policyGeneration = 1, groupId = 5): void {
    this.at += 1;
    const identity = { source_generation: 'g', group_id: groupId };
    const common = { identity, policy_generation: policyGeneration, catalog_position: this.at };
    const policy: GroupPolicy =
      revision === null ? { ...common, mode: 'unfiltered' } : { ...common, mode: 'filtered', revision };
    this.groups.set(group, { policy, offsets: this.groups.get(group)?.offsets ?? new Map<number, number>() });
  }

  save(revision: Revision, state: FilterState = 'active'): void {
    this.at += 1;
    this.revisions.set(revision.filter_id, { revision, state });
  }

  store(group: string, partition: number, offset: number): void {
    this.groups.get(group)!.offsets.set(partition, offset);
  }

  async position(): Promise<number> {
    await this.note('position');
    return this.at;
  }

  async hasLost(): Promise<boolean> {
    await this.note('hasLost');
    return false;
  }

  async policy(key: GroupKey, sourceGeneration: string): Promise<GroupPolicy> {
    await this.note('policy');
    const { policy } = this.known(key);
    if (policy.identity.source_generation !== sourceGeneration) refuse('source_changed', 'Another generation.');
    if (policy.mode === 'filtered' && !policy.revision.enabled) refuse('revision_disabled', 'Paused.');
    return { ...policy, catalog_position: this.at };
  }

  async offsets(key: GroupKey): Promise<ReadonlyMap<number, number>> {
    await this.note('offsets');
    return this.known(key).offsets;
  }

  async offset(key: GroupKey, partitionId: number): Promise<StoredOffset | null> {
    await this.note('offset');
    const offset = this.known(key).offsets.get(partitionId);
    return offset === undefined ? null : { offset, log_identity: this.logIdentity };
  }

  async filter(id: number): Promise<FilterObject> {
    await this.note('filter');
    const { revision, state } = this.revisions.get(id) ?? refuse('not_found', 'No such filter.');
    return {
      id,
      name: 'f',
      description: '',
      state,
      created_at_micros: 1,
      revision: revision.revision,
      changed_at: this.at,
    };
  }

  async revision(filterId: number, number: number): Promise<Revision> {
    await this.note('revision');
    const revision = this.revisions.get(filterId)?.revision;
    return revision?.revision === number ? revision : refuse('not_found', 'No such revision.');
  }

  apply(): Promise<OperationOutcome> {
    return unasked();
  }
  outcome(): Promise<OperationOutcome> {
    return unasked();
  }
  filterWithGroups(): Promise<FilterObject> {
    return unasked();
  }
  listFilters(): Promise<readonly FilterObject[]> {
    return unasked();
  }
  listRevisions(): Promise<readonly Revision[]> {
    return unasked();
  }
  group(): Promise<GroupObject> {
    return unasked();
  }
  groupWithId(): Promise<GroupObject> {
    return unasked();
  }
  view(): Promise<never> {
    return unasked();
  }
  lastDelivery(): Promise<never> {
    return unasked();
  }
  views(): Promise<never> {
    return unasked();
  }
  kafkaTopics(): Promise<never> {
    return unasked();
  }
  acknowledge(): Promise<{ readonly offset: number }> {
    return unasked();
  }
  heartbeat(): Promise<never> {
    return unasked();
  }
  leave(): Promise<void> {
    return unasked();
  }
  adoptIdentity(): Promise<void> {
    return unasked();
  }
  close(): Promise<void> {
    this.fails = () => Promise.reject(refusal('catalog_unavailable'));
    return Promise.resolve();
  }

  private known({ group }: GroupKey) {
    return this.groups.get(group) ?? refuse('not_found', 'No such group.');
  }

  private async note(method: string): Promise<void> {
    this.asked[method] = (this.asked[method] ?? 0) + 1;
    await this.fails?.();
  }
}

/** What a store throws that says so itself. */
export function refusal(code: ErrorCode): unknown {
  try {
    return refuse(code, 'The catalog is closed.');
  } catch (thrown) {
    return thrown;
  }
}

function unasked(): never {
  throw new Error('a read asks for no such thing');
}
