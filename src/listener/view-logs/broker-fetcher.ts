/**
 * Fills the kept logs of one base at one broker, for one isolation level. Every answer takes the same way: its batches
 * become pieces of their logs, the filters of the expected readers run over them, and the readers are woken.
 *
 * Only what is asked differs. The *loop* asks for the ends of all logs that readers wait at, and lets the broker wait.
 * For readers that are *behind*, the broker is asked once for each offset that is missing, and waits only for
 * remote storage (`kafka/client/fetch-pace.ts`).
 *
 * Invariant: nothing is fetched that no reader has lately asked for.
 */
import { setTimeout as pause } from 'node:timers/promises';
import { REMOTE_WAIT } from '../../kafka/client/fetch-pace.js';
import { FetchedBatches } from '../../kafka/client/fetched-batches.js';
import { KAFKA_ERRORS } from '../../kafka/protocol/error-codes.js';
import { FETCH_TOPIC_IDS_FROM } from '../../kafka/protocol/messages.js';
import type { FetchedPartition } from '../fetch-messages.js';
import { firstMissed } from '../missed.js';
import type { Arrival } from '../passes/filter-request.js';
import type { FilteringOptions } from '../fetch-options.js';
import { Unjudged } from '../passes/unjudged.js';
import type { Base } from './base.js';
import type { BatchMemory, Block } from './batch-memory.js';
import { type KeptLog, type Piece, wake } from './kept-log.js';
import { EMPTY_PAUSE_MS, GAP_MARGIN, LOGIN_FETCH_BYTES, LOGIN_FETCH_SHARE, LOGIN_PARTITION_BYTES } from './limits.js';
import { AHEAD_PART_BYTES, LOOP_IDLE_MS, LOOP_LINES, LOOP_MS_PER_REPLY, LOOP_WAIT_MS } from './limits.js';

/** The offset to fetch from each log. */
type Wanted = ReadonlyMap<KeptLog, number>;

/** An answer whose pieces are in their logs. It holds its block. */
interface Landed {
  readonly block: Block | undefined;
  readonly pieces: ReadonlyMap<KeptLog, Piece>;
  /** True if the broker has sent nothing of a log that goes on. */
  readonly hasMissed: boolean;
}

/** Any reader would get these errors too, and gets them by asking again. */
const { offsetOutOfRange, leaderNotAvailable, notLeader, olderLeaderEpoch, newerLeaderEpoch } = KAFKA_ERRORS;
const READERS_ERRORS: readonly number[] = [
  offsetOutOfRange,
  leaderNotAvailable,
  notLeader,
  olderLeaderEpoch,
  newerLeaderEpoch,
];

export class BaseFetcher {
  /** The most that one fetch asks for. */
  readonly bytesMax: number;
  /** The Fetches that were answered from its logs since the loop's last fetch. */
  replies = 0;
  readonly #base: Base;
  readonly #isCommitted: boolean;
  readonly #memory: BatchMemory;
  readonly #options: FilteringOptions;
  /** The longest wait comes first. */
  readonly #missing = new Set<readonly [KeptLog, number]>();
  #isCatchingUp = false;
  #lastFiltered: Promise<void> | undefined;
  readonly #tails = new Set<KeptLog>();
  /** The loop's connections that are free, and how many of the others are resting. */
  readonly #freeLines = Array.from({ length: LOOP_LINES }, (_, line) => LOOP_LINES - line);
  #resting = 0;
  #dueAtMs = -Infinity;
  /** The catalog's views, as the loop saw them last. */
  #topics: unknown;

  constructor(base: Base, isCommitted: boolean, memory: BatchMemory, options: FilteringOptions) {
    this.bytesMax = Math.floor(Math.min(LOGIN_FETCH_BYTES, memory.bytesMax * LOGIN_FETCH_SHARE));
    this.#base = base;
    this.#isCommitted = isCommitted;
    this.#memory = memory;
    this.#options = options;
  }

  /** Has the loop fetch the end of a log, for some time from now. */
  wantEnd(log: KeptLog, nowMs: number): void {
    log.awaitedAtMs = nowMs;
    if (log.tail !== undefined) return;
    log.tail = { from: log.end, next: log.end, isBusy: false };
    this.#tails.add(log);
    if (this.#resting === 0 && this.#freeLines.length > 0) void this.#loop(this.#freeLines.pop()!);
  }

  /** Has an offset before the end fetched, unless that is under way. */
  want(log: KeptLog, offset: number): void {
    if (log.coming.has(offset)) return;
    log.coming.add(offset);
    this.#missing.add([log, offset]);
    if (!this.#isCatchingUp) void this.#catchUp();
  }

  async #loop(line: number): Promise<void> {
    const { clock, settings } = this.#options;
    for (;;) {
      this.#resting += 1;
      const restMs = this.#dueAtMs - clock.nowMs();
      if (restMs > 0) await pause(restMs);
      if (this.#base.login.isThrottled) await this.#base.login.ready().catch(() => undefined);
      await this.#memory.reserve(0);
      this.#resting -= 1;
      const wanted = this.#takeTails();
      if (wanted.size === 0) break;
      const repliesMs = settings.tail_interval === 0 ? 0 : Math.min(this.replies * LOOP_MS_PER_REPLY, LOOP_WAIT_MS);
      const restAfterMs = Math.max(settings.tail_interval, repliesMs);
      this.replies = 0;
      this.#dueAtMs = clock.nowMs() + restAfterMs;
      const landed = await this.#fetch(wanted, `end ${line}`, LOOP_WAIT_MS);
      // An empty answer has had its rest at the broker, unless records were missed.
      if (landed.pieces.size > 0) this.#dueAtMs = clock.nowMs() + restAfterMs;
      else if (landed.hasMissed) this.#dueAtMs = Math.max(this.#dueAtMs, clock.nowMs() + EMPTY_PAUSE_MS);
      await this.#filter(wanted, landed, true);
      if (landed.pieces.size > 0) void this.#watchCatalog();
      for (const { tail, end } of wanted.keys()) {
        if (tail === undefined) continue;
        tail.isBusy = false;
        // The answer was cut, so a pause would only let the log run away.
        if (tail.next < end && landed.block !== undefined && landed.pieces.size > 0) this.#dueAtMs = -Infinity;
      }
    }
    this.#freeLines.push(line);
  }

  /** A reader that sleeps must learn that its filter has changed. If the catalog is down, its own Fetch reports that. */
  async #watchCatalog(): Promise<void> {
    const { policies, settings } = this.#options;
    const topics = await policies.kafkaTopics(settings.stream).catch(() => undefined);
    if (topics === this.#topics) return;
    this.#topics = topics;
    wake(this.#tails);
  }

  #takeTails(): Wanted {
    const nowMs = this.#options.clock.nowMs();
    const wanted = new Map<KeptLog, number>();
    for (const log of this.#tails) {
      if (log.tail?.isBusy === true) continue;
      if (nowMs - log.awaitedAtMs > LOOP_IDLE_MS) {
        // A reader that still waits for the end says so now.
        wake([log]);
        if (log.awaitedAtMs < nowMs) log.tail = undefined;
      }
      if (log.tail === undefined) {
        this.#tails.delete(log);
        continue;
      }
      log.tail.isBusy = true;
      wanted.set(log, log.tail.next);
    }
    return wanted;
  }

  async #catchUp(): Promise<void> {
    this.#isCatchingUp = true;
    while (this.#missing.size > 0) {
      await this.#base.login.ready().catch(() => undefined);
      await this.#memory.reserve(this.bytesMax);
      const wanted = this.#takeMissing();
      const landed = wanted.size === 0 ? undefined : await this.#fetch(wanted, 'behind', 0);
      this.#memory.unreserve(this.bytesMax);
      if (landed === undefined) continue;
      if (landed.pieces.size === 0) await pause(EMPTY_PAUSE_MS);
      for (const [log, offset] of wanted) log.coming.delete(offset);
      // The next batches are fetched while these are filtered.
      this.#lastFiltered = this.#filter(wanted, landed, false);
    }
    this.#isCatchingUp = false;
  }

  /** A broker answers only one entry for a partition. */
  #takeMissing(): Wanted {
    const wanted = new Map<KeptLog, number>();
    for (const missing of this.#missing) {
      const [log, offset] = missing;
      if (wanted.has(log)) continue;
      this.#missing.delete(missing);
      if (log.hasEnded || log.pieceAt(offset) !== undefined) log.coming.delete(offset);
      else wanted.set(log, offset);
    }
    return wanted;
  }

  /** Never rejects. */
  async #fetch(wanted: Wanted, line: string, waitMs: number): Promise<Landed> {
    const { clock } = this.#options;
    const [base, bytesMax, isCommitted] = [this.#base, this.bytesMax, this.#isCommitted];
    const share = Math.min(Math.max(Math.floor(bytesMax / wanted.size), LOGIN_PARTITION_BYTES), bytesMax);
    // A broker fills its reply in the order of the request. Many versions read only one partition from remote storage.
    const logs = [...wanted.keys()].sort((one, other) => one.turnAtMs - other.turnAtMs || 0);
    const partitions = logs.map((log) => {
      const { index, leaderEpoch } = log;
      const from = wanted.get(log)!;
      // What reaches into the next piece is thrown away.
      const gapBytes = GAP_MARGIN * log.gapBytes(from);
      const bytes = Math.min(share, gapBytes, log.pace.bytesMax);
      return { topic: base.id, index, leaderEpoch, offset: BigInt(from), bytesMax: bytes };
    });
    const pieces = new Map<KeptLog, Piece>();
    let block: Block | undefined;
    let missed = -1;
    try {
      const isSlowed = logs.some((log) => log.pace.isSlowed && wanted.get(log)! < log.end);
      const request = { ...(isSlowed ? REMOTE_WAIT : { waitMs, bytesMin: 1 }), bytesMax, isCommitted, partitions };
      const memory = (length: number) => (block = this.#memory.allocate(length, clock.nowMs())).bytes;
      const reply = await base.login.fetch(request, FETCH_TOPIC_IDS_FROM, `${base.id} ${isCommitted} ${line}`, memory);
      const answers = new Map(reply.partitions.map((answer) => [answer.index, answer]));
      base.noteFetched(reply.partitions);
      missed = firstMissed(partitions, reply, isCommitted);
      if (missed >= 0) {
        logs[missed]!.pace.noteEmpty(partitions[missed]!.bytesMax);
        logs[missed]!.turnAtMs = clock.nowMs();
      }
      for (const [log, from] of wanted) {
        const answer = answers.get(log.index);
        const piece = answer && !log.hasEnded ? this.#take(log, from, answer, block!, waitMs > 0) : undefined;
        if (piece !== undefined) pieces.set(log, piece);
      }
    } catch (thrown) {
      base.fail(thrown);
    }
    if (pieces.size > 0) block!.onDrop = () => pieces.forEach((piece, log) => log.remove(piece));
    return { block, pieces, hasMissed: missed >= 0 };
  }

  #take(log: KeptLog, from: number, answer: FetchedPartition, block: Block, isEnd: boolean): Piece | undefined {
    const base = this.#base;
    if (answer.error !== KAFKA_ERRORS.none) {
      if (READERS_ERRORS.includes(answer.error)) base.end(log);
      else base.failWith(answer.error);
      return undefined;
    }
    base.noteSuccess();
    const nowMs = this.#options.clock.nowMs();
    const limit = Math.min(log.nextFrom(from), (!isEnd && log.tail?.next) || Infinity);
    const aborted = this.#isCommitted ? answer.aborted : [];
    const batches = new FetchedBatches(answer.records, aborted, limit);
    base.noteTransactions(answer, batches);
    if (log.hasEnded) return undefined;
    log.noteAnswer(answer, batches.lastOffset + 1, nowMs);
    const { tail } = log;
    const known = log.pieceAt(from);
    // A reader meets a batch with a wrong length in its own pass, and reports it. The loop can't get past it.
    const next = known?.next ?? Math.min(Math.max(batches.lastOffset + 1, batches.isBroken ? from + 1 : from), limit);
    if (isEnd && tail !== undefined) tail.next = next;
    if (isEnd && batches.isBroken) log.tail = undefined;
    if (known !== undefined || next <= from) return undefined;
    const piece = { from, next, batches, block, isFiltering: true };
    log.add(piece);
    log.turnAtMs = nowMs;
    log.pace.noteRecords();
    return piece;
  }

  async #filter(wanted: Wanted, { block, pieces }: Landed, isLive: boolean): Promise<void> {
    const { settings, fetchFilter } = this.#options;
    // Readers that are behind ask for what comes next.
    const waiting = isLive ? 0 : wake(wanted.keys());
    const arrivals: Arrival[] = [];
    for (const [{ followers: byCompression, index: partition }, { batches, from }] of pieces) {
      for (const [compression, followers] of byCompression) {
        const unjudged = new Unjudged(batches, from);
        arrivals.push({
          stream: settings.stream,
          topic: this.#base.topic,
          partition,
          compression,
          followers,
          unjudged,
        });
      }
    }
    // PERF: one worker keeps up with a reader that is alone, and a second one would only add CPU time.
    const isAlone = waiting <= 1 && arrivals.every(({ followers }) => followers.size <= 1);
    if (isAlone && !isLive) await this.#lastFiltered;
    await fetchFilter.filterAhead(isAlone || isLive ? [arrivals] : inParts(arrivals), isLive);
    for (const piece of pieces.values()) piece.isFiltering = false;
    // A reader that needs a pass of its own holds the block from here on.
    wake(wanted.keys());
    if (block !== undefined) this.#memory.release(block);
  }
}

/** Splits a backlog's batches into parts that are each worth a worker. */
function inParts(arrivals: readonly Arrival[]): Arrival[][] {
  const parts: Arrival[][] = [];
  let bytes = Infinity;
  for (const arrival of arrivals) {
    if (bytes >= AHEAD_PART_BYTES) {
      parts.push([]);
      bytes = 0;
    }
    parts.at(-1)!.push(arrival);
    bytes += arrival.unjudged.bytesLeft;
  }
  return parts;
}
