/**
 * Opens and reads files by name in one folder of a store. It is used for segments and for the indexes and checkpoints
 * that a broker keeps next to them.
 */
import { Refusal, refuse } from '../../../core/error-codes.js';
import { isNotFound, openIn, type StoredSource } from './stored-file.js';

/** How often to try opening a file that is being replaced. Opening takes microseconds, so a few tries are enough. */
const OPEN_TRIES_MAX = 3;

export class FileFolder {
  /** Absolute, without links. */
  readonly #path: string;
  /** The folder's name in messages. */
  readonly #name: string;
  readonly #field: string;

  constructor(path: string, name: string, field: string) {
    this.#path = path;
    this.#name = name;
    this.#field = field;
  }

  /** Opens a file. Returns undefined if it doesn't exist. */
  open(name: string): StoredSource | undefined {
    try {
      return openIn(this.#path, name, this.#field);
    } catch (thrown) {
      if (isNotFound(thrown)) return undefined;
      throw thrown;
    }
  }

  /** Reads a whole file, or returns undefined if it doesn't exist. Refuses a file larger than `bytesMax`. */
  read(name: string, bytesMax: number): Uint8Array | undefined {
    using source = this.#openLatest(name);
    if (source === undefined) return undefined;
    if (source.length > bytesMax) this.refuseFile(name, `has ${source.length} bytes, more than ${bytesMax}`);
    const bytes = new Uint8Array(source.length);
    return bytes.subarray(0, source.read(0, bytes, 0, bytes.length));
  }

  /** As {@link read}, as text. */
  readText(name: string, bytesMax: number): string | undefined {
    const bytes = this.read(name, bytesMax);
    return bytes === undefined ? undefined : new TextDecoder().decode(bytes);
  }

  /**
   * Refuses with `source_corrupt` because a required file is unusable. `fault` completes the sentence: "is missing".
   */
  refuseFile(name: string, fault: string): never {
    refuse('source_corrupt', `The file ${name} of ${this.#name} ${fault}.`, { field: this.#field });
  }

  /** Refuses with `unavailable` because a file has just disappeared, as happens with retention or compaction. */
  refuseGone(name: string): never {
    refuse('unavailable', `The file ${name} of ${this.#name} was deleted while it was being read. Try again.`, {
      field: this.#field,
    });
  }

  /** Opens a file, and retries if it is replaced meanwhile. Kafka replaces its checkpoints every few seconds. */
  #openLatest(name: string): StoredSource | undefined {
    for (let tries = 1; ; tries++) {
      try {
        return this.open(name);
      } catch (thrown) {
        if (tries === OPEN_TRIES_MAX || !(thrown instanceof Refusal && thrown.code === 'unavailable')) throw thrown;
      }
    }
  }
}
