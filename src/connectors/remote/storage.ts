/** How a broker keeps a topic. What it doesn't tell is undefined. */
export interface Storage {
  readonly isCompacted?: boolean | undefined;
  /** The age at which records are deleted, or {@link NO_LIMIT}. */
  readonly retentionMs?: number | undefined;
  /** The size of all partitions at which records are deleted, or {@link NO_LIMIT}. */
  readonly retentionBytes?: number | undefined;
  /** Of one replica of each partition. */
  readonly sizeBytes?: number | undefined;
}

export const NO_LIMIT = -1;
