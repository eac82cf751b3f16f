/**
 * Caches *start notes* for one lag measurement: the proxy's records of how a group began reading a partition. Each
 * group's notes are loaded from the catalog once, and those of many groups in one query.
 */
import { type GroupStarts, noteDigest, type StartNote } from '../../server/catalog/groups/start-note.js';

export class KnownStarts {
  readonly #starts: Pick<GroupStarts, 'ofGroups'>;
  readonly #stream: string;
  readonly #loading = new Map<string, Promise<void>>();
  /** By owner and topic, then by partition. */
  readonly #notes = new Map<string, Map<number, StartNote>>();

  constructor(starts: Pick<GroupStarts, 'ofGroups'>, stream: string) {
    this.#starts = starts;
    this.#stream = stream;
  }

  /**
   * Returns a group's notes by partition. On a cache miss it also loads `others`, the groups likely to be needed next.
   */
  async of(
    group: string,
    topic: string,
    others: () => string[] = () => [],
  ): Promise<ReadonlyMap<number, StartNote> | undefined> {
    if (!this.#loading.has(group)) {
      const groups = [...new Set([group, ...others()])].filter((one) => !this.#loading.has(one));
      const loading = this.#load(groups);
      for (const one of groups) this.#loading.set(one, loading);
    }
    await this.#loading.get(group);
    return this.#notes.get(`${noteDigest(this.#stream, group)} ${topic}`);
  }

  async #load(groups: readonly string[]): Promise<void> {
    for (const note of await this.#starts.ofGroups(groups.map((group) => noteDigest(this.#stream, group)))) {
      const key = `${note.owner} ${note.topic}`;
      this.#notes.set(key, (this.#notes.get(key) ?? new Map<number, StartNote>()).set(note.partition, note));
    }
  }
}
