/** What the catalog notes of where Kafka groups start. `start-rules.ts` explains the states. */

export const START_STATES = ['new', 'due', 'running', 'at end', 'below', 'earlier', 'overtaken'] as const;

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
}

/** A partition that is assigned without a commit. `floor` is undefined if this assignment gives it its first. */
export interface Uncommitted {
  readonly partition: number;
  readonly floor: number | undefined;
  readonly start: number;
  readonly end: number;
}

/** A connection's first Fetch of a partition, or its first after it was told a floor. */
export interface Start {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  /** True if the connection was told this very offset in place of the end, at its only question. */
  readonly isLed: boolean;
}

export type NotedClient = Pick<StartNote, 'client' | 'software'>;

/** The newly assigned partitions of one topic. */
export interface NotedAssignment {
  readonly assignee: NotedClient & Pick<StartNote, 'owner' | 'topic' | 'id'>;
  /** True if the member has had no partitions yet. */
  readonly isNewcomer: boolean;
  readonly uncommitted: readonly Uncommitted[];
  /** Those that need no note. */
  readonly committed: readonly number[];
}

export interface MetNotes {
  /** The notes of the assignments that a client's starts may belong to. */
  readonly met: readonly StartNote[];
  /** Those whose groups have skipped records. */
  readonly skipped: readonly StartNote[];
}

export interface GroupStarts {
  /** Returns the group's new notes, and whether its client will get the resume offset of another group. */
  assign(assignment: NotedAssignment): Promise<{ notes: StartNote[]; isShared: boolean }>;
  /** The group's member has asked for its commits, and has found only floors in these partitions. */
  ask(client: NotedClient, owner: string, topic: string, partitions: readonly number[]): Promise<void>;
  start(client: NotedClient, starts: readonly Start[]): Promise<MetNotes>;
  /** Returns the client's live resume offsets. */
  resumeOffsets(client: NotedClient, topics: readonly string[]): Promise<StartNote[]>;
  add(notes: readonly StartNote[]): Promise<void>;
  remove(notes: readonly StartNote[]): Promise<void>;
}
