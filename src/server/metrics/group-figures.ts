/**
 * Collects the status of all groups and views into a bounded set of Prometheus series (docs/contract/catalog.md §8). If
 * there are too many partitions, stuck ones are kept first, then those of running groups, each by highest lag.
 */
import { PARTITION_LABELS_MAX } from '../../core/limits/status-limits.js';
import {
  type Condition,
  CONDITIONS,
  conditionsOf,
  type HealthFacts,
  type HealthState,
  healthStateOf,
} from '../../api/view-health.js';
import { isViewKey, namesOf, viewKey } from '../../core/view-key.js';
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

interface Wait {
  readonly partition_id: number;
  readonly offset: number;
  readonly reason: string;
}

interface Figures extends Pick<PartitionFigures, 'stuck' | 'lag'> {
  readonly problem?: { readonly code: string };
  readonly partitions: readonly PartitionFigures[];
  readonly waiting?: readonly Wait[];
  readonly left_out?: Readonly<Record<string, number>>;
}

interface Drift {
  readonly detail: string;
  readonly fields?: readonly string[];
}

interface OneGroup extends Figures {
  readonly stream: string;
  readonly topic: string;
  readonly group: string;
  readonly offsets_in_kafka?: true;
  readonly binding?: object;
  readonly schema_drift?: Drift;
}

interface OneView extends Figures {
  readonly groups: readonly (Figures & { readonly group: string })[];
  readonly groups_problem?: { readonly detail?: string };
}

type Labels = Readonly<Record<string, string>>;

/** All series of some gauges. A series without a value is left out. */
export type GaugeSeries = Partial<Record<MetricName, readonly (readonly [Labels, number | undefined])[]>>;

type GroupName = Pick<OneGroup, 'stream' | 'topic' | 'group'>;
/** A view, with what is known of its health without measuring its lag. */
export type KnownView = Readonly<Record<'stream' | 'name', string>> & HealthFacts;
type Partition = PartitionFigures & { readonly labels: Labels; readonly absence?: Absence | undefined };
type Absence = 'stopped' | 'abandoned';
/** The Kafka groups without members, by name. */
export type Absences = ReadonlyMap<string, Absence>;

const GROUP_STATES = ['ok', 'stuck', 'drifted', 'unmeasured'] as const;
const VIEW_STATES = ['ok', 'stuck', 'paused', 'broken', 'drifted', 'unmeasured'] as const;

export class GroupFigures {
  /** By `keyOf` their names. */
  #groups = new Map<string, HealthState>();
  #views = new Map<string, HealthState>();
  #worst: Partition[] = [];
  #omitted = 0;
  /** By `keyOf` their names and partition. */
  #waiting = new Map<string, [Labels, number]>();
  #leftOut: [Labels, number][] = [];
  /** The codes of all views' conditions, by `keyOf` the view and the code, so that each counts once. */
  #conditions = new Map<string, string>();
  /**
   * The views and groups that have schema drift, by `keyOf` their names and the code. All of them get a series, because
   * one that is left out would raise no alert. The catalog bounds them: 16,384 series add about 1.3 MB to a scrape.
   */
  #drifted = new Map<string, [Labels, number]>();

  get hasGroups(): boolean {
    return this.#groups.size > 0;
  }

  add(status: OneGroup, absences?: Absences): void {
    const { stuck, lag, offsets_in_kafka } = status;
    const isMeasured = offsets_in_kafka ? countsAsMeasured(status) : lag !== undefined;
    const state = status.schema_drift ? 'drifted' : isMeasured ? 'ok' : 'unmeasured';
    this.#groups.set(keyOf(namesOf(status)), stuck ? 'stuck' : state);
    if (status.schema_drift) this.#addDrift(namesOf(status), 'schema_drift', status.schema_drift);
    this.#addSeries(namesOf(status), status, absences?.get(status.group));
  }

  addView(known: KnownView, figures: OneView, absences?: Absences): void {
    const { stream, name: view } = known;
    this.#addConditions({ stream, view }, conditionsOf({ ...known, ...figures }), known.schema_drift);
    this.#addSeries({ stream, view }, figures);
    for (const reader of figures.groups) {
      const names = { stream, view, group: reader.group };
      this.#addSeries(names, reader, absences?.get(reader.group));
    }
  }

  /** Adds a wait at a record that began after the last measurement. With `stall`, the reader counts as stuck. */
  addWait(group: GroupName, wait: Wait, stall: Wait | undefined): void {
    const [names, states] = [namesOf(group), isViewKey(group) ? this.#views : this.#groups];
    const state = states.get(keyOf(names));
    if (state === undefined || state === 'paused') return;
    const labels = { ...names, partition: String(wait.partition_id) };
    this.#waiting.set(keyOf(names) + wait.partition_id, [{ ...labels, reason: wait.reason }, wait.offset]);
    if (isViewKey(group)) this.#addConditions(names, conditionsOf({ waiting: [wait], stuck: stall !== undefined }));
    else if (stall !== undefined) states.set(keyOf(names), 'stuck');
    if (stall === undefined) return;
    const at = this.#worst.findIndex(
      (one) => one.partition_id === wait.partition_id && haveSameNames(one.labels, names),
    );
    if (this.#worst[at]?.stuck) return;
    const [before] = at < 0 ? [] : this.#worst.splice(at, 1);
    this.#addPartitions([{ ...before, partition_id: wait.partition_id, labels, stuck: true, last_fault: stall }]);
  }

  copy(): GroupFigures {
    const copy = new GroupFigures();
    copy.#groups = new Map(this.#groups);
    copy.#views = new Map(this.#views);
    copy.#worst = [...this.#worst];
    copy.#omitted = this.#omitted;
    copy.#waiting = new Map(this.#waiting);
    copy.#leftOut = this.#leftOut;
    copy.#conditions = new Map(this.#conditions);
    copy.#drifted = new Map(this.#drifted);
    return copy;
  }

  /**
   * Returns the figures to publish when these are out of date, for the current `views`. No state is `ok`, and there are
   * no offsets or waits. A fault or drift is kept until it is known to be over, so that its alert doesn't resolve.
   */
  unmeasured(views: readonly KnownView[]): GroupFigures {
    const left = new GroupFigures();
    left.#leftOut = this.#leftOut;
    left.#drifted = new Map(this.#drifted);
    left.#worst = this.#worst
      .filter(({ stuck, last_fault }) => stuck && last_fault!.reason !== 'stalled')
      .map(({ partition_id, labels, last_fault }) => ({ partition_id, labels, stuck: true, last_fault: last_fault! }));
    const stuck = new Set(left.#worst.map(({ labels }) => keyOf(labels)));
    const stateOf = (key: string): HealthState => (stuck.has(key) ? 'stuck' : 'unmeasured');
    for (const key of this.#groups.keys()) left.#groups.set(key, stateOf(key));
    for (const view of views) {
      const names = namesOf(viewKey(view.stream, view.name));
      const conditions = conditionsOf({ ...view, stuck: stuck.has(keyOf(names)), groups_problem: {} });
      left.#addConditions(names, conditions, view.schema_drift);
    }
    return left;
  }

  /** Records a view's conditions. If the view already has a worse state, it keeps that state. */
  #addConditions(names: Labels, conditions: readonly Condition[], drift?: Drift): void {
    const key = keyOf(names);
    this.#views.set(key, healthStateOf([{ state: this.#views.get(key) ?? 'ok' }, ...conditions]));
    for (const { code, state } of conditions) {
      this.#conditions.set(key + code, code);
      if (state === 'drifted') this.#addDrift(names, code, drift);
    }
  }

  #addDrift(names: Labels, code: string, drift: Drift | undefined): void {
    // Only the number of fields is shown, because a key that may scrape needn't have the right to read filters.
    this.#drifted.set(keyOf(names) + code, [{ ...names, code }, drift?.fields?.length ?? 1]);
  }

  #addSeries(names: Labels, { partitions, waiting = [], left_out = {} }: Figures, absence?: Absence): void {
    const labelsOf = (partition: number): Labels => ({ ...names, partition: String(partition) });
    this.#addPartitions(
      partitions.map((one) => ({ stuck: false, ...one, absence, labels: labelsOf(one.partition_id) })),
    );
    for (const { partition_id, offset, reason } of waiting) {
      this.#waiting.set(keyOf(names) + partition_id, [{ ...labelsOf(partition_id), reason }, offset]);
    }
    for (const [reason, count] of Object.entries(left_out)) this.#leftOut.push([{ ...names, reason }, count]);
  }

  #addPartitions(partitions: readonly Partition[]): void {
    for (const partition of partitions) this.#worst.push(partition);
    if (this.#worst.length > 2 * PARTITION_LABELS_MAX) this.#keepWorst();
  }

  #keepWorst(): void {
    this.#worst.sort((a, b) => rankOf(a) - rankOf(b) || (b.lag ?? 0) - (a.lag ?? 0));
    this.#omitted += this.#worst.splice(PARTITION_LABELS_MAX).length;
  }

  series(): GaugeSeries {
    this.#keepWorst();
    const worst = this.#worst;
    const codes = [...this.#conditions.values()];
    return {
      groups: countsOf(GROUP_STATES, this.#groups),
      views: countsOf(VIEW_STATES, this.#views),
      view_conditions: Object.keys(CONDITIONS).map((code) => [{ code }, codes.filter((one) => one === code).length]),
      group_drifted: [...this.#drifted.values()],
      group_partitions_omitted: [[{}, this.#omitted]],
      group_stored_offset: worst.map((one) => [one.labels, one.stored_offset]),
      group_end_offset: worst.map((one) => [one.labels, one.end_offset]),
      group_lag: worst.map((one) => [one.labels, one.lag]),
      group_estimated_matches_left: worst.map((one) => [one.labels, one.estimated_matches_left]),
      group_stuck_offset: worst
        .filter(({ stuck }) => stuck)
        .map(({ labels, last_fault }) => [{ ...labels, reason: last_fault!.reason }, last_fault!.offset]),
      group_waiting_offset: [...this.#waiting.values()].slice(0, PARTITION_LABELS_MAX),
      group_records_left_out_total: highestOf(this.#leftOut),
    };
  }
}

function rankOf({ stuck, absence, lag }: Partition): number {
  if (stuck) return 0;
  if (absence === 'abandoned' || lag === undefined) return 3;
  return absence === 'stopped' ? 2 : 1;
}

function highestOf(series: readonly [Labels, number][]): [Labels, number][] {
  return series.toSorted(([, a], [, b]) => b - a).slice(0, PARTITION_LABELS_MAX);
}

function countsOf(states: readonly HealthState[], all: ReadonlyMap<string, HealthState>): [Labels, number][] {
  const values = [...all.values()];
  return states.map((state) => [{ state }, values.filter((one) => one === state).length]);
}

/** Equal for all series of one group, one view, or one group on a view. */
function keyOf({ stream, topic, view, group }: Labels): string {
  return JSON.stringify([stream, topic, view, group]);
}

/** Equivalent to comparing the `keyOf` of both, which is too slow for a search when thousands of views wait. */
function haveSameNames(a: Labels, b: Labels): boolean {
  return (
    a['view'] === b['view'] && a['group'] === b['group'] && a['topic'] === b['topic'] && a['stream'] === b['stream']
  );
}

/** True if a Kafka group counts as measured, as it does without a commit, or if another replica measures it. */
function countsAsMeasured({ problem }: Figures): boolean {
  return problem === undefined || problem.code === 'no_commit' || problem.code === 'unsupported';
}
