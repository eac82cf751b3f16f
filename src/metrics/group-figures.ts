/**
 * Collects the status of all groups and views into a bounded set of series (docs/contract/catalog.md §8). Stuck partitions are
 * kept first, then those with the most lag.
 */
import { PARTITION_LABELS_MAX } from '../core/limits/status-limits.js';
import type { MetricName } from './table.js';

interface PartitionFigures {
  readonly partition_id: number;
  readonly stored_offset?: number;
  readonly end_offset?: number;
  readonly lag?: number;
  readonly estimated_matches_left?: number;
  readonly stuck?: boolean;
  readonly last_fault?: { readonly offset: number; readonly reason: string };
}

interface Figures extends Pick<PartitionFigures, 'stuck' | 'lag'> {
  readonly problem?: { readonly code: string };
  readonly partitions: readonly PartitionFigures[];
  readonly waiting?: readonly { readonly partition_id: number; readonly offset: number; readonly reason: string }[];
  readonly left_out?: Readonly<Record<string, number>>;
}

interface OneGroup extends Figures {
  readonly stream: string;
  readonly topic: string;
  readonly group: string;
  readonly offsets_in_kafka?: true;
}

interface OneView extends Figures {
  readonly groups: readonly (Figures & { readonly group: string })[];
  readonly groups_problem?: object;
}

type Labels = Readonly<Record<string, string>>;

/** All series of some gauges. A series without a value is left out. */
export type GaugeSeries = Partial<Record<MetricName, readonly (readonly [Labels, number | undefined])[]>>;

export class GroupFigures {
  readonly #groups = { ok: 0, stuck: 0, unmeasured: 0 };
  readonly #views = { ok: 0, stuck: 0, paused: 0, broken: 0, unmeasured: 0 };
  readonly #worst: (PartitionFigures & { readonly labels: Labels })[] = [];
  #omitted = 0;
  readonly #waiting: [Labels, number][] = [];
  readonly #leftOut: [Labels, number][] = [];

  add(status: OneGroup): void {
    const { stream, topic, group, stuck, lag, offsets_in_kafka } = status;
    const isMeasured = offsets_in_kafka ? isAnswered(status) : lag !== undefined;
    this.#groups[stuck ? 'stuck' : isMeasured ? 'ok' : 'unmeasured'] += 1;
    this.#addSeries({ stream, topic, group }, status);
  }

  addView(
    { stream, name: view, state }: Readonly<Record<'stream' | 'name' | 'state', string>>,
    figures: OneView,
  ): void {
    const { stuck, groups, groups_problem } = figures;
    const isMeasured = groups_problem === undefined && groups.every(isAnswered);
    this.#views[
      state === 'paused' || state === 'broken' ? state : stuck ? 'stuck' : isMeasured ? 'ok' : 'unmeasured'
    ] += 1;
    this.#addSeries({ stream, view }, figures);
    for (const reader of groups) this.#addSeries({ stream, view, group: reader.group }, reader);
  }

  #addSeries(names: Labels, { partitions, waiting = [], left_out = {} }: Figures): void {
    for (const one of partitions)
      this.#worst.push({ stuck: false, ...one, labels: { ...names, partition: String(one.partition_id) } });
    if (this.#worst.length > 2 * PARTITION_LABELS_MAX) this.#keepWorst();
    for (const { partition_id, offset, reason } of waiting) {
      this.#waiting.push([{ ...names, partition: String(partition_id), reason }, offset]);
    }
    for (const [reason, count] of Object.entries(left_out)) this.#leftOut.push([{ ...names, reason }, count]);
  }

  #keepWorst(): void {
    this.#worst.sort((a, b) => Number(b.stuck) - Number(a.stuck) || (b.lag ?? 0) - (a.lag ?? 0));
    this.#omitted += this.#worst.splice(PARTITION_LABELS_MAX).length;
  }

  series(): GaugeSeries {
    this.#keepWorst();
    const worst = this.#worst;
    return {
      groups: Object.entries(this.#groups).map(([state, count]) => [{ state }, count]),
      views: Object.entries(this.#views).map(([state, count]) => [{ state }, count]),
      group_partitions_omitted: [[{}, this.#omitted]],
      group_stored_offset: worst.map((one) => [one.labels, one.stored_offset]),
      group_end_offset: worst.map((one) => [one.labels, one.end_offset]),
      group_lag: worst.map((one) => [one.labels, one.lag]),
      group_estimated_matches_left: worst.map((one) => [one.labels, one.estimated_matches_left]),
      group_stuck_offset: worst
        .filter(({ stuck }) => stuck)
        .map(({ labels, last_fault }) => [{ ...labels, reason: last_fault!.reason }, last_fault!.offset]),
      group_waiting_offset: this.#waiting.slice(0, PARTITION_LABELS_MAX),
      group_records_left_out_total: this.#leftOut.toSorted(([, a], [, b]) => b - a).slice(0, PARTITION_LABELS_MAX),
    };
  }
}

/** A Kafka group without a commit is no reason for an alert, and neither is one that another replica measures. */
function isAnswered({ problem }: Figures): boolean {
  return problem === undefined || problem.code === 'no_commit' || problem.code === 'unsupported';
}
