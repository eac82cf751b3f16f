/**
 * Reads one partition to find each group's first uncommitted match, during one measurement of the match lag. Cursors at
 * the same offsets share a fetch, so all views of a source topic that have no match cost one read of it.
 *
 * It uses read_committed, so a match in an aborted transaction doesn't count as lag. The cursors that reach an open
 * transaction continue in a second walk, with read_uncommitted. Otherwise a busy transactional topic would never be
 * read to its end.
 */
import type { Clock } from '../../core/clock.js';
import { Refusal } from '../../core/error-codes.js';
import { BROKER_CHUNK_GROWTH, VIEW_FETCH_BYTES } from '../../core/limits/broker-limits.js';
import { MATCH_FIRST_FETCH_BYTES, MATCH_PASSES_PER_TASK } from '../../core/limits/status-limits.js';
import type { LogChunk } from '../../engine/source/log-chunk.js';
import type { RemotePartition } from '../../connectors/remote/remote-log.js';
import { reuseReplyMemory } from '../../connectors/remote/reply-memory.js';
import type { FilteredPartition, Gaps } from './gaps.js';
import type { FirstMatch, MatchCursor } from './match-cursor.js';

const TOO_LATE = new Refusal({ code: 'unavailable', detail: "The broker or the workers didn't answer in time." });

interface PartitionName {
  readonly topic: string;
  readonly partition: number;
  readonly isCommitted: boolean;
}

/** What the walks of one measurement share. */
export interface WalkDeps {
  readonly open: (name: PartitionName, signal: AbortSignal) => Promise<RemotePartition>;
  readonly clock: Clock;
  readonly gaps: Pick<Gaps, 'of' | 'note'>;
  /** When the measurement should end. `signal` aborts some seconds later. */
  readonly endsAtMs: number;
  readonly signal: AbortSignal;
  /** Counts a fetch, and returns its number. */
  noteFetch(bytes: number): number;
}

export class MatchWalk {
  readonly #name: PartitionName;
  readonly #deps: WalkDeps;
  #cursors: readonly MatchCursor[];
  #log: RemotePartition | undefined;
  #topicId: string | undefined;
  /** `#topicId` in hex. */
  #id = '';
  #bytesMax = MATCH_FIRST_FETCH_BYTES;

  constructor(name: PartitionName, cursors: readonly MatchCursor[], deps: WalkDeps) {
    this.#name = name;
    this.#cursors = cursors;
    this.#deps = deps;
  }

  /** The cursor that has waited longest for a fetch. Undefined if none wants more. */
  get due(): MatchCursor | undefined {
    return this.#cursors.filter(({ wantsMore }) => wantsMore).sort(byTurn)[0];
  }

  /** Checks what the cursors remember against the log. That costs a request only after a change of leader. */
  async open(): Promise<void> {
    const { open, signal, gaps } = this.#deps;
    try {
      const log = await open(this.#name, signal);
      this.#topicId = (await log.stateFor([], [], signal)).topicId;
      this.#id = Buffer.from(this.#topicId ?? '', 'base64url').toString('hex');
      for (const cursor of this.#cursors) cursor.setGaps(gaps.of(this.#identifyPartition(cursor), true));
      const identities = this.#cursors.flatMap((cursor) => cursor.identities);
      const state = await log.stateFor([], identities, signal);
      for (const cursor of this.#cursors) cursor.check(state);
      this.#log = log;
      this.catchUp();
    } catch (thrown) {
      this.#fail(this.#cursors, thrown);
    }
  }

  /** Moves the cursors past the ranges that the proxy has rejected by now. Those can grow during the search. */
  catchUp(): void {
    if (this.#log !== undefined) for (const cursor of this.#cursors) cursor.catchUp(this.#topicId);
  }

  /** Fetches once for the cursor that is due. Returns the second walk if that cursor has met an open transaction. */
  async step(): Promise<MatchWalk | undefined> {
    this.catchUp();
    const { due } = this;
    if (due === undefined) return undefined;
    const { signal, clock, endsAtMs } = this.#deps;
    const from = due.next;
    const chunk = await this.#log!.read(from, this.#bytesMax, signal).catch((thrown) => this.#fail([due], thrown));
    if (chunk === undefined) return undefined;
    const turn = this.#deps.noteFetch(chunk.bytes.length);
    if (chunk.bytes.length === 0 && chunk.nextOffset === from) return this.#handOver(from);
    const log = { topicId: this.#topicId, epochs: chunk.epochs };
    const first = Math.min(from, chunk.firstOffset);
    const served = this.#cursors.filter(({ wantsMore, next }) => wantsMore && first <= next && next < chunk.nextOffset);
    served.sort(byTurn);
    const judge = (cursor: MatchCursor): Promise<void> => {
      const { next, finder, skips } = cursor;
      cursor.turn = turn;
      const start = Math.max(next, chunk.logStart);
      return finder.firstMatch(chunk, this.#name.partition, start, skips, signal).then(
        (found) => {
          cursor.noteJudged(found, log, clock.nowMs());
          this.#noteGap(cursor, chunk, start, found);
        },
        (thrown) => this.#fail([cursor], thrown),
      );
    };
    // Thousands of cursors can take longer than the measurement has. Those that are left go first in the next one.
    do await Promise.all(served.splice(0, MATCH_PASSES_PER_TASK).map(judge));
    while (served.length > 0 && clock.nowMs() < endsAtMs);
    reuseReplyMemory(chunk.bytes);
    if (due.wantsMore) this.#bytesMax = Math.min(this.#bytesMax * BROKER_CHUNK_GROWTH, VIEW_FETCH_BYTES);
    return undefined;
  }

  /**
   * Saves a range without matches as a gap. Not if it has faulty records, which a real reader must count and report.
   */
  #noteGap(
    cursor: MatchCursor,
    { epochs = [], aborted, logStart }: LogChunk,
    from: number,
    { next, hasLeftOut }: FirstMatch,
  ): void {
    const epoch = epochs.find(({ first, last }) => first < next && next - 1 <= last)?.epoch;
    if (hasLeftOut || epoch === undefined || this.#id === '') return;
    const abortedIn = aborted.length > 0 ? epoch : Infinity;
    this.#deps.gaps.note(
      this.#identifyPartition(cursor),
      { from, next, epoch, epochFrom: next - 1, abortedIn },
      logStart,
    );
  }

  #identifyPartition({ entry }: MatchCursor): FilteredPartition {
    return { entry, topic: this.#name.topic, id: this.#id, partition: this.#name.partition };
  }

  /**
   * Removes the cursors at `end` or beyond, where this isolation level ends. Returns a read_uncommitted walk for them.
   */
  async #handOver(end: number): Promise<MatchWalk | undefined> {
    const ended = this.#cursors.filter(({ next }) => next >= end);
    this.#cursors = this.#cursors.filter(({ next }) => next < end);
    if (!this.#name.isCommitted) return undefined;
    const uncommitted = new MatchWalk({ ...this.#name, isCommitted: false }, ended, this.#deps);
    await uncommitted.open();
    return uncommitted;
  }

  #fail(cursors: readonly MatchCursor[], thrown: unknown): undefined {
    const { signal, clock } = this.#deps;
    const refusal = signal.aborted ? TOO_LATE : thrown;
    if (!(refusal instanceof Refusal)) throw thrown;
    for (const cursor of cursors) cursor.noteFailure(refusal, clock.nowMs());
    return undefined;
  }
}

function byTurn(a: MatchCursor, b: MatchCursor): number {
  return a.turn - b.turn || a.next - b.next;
}
