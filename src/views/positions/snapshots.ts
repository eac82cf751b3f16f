/**
 * Takes the snapshot of group offsets that a view's history stores with each change. Listing offsets means reading all
 * groups of the cluster, so a batch of changes can share one `OffsetReading`.
 *
 * Invariants:
 * - A snapshot is read before its change, so going back to it can repeat records, but miss none.
 * - A snapshot takes at most SNAPSHOT_WAIT_MS_MAX, and `incomplete` says what the brokers haven't answered by then.
 */
import type { StoredView } from '../../server/catalog/views/view.js';
import { type Clock, WALL_CLOCK } from '../../core/clock.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { SNAPSHOT_BYTES_MAX, SNAPSHOT_GROUPS_MAX, SNAPSHOT_WAIT_MS_MAX } from '../../core/limits/catalog-limits.js';
import type { Cluster } from '../../connectors/kafka/client/cluster.js';
import { type Assignments, KafkaOffsetLookup, type TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import { commitOf } from '../../connectors/kafka/floor.js';
import type { GroupSnapshot, OffsetSnapshot } from '../../api/view-history.js';

/** A reading is reused for this many times as long as it took, so readings add at most 5% to a batch of changes. */
const SHARED_TIMES = 20;

type SnapshotView = Pick<StoredView, 'name' | 'topic' | 'base_id'>;
type AllGroups = readonly [TopicReaders, Assignments];

export class OffsetReading {
  readonly #cluster: Cluster;
  readonly #clock: Clock;
  readonly #atMicros = WALL_CLOCK.unixMs() * 1000;
  #groups: Promise<AllGroups | Refusal> | undefined;
  /** Log end offsets, by the id of the view's source topic. */
  readonly #ends = new Map<string, OffsetSnapshot['end_offsets']>();
  #staleAtMs: number | undefined;

  constructor(cluster: Cluster, clock: Clock) {
    this.#cluster = cluster;
    this.#clock = clock;
  }

  get isStale(): boolean {
    return this.#clock.nowMs() > (this.#staleAtMs ?? Infinity);
  }

  async snapshotOf(view: SnapshotView): Promise<OffsetSnapshot> {
    const startedAtMs = this.#clock.nowMs();
    let lookup: KafkaOffsetLookup | undefined;
    const ask = (): KafkaOffsetLookup =>
      (lookup ??= new KafkaOffsetLookup(this.#cluster, AbortSignal.timeout(SNAPSHOT_WAIT_MS_MAX)));
    const all = await (this.#groups ??= Promise.all([ask().readers(), ask().assignments()]).catch(asRefusal));
    // Read the log ends after the commits, so that no commit is beyond its log end.
    if (!(all instanceof Refusal) && !this.#ends.has(view.base_id))
      this.#ends.set(view.base_id, await endsOf(ask(), view));
    const nowMs = this.#clock.nowMs();
    this.#staleAtMs ??= nowMs + SHARED_TIMES * (nowMs - startedAtMs);
    const refusal = all instanceof Refusal ? all : (all[0].refusal ?? all[1].refusal);
    return withinLimits({
      at_micros: this.#atMicros,
      end_offsets: this.#ends.get(view.base_id) ?? [],
      groups: all instanceof Refusal ? [] : groupsOn(view.name, all),
      ...(refusal && { incomplete: refusal.problem.detail }),
    });
  }
}

async function endsOf(lookup: KafkaOffsetLookup, { topic, base_id }: SnapshotView): Promise<(number | null)[]> {
  const ranges = await lookup.ranges({ topic, isCommitted: false }).catch(asRefusal);
  if (ranges instanceof Refusal || ranges.id !== base_id) return [];
  return ranges.partitions.map((range) => (range instanceof Refusal ? null : range.end));
}

function groupsOn(name: string, [readers, { assigned, running }]: AllGroups): GroupSnapshot[] {
  const [commits, reading] = [readers.commits.get(name), assigned.get(name)];
  // List groups that only have members, unless some commits couldn't be read: such a group might have commits after
  // all.
  const withoutCommits = readers.refusal === undefined ? (reading?.keys() ?? []) : [];
  return [...new Set([...(commits?.keys() ?? []), ...withoutCommits])].toSorted().flatMap((group) => {
    // Leave out the floors of earlier releases. Without a commit, a rewind goes to where the group began.
    const places = commits?.get(group)?.(commitOf) ?? new Map<number, number>();
    if (places.size === 0 && !reading?.has(group)) return [];
    const length = [...places.keys()].reduce((most, partition) => Math.max(most, partition + 1), 0);
    return {
      group,
      has_members: running.has(group),
      offsets: Array.from({ length }, (_, partition) => places.get(partition) ?? null),
    };
  });
}

/**
 * Trims a snapshot to its size limits by dropping whole groups. Running groups are kept first, because a wrong filter
 * affects them. The log end offsets are kept only if there is room left.
 */
export function withinLimits(snapshot: OffsetSnapshot): OffsetSnapshot {
  let room = SNAPSHOT_BYTES_MAX;
  const take = (part: object): boolean => {
    const bytes = Buffer.byteLength(JSON.stringify(part));
    if (bytes > room) return false;
    room -= bytes;
    return true;
  };
  const byNeed = snapshot.groups.toSorted((a, b) => Number(b.has_members) - Number(a.has_members));
  const kept = new Set(byNeed.slice(0, SNAPSHOT_GROUPS_MAX).filter(take));
  const cut = `The history has room for only ${kept.size} of the ${byNeed.length} groups.`;
  return {
    ...snapshot,
    end_offsets: take(snapshot.end_offsets) ? snapshot.end_offsets : [],
    groups: snapshot.groups.filter((group) => kept.has(group)),
    ...(kept.size < byNeed.length && { incomplete: `${cut} ${snapshot.incomplete ?? ''}`.trim() }),
  };
}
