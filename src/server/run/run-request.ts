/** Says who asks the `Runner` for something, and with which permissions. A `ScanQuery` says what a scan is to do. */
import type { GroupKey } from '../catalog/catalog.js';
import type { RegistryUsers } from '../../core/access/registry-access.js';
import type { PartitionLocation, ScanQuery } from '../../engine/scan/plan/query.js';
import type { HintReader } from '../../engine/scan/plan/spec.js';
import type { StoreGrants } from '../../engine/source/files/links.js';
import type { FetchedLog } from '../../connectors/remote/log-reading.js';
import type { BodyMemory } from './body-memory.js';
import type { OwnSchemas } from './fetched-schemas.js';
import type { CheckOwner } from './groups/policies.js';
import type { RegistryRights } from './registries.js';

export type { ScanQuery };

/** A scan's admission slot. It is held from the request's headers to the last frame. */
export interface ScanSlot {
  readonly shard: string;
  readonly callerId?: string | undefined;
  readonly arrivedAtMs: number;
  /** Gives the slot back; from the second call on it does nothing. */
  release(): void;
}

/** The permission checks of a caller with an API key or token that can't be made up front from the request alone. */
export interface Rights extends RegistryRights {
  /** The caller's grants on stores (folders of files), which limit where a symbolic link in a store may point. */
  readonly stores: StoreGrants;
  /** True if the caller may commit the group's offsets. Reads by other callers don't change the group's state. */
  readonly consumes: (group: GroupKey) => boolean;
  /** True if the caller may read the records of this partition only through its groups. */
  readonly isRestricted: (place: PartitionLocation) => boolean;
  /** True if the caller may see the group's filter. */
  readonly readsFilterOf: (group: GroupKey) => boolean;
  /** Equal only for requests of one caller with the same grants. */
  readonly callerKey: () => string;
  /** Returns the schemas that the caller may refer to, or undefined if it may refer to any. */
  readonly ownSchemas: (registry: RegistryUsers) => Promise<OwnSchemas | undefined>;
}

/** The shard, arrival time and id of a request. */
export interface RequestContext {
  readonly shard: string;
  /** The caller whose concurrency limit applies. Absent for the service's own work, and on the command line. */
  readonly callerId?: string | undefined;
  readonly arrivedAtMs: number;
  readonly requestId: string;
  /** Absent if nothing limits the caller. */
  readonly rights?: Rights | undefined;
  /** Set if the request has a large body (`body-budget.ts`). */
  readonly bodyBudget?: { checkDeadline(deadlineAtMs: number): void } | undefined;
  /** True if an error message may name topics other than the requested one. */
  readonly mayList?: () => boolean;
  /**
   * A view has an empty placeholder topic at the broker. Given that topic's id, returns the view's source topic, or
   * null if the caller may not see the view.
   */
  readonly baseOfView?: ((topicId: string) => Promise<string | null | undefined>) | undefined;
}

/** The caller of a scan. */
export interface ScanCaller extends RequestContext {
  /** The memory that holds the query's inline segments. The caller releases it after the scan. */
  readonly bodyMemory?: BodyMemory | undefined;
  /**
   * Checked before every slice. Once it returns false, the scan ends with `forbidden`
   * (docs/operating/access-control.md).
   */
  readonly mayRead?: (() => boolean) | undefined;
  /** Called with the owner of each revision that the query names. Throws to refuse. */
  readonly checkOwner?: CheckOwner | undefined;
  /** The open connection to the broker's partition, if the caller already has one. */
  readonly fetching?: FetchedLog | undefined;
}

/** Returns the key under which a scan shares sampled records, and the indexes of the groups it may give hints about. */
export function hintReaderOf(query: ScanQuery, rights: Rights | undefined): HintReader | undefined {
  const { wantsHints } = query;
  if (wantsHints === undefined) return undefined;
  const { stream, topic } = query.place.source;
  const readableGroups: number[] = [];
  query.filters.forEach(({ group }, index) => {
    if (group !== undefined && rights?.readsFilterOf({ stream, topic, group }) !== false) readableGroups.push(index);
  });
  return { caller: `${wantsHints.sampleId} ${rights?.callerKey() ?? ''}`, readableGroups };
}
