/**
 * A *floor* says where a group began in a filtered partition for which it has no commit
 * (docs/contract/kafka-progress.md). Kafka keeps it as a commit of offset −1, which every client reads as "no commit",
 * with the metadata `winnow:OFFSET`. So a real commit, a reset or the group's deletion removes it.
 */

export const NO_OFFSET = -1n;

export const FLOOR_PREFIX = 'winnow:';

/** 15 digits are always a safe integer. */
const FLOOR = new RegExp(`^${FLOOR_PREFIX}(\\d{1,15})$`);

interface Commit {
  readonly offset: bigint;
  readonly metadata: string | null;
}

/** Returns undefined for a real commit, and for a partition that has neither. */
export function floorOf({ offset, metadata }: Commit): number | undefined {
  const digits = offset === NO_OFFSET ? FLOOR.exec(metadata ?? '')?.[1] : undefined;
  return digits === undefined ? undefined : Number(digits);
}

export function floorCommit(floor: number): Commit {
  return { offset: NO_OFFSET, metadata: `${FLOOR_PREFIX}${floor}` };
}
