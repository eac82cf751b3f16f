/** What the catalog notes of where Kafka groups start. `start-rules.ts` explains the states. */
import { createHash } from 'node:crypto';

export const START_STATES = ['new', 'due', 'running', 'at end', 'below', 'earlier', 'overtaken', 'committed'] as const;

/** Where the member's client was seen to start. Programs may share a client id, so a later entry wins over an earlier. */
export const EVIDENCE = ['none', 'end', 'log start', 'by time'] as const;

/**
 * How a client gets to the log's start once retention has passed its commit. With `reset`, a resume offset reaches it
 * after `OFFSET_OUT_OF_RANGE`. With `raise`, its assignment raises the commit.
 */
export type Recovery = 'reset' | 'raise' | 'unknown';

export interface StartNote {
  /** A digest of the group. For `overtaken`, it stands for the connection whose Fetch was out of range. */
  readonly owner: string;
  readonly topic: string;
  readonly partition: number;
  /** Differs for each assignment. */
  readonly id: string;
  /** A digest of the principal and the client id. */
  readonly client: string;
  /** The client's library. Empty if the connection hasn't named it. */
  readonly software: string;
  readonly state: (typeof START_STATES)[number];
  /** Where the group should go on. */
  readonly floor: number;
  /** Where the log ended at the assignment. */
  readonly end: number;
  /** True if the client is told `floor` in place of the end, up to `untilMs`. */
  readonly resumes: boolean;
  /** False until the member has asked for its commit here. Before that it applies no reset policy, so nothing counts. */
  readonly isAsked: boolean;
  /** By the wall clock. */
  readonly untilMs: number;
  readonly evidence: (typeof EVIDENCE)[number];
  /** Where the log began at the assignment. Like the rest, it is absent from the notes of 0.6.0. */
  readonly start?: number;
  readonly recovery?: Recovery;
  /** Whether its library asks for the end before or after it asks for its commits. */
  readonly asksForEnd?: 'first' | 'second' | 'unknown';
  /** The group has switched from the base, where it had yet to read these offsets. */
  readonly unread?: { readonly from: number; readonly to: number; readonly isReached: boolean } | undefined;
}

/** A floor, and the offset of the commit in which Kafka keeps it. */
export interface StoredFloor {
  readonly floor: number;
  readonly offset: number;
}

/** A partition that is assigned without a commit. `floor` is undefined if this assignment gives it its first. */
export interface Uncommitted {
  readonly partition: number;
  readonly floor: number | undefined;
  readonly start: number;
  readonly end: number;
  /** Only with the first floor on a view: the group's commit or floor on the base. */
  readonly baseCommit?: number | undefined;
  /** Only with an earlier floor on a topic that is no view. */
  readonly stored?: StoredFloor | undefined;
}

/** A connection's first Fetch of a partition, or its first after it was told a floor. */
export interface Start {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** True if the connection was told this very offset in place of the end, at its only question. */
  readonly isLed: boolean;
  /** When the connection last asked for the end, by the wall clock. */
  readonly askedAtMs?: number | undefined;
  /**
   * Present if the client may have got here by a reset to the end. It is `seen` if the connection
   * was just told this end, and `likely` if its library asks on another. It is only `possible` if the client has
   * several groups, or has been sent back once.
   */
  readonly jump?: 'seen' | 'likely' | 'possible' | undefined;
}

export type NotedClient = Pick<StartNote, 'client' | 'software'>;

/** The newly assigned partitions of one topic. */
export interface NotedAssignment {
  readonly assignee: NotedClient & Pick<StartNote, 'owner' | 'topic' | 'id' | 'recovery' | 'asksForEnd'>;
  /** True if the member has had no partitions yet. */
  readonly isNewcomer: boolean;
  readonly uncommitted: readonly Uncommitted[];
  readonly committed: readonly { readonly partition: number; readonly offset: number }[];
}

export interface MetNotes {
  /** The notes of the assignments that a client's starts may belong to. */
  readonly met: StartNote[];
  /** Those whose groups have skipped records. */
  readonly skipped: StartNote[];
  /** The starts that would pass what a group hadn't read on the base. The client's next reset leads there. */
  readonly sentBack: Start[];
}

/** `none` if no earlier release has used the catalog. */
export type EarlierReplicas = 'none' | 'gone' | 'possible';

export interface GroupStarts {
  /**
   * Returns the group's new notes, and whether its client will get the resume offset of another group. Nothing is
   * written once `withdrawn` has aborted, because a later assignment may have passed another replica.
   */
  assign(assignment: NotedAssignment, withdrawn?: AbortSignal): Promise<{ notes: StartNote[]; isShared: boolean }>;
  /** The group's member has asked for its commits, and has found only floors in these partitions. */
  ask(client: NotedClient, owner: string, topic: string, partitions: readonly number[]): Promise<void>;
  /** The client has asked for an offset by time before its first Fetch, as `by_duration` does. */
  askByTime(client: NotedClient, topic: string, partitions: readonly number[]): Promise<void>;
  start(client: NotedClient, starts: readonly Start[]): Promise<MetNotes>;
  /** Returns the client's live resume offsets. */
  resumeOffsets(client: NotedClient, topics: readonly string[]): Promise<StartNote[]>;
  add(notes: readonly StartNote[]): Promise<void>;
  remove(notes: readonly StartNote[]): Promise<void>;
  ofGroup(owner: string, topic: string): Promise<StartNote[]>;
  ofGroups(owners: readonly string[]): Promise<StartNote[]>;
  earlierReplicas(): Promise<EarlierReplicas>;
}

/** Clients choose these texts, which can be longer than a database's keys. */
export function noteDigest(stream: string, ...texts: readonly string[]): string {
  const hash = createHash('sha256').update(JSON.stringify([stream, ...texts]));
  return hash.digest('base64url').slice(0, 22);
}
