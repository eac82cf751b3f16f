/** What callers hand to the runner, and what they hold between its steps: admit, prepare, scan. */
import type { GroupKey } from '../catalog/catalog.js';
import type { RegistryUsers } from '../../core/access/registry-access.js';
import type { ReaderPlace } from '../../core/same-log.js';
import type { PartitionPlace, ScanQuery } from '../../engine/scan/plan/query.js';
import type { HintReader, ReplyEncoding, ScanSpec, SegmentSpec } from '../../engine/scan/plan/spec.js';
import type { StoreGrants } from '../../engine/source/files/links.js';
import type { FetchedLog } from '../../connectors/remote/log-reading.js';
import type { BodyMemory } from './body-memory.js';
import type { OwnSchemas } from './fetched-schemas.js';
import type { CheckOwner } from './groups/policies.js';
import type { RegistryRights } from './registries.js';
import type { PlannedScan } from './slice-driver.js';

export type { ScanQuery };

/** A scan's admission slot. It is held from the request's headers to the last frame. */
export interface ScanSlot {
  readonly shard: string;
  readonly callerId?: string | undefined;
  readonly arrivedAtMs: number;
  /** Gives the slot back; from the second call on it does nothing. */
  release(): void;
}

/** What a caller with a key or token may do, where that can't be told from its request. */
export interface Rights extends RegistryRights {
  /** Where the links in a store may lead. */
  readonly stores: StoreGrants;
  /** True if the caller may store the group's offsets. Anybody else's reads leave no mark on the group. */
  readonly consumes: (group: GroupKey) => boolean;
  /** True if the caller may read the records of this partition only through its groups. */
  readonly isRestricted: (place: PartitionPlace) => boolean;
  /** True if the caller may see the group's filter. */
  readonly readsFilterOf: (group: GroupKey) => boolean;
  /** Equal only for requests of one caller with the same grants. */
  readonly callerKey: () => string;
  /** Finds the schemas that the caller may name, or undefined if it may name all. */
  readonly ownSchemas: (registry: RegistryUsers) => Promise<OwnSchemas | undefined>;
}

export interface RunRequest extends Pick<RequestContext, 'baseOfView' | 'bodyBudget'> {
  readonly slot: ScanSlot;
  readonly rights: Rights | undefined;
  readonly query: ScanQuery;
  /** Has the query's inline segments. The caller releases it after the scan. */
  readonly bodyMemory?: BodyMemory | undefined;
  readonly requestId: string;
  readonly encoding: ReplyEncoding;
  /** Frames instead of a single page. */
  readonly framed: boolean;
  /** If true, a stream never flushes a page before it is full. */
  readonly wantsWholePages?: boolean;
  /** If true, the reply has the warnings about the filters that the request sends. */
  readonly wantsWarnings?: true;
  /** If set, the reply has hints from the first records. Scans with the same `sampleId` may share these records. */
  readonly wantsHints?: { readonly sampleId: string } | undefined;
  /**
   * Checked before every slice. Once it returns false, the scan ends with `forbidden`
   * (docs/operating/access-control.md).
   */
  readonly mayRead?: () => boolean;
  /** Called with the owner of each revision that the request names. Throws to refuse. */
  readonly checkOwner?: CheckOwner;
  /** The broker's partition, if the caller has connected to it. */
  readonly fetching?: FetchedLog | undefined;
  /** A record that identifies a store's log to the caller. The scan's `spec.log` then has its current stamp. */
  readonly known?: ReaderPlace | undefined;
  /** If false, the scan's records and pages stay out of the metrics. */
  readonly isCounted?: boolean;
  /**
   * The bytes of the request's only file to read. The record at `start` has the file's `base_offset`. The wire has no
   * such member, because a service couldn't trust the positions.
   */
  readonly span?:
    | ({ readonly start: number; readonly end: number; readonly identity: string } & Pick<SegmentSpec, 'numbersLines'>)
    | undefined;
  /** Lets a command invert the verdicts. */
  readonly search?: ScanSpec['search'];
}

/** A request for which the runner takes the slot. */
export type UnadmittedRequest = Omit<RunRequest, 'slot' | 'requestId' | 'rights' | 'baseOfView'>;

/** What a caller in this process asks for. Its pages are not encoded. */
export type ReadRequest = Omit<UnadmittedRequest, 'encoding' | 'framed'>;

/** The shard, arrival time and id of a request. */
export interface RequestContext {
  readonly shard: string;
  /** Whose limit its scans count for. Absent for the service's own work, and in a command. */
  readonly callerId?: string | undefined;
  readonly arrivedAtMs: number;
  readonly requestId: string;
  /** Absent if nothing limits the caller. */
  readonly rights?: Rights | undefined;
  /** Set if the request has a large body (`body-budget.ts`). */
  readonly bodyBudget?: { checkDeadline(deadlineAtMs: number): void } | undefined;
  /** True if a message may name topics that weren't asked for. */
  readonly mayList?: () => boolean;
  /** Returns the base of the view whose empty topic has this id, or null if the caller may not see that view. */
  readonly baseOfView?: ((topicId: string) => Promise<string | null | undefined>) | undefined;
}

/** A planned scan with its inline bytes in shared memory. */
export interface PreparedScan {
  readonly planned: PlannedScan;
}

/** Says whose samples a scan may use, and about which groups it may give hints. */
export function hintReaderOf({ wantsHints, rights, query }: RunRequest): HintReader | undefined {
  if (wantsHints === undefined) return undefined;
  const { stream, topic } = query.place.source;
  const readableGroups: number[] = [];
  query.filters.forEach(({ group }, index) => {
    if (group !== undefined && rights?.readsFilterOf({ stream, topic, group }) !== false) readableGroups.push(index);
  });
  return { caller: `${wantsHints.sampleId} ${rights?.callerKey() ?? ''}`, readableGroups };
}
