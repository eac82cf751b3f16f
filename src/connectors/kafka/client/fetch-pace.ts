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

/** The size after the first empty answer: a consumer's default `max.partition.fetch.bytes`. */
const FIRST_BYTES = 1024 * KIB;
const SHRINKING = 4;
/** A broker sends one whole batch anyway, and reads up to `index.interval.bytes` to find it. */
const BYTES_MIN = 4 * KIB;
/** No fetch of Winnow asks for more. */
const BYTES_MAX = 8192 * KIB;
/** The size doubles after this many answers with records, so at most a third of the time goes to failed tries. */
const ANSWERS_PER_STEP = 4;

/**
 * The wait settings for fetching the records that exist now. With `bytesMin` 0, Kafka answers at once if they are on
 * its disk, or if there are none. But AutoMQ reads object storage only within `waitMs`, so that is a consumer's default
 * and not 0.
 */
export const STORAGE_WAIT = { waitMs: 500, bytesMin: 0 } as const;

/** Ten times that wait. Used after the broker has sent no records although the log has more. */
export const REMOTE_WAIT = { waitMs: 5000, bytesMin: 0 } as const;

export class FetchPace {
  /** The most to ask for. */
  bytesMax = Infinity;
  #answers = 0;

  /** True while fetches need {@link REMOTE_WAIT}. */
  get isSlowed(): boolean {
    return this.bytesMax < Infinity;
  }

  /** Records that a fetch got nothing although the log has more. Returns false if the next fetch can't be smaller. */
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
