/**
 * The one background loop that polls the commits of all Kafka groups. Each round updates the *trails* (the commit
 * history, `trail.ts`) of the groups that read views.
 *
 * Invariant: the catalog is read before the broker, so a stored trail is never overwritten with older commits.
 */
import type { GroupChange, KnownGroup, KnownOffset, StoredView } from '../../server/catalog/views/view.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { SNAPSHOT_GROUPS_MAX } from '../../core/limits/catalog-limits.js';
import { NOTES_PER_WRITE } from '../../core/limits/status-limits.js';
import type { TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import { commitOf } from '../../connectors/kafka/floor.js';
import { repeat } from '../topics/repeat.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import { fallFields, isNewFall } from './falls.js';
import type { Notes } from './read.js';
import { followed, isDeleted, isParked } from './trail.js';

/**
 * Each round reads the commits of all groups, which is slow on a large cluster. So the loop sleeps 19 times as long as
 * the round took, and polls at most 5% of the time. The cap makes it resume within 5 minutes after a broker failure.
 */
const REST_FACTOR = 19;
const REST_MS_MIN = 3000;
const REST_MS_MAX = 300_000;

/**
 * How many deleted groups are remembered per view. Tools create a new group for each run, and only the groups that a
 * snapshot in the view's history can list matter later.
 */
const DELETED_GROUPS_MAX = SNAPSHOT_GROUPS_MAX;

const NONE: Commits = new Map();

export interface WatchOptions {
  readonly admin: Pick<TopicAdmin, 'offsetLookup'>;
  readonly catalog: Notes;
  readonly stream: string;
  /** Must be cheap while the catalog doesn't change. */
  views(): Promise<readonly StoredView[]>;
  warn(fields: object, message: string): void;
  /** Called with unexpected exceptions, which mean a bug in Winnow. */
  onFault(fault: unknown): void;
}

/** A group as the catalog knows it, and as it is now. */
interface Followed extends GroupChange {
  readonly view: StoredView;
}

export class OffsetWatch {
  readonly #options: WatchOptions;
  #restMs = REST_MS_MIN;

  constructor(options: WatchOptions) {
    this.#options = options;
  }

  /** Runs until `stopped` aborts. */
  run(stopped: AbortSignal): Promise<void> {
    return repeat(
      stopped,
      () => this.round(),
      () => this.#restMs,
      this.#options.onFault,
    );
  }

  async round(): Promise<void> {
    const { admin, views } = this.#options;
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const lookup = admin.offsetLookup();
    await this.follow(await views(), () => lookup.readers());
    this.#restMs = restSince(startedAtMs);
  }

  /**
   * Updates the trails on these views, and logs each commit that has newly fallen to 0. Returns all groups of the
   * views, or none if the broker doesn't answer. Skips deleted views, whose groups are moved to 0 on purpose by
   * `give-back.ts`.
   */
  async follow(asked: readonly StoredView[], askReaders: () => Promise<TopicReaders>): Promise<readonly KnownGroup[]> {
    const { catalog, stream, views, warn } = this.#options;
    if (asked.length === 0) return [];
    const notes = catalog.topicNotes;
    // In a new catalog epoch, as after a restore, any view may have lost changes and trails. So check all views.
    const epoch = await notes.unwatchedEpoch(stream);
    const living = (epoch === undefined ? asked : await views()).filter(({ state }) => state !== 'deleted');
    if (living.length === 0) return [];
    const known = new Map(living.map(({ topic_id }) => [topic_id, new Map<string, readonly KnownOffset[]>()]));
    for (const { topicId, group, offsets } of await notes.groupsOf([...known.keys()]))
      known.get(topicId)!.set(group, offsets);
    const readers = await askReaders().catch(asRefusal);
    if (readers instanceof Refusal) return [];
    const all = await this.#followGroups(living, known, readers, epoch !== undefined);
    const changed = all.filter(({ before, offsets }) => JSON.stringify(before) !== JSON.stringify(offsets));
    for (let at = 0; at < changed.length; at += NOTES_PER_WRITE) {
      const saved = await notes.noteGroups(changed.slice(at, at + NOTES_PER_WRITE)).catch(asRefusal);
      // If the write fails, the result is still good for a status request. The next round tries the write again.
      if (saved instanceof Refusal) return all;
      for (const one of saved) if (isNewFall(one)) warn(fallFields(one.view, one), "a group's offset fell to 0");
    }
    if (epoch !== undefined && readers.onlyForbidden !== undefined)
      await notes.noteWatched(stream, epoch).catch(asRefusal);
    return all;
  }

  async #followGroups(
    views: readonly StoredView[],
    known: ReadonlyMap<string, ReadonlyMap<string, readonly KnownOffset[]>>,
    readers: TopicReaders,
    isUnwatched: boolean,
  ): Promise<Followed[]> {
    const { catalog, stream } = this.#options;
    const byView = views.map((view) => {
      const [listed, trails] = [readers.commits.get(view.name), known.get(view.topic_id)!];
      // A group that isn't listed has been deleted, unless its coordinator didn't answer or Winnow may not describe it.
      const answered = [...trails.keys()].filter((group) => readers.onlyForbidden?.has(group) === false);
      const names = new Set([...(listed?.keys() ?? []), ...answered]);
      return Array.from(names, (group) => {
        // A floor gets no trail, because a replica of 0.9.0 would record in every round that its commit was deleted.
        const commits = listed?.get(group)?.(commitOf) ?? NONE;
        return { view, topicId: view.topic_id, group, before: trails.get(group) ?? [], commits };
      });
    });
    // Look up where groups with a first commit started.
    const starters = byView.flat().filter(({ before, commits }) => hasNewCommit(before, commits));
    const names = [...new Set(starters.map(({ group }) => group))];
    const beginnings = names.length === 0 ? undefined : await catalog.starts.beginnings(stream, names);
    return byView.flatMap((groups) =>
      withFewDeleted(
        groups.map(({ commits, ...one }) => {
          const { view, group, before } = one;
          const resets = readers.resets.get(view.name)?.get(group)?.() ?? NONE;
          const beganIn = (partition: number): number | undefined => beginnings?.(group, view.name, partition);
          return { ...one, offsets: followed(before, { commits, resets, isUnwatched, beganIn }) };
        }),
      ),
    );
  }
}

function restSince(startedAtMs: number): number {
  return Math.min(Math.max((PROCESS_CLOCK.nowMs() - startedAtMs) * REST_FACTOR, REST_MS_MIN), REST_MS_MAX);
}

function hasNewCommit(known: readonly KnownOffset[], commits: Commits): boolean {
  return [...commits.values()].filter((offset) => offset > 0).length > known.filter((one) => !isParked(one)).length;
}

/** Keeps the trails of at most DELETED_GROUPS_MAX deleted groups, and clears those that were deleted longest ago. */
function withFewDeleted(groups: readonly Followed[]): Followed[] {
  const deletedAt = ({ offsets }: Followed): number => offsets[0]!.resets!.at(-1)!.atMicros;
  const deleted = groups.filter(({ offsets }) => offsets.length > 0 && offsets.every(isDeleted));
  const forgotten = new Set(deleted.toSorted((a, b) => deletedAt(b) - deletedAt(a)).slice(DELETED_GROUPS_MAX));
  return groups.map((one) => (forgotten.has(one) ? { ...one, offsets: [] } : one));
}
