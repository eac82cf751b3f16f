/**
 * Divides memory among the searches of a process. Per-search limits alone would multiply by the number of searches.
 *
 * A search's *room* is the byte limit for each of its buffers: the undelivered matches (which may reach twice the
 * room), the fetched data that it keeps, and each running scan. With less room a search reads in smaller steps, and
 * re-reads more. When memory is short, a search whose client has stopped reading drops all that it can read again.
 *
 * Invariant: all searches together claim at most `Rooms.bytesMax`, plus the minimum room for each.
 */
import { type Clock, PROCESS_CLOCK } from '../core/clock.js';
import { ROOM_BYTES_AMPLE, ROOM_BYTES_MAX, ROOM_BYTES_MIN, ROOMS_PER_SEARCH } from './limits.js';
import { SEARCHES_BYTES_MAX, STALLED_MS } from './limits.js';

/** Drops what a search can read again, and returns the bytes that it still uses. Undefined if it can't yet. */
export type GiveUp = () => number | undefined;

export class Rooms {
  bytesMax: number = SEARCHES_BYTES_MAX;
  claimedBytes = 0;
  readonly clock: Clock;
  /** The searches that wait for their client to take an event, the longest wait first. */
  readonly waiting = new Map<Room, { readonly sinceMs: number; readonly giveUp: GiveUp }>();

  constructor(clock: Clock = PROCESS_CLOCK) {
    this.clock = clock;
  }

  /** Lowers the memory of all searches to their share of `memory.max`, if that is less. */
  limitTo(bytes: number): void {
    this.bytesMax = Math.min(bytes, SEARCHES_BYTES_MAX);
  }

  takeFromStalled(): void {
    const nowMs = this.clock.nowMs();
    for (const [room, { sinceMs, giveUp }] of this.waiting) {
      if (nowMs - sinceMs < STALLED_MS) return;
      const usedBytes = giveUp();
      if (usedBytes === undefined) continue;
      room.keep(usedBytes);
      this.waiting.delete(room);
    }
  }
}

/** The one pool that all searches of the process share. */
export const PROCESS_ROOMS = new Rooms();

export class Room {
  bytes = ROOM_BYTES_MIN;
  readonly #all: Rooms;
  #claimedBytes = 0;

  constructor(all: Rooms) {
    this.#all = all;
  }

  /** Resizes the room (`bytes`) by the memory that is free now. `usedBytes` stay claimed even if the room shrinks. */
  claim(usedBytes: number): void {
    if (this.#share < ROOM_BYTES_AMPLE) this.#all.takeFromStalled();
    this.bytes = Math.max(ROOM_BYTES_MIN, Math.min(this.#share, ROOM_BYTES_MAX));
    this.keep(Math.max(usedBytes, this.bytes * ROOMS_PER_SEARCH));
  }

  /** Sets the search's claim on the pool to exactly `usedBytes`, as for a search that is idle or has ended. */
  keep(usedBytes: number): void {
    this.#all.claimedBytes += usedBytes - this.#claimedBytes;
    this.#claimedBytes = usedBytes;
  }

  /** Yields an event. Until the reader asks for the next one, another search may call `giveUp`. */
  *offer<Event>(event: Event, giveUp: GiveUp): Generator<Event, void, void> {
    const { waiting, clock } = this.#all;
    waiting.set(this, { sinceMs: clock.nowMs(), giveUp });
    try {
      yield event;
    } finally {
      waiting.delete(this);
    }
  }

  /** The room that this search can get. It takes two thirds of the free memory, leaving some for the next search. */
  get #share(): number {
    const free = this.#all.bytesMax - this.#all.claimedBytes + this.#claimedBytes;
    return Math.floor((free * 2) / 3 / ROOMS_PER_SEARCH);
  }
}
