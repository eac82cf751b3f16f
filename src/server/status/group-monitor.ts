/**
 * Watches the reads of groups, and writes *notes* about them to the catalog in the background: which log a group reads
 * (its `place`), and the faults that stop it. It reports when a group gets stuck or continues (docs/contract/catalog.md
 * §8).
 *
 * Invariants:
 * - No page waits for the monitor, and no scan fails because of it. A page with nothing new costs one map lookup.
 * - Over HTTP, only the reads of callers who may store the group's offsets count.
 */
import type { FaultEvent, GroupKey, GroupProgress, LogSource, NotedReader, ReadNote } from '../catalog/catalog.js';
import type { Clock } from '../../core/clock.js';
import { problemOf, Refusal, type Problem } from '../../core/error-codes.js';
import { onceForEach } from '../../core/once-for-each.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import { FAULT_CHECK_MS, NOTES_KEPT, NOTES_PER_WRITE, SOURCE_NOTE_REPEAT_MS } from '../../core/limits/status-limits.js';
import { isViewKey } from '../../core/view-key.js';
import type { PageOut } from '../../engine/scan/task.js';
import type { ScanQuery, TopicLocation } from '../../engine/scan/plan/query.js';
import type { ScanSpec } from '../../engine/scan/plan/spec.js';
import type { Rights } from '../run/run-request.js';
import type { ScanObserver } from '../run/scan-observer.js';
import { GroupTallies, type Warn } from './group-tallies.js';
import { SentIdentities } from './sent-identities.js';

export interface GroupMonitorOptions {
  readonly progress: GroupProgress;
  readonly clock: Clock;
  onEvent(event: FaultEvent): void;
  /** Logs the records that are left out. */
  readonly warn?: Warn;
  /** Called with any exception other than a `Refusal`. */
  onFault(fault: unknown): void;
}

/** Takes the error with which a scan has failed. Never rejects. */
export type StoredOffsetCheck = (thrown: unknown) => Promise<void>;

/** Returns a map key for a reader: a group with its generation and policy. */
export const keyOfReader = onceForEach((reader: NotedReader) => JSON.stringify(reader));

export class GroupMonitor {
  readonly sent = new SentIdentities();
  readonly tallies: GroupTallies;
  readonly #options: GroupMonitorOptions;
  /** For each note, when it may be written again. Repeats before then are dropped. */
  readonly #dueAtMs = new RecentlyUsed<number>(NOTES_KEPT, Infinity);
  readonly #scanners = new RecentlyUsed<true>(NOTES_KEPT, Infinity);
  readonly #queue: ReadNote[] = [];
  #timer: NodeJS.Timeout | undefined;
  #saving: Promise<void> | undefined;

  constructor(options: GroupMonitorOptions) {
    this.#options = options;
    this.tallies = new GroupTallies(options.clock, options.warn ?? (() => undefined));
  }

  start(): void {
    this.#timer = setInterval(() => this.#wake(), FAULT_CHECK_MS).unref();
  }

  stop(): void {
    clearInterval(this.#timer);
    this.#timer = undefined;
  }

  /** Resolves when the catalog has the notes taken so far, or has failed. */
  async saved(): Promise<void> {
    await this.#saving;
  }

  /**
   * Returns an observer of the groups' pages, or undefined if the caller consumes for no group. It doesn't keep
   * `query`.
   */
  createObserver(query: ScanQuery, spec: ScanSpec, rights?: Rights): ScanObserver | undefined {
    const { stream, topic, generation, partitionId, filters, diagnostic } = spec;
    const names = consumedGroups(query, rights);
    if (diagnostic || names.every((group) => group === undefined)) return undefined;
    const place = logSourceOf(query.place);
    if (place === undefined)
      for (const group of names) this.#scanners.set(JSON.stringify([stream, topic, group]), true, 0);
    const source = JSON.stringify([stream, topic, generation, place]);
    const note = ({ filter, fault, counts }: Pick<PageOut, 'filter' | 'fault' | 'counts'>): void => {
      const { group: policy, revision } = filters[filter]!.resolved ?? {};
      const group = names[filter];
      if (policy === undefined || group === undefined) return;
      const key = `${source}${policy.group_id} ${policy.policy_generation} ${group}`;
      const reader = { group: { stream, topic, group }, generation, policy };
      if (place !== undefined) this.#enqueueNote(key, SOURCE_NOTE_REPEAT_MS, { place, ...reader });
      this.tallies.count(reader, counts);
      if (fault === undefined) return;
      const offset = fault.offset ?? (fault.offset_before === undefined ? undefined : fault.offset_before + 1);
      this.reportFault({ ...reader, revision, fault: { ...fault, partition_id: partitionId, offset } });
    };
    // Damage at the very start of a scan causes a refusal instead of a page, so note it as a fault here.
    const onRefusal = ({ code: reason, segment, offset_before }: Problem): void => {
      if (segment === undefined) return;
      const fault = { reason, ...(offset_before === undefined ? {} : { offset_before }) };
      for (const filter of names.keys()) note({ filter, fault, counts: { examined: 0 } });
    };
    const beforePageSent = (page: PageOut): void => {
      if (names[page.filter] !== undefined) this.sent.note(spec, page);
      note(page);
    };
    return { beforePageSent, onRefusal };
  }

  /** True if this replica has scanned explicit `segments` for the group. The catalog has no record of such reads. */
  hasScanned({ stream, topic, group }: GroupKey): boolean {
    return this.#scanners.get(JSON.stringify([stream, topic, group])) ?? false;
  }

  /**
   * Returns a check to run if the scan fails. The check reports a fault if a group's stored offset doesn't fit its log.
   *
   * The error `source_changed` alone doesn't prove that, because the request's continuation may be stale while the
   * stored offset is valid. So the check calls `prepare` with a second scan, which starts at the stored offsets. The
   * check keeps no reference to the request's filters or records.
   */
  createStoredOffsetCheck(
    query: ScanQuery,
    rights: Rights | undefined,
    prepare: (query: ScanQuery) => Promise<void>,
  ): StoredOffsetCheck | undefined {
    const { place, diagnostic } = query;
    if (diagnostic === true || place.segments !== undefined) return undefined;
    const groups = [...new Set(consumedGroups(query, rights))].filter((group) => group !== undefined);
    if (groups.length === 0) return undefined;
    return async (thrown) => {
      if (problemOf(thrown).code !== 'source_changed') return;
      const filters = groups.map((group, index) => ({ id: String(index), group }));
      await prepare({ place, filters, start: 'next' }).catch((refusal: unknown) => {
        const { code, field } = problemOf(refusal);
        const group = groups.find((_, index) => field === `/filters/${index}/group`);
        if (code !== 'source_changed' || group === undefined) return;
        const { stream, topic, generation = '' } = place.source;
        const fault = { partition_id: place.partition_id, offset: undefined, reason: code };
        this.reportFault({ group: { stream, topic, group }, generation, policy: undefined, fault });
      });
    };
  }

  /** Takes note that a group reads through the Kafka proxy. */
  noteProxyRead(reader: NotedReader): void {
    // A view is always read through the proxy, so that needs no note.
    if (isViewKey(reader.group)) return;
    this.#enqueueNote(keyOfReader(reader), SOURCE_NOTE_REPEAT_MS, { place: 'listener', ...reader });
  }

  /** Takes note that a group has met a fault, or has passed one. */
  reportFault(note: ReadNote): void {
    if ('fault' in note) this.tallies.noteFault(note.group, note.fault);
    this.#enqueueNote(JSON.stringify(note), FAULT_CHECK_MS, note);
  }

  #enqueueNote(key: string, repeatMs: number, note: ReadNote): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs < (this.#dueAtMs.get(key) ?? -Infinity) || this.#queue.length >= NOTES_KEPT) return;
    this.#dueAtMs.set(key, nowMs + repeatMs, 0);
    this.#queue.push(note);
    this.#wake();
  }

  #wake(): void {
    this.#saving ??= this.#save();
  }

  /** If the catalog fails, the notes stay queued for the next time. */
  async #save(): Promise<void> {
    const { progress, onEvent, onFault } = this.#options;
    try {
      let events: FaultEvent[];
      do {
        // SQLite runs on this thread, so let pages be sent first.
        await new Promise((resolve) => setImmediate(resolve));
        if (this.#timer === undefined) return;
        const notes = this.#queue.slice(0, NOTES_PER_WRITE);
        events = await (notes.length > 0 ? progress.note(notes) : progress.closePassed());
        this.#queue.splice(0, notes.length);
        for (const event of events) onEvent({ ...event, fault: this.tallies.withFacts(event.group, event.fault) });
      } while (this.#queue.length > 0 || events.length > 0);
    } catch (thrown) {
      if (!(thrown instanceof Refusal)) onFault(thrown);
    } finally {
      this.#saving = undefined;
    }
  }
}

/** Returns, for each filter of a scan, its group if the caller is one of that group's consumers. */
function consumedGroups({ place, filters }: ScanQuery, rights?: Rights): (string | undefined)[] {
  const { stream, topic } = place.source;
  return filters.map(({ group }) =>
    group && rights?.consumes({ stream, topic, group }) === false ? undefined : group,
  );
}

function logSourceOf({ store, broker, isolation }: TopicLocation): LogSource | undefined {
  const more = isolation === 'uncommitted' ? { isolation } : {};
  if (broker !== undefined) return { broker, ...more };
  return store === undefined ? undefined : { store, ...more };
}
