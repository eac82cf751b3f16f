/**
 * Fetches for the readers that are behind, at one broker and for one isolation level. The broker is asked for the next
 * offset that each log lacks, and waits only for remote storage (`kafka/client/fetch-pace.ts`).
 *
 * For example, A reads at 40 and B at 9,000. Their log is asked for at 40 and at 9,000 in turns. If B is
 * only a few fetches ahead, A gets longer turns, so that they meet and share all further fetches.
 *
 * Invariants:
 * - Nothing is fetched that no reader has lately asked for.
 * - While one answer is filtered, only the next one is fetched.
 */
import { setTimeout as pause } from 'node:timers/promises';
import type { Clock } from '../../core/clock.js';
import type { Base } from './base.js';
import type { BatchMemory } from './batch-memory.js';
import type { Filling } from './filling.js';
import { type KeptLog, type LogReader, wake } from './kept-log.js';
import { CATCH_UP_FETCHES, CATCH_UP_TURN_MS, EMPTY_PAUSE_MS, PIECES_AHEAD } from './limits.js';
import type { Landed, LogFetcher, WantedLog } from './log-fetch.js';

interface Behind {
  readonly base: Base;
  /** The offset that was asked for last. */
  from: number;
  /** The offsets that the last fetch with batches has brought. */
  offsetsPerFetch: number;
  turnBeganAtMs: number;
}

interface Gap {
  readonly from: number;
  readonly windowBytes: number;
}

export class Backlog {
  readonly #fetcher: LogFetcher;
  /** `remote` is for the logs that wait for remote storage, so that they hold up no other. */
  readonly #kind: 'local' | 'remote';
  readonly #filling: Filling;
  readonly #memory: BatchMemory;
  readonly #clock: Clock;
  readonly #behind = new Map<KeptLog, Behind>();
  #isRunning = false;

  constructor(fetcher: LogFetcher, kind: 'local' | 'remote', filling: Filling, memory: BatchMemory, clock: Clock) {
    this.#fetcher = fetcher;
    this.#kind = kind;
    this.#filling = filling;
    this.#memory = memory;
    this.#clock = clock;
  }

  /** A reader of this log lacks batches before its end. */
  note(base: Base, log: KeptLog): void {
    if (!this.#behind.has(log)) this.#behind.set(log, { base, from: -1, offsetsPerFetch: 0, turnBeganAtMs: 0 });
    if (!this.#isRunning) void this.#loop();
  }

  async #loop(): Promise<void> {
    const { brokerClient, bytesMax } = this.#fetcher;
    let filtered: Promise<void> | undefined;
    this.#isRunning = true;
    while (this.#behind.size > 0) {
      await brokerClient.ready().catch(() => undefined);
      await this.#memory.reserve(bytesMax);
      const wanted = this.#takeMissing();
      const landed = wanted.length === 0 ? undefined : await this.#fetcher.fetch(wanted, this.#kind, false);
      this.#memory.unreserve(bytesMax);
      if (landed === undefined) continue;
      if (landed.pieces.size === 0) await pause(EMPTY_PAUSE_MS);
      const before = filtered;
      filtered = this.#filter(wanted, landed, before);
      await before;
    }
    this.#isRunning = false;
  }

  async #filter(wanted: readonly WantedLog[], { block, pieces }: Landed, before?: Promise<void>): Promise<void> {
    const logs = wanted.map(({ log }) => log);
    const filled = this.#filling.fillBacklog(pieces, before);
    wake(logs);
    await filled;
    const nowMs = this.#clock.nowMs();
    for (const log of logs) for (const reader of log.readers) reader.askForMore(nowMs);
    wake(logs);
    if (block !== undefined) this.#memory.release(block);
  }

  /** The log that has waited longest comes first. Many brokers read only one partition from remote storage. */
  #takeMissing(): WantedLog[] {
    const nowMs = this.#clock.nowMs();
    const bytesAhead = new Map<LogReader['owner'], number>();
    const hasEnough = ({ owner }: LogReader): boolean => {
      if (!bytesAhead.has(owner)) bytesAhead.set(owner, owner.bytesAhead(nowMs));
      return bytesAhead.get(owner)! >= PIECES_AHEAD * this.#fetcher.bytesMax;
    };
    const wanted: WantedLog[] = [];
    for (const [log, behind] of this.#behind) {
      const gaps = log.pace.isSlowed === (this.#kind === 'remote') ? gapsOf(log, nowMs, hasEnough) : [];
      const gap = takeTurn(log, gaps, behind, nowMs);
      if (gap === undefined) this.#behind.delete(log);
      else wanted.push({ base: behind.base, log, from: (behind.from = gap.from), windowBytes: gap.windowBytes });
    }
    return wanted.sort((one, other) => one.log.turnAtMs - other.log.turnAtMs || 0);
  }
}

/** A broker answers only one entry for a partition, so its gaps take turns. */
function takeTurn(log: KeptLog, gaps: readonly Gap[], behind: Behind, nowMs: number): Gap | undefined {
  const fetched = log.pieceAt(behind.from);
  if (fetched !== undefined) behind.offsetsPerFetch = fetched.next - fetched.from;
  // The gap that has the turn has moved on to here.
  const reached = log.firstMissing(behind.from, Infinity)!;
  const current = gaps.find(({ from }) => from === reached);
  const ahead = gaps.find(({ from }) => from > reached);
  const isNear = ahead !== undefined && ahead.from - reached <= CATCH_UP_FETCHES * behind.offsetsPerFetch;
  if (current !== undefined && isNear && nowMs - behind.turnBeganAtMs < CATCH_UP_TURN_MS) return current;
  behind.turnBeganAtMs = nowMs;
  return ahead ?? gaps[0];
}

/** Returns the offsets at which readers lack batches, in ascending order. The widest window comes first. */
function gapsOf(log: KeptLog, nowMs: number, hasEnough: (reader: LogReader) => boolean): Gap[] {
  const gaps: Gap[] = [];
  for (const reader of log.readers) {
    const { ownPassAt, unjudged, windowBytes } = reader;
    if (windowBytes === 0) continue;
    let from: number | undefined;
    if (ownPassAt !== undefined && log.pieceAt(ownPassAt) === undefined) from = ownPassAt;
    else if (unjudged !== undefined && reader.isActive(nowMs) && !hasEnough(reader)) from = log.firstMissing(unjudged);
    if (from !== undefined && from < log.backlogEnd) gaps.push({ from, windowBytes });
  }
  return gaps.sort((one, other) => one.from - other.from || other.windowBytes - one.windowBytes);
}
