/**
 * A *floor* says where a group began in a filtered partition for which it has no commit
 * (docs/contract/kafka-progress.md). Kafka keeps it as a commit of the log's start, with the metadata
 * `winnow:FLOOR@OFFSET`. So Kafka's tools can read it. Whoever ignores the metadata repeats records, and skips none
 * until retention passes that commit.
 * `OFFSET` repeats the committed offset, because a client may commit another one with the metadata that it was told.
 *
 * Release 0.6.0 knows only a commit of −1 with the metadata `winnow:FLOOR`.
 */

export const NO_OFFSET = -1n;

export const FLOOR_PREFIX = 'winnow:';

/** The metadata of a commit of 0 that Winnow has made, or a tool through the listener. */
export const RESET_MARK = `${FLOOR_PREFIX}reset`;

/** 15 digits are always a safe integer. */
const FLOOR = new RegExp(`^${FLOOR_PREFIX}(\\d{1,15})(?:@(\\d{1,15}))?$`);

export interface Commit {
  readonly offset: bigint;
  readonly metadata: string | null;
}

/** Returns undefined for a real commit, and for a partition that has neither. */
export function floorOf({ offset, metadata }: Commit): number | undefined {
  const found = FLOOR.exec(metadata ?? '');
  return found !== null && offset === BigInt(found[2] ?? NO_OFFSET) ? Number(found[1]) : undefined;
}

/** Returns undefined for a floor, and for a partition that has neither. Kafka stores any number, however large. */
export function commitOf(stored: Commit): number | undefined {
  const isReal = stored.offset >= 0n && floorOf(stored) === undefined;
  return isReal ? Math.min(Number(stored.offset), Number.MAX_SAFE_INTEGER) : undefined;
}

/** True for a 0 that someone has asked for. Any other 0 may be a fall at a view's empty topic. */
export function isReset({ offset, metadata }: Commit): boolean {
  return offset === 0n && metadata === RESET_MARK;
}

/** Returns a real commit's metadata, unless that is Winnow's: the mark, or a floor's that the client has repeated. */
export function metadataOf({ metadata }: Commit): string | null {
  return metadata === RESET_MARK || FLOOR.test(metadata ?? '') ? '' : metadata;
}

/** True for a floor in the format of 0.6.0. */
export function isOldFloor(stored: Commit): boolean {
  return stored.offset === NO_OFFSET && floorOf(stored) !== undefined;
}

export function floorCommit(floor: number, logStart: number): Commit {
  return { offset: BigInt(logStart), metadata: `${FLOOR_PREFIX}${floor}@${logStart}` };
}

/** For as long as a replica of 0.6.0 may serve. It would give a `latest` group all matches since the log's start. */
export function earlierFloorCommit(floor: number): Commit {
  return { offset: NO_OFFSET, metadata: `${FLOOR_PREFIX}${floor}` };
}
