/**
 * Counts the fetches through the Kafka proxy, in total and by group or view. Only the groups and views that examined
 * the most bytes get their own Prometheus series.
 */
import { PROXY_GROUP_LABELS_MAX, PROXY_GROUPS_KEPT } from '../../core/limits/fetch-limits.js';
import { PARTITION_LABELS_MAX } from '../../core/limits/status-limits.js';
import { onceForEach } from '../../core/once-for-each.js';
import { namesOf } from '../../core/view-key.js';
import type { GaugeSeries } from './group-figures.js';
import { FETCH_COUNTS, type MemoryPool, type MetricName, type WithheldReason } from './table.js';

type Recorder = (name: MetricName, labels: Record<string, string>, amount: number) => void;
type GroupName = Readonly<Record<'stream' | 'topic' | 'group', string>>;
type Counts = Record<(typeof FETCH_COUNTS)[number], number>;

/** The result of filtering one partition of a Fetch. */
interface FetchFilterFigures {
  readonly records: Uint8Array;
  readonly lastOffset: number;
  readonly counts: Readonly<Record<'examined' | 'matched' | 'unevaluated' | 'dropped' | 'bytesExamined', number>> & {
    readonly unvalidated: number;
    readonly leftOut: Readonly<Record<string, number>>;
  };
}

export interface PoolFigures {
  /** Includes bytes that are only cached. */
  readonly usedBytes: number;
  /** The bytes that can't be evicted, so that new work has to wait for them. Includes reservations. */
  readonly heldBytes: number;
  readonly bytesMax: number;
}

interface ConnectionFigures {
  readonly open: number;
  readonly limits: { readonly connections_max: number };
  readonly refusals: Readonly<Record<string, number>>;
}

interface Tally {
  readonly name: Readonly<Record<string, string>>;
  readonly counts: Counts;
  readonly lastOffsets: Map<number, number>;
}

const keyOf = onceForEach(({ stream, topic, group }: GroupName) => JSON.stringify([stream, topic, group]));

export class FetchMetrics {
  readonly #add: Recorder;
  readonly #observe: Recorder;
  readonly #totals = noCounts();
  /** Least recently used first. */
  readonly #groups = new Map<string, Tally>();
  #connections: ConnectionFigures | undefined;
  #latest: Tally | undefined;
  readonly #pools = new Map<MemoryPool, { readonly figures: PoolFigures }>();

  constructor(add: Recorder, observe: Recorder) {
    this.#add = add;
    this.#observe = observe;
  }

  /** Registers a memory pool, whose figures are read at each scrape. */
  watchPool(name: MemoryPool, pool: { readonly figures: PoolFigures }): void {
    this.#pools.set(name, pool);
  }

  watchConnections(figures: ConnectionFigures): void {
    this.#connections = figures;
  }

  recordFetch(kind: 'Fetch' | 'ShareFetch', addedMs: number): void {
    this.#add('kafka_fetches_total', { kind }, 1);
    this.#observe('kafka_fetch_added_seconds', {}, addedMs);
  }

  recordWithheld(reason: WithheldReason): void {
    this.#add('kafka_withheld_total', { reason }, 1);
  }

  recordThrottled(): void {
    this.#add('kafka_fetches_throttled_total', {}, 1);
  }

  /** Counts the record bytes of a broker's reply, by whether it came on Winnow's own connection or a client's. */
  recordFetched(login: 'own' | 'client', bytes: number): void {
    this.#add('kafka_bytes_fetched_total', { login }, bytes);
  }

  recordBacklogWait(ms: number): void {
    this.#add('kafka_backlog_throttled_seconds_total', {}, ms / 1000);
  }

  recordUnfiltered(bytes: number): void {
    this.#add('kafka_bytes_unfiltered_total', {}, bytes);
  }

  recordFiltered(group: GroupName | undefined, partition: number, figures: FetchFilterFigures): void {
    const { lastOffset, counts } = figures;
    addTo(this.#totals, figures);
    if (counts.unevaluated > 0) this.#add('kafka_faults_total', { outcome: 'unevaluated' }, counts.unevaluated);
    if (counts.dropped > 0) this.#add('kafka_faults_total', { outcome: 'dropped' }, counts.dropped);
    for (const reason in counts.leftOut) this.#add('records_left_out_total', { reason }, counts.leftOut[reason]!);
    if (counts.unvalidated > 0) this.#add('records_unvalidated_total', {}, counts.unvalidated);
    if (group === undefined) return;
    const key = keyOf(group);
    const tally = this.#groups.get(key) ?? { name: namesOf(group), counts: noCounts(), lastOffsets: new Map() };
    addTo(tally.counts, figures);
    if (lastOffset >= 0) tally.lastOffsets.set(partition, lastOffset);
    if (tally === this.#latest) return;
    this.#latest = tally;
    this.#groups.delete(key);
    this.#groups.set(key, tally);
    if (this.#groups.size > PROXY_GROUPS_KEPT) this.#groups.delete(this.#groups.keys().next().value!);
  }

  /** Returns undefined unless this process has filtered for the group. */
  ofGroup(group: GroupName): (Counts & { last_offsets: { partition_id: number; offset: number }[] }) | undefined {
    const tally = this.#groups.get(keyOf(group));
    if (tally === undefined) return undefined;
    const offsets = [...tally.lastOffsets].toSorted(([a], [b]) => a - b);
    return { ...tally.counts, last_offsets: offsets.map(([partition_id, offset]) => ({ partition_id, offset })) };
  }

  series(): GaugeSeries {
    const busiest = [...this.#groups.values()]
      .toSorted((a, b) => b.counts.bytes_examined - a.counts.bytes_examined)
      .slice(0, PROXY_GROUP_LABELS_MAX);
    const offsets = busiest.flatMap(({ name, lastOffsets }) =>
      [...lastOffsets].map(([partition, offset]) => [{ ...name, partition: String(partition) }, offset] as const),
    );
    const ofPools = (figure: keyof PoolFigures) =>
      Array.from(this.#pools, ([pool, { figures }]) => [{ pool }, figures[figure]] as const);
    const refusals = Object.entries(this.#connections?.refusals ?? {});
    const series: GaugeSeries = {
      kafka_group_last_offset: offsets.slice(0, PARTITION_LABELS_MAX),
      kafka_connections: [[{}, this.#connections?.open]],
      kafka_connections_max: [[{}, this.#connections?.limits.connections_max]],
      kafka_connections_refused_total: refusals.map(([reason, count]) => [{ reason }, count]),
      kafka_memory_used_bytes: ofPools('usedBytes'),
      kafka_memory_held_bytes: ofPools('heldBytes'),
      kafka_memory_max_bytes: ofPools('bytesMax'),
    };
    for (const count of FETCH_COUNTS) {
      series[`kafka_${count}_total`] = [[{}, this.#totals[count]]];
      series[`kafka_group_${count}_total`] = busiest.map(({ name, counts }) => [name, counts[count]]);
    }
    return series;
  }
}

function noCounts(): Counts {
  return { reads: 0, records_examined: 0, records_matched: 0, bytes_examined: 0, bytes_returned: 0, bytes_avoided: 0 };
}

function addTo(sums: Counts, { records, counts }: FetchFilterFigures): void {
  sums.reads += 1;
  sums.records_examined += counts.examined;
  sums.records_matched += counts.matched;
  sums.bytes_examined += counts.bytesExamined;
  sums.bytes_returned += records.length;
  // A reply can be larger than the batches it was filtered from. A counter can't fall, so later savings offset that.
  sums.bytes_avoided = Math.max(sums.bytes_avoided, sums.bytes_examined - sums.bytes_returned);
}
