/** The rows of the differential test. Each is a group that reads through Winnow, and is interrupted once. */
import type { ConsumerOptions } from '../../support/consumers/protocol.js';
import { CONSUMERS, type ProgramName, programOf } from './programs.js';

/** Each library has two processes, and the doomed one is killed. */
export type Fate = 'lasting' | 'doomed';

/**
 * The members with which a group begins, for each interruption:
 *
 * - `restart`: the group's consumer closes, and starts again.
 * - `kill`: its process is killed instead.
 * - `rebalance`: one of two members is killed, and the other takes over its partitions.
 * - `retention`: a restart, during which all records that the group has read are deleted.
 * - `switch`: the group reads the base, and restarts on the view without `copy-offsets`.
 * - `expiry`: a restart, after no match has come for as long as the broker keeps commits.
 * - `expiry-kill`: the same, but the process is killed, and the broker ends its session before it starts again.
 * - `skip`: a restart, during which the offsets on Winnow's side are moved to the end. The comparison must notice that.
 */
export const FIRST_MEMBERS = {
  rebalance: ['lasting', 'doomed'],
  restart: ['lasting'],
  retention: ['lasting'],
  kill: ['doomed'],
  switch: ['lasting'],
  expiry: ['lasting'],
  'expiry-kill': ['doomed'],
  skip: ['lasting'],
} as const satisfies Record<string, readonly Fate[]>;
export type Interruption = keyof typeof FIRST_MEMBERS;

/** A filter keeps the records with at least its grade. No new record has the highest until the groups are interrupted. */
export const GRADES = { half: 1, '0.1%': 2, nothing: 3 } as const;
export type Share = keyof typeof GRADES;

export interface Row {
  readonly program: ProgramName;
  readonly start: NonNullable<ConsumerOptions['start']>;
  readonly share: Share;
  readonly interruption: Interruption;
  /** With its own client id, no other group's start can save a group, or confuse Winnow. */
  readonly id: 'own-id' | 'default-id';
}

type Choices = { readonly [Key in keyof Row as `${Key}s`]?: readonly Row[Key][] };

/** Returns every combination that a program can run. The default start and share are those with which a group is likeliest to lose. */
export function rowsOf({
  programs = CONSUMERS,
  starts = ['latest'],
  shares = ['nothing'],
  interruptions = ['rebalance', 'restart', 'retention', 'kill'],
  ids = ['own-id'],
}: Choices = {}): Row[] {
  return interruptions
    .flatMap((interruption) => shares.map((share) => ({ interruption, share })))
    .flatMap((row) => programs.map((program) => ({ ...row, program })))
    .flatMap((row) => starts.map((start) => ({ ...row, start })))
    .flatMap((row) => ids.map((id) => ({ ...row, id })))
    .filter(isPossible);
}

function isPossible({ program, start, interruption }: Row): boolean {
  const { library, assigns, options } = programOf(program);
  // Kafka 4.4 refuses a new topology for such a group, also without Winnow.
  if (options?.protocol === 'streams' && interruption === 'switch') return false;
  if (assigns && interruption === 'rebalance') return false;
  if (start === 'by_duration') return library === 'java' || library === 'streams';
  return start !== 'error' || library === 'java' || library === 'librdkafka';
}

export function labelOf({ program, start, share, interruption, id }: Row): string {
  return `${program} ${start} ${share} ${interruption} ${id}`;
}
