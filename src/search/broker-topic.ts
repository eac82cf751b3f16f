/** A broker's topic as one search reads it: the chunks for its windows, and the ends of its partitions as they grow. */
import { asRefusal, type Problem, Refusal, refuse } from '../core/error-codes.js';
import { BROKER_CHUNK_BYTES, VIEW_FAULTS_MAX } from '../core/limits/broker-limits.js';
import { RecentlyUsed } from '../core/recently-used.js';
import { changeOf, kafkaIdentityAt, type LogState, type ReaderPlace } from '../core/same-log.js';
import type { FetchedLog } from '../source/remote/log-reading.js';
import type { LogChunk, RecordFault } from '../source/remote/log-chunk.js';
import type { OffsetLookup, RemoteLog, RemotePartition, RemoteTopic } from '../source/remote/remote-log.js';
import type { Cursor, Window } from './cursor.js';
import { PARTITIONS_MAX, RECORD_BYTES_GUESS, ROOM_BYTES_MAX } from './limits.js';

/** A fetch asks for a little more than the estimate, because a batch that is cut off has to be fetched again. */
const FETCH_MARGIN = 1.1;

/** Marks the problems that come from the broker. */
export const BROKER_FIELD = '/broker';

/** It has the offsets from `first` on. */
type Chunk = LogChunk & { readonly first: number };

export interface WindowLog extends FetchedLog {
  /** Those of a view, in the chunks that were read so far. */
  readonly faults: readonly RecordFault[];
}

export class BrokerTopic {
  readonly #remote: RemoteLog;
  readonly #name: RemoteTopic;
  readonly #partitions = new Map<number, { readonly log: RemotePartition; bytesPerOffset: number }>();
  /** By partition. */
  readonly #kept = new RecentlyUsed<Chunk>(PARTITIONS_MAX, ROOM_BYTES_MAX);
  #lookup: OffsetLookup | undefined;

  constructor(remote: RemoteLog, name: RemoteTopic) {
    this.#remote = remote;
    this.#name = name;
  }

  get keptBytes(): number {
    return this.#kept.totalWeight;
  }

  /** Returns the log as the scan of a window sees it. Forwards it ends with the first chunk, so no chunk is cut up. */
  async logOf({ cursor, kind, from, to, offsets, roomBytes }: Window, signal: AbortSignal): Promise<WindowLog> {
    const { partition } = cursor;
    const key = String(partition);
    const known = this.#partitions.get(partition) ?? {
      log: await this.#remote.open(this.#name, partition, signal).catch(marked),
      bytesPerOffset: RECORD_BYTES_GUESS,
    };
    this.#partitions.set(partition, known);
    const kept = this.#kept.get(key);
    this.#kept.delete(key);

    const fetch = async (offset: number, ending: AbortSignal) => {
      const upTo = Math.min(to, from + offsets, kept !== undefined && kept.first > offset ? kept.first : to);
      const wanted = Math.ceil((upTo - offset) * known.bytesPerOffset * FETCH_MARGIN);
      const bytesMax = Math.min(wanted, roomBytes, BROKER_CHUNK_BYTES);
      const chunk = await known.log.read(offset, bytesMax, ending).catch(marked);
      const { bytes, firstOffset: first, nextOffset, logStart } = chunk;
      // A scan would count those offsets, but not say where they are. The next try finds them at the window's start.
      if (offset > from && logStart > offset) {
        this.#kept.delete(key);
        refuse('source_changed', 'The broker deletes records while they are read.');
      }
      if (bytes.length === 0 && nextOffset < to) {
        const detail = `The partition now ends at offset ${chunk.end}, before the end of the search. Try again.`;
        refuse('unavailable', detail, { field: BROKER_FIELD });
      }
      if (bytes.length === 0) return { ...chunk, first: nextOffset };
      known.bytesPerOffset = bytes.length / Math.max(nextOffset - first, 1);
      return { ...chunk, first: Math.min(first, offset) };
    };
    const faults: RecordFault[] = [];
    const next: FetchedLog['reading']['next'] = async ({ offset }, ending) => {
      const fits = kept && (kept.mayOverlap === true || offset === from ? kept.first <= offset : kept.first === offset);
      const chunk = fits && offset < kept.nextOffset ? kept : await fetch(offset, ending);
      if (offset === from) this.#kept.set(key, chunk, memoryOf(chunk));
      this.#kept.trim(roomBytes);
      for (const fault of chunk.faults ?? []) if (fault.offset >= offset) faults.push(fault);
      const goesOn = kind === 'newest' && faults.length < VIEW_FAULTS_MAX;
      return { ...chunk, end: goesOn ? to : Math.min(to, chunk.nextOffset) };
    };
    return { reading: { next }, faults, state: await known.log.stateFor([], [cursor.identity], signal).catch(marked) };
  }

  /** Returns a problem if the log no longer has what the cursor has read. */
  async changeFor({ partition, read, identity }: Cursor, signal: AbortSignal): Promise<Problem | undefined> {
    const state = await this.#remote
      .open(this.#name, partition, signal)
      .then((log) => log.stateFor([], [identity], signal))
      .catch(asRefusal);
    if (state instanceof Refusal) return undefined;
    return changeProblem(state, { offset: read - 1, log_identity: identity ?? null });
  }

  /** Returns the cursor's identity with the leader epoch of its place, or as it is if that can't be found. */
  async markOf({ partition, read, identity }: Cursor, signal: AbortSignal): Promise<string | undefined> {
    const state = await this.#remote
      .open(this.#name, partition, signal)
      .then((log) => log.stateFor([{ offset: read - 1, log_identity: null }], [], signal))
      .catch(asRefusal);
    if (state instanceof Refusal || changeOf(state, { offset: -1, log_identity: identity ?? null })) return identity;
    return kafkaIdentityAt(state, read - 1) ?? identity;
  }

  /** True if the broker's quota has held Winnow back since that time. */
  wasThrottledSince(atMs: number): boolean {
    return this.#remote.throttledUntilMs > atMs;
  }

  /** Lets go of a partition's chunk unless it has `offset`. */
  keepOnly(partition: number, offset: number): void {
    const kept = this.#kept.get(String(partition));
    if (kept && (offset < kept.first || offset >= kept.nextOffset)) this.#kept.delete(String(partition));
  }

  dropChunks(): void {
    for (const key of this.#kept.keys()) this.#kept.delete(key);
  }

  /** See {@link OffsetLookup.ends}. A search passes the same signal each time. */
  ends(identity: string | undefined, signal: AbortSignal): Promise<(number | undefined)[]> {
    return (this.#lookup ??= this.#remote.offsetLookup(signal)).ends(this.#name, identity);
  }
}

/** Returns a search's problem if `place` doesn't fit the log. */
export function changeProblem(log: LogState, place: ReaderPlace): Problem | undefined {
  const change = changeOf(log, place);
  return change === undefined
    ? undefined
    : { code: 'source_changed', detail: `The log has changed: ${change}. Start a new search.` };
}

function memoryOf({ bytes, faults = [] }: Chunk): number {
  return bytes.buffer.byteLength + faults.length * RECORD_BYTES_GUESS;
}

function marked(thrown: unknown): never {
  throw thrown instanceof Refusal ? new Refusal({ ...thrown.problem, field: BROKER_FIELD }) : thrown;
}
