/**
 * Stops a private view while it would deliver a hidden field under a new name (docs/operating/schema-drift.md). For
 * example, the view has `keep = ["*"]` and `hide = ["email"]`, and the watch has stored that `email` is now `contact`.
 *
 * Invariants:
 * - The stop isn't stored. It follows from the stored drifts and the view's lists, so a corrected view goes on at once.
 * - The drifts are at least as new as the catalog's position that the read has confirmed, and a private view's drift
 *   advances that position. So all replicas stop together, and a replica that has just started delivers nothing first.
 */
import { refuse } from '../../core/error-codes.js';
import { onceForEach } from '../../core/once-for-each.js';
import { type FieldLists, hidesFields } from '../../core/options/filter-options.js';
import { commandText } from '../../core/shell-word.js';
import { isViewKey } from '../../core/view-key.js';
import type { Catalog } from '../../server/catalog/catalog.js';
import type { StoredView } from '../../server/catalog/views/view.js';
import type { KafkaTopics } from '../../server/catalog/views/views.js';
import { isOpenLeak, parseDrifts, type StoredDrift } from './stored-drift.js';

interface Notes {
  readonly version: string | undefined;
  readonly topics: KafkaTopics;
  /** By the name of each view that has drifts: finds the leaks that the view's lists leave open, with a cache. */
  readonly byView: ReadonlyMap<string, (lists: FieldLists) => readonly StoredDrift[]>;
}

export class LeakGuard {
  readonly #catalog: Pick<Catalog, 'driftNotes'>;
  readonly #stream: string;
  #known: Notes | undefined;
  #reading: { readonly topics: KafkaTopics; readonly notes: Promise<Notes> } | undefined;

  constructor(catalog: Pick<Catalog, 'driftNotes'>, stream: string) {
    this.#catalog = catalog;
    this.#stream = stream;
  }

  /** Throws `conflict` if the view must not deliver. `topics` is the catalog as the read has confirmed it. */
  async check({ name, private: isPrivate }: StoredView, lists: FieldLists, topics: KafkaTopics): Promise<void> {
    if (!isPrivate || !hidesFields(lists)) return;
    if (this.#reading?.topics !== topics) this.#reading = { topics, notes: this.#read(topics) };
    const { byView } = await this.#reading.notes;
    if (!byView.get(name)?.(lists).length) return;
    const command = commandText('winnow view show', [name]);
    const detail = `The view ${name} has stopped, because it might deliver a hidden field. "${command}" tells its owner how to go on.`;
    refuse('conflict', detail);
  }

  /** Makes the next check ask the catalog. A replica of 0.9.0 stores a drift without advancing the position. */
  expire(): void {
    this.#reading = undefined;
  }

  async #read(topics: KafkaTopics): Promise<Notes> {
    try {
      const known = this.#known;
      const version = await this.#catalog.driftNotes.version();
      // Deleting a view drops its drifts without a new version, and another view may have its name by now.
      const isUnchanged = (name: string): boolean => known!.topics.viewNamed(name) === topics.viewNamed(name);
      if (known !== undefined && known.version === version && [...known.byView.keys()].every(isUnchanged)) return known;
      const notes = version === undefined ? [] : await this.#catalog.driftNotes.ofStream(this.#stream);
      const finders = notes
        .filter(({ key }) => isViewKey(key))
        .map(({ key, text }) => {
          const findLeaks = (lists: FieldLists) => parseDrifts(text).filter((drift) => isOpenLeak(lists, drift));
          return [key.topic, onceForEach(findLeaks)] as const;
        });
      return (this.#known = { version, topics, byView: new Map(finders) });
    } catch (thrown) {
      this.expire();
      throw thrown;
    }
  }
}
