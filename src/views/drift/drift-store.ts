/**
 * This replica's copy of the schema drifts in the catalog, each with the current filter of its view or group. Every
 * replica has this copy, even if it doesn't watch for drift itself.
 *
 * Invariant: without a change in the catalog, a refresh reads one row.
 */
import type { Catalog, DriftEdit, GroupKey } from '../../server/catalog/catalog.js';
import type { KafkaTopics } from '../../server/catalog/views/views.js';
import { asRefusal } from '../../core/error-codes.js';
import { DRIFT_STORED } from '../../core/limits/drift-limits.js';
import { LeakGuard } from './leak-guard.js';
import { type Findings, isOpen, parseDrifts, type StoredDrift, withFindings } from './stored-drift.js';
import type { WatchedFilter, WatchedFilters } from './watched-filters.js';

export interface DriftStoreOptions {
  readonly catalog: Pick<Catalog, 'driftNotes'>;
  readonly settings: { readonly stream: string };
  unixMs(): number;
  topics(): Promise<KafkaTopics>;
}

interface Entry {
  readonly drifts: readonly StoredDrift[];
  /** Undefined if the filter can't be compiled now. */
  readonly filter: WatchedFilter | undefined;
}

export class DriftStore {
  readonly guard: LeakGuard;
  readonly #options: DriftStoreOptions;
  readonly #filters: WatchedFilters;
  /** By {@link nameOf} the view or group. */
  #entries = new Map<string, Entry>();
  #loaded: { readonly version: string; readonly topics: KafkaTopics } | undefined;
  #lastRefresh: Promise<unknown> = Promise.resolve();

  constructor(options: DriftStoreOptions, filters: WatchedFilters) {
    this.#options = options;
    this.#filters = filters;
    this.guard = new LeakGuard(options.catalog, options.settings.stream);
  }

  /** Returns the drifts of a view or group as of the last refresh. */
  of(key: GroupKey): Entry | undefined {
    return key.stream === this.#options.settings.stream ? this.#entries.get(nameOf(key)) : undefined;
  }

  /** Returns the drifts of all views of a source topic as of the last refresh. */
  ofTopic(topic: string): StoredDrift[] {
    return [...this.#entries.values()].flatMap(({ drifts, filter }) => (filter?.topic === topic ? drifts : []));
  }

  /** If the catalog is unavailable, the copy stays as it is. Refreshes run in order, so an older one never wins. */
  async refresh(): Promise<void> {
    const load = (): Promise<unknown> => this.#load().catch(asRefusal);
    await (this.#lastRefresh = this.#lastRefresh.then(load, load));
  }

  /** Stores one round's findings for a topic's filters. Returns the drifts that are new to the catalog. */
  async save(filters: readonly WatchedFilter[], findings: Findings): Promise<[WatchedFilter, StoredDrift][]> {
    const added: [WatchedFilter, StoredDrift][] = [];
    const edits = filters.flatMap((filter) => {
      const known = this.of(filter.key)?.drifts ?? [];
      if (known.length === 0 && findings.drifts.size === 0) return [];
      if (textOf(withFindings(known, filter, findings)) === textOf(known)) return [];
      return editOf(filter, (before) => {
        const after = withFindings(before, filter, findings);
        const isNew = ({ field, end }: StoredDrift): boolean =>
          !end && !before.some((b) => b.field === field && !b.end);
        for (const drift of after.filter(isNew)) added.push([filter, drift]);
        return after;
      });
    });
    for (let at = 0; at < edits.length; at += DRIFT_STORED.editsPerWrite)
      await this.#options.catalog.driftNotes.edit(edits.slice(at, at + DRIFT_STORED.editsPerWrite));
    if (edits.length > 0) await this.refresh();
    return added;
  }

  /** Ends the warnings about these fields, and returns the fields that had one. */
  async accept(key: GroupKey, fields: readonly string[]): Promise<string[]> {
    await this.refresh();
    const filter = this.of(key)?.filter;
    if (filter === undefined) return [];
    const accepted = new Set<string>();
    const end = { by: 'acceptance', atMs: this.#options.unixMs() } as const;
    const accept = (drift: StoredDrift): StoredDrift => {
      if (!fields.includes(drift.field) || !isOpen(filter, drift)) return drift;
      accepted.add(drift.field);
      return { ...drift, end, ranges: drift.ranges.map(({ partition_id, offset }) => ({ partition_id, offset })) };
    };
    await this.#options.catalog.driftNotes.edit([editOf(filter, (drifts) => drifts.map(accept))]);
    await this.refresh();
    return [...accepted];
  }

  async #load(): Promise<void> {
    const { catalog, settings } = this.#options;
    const version = await catalog.driftNotes.version();
    if (version === undefined) return this.#entries.clear();
    const topics = await this.#options.topics();
    if (this.#loaded?.version === version && this.#loaded.topics === topics) return;
    this.guard.expire();
    const notes = await catalog.driftNotes.ofStream(settings.stream);
    const listed = notes.length > 0 ? await this.#filters.of(topics) : [];
    const filters = new Map(listed.map((filter) => [nameOf(filter.key), filter]));
    const entries = notes.map(
      ({ key, text }) => [nameOf(key), { drifts: parseDrifts(text), filter: filters.get(nameOf(key)) }] as const,
    );
    this.#entries = new Map(entries);
    this.#loaded = entries.every(([, { filter }]) => filter) ? { version, topics } : undefined;
  }
}

export function nameOf({ topic, group }: GroupKey): string {
  return `${topic} ${group}`;
}

function editOf({ key, binding }: WatchedFilter, edit: (drifts: StoredDrift[]) => StoredDrift[]): DriftEdit {
  return { key, boundAtMicros: binding.bound_at_micros, edit: (text) => textOf(edit(parseDrifts(text))) };
}

function textOf(drifts: readonly StoredDrift[]): string | undefined {
  return drifts.length > 0 ? JSON.stringify(drifts) : undefined;
}
