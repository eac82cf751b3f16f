/**
 * A view as the catalog keeps it (docs/contract/catalog.md §9). A view is a topic name that stands
 * for a base topic and a filter. The filter is an ordinary binding under the view's key (`core/view-key.ts`).
 */
import type { Binding, ViewProperties } from '../../../api/catalog.js';
import type { HistoryEntry, OffsetSnapshot, RewindNote } from '../../../api/view-history.js';

export const VIEW_STATES = ['active', 'paused', 'deleted'] as const;

export interface ViewName {
  readonly stream: string;
  readonly name: string;
}

/** The ids are Kafka's topic ids, as 32 hex digits in lower case. */
export interface ViewTopics {
  /** The base, which has the records. */
  readonly topic: string;
  readonly base_id: string;
  /** The id of the empty topic that has the view's name. */
  readonly topic_id: string;
}

/** A deleted view keeps its tenant, because its readers keep their ACLs. */
export interface StoredView extends ViewName, ViewTopics, ViewProperties {
  readonly state: (typeof VIEW_STATES)[number];
  /** The view whose faults it delivers. Its revision says so. */
  readonly faults_of?: string;
  /** Only a deleted view has none. */
  readonly binding?: Binding;
  readonly policy_generation: number;
  readonly changed_at: number;
}

/** The histories of living views (`history.ts`). For another name, both methods throw `not_found`. */
export interface ViewHistories {
  /** Oldest first, and never empty. It has all groups, authors and definitions, whoever asks. */
  of(view: ViewName): Promise<HistoryEntry[]>;
  /** Returns the number of the new entry. `snapshot` has the group's offsets before the rewind. */
  noteRewind(
    view: ViewName,
    entry: { readonly author: string | undefined; readonly rewind: RewindNote; readonly snapshot?: OffsetSnapshot },
  ): Promise<number>;
}

export interface TakeOver {
  /** The topic's own `max.message.bytes`, or null if it had none. */
  readonly formerLimit: string | null;
}

/** Whether this catalog has `made` a view's topic, or has `found` it with a lock that another Winnow may have set. */
export type TopicOrigin = 'made' | 'found';

export interface TopicHistory {
  readonly isTakenOver: boolean;
  readonly origin: TopicOrigin | undefined;
}

/** The last offset above 0 that a group was seen to have committed. `hasFallen` is true if it is at 0 now. */
export interface KnownOffset {
  readonly partition: number;
  readonly offset: number;
  readonly hasFallen?: true;
  /** Where the group was seen to start, and whether a copy put it there (`positions/trail.ts`). */
  readonly began?: number;
  readonly isCopied?: true;
  readonly resets?: readonly Jump[];
}

/** A commit that didn't come from reading on. It went back, unless `skippedFrom` is set. */
export interface Jump {
  readonly to: number;
  readonly atMicros: number;
  /** The group has passed the offsets from here to `to`, but perhaps not under a filter of the view's history. */
  readonly skippedFrom?: number;
  /** The commit was deleted or has expired, so the consumers' own setting decides where they go on. */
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

/** Since when a group's commit or floor has been the same. `end` is where the log ended then. */
export interface PlaceAge {
  readonly partition: number;
  readonly offset: number;
  readonly sinceMs: number;
  readonly end: number;
  /** The member for which the listener last committed it again. */
  readonly member?: string | undefined;
  /** The group's epoch, while it has no members. */
  readonly emptyEpoch?: number | undefined;
}

/** `key` names a group and a topic. */
export interface AgeChange {
  readonly key: string;
  readonly before: readonly PlaceAge[];
  readonly ages: readonly PlaceAge[];
}

/** What the broker forgets about the empty topics of views (`topic-notes.ts`). */
export interface TopicNotes {
  /** Returns undefined if no view has taken the topic over. */
  takeOverOf(topicId: string): Promise<TakeOver | undefined>;
  noteTakeOver(topicId: string, takeOver: TakeOver): Promise<void>;
  /** Returns undefined if that isn't known, as after a restore, or for a view from 0.4.0 or earlier. */
  originOf(topicId: string): Promise<TopicOrigin | undefined>;
  /** `found` never replaces `made`, because of two requests for one new view, the slower finds the other's topic. */
  noteOrigin(topicId: string, origin: TopicOrigin): Promise<void>;
  /** Notes that a request is about to create the topic `name`, which has no id yet. Returns the way to drop the note. */
  noteCreation(name: string): Promise<() => Promise<unknown>>;
  isBeingCreated(name: string): Promise<boolean>;
  /** Says for many topics at once which were taken over, and what their known origins are. */
  historyOf(topicIds: readonly string[]): Promise<TopicHistory[]>;
  groupsOf(topicIds: readonly string[]): Promise<KnownGroup[]>;
  /**
   * Replaces the offsets of each group, and forgets a group that has none. It leaves a group that no longer has the
   * offsets `before`, because another replica has seen it since. Returns the changes that it has made.
   */
  noteGroups<Change extends GroupChange>(changes: readonly Change[]): Promise<Change[]>;
  /** Returns the catalog's epoch, unless the stream's groups have been looked at since it began. */
  unwatchedEpoch(stream: string): Promise<number | undefined>;
  noteWatched(stream: string, epoch: number): Promise<void>;
  agesOf(stream: string): Promise<ReadonlyMap<string, readonly PlaceAge[]>>;
  /** Works like {@link noteGroups}. */
  noteAges(stream: string, changes: readonly AgeChange[]): Promise<AgeChange[]>;
  dropAges(stream: string, key: string): Promise<void>;
}
