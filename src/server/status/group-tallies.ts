/**
 * What this replica has seen of each group's reads, through HTTP or the Kafka proxy: the records that were left out,
 * the partitions that wait, and what the catalog doesn't keep about a fault (docs/operating/monitoring.md).
 *
 * Invariant: counts belong to one policy generation of a group, so they restart when its filter changes.
 */
import type { GroupKey, GroupObject, ObservedFault, NotedReader } from '../catalog/catalog.js';
import type { Clock } from '../../core/clock.js';
import { PROXY_GROUPS_KEPT } from '../../core/limits/fetch-limits.js';
import {
  FAULT_FACTS_KEPT,
  LEFT_OUT_RECENT_RECORDS,
  LEFT_OUT_REPEAT_MS,
  LEFT_OUT_SHARE_HIGH,
  LEFT_OUT_SHARE_LOW,
} from '../../core/limits/status-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { brokenOf, groupAdvice, leftOutText, type NamedFault } from '../../core/record/fault-advice.js';
import { kindOf, namesOf } from '../../core/view-key.js';
import type { GroupFault, GroupStatus, ViewFigures } from '../../api/group-status.js';
import type { LeftOut } from '../../api/page.js';
import { ReaderWaits, type ShownWait, STOPPED } from './reader-waits.js';

export type Warn = (fields: object, message: string) => void;

/** What one page or fetch did for a group. */
export interface ReadCounts {
  readonly examined: number;
  readonly unvalidated?: number;
  readonly leftOut?: Readonly<LeftOut> | undefined;
}

class Tally {
  examined = 0;
  unvalidated = 0;
  readonly leftOut: LeftOut = {};
  /** The share of recent records that were left out, and the share of recent validated records that were malformed. */
  #leftOutShare = 0;
  #brokenShare = 0;
  /** True from the warning about the share until the share is low again. */
  isAlarmed = false;
  logDueAtMs = -Infinity;

  /** The share left out, from 0 to 1. Records that weren't validated are assumed to be malformed at the same rate. */
  get share(): number {
    return this.unvalidated === 0 ? this.#leftOutShare : Math.max(this.#leftOutShare, this.#brokenShare);
  }

  /** Returns the number of records that were left out. */
  add({ examined, unvalidated = 0, leftOut = {} }: ReadCounts): number {
    let added = 0;
    for (const [reason, count] of Object.entries(leftOut)) {
      if (this.leftOut[reason] === undefined) this.logDueAtMs = -Infinity;
      this.leftOut[reason] = (this.leftOut[reason] ?? 0) + count;
      added += count;
    }
    // A table is right to leave out its `older_row`s, even if a reader that starts at the beginning meets nothing else.
    const unexpected = added - (leftOut['older_row'] ?? 0);
    this.#leftOutShare = recentShare(this.#leftOutShare, this.examined, unexpected, examined);
    const validated = this.examined - this.unvalidated;
    this.#brokenShare = recentShare(this.#brokenShare, validated, brokenOf(leftOut), examined - unvalidated);
    this.examined += examined;
    this.unvalidated += unvalidated;
    return added;
  }
}

/**
 * Updates a moving average: `share` covered `seen` records, and now `part` of `more` new records count. Old records
 * lose weight, or a million good ones would hide a producer that changed its format today.
 */
function recentShare(share: number, seen: number, part: number, more: number): number {
  const before = Math.min(seen, Math.max(LEFT_OUT_RECENT_RECORDS - more, 0));
  return more === 0 ? share : (share * before + part) / (before + more);
}

const tallyKeyOf = onceForEach(({ group, policy }: NotedReader) =>
  keyOf(group, policy?.group_id, policy?.policy_generation),
);

export class GroupTallies {
  readonly waits: ReaderWaits;
  readonly #clock: Clock;
  readonly #warn: Warn;
  readonly #tallies = new RecentlyUsed<Tally>(PROXY_GROUPS_KEPT, Infinity);
  /** By partition of a group. */
  readonly #faults = new RecentlyUsed<ObservedFault & NamedFault>(FAULT_FACTS_KEPT, Infinity);

  constructor(clock: Clock, warn: Warn) {
    this.waits = new ReaderWaits(clock);
    this.#clock = clock;
    this.#warn = warn;
  }

  count(reader: NotedReader, counts: ReadCounts): void {
    if (counts.examined === 0) return;
    const tally = this.#tallyOf(reader);
    const added = tally.add(counts);
    if (tally.share < LEFT_OUT_SHARE_LOW) tally.isAlarmed = false;
    const isAlarming = tally.share >= LEFT_OUT_SHARE_HIGH && !tally.isAlarmed;
    const nowMs = this.#clock.nowMs();
    if (added === 0 || (!isAlarming && (tally.isAlarmed || nowMs < tally.logDueAtMs))) return;
    tally.isAlarmed = isAlarming;
    tally.logDueAtMs = nowMs + LEFT_OUT_REPEAT_MS;
    const { examined, unvalidated, leftOut } = tally;
    const kind = kindOf(reader.group);
    this.#warn(
      {
        ...namesOf(reader.group),
        examined,
        ...(unvalidated > 0 && { unvalidated }),
        left_out: { ...leftOut },
        advice: groupAdvice(leftOutText(leftOut).faults, undefined, { kind }).join(' '),
      },
      `${isAlarming ? 'nearly all ' : ''}records of a ${kind} are left out`,
    );
  }

  noteFault(group: GroupKey, fault: ObservedFault & NamedFault): void {
    this.#faults.set(keyOf(group, fault.partition_id), fault, 0);
  }

  /** Adds the schema id and detail to a fault from the catalog, if this replica has seen that fault itself. */
  withFacts(group: GroupKey, fault: GroupFault): GroupFault {
    const met = this.#faults.get(keyOf(group, fault.partition_id));
    if (met?.offset !== fault.offset || met.reason !== fault.reason) return fault;
    const { schema_id, schema_guid, detail, cause } = met;
    return {
      ...fault,
      ...(schema_id === undefined ? {} : { schema_id }),
      ...(schema_guid === undefined ? {} : { schema_guid }),
      ...(detail === undefined ? {} : { detail }),
      ...(cause === undefined ? {} : { cause }),
    };
  }

  /** Adds this replica's counts, waits and fault details to a status that was built from the catalog and the log. */
  withLocalFigures<Status extends GroupStatus | ViewFigures>(status: Status, group = status as GroupObject): Status {
    const explained = <One extends { last_fault?: GroupFault }>(one: One): One =>
      one.last_fault === undefined ? one : { ...one, last_fault: this.withFacts(group, one.last_fault) };
    const tally = this.#tallies.get(keyOf(group, group.identity.group_id, group.policy_generation)) ?? new Tally();
    const { examined, unvalidated, leftOut, share } = tally;
    const waits = this.waits.of(group).filter((one) => !isNotedFault(one, status));
    const waiting = waits.flatMap(({ wait, stall }) => (wait.reason === STOPPED && stall === undefined ? [] : wait));
    return {
      ...withStalls({ ...explained(status), partitions: status.partitions.map(explained) }, waits),
      ...(Object.keys(leftOut).length === 0 ? {} : { examined, left_out: { ...leftOut } }),
      ...(unvalidated > 0 && { examined, unvalidated }),
      ...(share < LEFT_OUT_SHARE_HIGH ? {} : { mostly_left_out: true }),
      ...(waiting.length === 0 ? {} : { waiting }),
    };
  }

  #tallyOf(reader: NotedReader): Tally {
    const key = tallyKeyOf(reader);
    let tally = this.#tallies.get(key);
    if (tally === undefined) this.#tallies.set(key, (tally = new Tally()), 0);
    return tally;
  }
}

/** True for a wait at a fault that the status already has from the catalog, which knows more, such as a skip. */
function isNotedFault({ wait }: ShownWait, { partitions }: GroupStatus | ViewFigures): boolean {
  if (wait.reason !== STOPPED) return false;
  const partition = partitions.find(({ partition_id }) => partition_id === wait.partition_id);
  return partition !== undefined && (partition.stuck || partition.last_fault?.offset === wait.offset);
}

/** Shows each long wait as the fault `stalled`, unless its partition is stuck already. */
function withStalls<Status extends GroupStatus | ViewFigures>(status: Status, waits: readonly ShownWait[]): Status {
  const partitions = new Map(status.partitions.map((one) => [one.partition_id, one]));
  let first: GroupFault | undefined;
  for (const { wait, stall: last_fault } of waits) {
    const { partition_id } = wait;
    if (last_fault === undefined || partitions.get(partition_id)?.stuck) continue;
    partitions.set(partition_id, { ...partitions.get(partition_id), partition_id, stuck: true, last_fault });
    first ??= last_fault;
  }
  if (first === undefined) return status;
  return {
    ...status,
    stuck: true,
    last_fault: status.stuck ? status.last_fault : first,
    partitions: [...partitions.values()].toSorted((a, b) => a.partition_id - b.partition_id),
  };
}

function keyOf({ stream, topic, group }: GroupKey, ...more: unknown[]): string {
  return JSON.stringify([stream, topic, group, ...more]);
}
