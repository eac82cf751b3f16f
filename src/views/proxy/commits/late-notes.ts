/**
 * Makes the notes that the catalog couldn't take at the OffsetFetch of a consumer with `assign()`. That consumer is told
 * its commit and reads on. It sends no heartbeat and doesn't ask again, so without this its commit would never be renewed.
 */
import { type Asker, noteKeyOf } from '../../../server/catalog/groups/start-note.js';
import { type AskedPartition, noteOffsetFetch } from '../../../server/catalog/groups/start-steps.js';
import { LATE_NOTES_MAX, LATE_NOTES_RETRY_MS } from '../../../core/limits/start-limits.js';
import { commitOf } from '../../../connectors/kafka/floor.js';
import type { Keeper } from './due-commits.js';

interface LateNote {
  readonly asker: Asker;
  readonly asked: AskedPartition;
}

export class LateNotes {
  readonly #keeper: Keeper;
  readonly #notes = new Map<string, LateNote>();
  #timer: NodeJS.Timeout | undefined;
  #isClosed = false;

  constructor(keeper: Keeper) {
    this.#keeper = keeper;
  }

  /** Call it after each OffsetFetch of a non-member. `isNoted` is false if the catalog has failed. */
  update(asker: Asker, partitions: readonly AskedPartition[], isNoted: boolean): void {
    for (const asked of partitions) {
      const key = noteKeyOf({ ...asker, ...asked });
      this.#notes.delete(key);
      if (isNoted || commitOf(asked.stored) === undefined || this.#notes.size >= LATE_NOTES_MAX) continue;
      const stored = { offset: asked.stored.offset, metadata: '' };
      this.#notes.set(key, { asker, asked: { topic: asked.topic, partition: asked.partition, stored } });
    }
    this.#schedule();
  }

  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#timer);
  }

  #schedule(): void {
    if (this.#notes.size === 0 || this.#isClosed) return;
    this.#timer ??= setTimeout(() => void this.#retry(), LATE_NOTES_RETRY_MS).unref();
  }

  async #retry(): Promise<void> {
    const keeper = this.#keeper;
    const noting = Array.from(this.#notes, async ([key, note]) => {
      const { connection } = note.asker;
      const asker = { ...note.asker, connection: keeper.due.has(connection) ? connection : undefined };
      const fetch = { asker, partitions: [note.asked], isRunning: true, retentionMs: keeper.retentionMs };
      const isNoted = (await keeper.run(noteOffsetFetch(fetch))) !== undefined;
      if (isNoted && this.#notes.get(key) === note) this.#notes.delete(key);
    });
    await Promise.all(noting).catch(keeper.options.onFault);
    this.#timer = undefined;
    this.#schedule();
  }
}
