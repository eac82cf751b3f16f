/**
 * A view as the catalog keeps it (docs/contract/catalog.md §9). A view is a topic name that stands for a source topic
 * (its *base*) and a filter. The broker has an empty topic with the view's name. The view's filter is stored like a
 * consumer group's, as the *binding* of a group without a name (`core/view-key.ts`).
 */
import type { Binding, ViewProperties } from '../../../api/catalog.js';
import type { PAUSE_REASONS } from '../../../api/pause-reasons.js';
import type { HistoryEntry, OffsetSnapshot, RewindNote } from '../../../api/view-history.js';

export const VIEW_STATES = ['active', 'paused', 'deleted'] as const;

export interface ViewName {
  readonly stream: string;
  readonly name: string;
}

/** The ids are Kafka's topic ids, as 32 hex digits in lower case. */
export interface ViewTopics {
  /** The name of the source topic, which has the records. */
  readonly topic: string;
  readonly base_id: string;
  /** The id of the empty topic that has the view's name. */
  readonly topic_id: string;
}

/** A deleted view keeps its tenant, because its readers keep their ACLs. */
export interface StoredView extends ViewName, ViewTopics, ViewProperties {
  readonly state: (typeof VIEW_STATES)[number];
  /** Present only if a restore or `winnow apply` has paused the view. */
  readonly pause_reason?: (typeof PAUSE_REASONS)[number];
  /** True once a request has given `as_table`. If the revision has no `as_table`, the owner has chosen `none`. */
  readonly states_as_table?: true;
  /** The view whose faults (records that its filter can't evaluate) this view delivers. Stored in the revision. */
  readonly faults_of?: string;
  /** The filter and revision that the view uses. Missing only for a deleted view. */
  readonly binding?: Binding;
  readonly policy_generation: number;
  readonly changed_at: number;
}

/** The histories of views (`history.ts`). For a deleted or unknown view, both methods throw `not_found`. */
export interface ViewHistories {
  /** Oldest first, and never empty. Nothing is filtered by permissions: it has all groups, authors and definitions. */
  of(view: ViewName): Promise<HistoryEntry[]>;
  /** Returns the number of the new entry. `snapshot` has the group's offsets before the rewind. */
  noteRewind(
    view: ViewName,
    entry: { readonly author: string | undefined; readonly rewind: RewindNote; readonly snapshot?: OffsetSnapshot },
  ): Promise<number>;
}

/** A request to pause or resume a view. */
export interface ViewPause {
  readonly paused: boolean;
  readonly pause_reason?: 'tenant_removed';
  readonly widen?: boolean;
}

export interface TakeOver {
  /** The topic's own `max.message.bytes` before a view took the topic over, or null if it had none. */
  readonly formerLimit: string | null;
}

/** `made` if this catalog set up a view's topic, `found` if it was already write-locked, maybe by another Winnow. */
export type TopicOrigin = 'made' | 'found';

export interface TopicHistory {
  readonly isTakenOver: boolean;
  readonly origin: TopicOrigin | undefined;
}

/** The last offset above 0 that a group was seen to have committed. `hasFallen` is true if the group is at 0 now. */
export interface KnownOffset {
  readonly partition: number;
  readonly offset: number;
  readonly hasFallen?: true;
  /** The offset where the group was seen to start, and whether copying offsets put it there (`positions/trail.ts`). */
  readonly began?: number;
  readonly isCopied?: true;
  readonly resets?: readonly Jump[];
}

/** An offset change that didn't come from consuming, such as a reset. It went back, unless `skippedFrom` is set. */
export interface Jump {
  readonly to: number;
  readonly atMicros: number;
  /** The group has passed the offsets from here to `to`, but perhaps not with any filter in the view's history. */
  readonly skippedFrom?: number;
  /** The commit was deleted or has expired, so the consumers' `auto.offset.reset` decides where they continue. */
  readonly isDeletion?: true;
}

/** The offsets of a group on the empty topic with this id, by ascending partition. */
export interface KnownGroup {
  readonly topicId: string;
  readonly group: string;
  readonly offsets: readonly KnownOffset[];
}

export interface GroupChange extends KnownGroup {
  readonly before: readonly KnownOffset[];
}

/** Facts that the broker doesn't keep about the empty topics of views (`topic-notes.ts`). */
export interface TopicNotes {
  /** Returns undefined if no view has taken the topic over. */
  takeOverOf(topicId: string): Promise<TakeOver | undefined>;
  noteTakeOver(topicId: string, takeOver: TakeOver): Promise<void>;
  /** Returns undefined if the origin isn't known, as after a restore, or for a view that was stored without one. */
  originOf(topicId: string): Promise<TopicOrigin | undefined>;
  /** `found` never replaces `made`: if two requests create one view, the slower finds the topic of the faster. */
  noteOrigin(topicId: string, origin: TopicOrigin): Promise<void>;
  /** Notes that a request is about to create the topic `name`, which has no id yet. The result drops the note. */
  noteCreation(name: string): Promise<() => Promise<unknown>>;
  isBeingCreated(name: string): Promise<boolean>;
  /** Says for many topics at once which were taken over, and what their known origins are. */
  historyOf(topicIds: readonly string[]): Promise<TopicHistory[]>;
  groupsOf(topicIds: readonly string[]): Promise<KnownGroup[]>;
  /**
   * Replaces the offsets of each group, and forgets a group that has none. Skips a group whose stored offsets no longer
   * equal `before`, because another replica has updated them since. Returns the changes that were made.
   */
  noteGroups<Change extends GroupChange>(changes: readonly Change[]): Promise<Change[]>;
  /**
   * Returns the catalog's epoch, or undefined if the stream's groups have been checked in this epoch (`noteWatched`). A
   * new epoch begins when the catalog has gone back in time, as after a restore.
   */
  unwatchedEpoch(stream: string): Promise<number | undefined>;
  noteWatched(stream: string, epoch: number): Promise<void>;
}
