/**
 * Learns how much of one partition a fetch may ask for, if its records lie in remote storage (KIP-405).
 *
 * A broker cancels a remote read that takes too long, and answers with neither records nor an error. In Kafka 3.6 and
 * 3.7 the limit is the fetch's own wait, and from 3.8 on it is `remote.fetch.max.wait.ms`. So the same fetch would stay
 * empty for ever. After such an answer, fetches get a longer wait and ask for less. They grow again while records come.
 *
 * Invariant: a partition that never gave such an answer is fetched as if this class didn't exist.
 */

const KIB = 1024;

/** The first step down is what a consumer asks of a partition by default. */
const FIRST_BYTES = 1024 * KIB;
const SHRINKING = 4;
/** A broker sends one whole batch anyway, and reads up to `index.interval.bytes` to find it. */
const BYTES_MIN = 4 * KIB;
/** No fetch of Winnow asks for more. */
const BYTES_MAX = 8192 * KIB;
/** The size doubles after this many answers with records. Tries that fail then take at most a third of the time. */
const ANSWERS_PER_STEP = 4;

/**
 * For a fetch of the records that exist now. A broker never waits for no bytes, so it answers at once if they are on
 * its disk, or if there are none. But AutoMQ reads object storage only within the wait, so it gets a consumer's
 * default.
 */
export const STORAGE_WAIT = { waitMs: 500, bytesMin: 0 } as const;

/** The same with ten times the wait, after the broker has sent nothing of a log that goes on. */
export const REMOTE_WAIT = { waitMs: 5000, bytesMin: 0 } as const;

export class FetchPace {
  /** The most to ask for. */
  bytesMax = Infinity;
  #answers = 0;

  /** True while fetches need {@link REMOTE_WAIT}. */
  get isSlowed(): boolean {
    return this.bytesMax < Infinity;
  }

  /** A fetch of `askedBytes` got nothing, although the log goes on. Returns false if the next one will be the same. */
  noteEmpty(askedBytes: number): boolean {
    const { isSlowed } = this;
    this.bytesMax = isSlowed ? Math.max(Math.floor(askedBytes / SHRINKING), BYTES_MIN) : FIRST_BYTES;
    this.#answers = 0;
    return !isSlowed || this.bytesMax < askedBytes;
  }

  noteRecords(): void {
    if (!this.isSlowed || (this.#answers += 1) < ANSWERS_PER_STEP) return;
    this.bytesMax = 2 * this.bytesMax < BYTES_MAX ? 2 * this.bytesMax : Infinity;
    this.#answers = 0;
  }
}
