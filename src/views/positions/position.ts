/**
 * Says where a Kafka group stands in a partition, and where it will resume. The match lag, `why`, and every command
 * that moves a group use this module, so they can't disagree. A *floor* is the offset at which a group without a commit
 * began a partition.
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
  /** The group's commit history per partition (`trail.ts`). Kept only for views. */
  readonly known?: readonly KnownOffset[] | undefined;
}

/** A partition has a commit, a floor, or neither. */
export interface Position {
  readonly commit?: number | undefined;
  readonly floor?: number | undefined;
  /** Inferred by Winnow's Kafka proxy from where the consumers started. The broker doesn't know this setting. */
  readonly policy?: ResetPolicy | undefined;
  /** Where a `latest` group began. Unlike `floor`, it remains after the first commit, until the next assignment. */
  readonly firstFloor?: number | undefined;
  readonly trail?: KnownOffset | undefined;
}

export type Positions = (partition: number) => Position;

/**
 * If the group started below its floor in any partition, it counts as `earliest` in all partitions, because an empty
 * partition can't show the difference.
 */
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

export function findResumeOffset({ commit, floor }: Position): number | undefined {
  return commit ?? floor;
}

/**
 * Returns the offset at which the group will resume, or undefined for the log start. Only a `latest` group resumes at
 * its floor. Pass `policy` to override the observed policy with the user's.
 */
export function nextOffsetOf(position: Position, policy = position.policy): number | undefined {
  return position.commit ?? (policy === 'latest' ? position.floor : undefined);
}
