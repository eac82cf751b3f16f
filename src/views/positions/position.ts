/**
 * Says where a Kafka group stands in a partition, and where it goes on. The match lag, `why`, and every command that
 * moves a group ask here, so they can't disagree.
 */
import type { StartNote } from '../../server/catalog/groups/start-note.js';
import { beginsAtFloor, startsEarlier } from '../../server/catalog/groups/start-rules.js';
import type { KnownOffset } from '../../server/catalog/views/view.js';
import type { StoredGroupOffsets } from '../../connectors/kafka/client/offset-lookup.js';
import { trailsOf } from './trail.js';

/** A consumer's `auto.offset.reset`. */
export type ResetPolicy = 'earliest' | 'latest';

/** What Kafka and the catalog know of one group on one topic. */
export interface Evidence {
  readonly commits?: StoredGroupOffsets['commits'] | undefined;
  readonly floors?: StoredGroupOffsets['floors'] | undefined;
  readonly notes?: Iterable<StartNote> | undefined;
  /** Only views have these. */
  readonly known?: readonly KnownOffset[] | undefined;
}

/** A partition has a commit, a floor, or neither. */
export interface Position {
  readonly commit?: number | undefined;
  readonly floor?: number | undefined;
  /** As the listener saw it. Kafka doesn't know it. */
  readonly policy?: ResetPolicy | undefined;
  /** Where a `latest` group began. It outlasts the floor, until the next assignment. */
  readonly firstFloor?: number | undefined;
  readonly trail?: KnownOffset | undefined;
}

export type Positions = (partition: number) => Position;

/** One partition's start below its floor counts for all, since an empty partition can't show a policy. */
export function positionsOf({ commits, floors, notes = [], known = [] }: Evidence): Positions {
  const all = [...notes];
  const isEarliest = startsEarlier(all);
  const firstFloors = new Map(all.filter(beginsAtFloor).map(({ partition, floor }) => [partition, floor]));
  const trails = trailsOf(known);
  return (partition) => ({
    commit: commits?.get(partition),
    floor: floors?.get(partition),
    policy: isEarliest ? 'earliest' : firstFloors.has(partition) ? 'latest' : undefined,
    firstFloor: firstFloors.get(partition),
    trail: trails.get(partition),
  });
}

export function placeOf({ commit, floor }: Position): number | undefined {
  return commit ?? floor;
}

/**
 * Returns the offset from which the group has yet to read, or undefined if that is the log's start, wherever it lies. A
 * floor holds only a `latest` group. A policy that the user gives wins over the one that was seen.
 */
export function nextOffsetOf(position: Position, policy = position.policy): number | undefined {
  return position.commit ?? (policy === 'latest' ? position.floor : undefined);
}
