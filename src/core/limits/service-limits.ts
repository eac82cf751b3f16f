/**
 * Limits on previews, connections and the process, each with its reason. Most other limits are in `limits.ts`.
 * A *turn* or *slice* is one task on a worker thread, and a *slot* is a request's admission to run.
 */
import { DEADLINE_MS_MAX } from './limits.js';

const KIB = 1024;
const MIB = 1024 * KIB;

/**
 * How many records a preview or diff examines. The reference evaluator takes 10–50 µs per 1 KiB record, so the default
 * takes well under a second and the maximum at most a few. Both run in slices, so other scans get their turns.
 */
export const PREVIEW_EXAMINED_DEFAULT = 1_000;
export const PREVIEW_EXAMINED_MAX = 10_000;

/** Records that a preview returns: 100 of 4 KiB of text are 400 KiB of reply. */
export const PREVIEW_RECORDS_DEFAULT = 20;
export const PREVIEW_RECORDS_MAX = 100;

/** Payload bytes of a returned record that a preview shows as text. */
export const PREVIEW_TEXT_BYTES = 4096;

/** The largest JSON body. A worker parses it in one turn at 50–100 MB/s, so in about a tenth of a second. */
export const JSON_BODY_BYTES_MAX = 8 * MIB;

/** Largest MessagePack body: 64 MiB of inline segment bytes and 1 MiB for everything else. */
export const MSGPACK_BODY_BYTES_MAX = 65 * MIB;

/**
 * The largest body that is read without a slot, so that no upload can hold up an acknowledgment. A heartbeat that names
 * all 4,096 partitions has about 20 KiB. On the default of 4,096 connections, such bodies take 128 MiB.
 */
export const SMALL_BODY_BYTES_MAX = 32 * KIB;

/**
 * Bodies of at least this size are parsed by a worker, not counting MessagePack's bin values. For smaller ones, the extra
 * turn costs about what it saves. It is above SMALL_BODY_BYTES_MAX, so a body that waits for a worker has a slot.
 */
export const WORKER_BODY_BYTES_MIN = 256 * KIB;

/**
 * The same for a body with a list of records. A smaller one has up to 200 records of 600 bytes, which take about as long
 * as the extra turn, or at most 7,400 tiny ones, which take a few ms.
 */
export const WORKER_LIST_BYTES_MIN = 128 * KIB;

/** A shorter list of filters isn't remembered (`http/known-filters.ts`), because parsing it takes only microseconds. */
export const KNOWN_LIST_FILTERS_MIN = 16;

/** The most lists of filters that are remembered, over all callers. A scan's body is compared with each of its caller's. */
export const KNOWN_LISTS_MAX = 64;

/** The memory of all remembered lists of filters, including their parsed entries and their plans. */
export const KNOWN_LISTS_MEMORY_BYTES_MAX = 32 * MIB;

/** The same for one list. 4,096 filters of 200 bytes count about 6 MiB. */
export const KNOWN_LIST_MEMORY_BYTES_MAX = KNOWN_LISTS_MEMORY_BYTES_MAX / 4;

/**
 * A JSON body below this size needs no worker if nearly all of it is inline segments. Decoding them costs the main
 * thread about as much as the extra turn, and searching a hostile body of this size takes under 10 ms.
 */
export const WORKER_SEGMENTS_BYTES_MIN = 512 * KIB;

/** The largest body whose memory is used again. A larger one would push everything else out of the pool. */
export const POOLED_BODY_BYTES_MAX = 32 * MIB;

/**
 * Until a body is decoded, it counts twice against `admission.inline_bytes_max`: once for itself, and once for the
 * frames or segments that are made from it. The second part is at most this large. It covers what frames can add to a
 * list, which is about 80 bytes for each of 100,000 records. A larger body needs its full size twice only while a worker
 * decodes it, and large bodies take turns for that.
 */
export const FRAMES_COUNTED_AHEAD_BYTES_MAX = 8 * MIB;

/**
 * A worker parses a body in one turn. Even a JSON list of tiny records takes only about ten slices' time at this size.
 * Larger bodies never get all workers at once.
 */
export const SHORT_PARSE_BYTES_MAX = MIB / 2;

/**
 * Requests that may wait for a slot, or for the memory of their body, over all shards. Past 256 waiters, the drain rate
 * of a loaded service makes the wait longer than most deadlines.
 */
export const ADMISSION_QUEUE_MAX = 256;

/**
 * The highest configurable timeout for receiving a request, after which it gets a 408 and its slot is freed. It equals
 * the longest deadline, because a request that arrives later couldn't be scanned anyway.
 */
export const REQUEST_ARRIVAL_MS_MAX = DEADLINE_MS_MAX;

/**
 * The highest configurable time for a client to read the rest of a finished reply before it is cut off. Until then, up
 * to one slice's pages stay in memory.
 */
export const REPLY_FLUSH_MS_MAX = 600_000;

/**
 * Time from SIGTERM, or from the end of its handover, to a forced end.
 * Scans end within a slice, and the rest is for their receivers to take the last frames.
 */
export const SHUTDOWN_GRACE_MS = 10_000;

/** Log lines that wait to be written, in bytes: some thousand lines, for a disk or a reader that pauses. */
export const LOG_BYTES_MAX = 1 * MIB;

/** Longest shard name (docs/contract/scan-protocol.md §1). */
export const SHARD_NAME_BYTES_MAX = 64;

/**
 * One worker's heap in MiB. A slice holds one read buffer, one record and the open pages (32 MiB together). Segment
 * bytes and compiled patterns are outside the heap. A worker that exceeds this is lost, but the process survives.
 */
export const WORKER_HEAP_MIB_MAX = 512;

/** Adds room for the filters of channels, which no cache evicts. They may take half as much again as is estimated. */
export function computeWorkerHeapMib(channelFilterBytes: number): number {
  return WORKER_HEAP_MIB_MAX + Math.ceil((1.5 * channelFilterBytes) / 2 ** 20);
}

/**
 * The memory that the default pool leaves for each worker, and for the main thread. A worker that scans JSON records of
 * 16 MiB takes about 200 MiB (docs/operating/sizing.md). Above its memory limit, a container is killed as a whole.
 */
export const THREAD_BYTES_PLANNED = 256 * MIB;

/**
 * One worker's young generation in MiB, three times its semi-space. Records allocate nothing, so it only holds a few
 * objects per slice and page. Node's default of 48 wastes memory: a one-minute soak with two workers peaks at 353 MiB
 * resident, against 276 MiB with this value.
 */
export const WORKER_YOUNG_MIB_MAX = 12;

/** The defaults of `slice.records_max` and `slice.bytes_max`. Either takes a worker about a millisecond. */
export const SLICE_RECORDS_DEFAULT = 4096;
export const SLICE_BYTES_DEFAULT = 2 ** 20;
