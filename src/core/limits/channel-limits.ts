/** Limits of channels (docs/contract/channel.md), each with its reason. */

const KIB = 1024;
const MIB = 1024 * KIB;

/** Filters on one channel. The memory for filters, a share of `memory.max`, may allow fewer. */
export const CHANNEL_FILTERS_MAX = 100_000;

/**
 * Open channels for each scan that `admission.scans_per_shard` and `admission.scans_total` allow. A broker needs one
 * channel for each topic, and an idle channel takes only a few kilobytes. The defaults give 256 and 1,024.
 */
export const CHANNELS_PER_SCAN = 16;

/** The estimated size of a batch's reply. It fits four million matches, which a worker encodes in about 0.2 s. */
export const CHANNEL_REPLY_BYTES_MAX = 32 * MIB;

/** A task takes no further batch once it has this many bytes. That is about half a millisecond of work. */
export const TASK_BATCH_BYTES_MAX = 256 * KIB;

/** A channel stops reading while this many messages have no reply yet. It also stops at two tasks for each worker. */
export const UNANSWERED_MESSAGES_MAX = 4096;

/** A channel takes no new work while it holds this many bytes of replies that the caller hasn't read. */
export const UNREAD_REPLY_BYTES_MAX = MIB;

/**
 * A channel may hold this many bytes of messages, and as many of replies, outside the service's budgets. So it goes on,
 * slowly, when others have used up the budgets. A larger message waits for its memory like a large request body.
 */
export const UNCOUNTED_CHANNEL_BYTES = 128 * KIB;
