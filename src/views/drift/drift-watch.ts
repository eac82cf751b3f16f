/**
 * Notices when the format of a topic's records changes in a way that affects its views and filtered groups
 * (docs/operating/schema-drift.md). In each *round*, it samples the partitions that have new records. One
 * such check (a *look*) serves all filters that decode the topic in the same way.
 *
 * Invariants:
 * - It is independent of consumers' fetches. A round stores its findings in the catalog, and a status reads only those.
 * - It reads every source topic that the broker lets Winnow read. A refused topic is retried only once a minute, and
 *   shows only in the status: a cluster may well give Winnow no rights on a topic.
 */
import type { Catalog, GroupKey } from '../../server/catalog/catalog.js';
import type { KafkaTopics } from '../../server/catalog/views/views.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Clock } from '../../core/clock.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import * as limits from '../../core/limits/drift-limits.js';
import { LOOKUP_ANSWER_MS_MAX } from '../../core/limits/status-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { DriftReply, SampledRecord, WatchedField } from '../tasks/drift/drift-task.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { Range, TopicRanges } from '../../connectors/remote/remote-log.js';
import { repeat } from '../topics/repeat.js';
import type { Binding } from '../../api/catalog.js';
import type { DriftMembers } from '../../api/group-status.js';
import { driftMembersOf, WHY_WITHHELD } from './advice.js';
import { DriftStore, nameOf } from './drift-store.js';
import { bytesOf, driftKey, PartitionWatch } from './partition-watch.js';
import { type RunTask, type WatchedFilter, WatchedFilters } from './watched-filters.js';
import { abortedBy } from '../../connectors/remote/aborted-by.js';

export interface DriftWatchOptions {
  readonly settings: Pick<KafkaProxySettings, 'stream' | 'drift_interval'>;
  readonly catalog: Pick<Catalog, 'progress' | 'revision' | 'driftNotes'>;
  readonly clock: Clock;
  readonly stopped: AbortSignal;
  readonly run: RunTask;
  unixMs(): number;
  topics(): Promise<KafkaTopics>;
  /** Returns an offset lookup whose calls share their broker requests. */
  lookup(): { ranges(name: { topic: string; isCommitted: boolean }): Promise<TopicRanges> };
  read(topic: string, partition: number, from: number, bytesMax: number, signal: AbortSignal): Promise<LogChunk>;
  onWork(bytes: number, workerMs: number): void;
  warn(fields: object, message: string): void;
  onFault(fault: unknown): void;
}

/** One topic, with the filters that decode it in the same way. */
interface Base {
  readonly name: string;
  readonly topic: string;
  filters: WatchedFilter[];
  fields: Map<string, WatchedField>;
  /** The keys of `fields`. It stays the same array until they change, so it can be compared by identity. */
  keys: readonly string[];
  id?: string | undefined;
  /** The sequence number of the topic's last look. Topics with lower numbers go first. */
  turn: number;
  partitions: PartitionWatch[];
  /** By partition, as of this round. Undefined if the round couldn't fetch them. */
  endOffsets?: readonly (number | undefined)[] | undefined;
  failure?: { readonly detail: string; readonly retryAtMs: number } | undefined;
}

export class DriftWatch {
  readonly stored: DriftStore;
  readonly #options: DriftWatchOptions;
  readonly #filters: WatchedFilters;
  readonly #samples = new RecentlyUsed<readonly SampledRecord[]>(
    limits.DRIFT_SAMPLES_KEPT,
    limits.DRIFT_SAMPLES_BYTES_MAX,
  );
  #listed: readonly WatchedFilter[] = [];
  #bases = new Map<string, Base>();
  /** By {@link nameOf} the view or group. */
  #affectedFilters = new Map<string, readonly [WatchedFilter, Base]>();
  #turns = 0;
  #spent = { bytes: 0, workerMs: 0 };

  constructor(options: DriftWatchOptions) {
    this.#options = options;
    this.#filters = new WatchedFilters(options.catalog, options.settings.stream, options.run);
    this.stored = new DriftStore(options, this.#filters);
  }

  async run(): Promise<void> {
    const { stopped, settings, onFault } = this.#options;
    const overrun = (): number =>
      Math.min(this.#spent.workerMs / limits.DRIFT_ROUND.workerMs, limits.DRIFT_PAUSE_INTERVALS_MAX);
    const restMs = (): number => settings.drift_interval * Math.max(overrun(), 1);
    if (settings.drift_interval > 0) await repeat(stopped, () => this.round(), restMs, onFault);
    // The gauges of a replica that doesn't watch still show what the others have found.
    else
      await repeat(
        stopped,
        () => this.stored.refresh(),
        () => limits.DRIFT_REFRESH_MS,
        onFault,
      );
  }

  /** Returns the drift members of a view's or group's status. Without `hasDetails`, they name no field, offset or time. */
  membersOf(key: GroupKey, { binding }: { binding?: Binding }, hasDetails: boolean): DriftMembers {
    if (binding === undefined) return {};
    const stored = this.stored.of(key);
    const why = this.#whyUnwatched(key, hasDetails);
    return {
      ...(stored && driftMembersOf(stored.filter, stored.drifts, hasDetails)),
      ...(why && { drift_not_watched: why }),
    };
  }

  #whyUnwatched(key: GroupKey, hasDetails: boolean): string | undefined {
    const { stream, drift_interval } = this.#options.settings;
    if (drift_interval === 0) return undefined;
    if (key.stream !== stream) return `Winnow watches only the listener's stream, ${stream}.`;
    const user = this.#affectedFilters.get(nameOf(key));
    const why = user && whyUnwatched(...user);
    return why && (hasDetails ? why : WHY_WITHHELD);
  }

  /** Returns true if it had to leave partitions to the next round. Calls must not overlap. */
  async round(): Promise<boolean> {
    const { topics, lookup, clock, onWork } = this.#options;
    await this.stored.refresh();
    this.#regroup(await this.#filters.of(await topics()));
    for (const base of this.#bases.values()) base.endOffsets = undefined;
    const offsets = lookup();
    const shouldCheck = ({ keys, failure }: Base): boolean =>
      keys.length > 0 && clock.nowMs() >= (failure?.retryAtMs ?? 0);
    const noteOutcome = (base: Base, refusal: Refusal | undefined): void => {
      const retryAtMs = clock.nowMs() + (refusal?.problem.retryable ? 0 : limits.DRIFT_RETRY_MS);
      base.failure = refusal && { detail: refusal.problem.detail, retryAtMs };
    };
    const dueIn = async (base: Base) => {
      const ranges = await offsets.ranges({ topic: base.topic, isCommitted: true }).catch(asRefusal);
      if (ranges instanceof Refusal) {
        // No need to report a missing or unreachable topic here: the status already does.
        if (ranges.code !== 'not_found' && !ranges.problem.retryable) noteOutcome(base, ranges);
        return [];
      }
      if (ranges.id !== base.id) Object.assign(base, { id: ranges.id, partitions: [] });
      base.endOffsets = ranges.partitions.map((range) => (range instanceof Refusal ? undefined : range.end));
      const waiting = ranges.partitions.flatMap((range, partition) => {
        const watch = (base.partitions[partition] ??= new PartitionWatch(partition));
        return range instanceof Refusal || !watch.isDue(range, base.keys) ? [] : { base, watch, range };
      });
      if (waiting.length === 0) noteOutcome(base, undefined);
      return waiting.sort((a, b) => a.watch.turn - b.watch.turn).map((one, rank) => ({ ...one, rank }));
    };
    const due = (await Promise.all([...this.#bases.values()].filter(shouldCheck).map(dueIn))).flat();
    const turnsBefore = this.#turns;
    const spent = (this.#spent = { bytes: 0, workerMs: 0 });
    const { partitions, bytes, workerMs } = limits.DRIFT_ROUND;
    // Bases take turns, so that one with hundreds of partitions doesn't keep the others waiting.
    due.sort((a, b) => a.rank - b.rank || a.base.turn - b.base.turn);
    for (const { base, watch, range } of due.slice(0, partitions)) {
      if (spent.bytes >= bytes || spent.workerMs >= workerMs) break;
      if (!shouldCheck(base)) continue;
      base.turn = watch.turn = ++this.#turns;
      const refusal = await this.#checkPartition(base, watch, range).catch(asRefusal);
      noteOutcome(base, refusal);
      // Stop the round: with a broker that is down, each further partition would wait for a timeout.
      if (refusal?.problem.retryable) break;
    }
    onWork(spent.bytes, spent.workerMs);
    for (const base of this.#bases.values()) await this.#save(base);
    return due.some(({ watch }) => watch.turn <= turnsBefore);
  }

  #regroup(filters: readonly WatchedFilter[]): void {
    if (filters === this.#listed) return;
    const bases = new Map<string, Base>();
    this.#listed = filters;
    this.#affectedFilters = new Map();
    for (const filter of filters) {
      const { topic, reading } = filter;
      const name = `${topic} ${reading}`;
      const known = this.#bases.get(name) ?? { name, topic, keys: [], partitions: [], turn: 0 };
      const base: Base = bases.get(name) ?? { ...known, filters: [], fields: new Map() };
      bases.set(name, base);
      base.filters.push(filter);
      for (const [key, field] of filter.fields)
        if (base.fields.size < limits.DRIFT_FIELDS_MAX) base.fields.set(key, field);
      this.#affectedFilters.set(nameOf(filter.key), [filter, base]);
    }
    for (const base of bases.values()) {
      if (base.keys.length !== base.fields.size || base.keys.some((key) => !base.fields.has(key)))
        base.keys = [...base.fields.keys()];
    }
    this.#bases = bases;
  }

  async #checkPartition(
    { name, topic, id, keys, fields, filters }: Base,
    watch: PartitionWatch,
    range: Range,
  ): Promise<undefined> {
    const { read, run, stopped, unixMs } = this.#options;
    const kinds = [...fields.values()].flatMap((field) => ('place' in field && field.isKind ? [field.place] : []));
    const task = { kind: 'drift', filter: filters[0]!.spec, schemas: [], kinds } as const;
    const sampleKey = `${name} ${id} ${watch.partition}`;
    const sample = await watch.look(
      {
        range,
        keys,
        unixMs: unixMs(),
        read: async (from) => {
          const ending = abortedBy([stopped], LOOKUP_ANSWER_MS_MAX);
          const reading = read(topic, watch.partition, from, limits.DRIFT_WINDOW_BYTES, ending.signal);
          const { bytes, aborted, nextOffset } = await reading.finally(() => ending.abort());
          this.#spent.bytes += bytes.length;
          return { bytes, aborted, nextOffset, from };
        },
        compare: async (terms) => {
          for (let verdicts: DriftReply['verdicts'] = []; ;) {
            const left = keys.slice(verdicts.length).map((key) => fields.get(key)!);
            const reply = await run<DriftReply>({ ...task, ...terms, fields: left });
            this.#spent.workerMs += reply.spentMs;
            verdicts = [...verdicts, ...reply.verdicts];
            if (verdicts.length === keys.length) return { ...reply, verdicts };
          }
        },
      },
      this.#samples.get(sampleKey),
    );
    this.#samples.set(sampleKey, sample, bytesOf(sample));
  }

  /** Stores the findings, and logs each new drift once, however many filters and partitions it concerns. */
  async #save({ topic, id, filters, partitions, endOffsets }: Base): Promise<void> {
    if (endOffsets === undefined) return;
    const { clock, unixMs, warn } = this.#options;
    const found = partitions.flatMap(({ drifts }) => [...drifts.values()]).sort((a, b) => a.timeMs - b.timeMs);
    const added = await this.stored.save(filters, {
      topicId: id,
      unixMs: unixMs(),
      drifts: Map.groupBy(found, ({ fieldKey, tenant }) => driftKey(fieldKey, tenant)),
      endOffsets,
      returnOffset: (key, range) => partitions[range.partition_id]?.returnOffset(key, range.offset, clock.nowMs()),
    });
    for (const [field, concerned] of Map.groupBy(added, ([, drift]) => drift.field)) {
      const { change, partition, offset } = concerned[0]![1];
      const affectedFilters = [...new Set(concerned.map(([filter]) => filter))];
      const views = affectedFilters.filter(({ view }) => view).length;
      const facts = { topic, field, partition, offset, views, groups: affectedFilters.length - views };
      const advice = '"winnow kafka check" names the views and groups, and says what to do.';
      warn({ ...facts, detail: `The newest records ${change}.`, advice }, 'schema drift');
    }
  }
}

function whyUnwatched(filter: WatchedFilter, { topic, fields, failure, partitions }: Base): string | undefined {
  if (failure) return failure.detail;
  if ([...filter.fields.keys()].some((key) => !fields.has(key)))
    return `The filters of ${topic} have more than ${limits.DRIFT_FIELDS_MAX} fields in all.`;
  const blind = partitions.find(({ isBlind }) => isBlind);
  return (
    blind &&
    `The newest records of partition ${blind.partition} have over ${limits.DRIFT_RECORD_BYTES_MAX / 1024} KiB each.`
  );
}
