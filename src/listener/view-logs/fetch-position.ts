/** Where one connection reads one partition of a view, and what its kept log has there. */
import type { Compression } from '../../scan/fetch/fetch-task.js';
import type { AskedPartition, FetchedPartition } from '../fetch-messages.js';
import type { Base } from './base.js';
import type { KeptLog } from './kept-log.js';
import { LOG_TRUSTED_MS } from './limits.js';
import type { FetchReply } from './login.js';

/** A reader that is behind has this many pieces fetched beyond its results: one to filter, and one on its way. */
export const PIECES_AHEAD = 2;

export class Place {
  readonly base: Base;
  readonly isCommitted: boolean;
  readonly compression: Compression;
  /** As its last Fetch has it. */
  asked: AskedPartition;
  offset: number;
  /** True until the broker has answered the reader's own offset and epoch. */
  isChecking = true;
  /** One of these is the answer. With neither, it is worth asking again. */
  log: KeptLog | undefined;
  refusal: { readonly answer: FetchedPartition; readonly endpoints: FetchReply['endpoints'] } | undefined;
  /** The catalog as it was when the reader's filter was last looked up. */
  catalog: unknown;
  /** How far results are ready from `offset` on, the bytes of their matches, and the memory of their passes. */
  reach = 0;
  matchBytes = 0;
  passBytes = 0;
  /** True if there are batches at `reach` that only a pass of its own will filter. */
  needsPass = false;
  /** Where the next batches end, and their bytes. `hasGap` is true if more should be fetched from there. */
  batchesEnd = 0;
  batchBytes = 0;
  hasGap = false;

  constructor(base: Base, asked: AskedPartition, isCommitted: boolean, compression: Compression) {
    this.base = base;
    this.isCommitted = isCommitted;
    this.compression = compression;
    this.asked = asked;
    this.offset = Number(asked.offset);
  }

  /** True if a Fetch goes on from here, so that the broker would have nothing new to say about its offset and epoch. */
  goesOnWith(base: Base, asked: AskedPartition, isCommitted: boolean, nowMs: number): boolean {
    const { log } = this;
    if (base !== this.base || isCommitted !== this.isCommitted) return false;
    if (this.isChecking || this.refusal !== undefined)
      return asked.offset === this.asked.offset && asked.leaderEpoch === this.asked.leaderEpoch;
    if (log === undefined || log.hasEnded || (asked.leaderEpoch >= 0 && asked.leaderEpoch !== log.leaderEpoch))
      return false;
    const isRecent = log.tail !== undefined || nowMs - log.answeredAtMs < LOG_TRUSTED_MS || base.login.isThrottled;
    const { logStart, highWatermark } = log.offsets;
    return isRecent && asked.offset >= this.asked.offset && asked.offset >= logStart && asked.offset <= highWatermark;
  }

  get canMove(): boolean {
    return this.needsPass || this.reach > this.offset;
  }

  /** Call it at the start of each Fetch. */
  begin(asked: AskedPartition): void {
    this.asked = asked;
    this.reach = this.offset = Number(asked.offset);
    this.matchBytes = this.passBytes = 0;
  }

  /** Moves `reach` over the results that have come, and looks at the batches behind them, up to `bytesMin` or more. */
  advance(log: KeptLog, bytesMin: number, nowMs: number): void {
    const follower = log.followers.get(this.compression)?.get(this);
    log.readAtMs = nowMs;
    if (follower !== undefined) {
      follower.seenAtMs = nowMs;
      follower.next = this.offset;
      for (let pass = follower.passAt(this.reach); pass?.results !== undefined; pass = follower.passAt(this.reach)) {
        this.matchBytes += pass.results.bytesOf(follower.passes.get(pass)!);
        this.passBytes += pass.bytes;
        this.reach = follower.lastOffsetIn(pass) + 1;
      }
    }
    let piece = log.pieceAt(this.reach);
    this.needsPass = piece?.isFiltering === false;
    this.batchesEnd = this.reach;
    this.batchBytes = 0;
    for (let count = 1; piece !== undefined; count += 1, piece = log.pieceAt(piece.next)) {
      piece.block.wantedAtMs = nowMs;
      this.batchesEnd = piece.next;
      this.batchBytes += piece.batches.bytes.length;
      if (count >= PIECES_AHEAD && this.batchBytes >= bytesMin) break;
    }
    this.hasGap = piece === undefined && this.matchBytes <= Math.max(this.asked.bytesMax, 0);
  }
}
