/**
 * The one loop that looks at the commits of all Kafka groups. Each look extends the trails of the views' groups
 * (`trail.ts`), and some also check the ages of offsets (`ages.ts`).
 *
 * Invariant: the catalog is read before the broker, so that an answer is never older than the note that it replaces.
 */
import { noteDigest, type StartNote } from '../../server/catalog/groups/start-note.js';
import type { GroupChange, KnownGroup, KnownOffset, StoredView } from '../../server/catalog/views/view.js';
import { PROCESS_CLOCK } from '../../core/clock.js';
import { asRefusal, Refusal } from '../../core/error-codes.js';
import { SNAPSHOT_GROUPS_MAX } from '../../core/limits/catalog-limits.js';
import { NOTES_PER_WRITE } from '../../core/limits/status-limits.js';
import type { TopicReaders } from '../../connectors/kafka/client/offset-lookup.js';
import type { Commits } from '../../connectors/kafka/client/requests.js';
import { repeat } from '../topics/repeat.js';
import type { TopicAdmin } from '../topics/topic-admin.js';
import type { OffsetAges } from './ages.js';
import { fallFields, isNewFall } from './falls.js';
import { positionsOf } from './position.js';
import type { Notes } from './read.js';
import { followed, isDeleted, isParked } from './trail.js';

/**
 * Kafka tells the commits of all groups or none, which takes long on a large cluster. So the watch rests 19 times as
 * long as it has worked, and asks at most 5% of the time. After a broker's failure it still goes on within 5 minutes.
 */
const REST_FACTOR = 19;
const REST_MS_MIN = 3000;
const REST_MS_MAX = 300_000;

/** For each view. Tools make a new group for each run, and only those that a history can name matter later. */
const DELETED_GROUPS_MAX = SNAPSHOT_GROUPS_MAX;

const NONE: Commits = new Map();

export interface WatchOptions {
  readonly admin: Pick<TopicAdmin, 'offsetLookup'>;
  readonly catalog: Notes;
  readonly stream: string;
  readonly ages: Pick<OffsetAges, 'known' | 'follow' | 'restMs'>;
  /** Must be cheap while the catalog doesn't change. */
  views(): Promise<readonly StoredView[]>;
  warn(fields: object, message: string): void;
  /** Gets what only a mistake in Winnow can throw. */
  onFault(fault: unknown): void;
}

/** A group as the catalog knows it, and as it is now. */
interface Followed extends GroupChange {
  readonly view: StoredView;
}

export class OffsetWatch {
  readonly #options: WatchOptions;
  #restMs = REST_MS_MIN;
  #agesDueAtMs = 0;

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
    const { admin, ages, views } = this.#options;
    const startedAtMs = PROCESS_CLOCK.nowMs();
    const lookup = admin.offsetLookup();
    const known = startedAtMs >= this.#agesDueAtMs ? await ages.known() : undefined;
    await this.follow(await views(), () => lookup.readers());
    this.#restMs = restSince(startedAtMs);
    if (known === undefined) return;
    await ages.follow(known, lookup);
    this.#agesDueAtMs = PROCESS_CLOCK.nowMs() + Math.max(restSince(startedAtMs), ages.restMs);
  }

  /**
   * Extends the trails on these views, and logs each new fall. Returns all their groups, or none if the broker doesn't
   * answer. Deleted views are left as they are, because giving a topic back moves its groups to 0.
   */
  async follow(asked: readonly StoredView[], askReaders: () => Promise<TopicReaders>): Promise<readonly KnownGroup[]> {
    const { catalog, stream, views, warn } = this.#options;
    if (asked.length === 0) return [];
    const notes = catalog.topicNotes;
    // A new epoch may have lost changes of any view, and the trails that went with them.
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
      // A status needs no write, and the next round tries again.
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
        const commits = listed?.get(group)?.() ?? NONE;
        return { view, topicId: view.topic_id, group, before: trails.get(group) ?? [], commits };
      });
    });
    // The note of a start lasts only until the first assignment after the first commit.
    const starters = byView.flat().filter(({ before, commits }) => hasNewCommit(before, commits));
    const owners = new Set(starters.map(({ group }) => noteDigest(stream, group)));
    const notes = new Map<string, StartNote[]>();
    for (const note of owners.size === 0 ? [] : await catalog.starts.ofGroups([...owners])) {
      const key = `${note.owner} ${note.topic}`;
      notes
        .set(key, notes.get(key) ?? [])
        .get(key)!
        .push(note);
    }
    return byView.flatMap((groups) =>
      withFewDeleted(
        groups.map(({ commits, ...one }) => {
          const { view, group, before } = one;
          const own = notes.size === 0 ? [] : notes.get(`${noteDigest(stream, group)} ${view.name}`);
          const seen = positionsOf({ notes: own });
          const resets = readers.resets.get(view.name)?.get(group)?.() ?? NONE;
          const beganIn = (partition: number): number | undefined => seen(partition).firstFloor;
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

/** Forgets the groups that were deleted longest ago. */
function withFewDeleted(groups: readonly Followed[]): Followed[] {
  const deletedAt = ({ offsets }: Followed): number => offsets[0]!.resets!.at(-1)!.atMicros;
  const deleted = groups.filter(({ offsets }) => offsets.length > 0 && offsets.every(isDeleted));
  const forgotten = new Set(deleted.toSorted((a, b) => deletedAt(b) - deletedAt(a)).slice(DELETED_GROUPS_MAX));
  return groups.map((one) => (forgotten.has(one) ? { ...one, offsets: [] } : one));
}
