/**
 * The interface of the catalog (docs/contract/catalog.md §1). The catalog stores filters and their revisions, groups
 * and their bindings, views, offsets, and the outcomes of operations.
 *
 * It doesn't interpret filters: they arrive compiled, as text with a digest. Every change is a `Mutation`. It runs in
 * an exclusive transaction and increases the catalog's position, so a reader can ask for data at least as new as a
 * position.
 *
 * Invariants:
 * - A confirmed change is never lost, unless the database itself is restored or fails over (`epochs.ts`).
 * - Ids are never reused, and a dropped filter's name stays reserved as long as its tombstone is kept.
 * - Generations and positions only increase.
 * - If a group's policy can't be determined, the read fails. It never falls back to "no filter".
 */
import type { Problem } from '../../core/error-codes.js';
import type { Binding } from '../../api/catalog.js';
import type { GroupMember } from '../../api/group-status.js';
import type { Assignment, HeartbeatRequest } from '../../api/members.js';
import type { GroupFault } from '../../api/group-status.js';
import type { ResolvedGroup, ResolvedRevision } from '../../api/policy.js';
import type { OffsetSnapshot } from '../../api/view-history.js';
import type { GroupStarts } from './groups/group-starts.js';
import type { TopicNotes, ViewHistories, ViewName, ViewPause, StoredView, ViewTopics } from './views/view.js';

/** The full name of a consumer group. */
export interface GroupKey {
  readonly stream: string;
  readonly topic: string;
  readonly group: string;
}

/** Distinguishes groups that had the same name at different times. A new identity inherits nothing. */
export interface GroupIdentity {
  readonly source_generation: string;
  readonly group_id: number;
}

/**
 * A compiled filter, ready to save. `digest` covers its text. `options` is the canonical text of the other settings
 * that affect the selection (codec, policies, schema hashes, `net_compat`, `document`). Two definitions count as the
 * same selection only if both are equal.
 */
export interface Definition {
  readonly dialect: string;
  /** Canonical text. */
  readonly filter_text: string;
  readonly digest: string;
  readonly options: string;
  /** The options that were sent next to the filter, in request form (docs/contract/scan-protocol.md §1). */
  readonly beside: Readonly<Record<string, unknown>>;
  /** Never in `beside`. Once saved, it is 1 or absent. Before that, it is what the request names. */
  readonly cel_version?: number;
  /** Only before it is saved: the text and digest if it keeps version 1, which expands optionals differently. */
  readonly in_version_1?: Pick<Definition, 'filter_text' | 'digest'>;
}

export type FilterState = 'active' | 'archived' | 'dropped';

export interface FilterObject {
  readonly id: number;
  readonly name: string;
  readonly description: string;
  readonly state: FilterState;
  /** The group that owns the filter, if any. */
  readonly owner?: GroupKey;
  /** The view that owns the filter, if any. */
  readonly owner_view?: ViewName;
  readonly created_at_micros: number;
  /** The highest revision. */
  readonly revision: number;
  /** The catalog position of the last change. Also used as the ETag. */
  readonly changed_at: number;
}

/** A filter with the groups that run it, or that were unbound by dropping it. Both members are absent if none. */
export interface FilterWithGroups extends FilterObject {
  /** The oldest groups, up to `FILTER_GROUPS_NAMED_MAX`. */
  readonly groups?: readonly GroupKey[];
  readonly group_count?: number;
  /** The same for views. */
  readonly views?: readonly ViewName[];
  readonly view_count?: number;
}

export interface Revision extends Definition {
  readonly filter_id: number;
  readonly revision: number;
  readonly created_at_micros: number;
  /** The `author` of the operation that saved it. A group's policy leaves it out. */
  readonly created_by?: string;
  readonly enabled: boolean;
}

export interface GroupObject extends GroupKey {
  readonly identity: GroupIdentity;
  readonly policy_generation: number;
  readonly binding?: Binding;
  readonly changed_at: number;
}

/** A group after an offset reset. A missing offset means that none is stored, not 0. */
export interface ResetGroup extends GroupObject {
  readonly reset: {
    readonly partition_id: number;
    readonly stored_before?: number;
    readonly stored_offset?: number;
    readonly stuck_cleared?: true;
    readonly kafka_unmoved?: true;
  };
}

/** The filter that a group or a view is to run: a new definition, which it will own, or a saved revision. */
export interface FilterUse {
  readonly use: { readonly definition: Definition } | { readonly filter_id: number; readonly revision: number };
  /** The codec that the request names. `json` and `auto` count as one filter, so only this switches between them. */
  readonly named_codec?: string;
  /** Allows a filter that selects other records than the filter that has run so far. */
  readonly replace?: true;
}

export interface ViewUse extends FilterUse {
  readonly private?: true;
  /**
   * The request has `keep`, `hide` or `hash`, even if only as an empty list. Otherwise it is absent, so that a
   * retry still matches an operation that was stored without it.
   */
  readonly names_list?: true;
  /** The request has `hash_context`. */
  readonly names_context?: true;
  /** The request has `as_table`. */
  readonly names_table?: true;
  /** The tenant that the filter was checked to be restricted to. */
  readonly tenant?: NonNullable<StoredView['tenant']>;
  /** Allows `tenant` to differ from the view's current tenant, or to be absent. */
  readonly leave_tenant?: true;
  /** Null removes the rate limit. Without this member, an existing view keeps its limit. */
  readonly byte_rate?: number | null;
}

/** A change to the catalog (docs/contract/catalog.md §2). */
export type Mutation =
  | { readonly kind: 'register'; readonly name: string; readonly description: string; readonly definition: Definition }
  | {
      readonly kind: 'revise';
      readonly filter_id: number;
      readonly expected_revision: number;
      readonly definition: Definition;
    }
  | { readonly kind: 'describe'; readonly filter_id: number; readonly description: string }
  | {
      readonly kind: 'set_revision_enabled';
      readonly filter_id: number;
      readonly revision: number;
      readonly enabled: boolean;
    }
  | { readonly kind: 'archive'; readonly filter_id: number }
  /** It is rejected while any group runs the filter, unless `unused` is false. */
  | { readonly kind: 'drop'; readonly filter_id: number; readonly unused?: boolean }
  | { readonly kind: 'bind'; readonly group: GroupKey; readonly filter_id: number; readonly revision: number }
  | {
      readonly kind: 'unbind';
      readonly group: GroupKey;
      readonly expected_digest: string;
      readonly expected_identity?: GroupIdentity;
    }
  | (FilterUse & {
      readonly kind: 'configure_group';
      readonly group: GroupKey;
      /** Does what `create_group` does, in the same change. */
      readonly create?: { readonly source_generation: string };
      readonly expected_identity?: GroupIdentity;
    })
  | { readonly kind: 'release' | 'delete_group_filter'; readonly group: GroupKey }
  /** Creates the group unless it exists. A broker may supply `group_id`; otherwise the catalog allocates one. */
  | {
      readonly kind: 'create_group';
      readonly group: GroupKey;
      readonly source_generation: string;
      readonly group_id?: number;
    }
  | { readonly kind: 'delete_group'; readonly group: GroupKey; readonly expected_identity?: GroupIdentity }
  /** Moves the group's offset in one partition, forwards or backwards. */
  | {
      readonly kind: 'reset_offset';
      readonly group: GroupKey;
      readonly partition_id: number;
      readonly to: ResetTarget;
    }
  | ({ readonly kind: 'put_view' } & ViewName & ViewTopics & ViewUse)
  | ({ readonly kind: 'set_view_paused' } & ViewName & ViewPause)
  | ({ readonly kind: 'set_view_rate'; readonly byte_rate: number | null } & ViewName)
  /** `forget`: the empty topic with the view's name was deleted or given back, so the view's row needn't be kept. */
  | ({ readonly kind: 'delete_view'; readonly forget?: true } & ViewName);

/**
 * The record that a group should read next: the oldest retained one, the next one to be written, the one at an offset,
 * or the first at or after a time (microseconds as a decimal string).
 */
export type ResetTarget = 'earliest' | 'latest' | { readonly offset: number } | { readonly timestamp: string };

/** A group's progress in one partition. */
export interface StoredOffset {
  /** All records up to and including this offset are done. */
  readonly offset: number;
  /** The log that the offset belongs to (`core/log-identity.ts`), or null if that isn't known yet. */
  readonly log_identity: string | null;
}

/** A mutation with its id and its caller. */
export interface Operation {
  /** Non-zero, 128 bits, decimal text. A retry with the same id, caller and mutation returns the first outcome. */
  readonly operation_id: string;
  readonly caller: string;
  /** The caller's name for people, if it has one. It isn't compared on a retry. */
  readonly author?: string | undefined;
  readonly mutation: Mutation;
  /**
   * Rejects the mutation with `conflict` unless the `changed_at` of its filter or group is one of these. It isn't
   * compared on a retry, because the first attempt has already changed the value.
   */
  readonly if_changed_at?: readonly number[];
  /**
   * For a reset to `latest` or a timestamp: the offset to store, as found in the log, or null to start at the first
   * record. A reset to an explicit offset uses only the log identity. It isn't compared on a retry, because the log may
   * have grown.
   */
  readonly located?: StoredOffset | null;
  /**
   * For `put_view`: the `LastDelivery.mark` against which the change was checked. If the view's name has another mark
   * by now, the operation throws `unavailable` and stores no outcome, so a retry is checked again.
   */
  readonly checked_against?: string;
  /** For `put_view`: what the view's history keeps with the change. It isn't compared on a retry. */
  readonly snapshot?: OffsetSnapshot | undefined;
}

/** The final outcome of an operation. `result` is the changed object. */
export type OperationOutcome = { readonly operation_id: string; readonly catalog_position: number } & (
  | { readonly status: 'applied'; readonly result: FilterWithGroups | Revision | GroupObject | ResetGroup | StoredView }
  | { readonly status: 'rejected'; readonly problem: Problem }
);

/** The filter that applies to a group's reads, as of a catalog position. */
export type GroupPolicy = {
  readonly identity: GroupIdentity;
  readonly policy_generation: number;
  readonly catalog_position: number;
} & (
  | { readonly mode: 'unfiltered' }
  | {
      readonly mode: 'filtered';
      readonly revision: Revision;
      /** Only for a view that delivers another view's faults: the current revision of that other view. */
      readonly followed?: Revision;
    }
);

/** What decides the records and fields that a view's readers get. */
export interface Delivery {
  /** The source topic. */
  readonly topic: string;
  readonly private: boolean;
  readonly definition: Definition;
}

/** What the view with a given name delivers, or delivered until it was deleted (`views/last-delivery.ts`). */
export interface LastDelivery {
  /** `unused` if no view of this catalog ever had the name. `deleted` even if the view's row has been removed. */
  readonly state: 'unused' | 'living' | 'deleted';
  /** Missing if the name is unused, or if the catalog can't tell. */
  readonly delivery?: Delivery | undefined;
  /** If the name's latest view wasn't private and is deleted: what the name last delivered privately, if known. */
  readonly privateDelivery?: Delivery | undefined;
  /** A version string. It changes when the name gets another filter or view, but not on a pause. Never empty. */
  readonly mark: string;
}

/** One snapshot of a stream's views, deleted ones too, and of the groups that have a filter. */
export interface StreamTopics {
  readonly position: number;
  readonly epoch: number;
  readonly views: readonly StoredView[];
  /** The names of the groups, by topic. */
  readonly filtered: ReadonlyMap<string, ReadonlySet<string>>;
}

/** A page of a list, newest first; `before_id` of the next page is the last id of this one. */
export interface ListQuery {
  readonly page_size: number;
  readonly before_id?: number;
  readonly name_contains?: string;
  readonly state?: FilterState;
  /** Lists only the filters that this group owns. At most one of them isn't dropped. */
  readonly owner?: GroupKey;
}

export interface Acknowledgment {
  readonly group: GroupKey;
  readonly partition_id: number;
  readonly offset: number;
  /** The source generation, copied from the page. */
  readonly generation: string;
  readonly group_id: number;
  readonly policy_generation: number;
  /** How the page was read. `diagnostic` is always refused. */
  readonly mode: 'filtered' | 'unfiltered' | 'diagnostic';
  readonly digest?: string;
  /** Copied from the page. A caller may leave it out. */
  readonly log_identity?: string;
  /** If given, this member must hold the partition. */
  readonly member?: string;
}

export interface Heartbeat extends Required<Omit<HeartbeatRequest, 'store' | 'broker'>> {
  readonly group: GroupKey;
  /** All partitions of the topic. If they aren't known, the member keeps what it holds. */
  readonly partitions: readonly number[] | undefined;
}

/** The log identity that a read found for a stored offset. */
export interface LogFinding {
  readonly group: GroupKey;
  readonly partition_id: number;
  /** The stored offset that the read started from. */
  readonly stored: StoredOffset;
  readonly log_identity: string;
}

export type LogSource = ({ readonly store: string } | { readonly broker: string }) & {
  readonly isolation?: 'uncommitted';
};

/** A record that a group's filter couldn't evaluate. Without `offset`, it is right after the stored offset. */
export interface ObservedFault {
  readonly partition_id: number;
  readonly offset: number | undefined;
  readonly reason: string;
  /** True if the Kafka proxy found the fault. The offset stored in the catalog then says nothing about it. */
  readonly byProxy?: true;
}

export interface PartitionOffset {
  readonly partition_id: number;
  readonly offset: number;
}

/** The faults at which a group is stuck in the Kafka proxy, and the offsets that it may skip, by partition. */
export interface ProxyStops {
  readonly stuck: readonly GroupFault[];
  readonly skips: ReadonlyMap<number, readonly number[]>;
}

/** The group that a `ReadNote` is about. A refused read has no `policy`. */
export interface NotedReader {
  readonly group: GroupKey;
  readonly generation: string;
  readonly policy: ResolvedGroup | undefined;
  /** Revisions that differ only in `validate` share a policy generation, but have different faults. */
  readonly revision?: ResolvedRevision | undefined;
}

/**
 * What a read found out about a group: where it reads (`place`), a fault, or that it has `passed` a faulty record in
 * the Kafka proxy.
 */
export type ReadNote = NotedReader &
  (
    | { readonly place: LogSource | 'listener' }
    | { readonly fault: ObservedFault }
    | { readonly passed: PartitionOffset }
  );

export interface FaultState {
  readonly fault: GroupFault;
  readonly isStuck: boolean;
}

export interface FaultEvent extends FaultState {
  readonly group: GroupKey;
}

/** One snapshot of a group. The maps are by partition. */
export interface Progress {
  readonly group: GroupObject;
  readonly revision: Revision | null;
  readonly place: LogSource | 'listener' | undefined;
  readonly offsets: ReadonlyMap<number, StoredOffset>;
  readonly faults: ReadonlyMap<number, FaultState>;
}

/** One snapshot of a view. It has no offsets, because those are stored in Kafka. */
export interface ViewProgress extends Pick<Progress, 'group' | 'revision' | 'faults'> {
  /** The name of its filter, unless the view owns that. */
  readonly savedFilter: string | undefined;
}

export interface GroupProgress {
  /** Yields the groups (not views) with `identity` below `before`, newest first. `partitions` counts stored offsets. */
  groups(
    before?: number,
    only?: Partial<Record<keyof GroupKey, string | undefined>>,
  ): AsyncGenerator<{ readonly group: GroupObject; readonly identity: number; readonly partitions: number }>;
  /** Returns undefined if the group is gone. */
  of(key: GroupKey): Promise<Progress | undefined>;
  /** Reads many views at once, by name. One that is gone is left out. */
  ofViews(stream: string, names: readonly string[]): Promise<ReadonlyMap<string, ViewProgress>>;
  /** Saves notes. One from a read under an earlier identity or policy is ignored. */
  note(notes: readonly ReadNote[]): Promise<FaultEvent[]>;
  /** Marks some of the faults that groups have moved past as closed. If there are none, it writes nothing. */
  closePassed(): Promise<FaultEvent[]>;
  proxyStops(key: GroupKey): Promise<ProxyStops>;
  /** Like `proxyStops`, for many views at once, in the order of `names`. */
  stopsOfViews(stream: string, names: readonly string[]): Promise<ProxyStops[]>;
  /** Returns the faults at which the views of a stream are stuck. */
  viewStops(stream: string): Promise<FaultEvent[]>;
  /**
   * Lets the Kafka proxy drop the record that stops a group, and returns whether that skip is new. Returns undefined if
   * the group doesn't read through the proxy. `authorize` works as in `Catalog.apply`. The groups in `others` get the
   * same skip, whether or not they are stuck.
   */
  skipInProxy(
    key: GroupKey,
    record: PartitionOffset,
    authorize: () => void,
    others?: readonly GroupKey[],
  ): Promise<boolean | undefined>;
}

export interface DriftEdit {
  readonly key: GroupKey;
  /** The edit is skipped if the view or group has got another filter since. */
  readonly boundAtMicros: number;
  /** Returns the new text, or undefined for none. Runs in the transaction, so replicas don't overwrite each other. */
  edit(text: string | undefined): string | undefined;
}

/** The stored schema drifts of views and groups (`groups/drift-notes.ts`). */
export interface DriftNotes {
  /** A text that changes with each edit, or undefined if there has been none. This is cheap. */
  version(): Promise<string | undefined>;
  ofStream(stream: string): Promise<{ readonly key: GroupKey; readonly text: string }[]>;
  /** Applies the edits in one transaction. */
  edit(edits: readonly DriftEdit[]): Promise<void>;
}

/**
 * Methods report errors by throwing a `Refusal`: `not_found`, `conflict`, `source_changed`, `revision_disabled` or
 * `capacity_exhausted` as in the contract, or the retryable `catalog_unavailable` if the database fails.
 */
export interface Catalog {
  /** Lists groups, and keeps what their status needs. */
  readonly progress: GroupProgress;
  /** Stores facts that the broker doesn't keep about the empty topic that has each view's name. */
  readonly topicNotes: TopicNotes;
  readonly history: ViewHistories;
  readonly driftNotes: DriftNotes;
  /** Keeps where Kafka groups start in partitions without a commit. */
  readonly starts: GroupStarts;
  /** Returns a number that grows with every change and epoch. This is cheap, and validates cached policies. */
  position(): Promise<number>;
  /** Returns the highest position that this process has seen, in any read or change. It doesn't ask the database. */
  seenPosition(): number;
  /** True if an epoch skipped this position: the change that was given it was lost in a restore or failover. */
  hasLost(position: number): Promise<boolean>;
  /**
   * Applies an operation at most once. `authorize` runs inside the transaction and throws to refuse.
   *
   * A mutation that can't be applied returns a `rejected` outcome, which is stored too. Other failures are thrown and
   * not stored: a full queue, a database error, or an operation id that another caller used.
   *
   * `log` gets one line after the commit, if the catalog has changed. A retry or a mutation with nothing to do has
   * none.
   */
  apply(
    operation: Operation,
    authorize: () => void,
    log?: (fields: object, message: string) => void,
  ): Promise<OperationOutcome>;
  /** Returns the outcome of one of `caller`'s operations. Throws `not_found` for anyone else's. */
  outcome(operationId: string, caller: string): Promise<OperationOutcome>;
  listFilters(query: ListQuery): Promise<readonly FilterObject[]>;
  filter(id: number): Promise<FilterObject>;
  filterWithGroups(id: number): Promise<FilterWithGroups>;
  listRevisions(filterId: number, query: ListQuery): Promise<readonly Revision[]>;
  revision(filterId: number, revision: number): Promise<Revision>;
  group(key: GroupKey): Promise<GroupObject>;
  /** Finds a group by its current id. Throws `conflict` if the broker gave that id to several groups. */
  groupWithId(topic: Pick<GroupKey, 'stream' | 'topic'>, groupId: number): Promise<GroupObject>;
  /** Returns a view, even a deleted one. Throws `not_found` if there is none. */
  view(stream: string, name: string): Promise<StoredView>;
  lastDelivery(stream: string, name: string): Promise<LastDelivery>;
  /** Returns the views of a stream by name, deleted ones too. */
  views(stream: string): Promise<readonly StoredView[]>;
  /** Given `known`, an earlier result for this stream, it reads only the changes and reuses the other view objects. */
  kafkaTopics(stream: string, known?: StreamTopics): Promise<StreamTopics>;
  /**
   * Returns a group's policy. Throws `not_found` for an unknown group, `source_changed` if it belongs to another source
   * generation, and `revision_disabled` if its revision is paused.
   */
  policy(key: GroupKey, sourceGeneration: string): Promise<GroupPolicy>;
  /** Stores an offset durably. Never lowers it. `authorize` works as in `apply`. */
  acknowledge(acknowledgment: Acknowledgment, authorize: () => void): Promise<{ readonly offset: number }>;
  /** Adds a member to its group or renews its lease, and returns its partitions. `authorize` works as in `apply`. */
  heartbeat(heartbeat: Heartbeat, authorize: () => void): Promise<Assignment>;
  /** Returns the members whose leases this replica has not seen run out. */
  members(key: GroupKey): Promise<GroupMember[]>;
  /** Removes a member, if it is there, and frees its partitions. */
  leave(key: GroupKey, member: string, authorize: () => void): Promise<void>;
  /** Returns the offsets by partition. A partition without an offset is left out, which doesn't mean 0. */
  offsets(key: GroupKey): Promise<ReadonlyMap<number, number>>;
  /** Returns one partition's offset, or null. Reads use this, because a group can have tens of thousands. */
  offset(key: GroupKey, partitionId: number): Promise<StoredOffset | null>;
  /** Saves the log identity that a read found. Does nothing if the stored offset or its identity has changed since. */
  adoptIdentity(finding: LogFinding): Promise<void>;
  close(): Promise<void>;
}
