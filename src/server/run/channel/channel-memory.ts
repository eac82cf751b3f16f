/**
 * Counts one channel against the service's memory: its unanswered messages like request bodies, its unread replies like
 * pages, and its filters against the share for filters (docs/contract/channel.md "Limits").
 *
 * Invariant: a channel that holds little is never held up here, except for a large message. So channels that have used
 * up a budget can't wait for each other.
 */
import type { FairSemaphore, Permit } from '../../admission/fair-semaphore.js';
import { refuse } from '../../../core/error-codes.js';
import {
  TASK_BATCH_BYTES_MAX,
  UNCOUNTED_CHANNEL_BYTES,
  UNREAD_REPLY_BYTES_MAX,
} from '../../../core/limits/channel-limits.js';
import { acquire } from '../acquire.js';
import type { ChannelScope } from './channel-scope.js';

const NO_MEMORY =
  "The service has no memory left for this shard's filters. Remove some filters, or raise memory.max. Each worker " +
  'holds every filter, so a smaller pool.workers also helps.';

export class ChannelMemory {
  /** The number of unanswered messages, and their bytes. */
  messageCount = 0;
  messageBytes = 0;
  /** The part of `messageBytes` that large messages have reserved for themselves. */
  reservedBytes = 0;
  /** The bytes of the replies that wait for an earlier reply, and of those that wait in the socket. */
  heldBytes = 0;
  unsentBytes = 0;
  readonly #scope: ChannelScope;
  readonly #permits = new Map<FairSemaphore, Permit>();

  constructor(scope: ChannelScope) {
    this.#scope = scope;
  }

  /** True if the channel must stop reading until it has answered some messages. */
  get isFullOfMessages(): boolean {
    const { admission, memory } = this.#scope.options;
    const { inlineBytes, turns } = admission;
    if (this.messageBytes <= UNCOUNTED_CHANNEL_BYTES) return false;
    if (inlineBytes.waiting > 0 || inlineBytes.isOverdrawn(this.#scope.shard) || memory?.isFull === true) return true;
    // Two tasks for each worker keep the pool busy, however large the messages are.
    const tasksMax = 2 * turns.units;
    return this.messageCount >= tasksMax && this.messageBytes >= tasksMax * TASK_BATCH_BYTES_MAX;
  }

  /** How many bytes of replies the channel may hold before it stops making more. */
  get replyBytesMax(): number {
    const { pageBytes } = this.#scope.options.admission;
    const isScarce = pageBytes.waiting > 0 || pageBytes.isOverdrawn(this.#scope.shard);
    return isScarce ? UNCOUNTED_CHANNEL_BYTES : UNREAD_REPLY_BYTES_MAX;
  }

  /** Waits while other replies use up the memory for pages, unless this channel holds some. It must have no running task. */
  async waitForReplyMemory(): Promise<void> {
    const { options, shard, closed } = this.#scope;
    const { admission, clock } = options;
    if (this.heldBytes > 0 || !admission.pageBytes.isOverdrawn(shard)) return;
    const entry = await acquire(admission.pageBytes, { shard, units: 1, deadlineAtMs: Infinity }, clock, closed);
    if (entry !== null && 'permit' in entry) entry.permit.release(clock.nowMs());
  }

  /** Call it when the counts have changed. */
  update(): void {
    const { inlineBytes, pageBytes } = this.#scope.options.admission;
    this.#count(inlineBytes, this.messageBytes - this.reservedBytes - UNCOUNTED_CHANNEL_BYTES);
    this.#count(pageBytes, this.heldBytes + this.unsentBytes - UNCOUNTED_CHANNEL_BYTES);
  }

  /** Changes the memory of the filters from `bytesBefore` to `bytes`. Throws `too_large` if more doesn't fit. */
  countFilters(bytesBefore: number, bytes: number): void {
    const { filterBytes } = this.#scope.options.admission;
    this.#count(filterBytes, bytes);
    if (bytes <= bytesBefore || filterBytes.used <= filterBytes.units) return;
    if (filterBytes.isQuiet(this.#scope.shard) && !filterBytes.isOverdrawn(this.#scope.shard)) return;
    this.#count(filterBytes, bytesBefore);
    refuse('too_large', NO_MEMORY, { field: '/add' });
  }

  release(): void {
    for (const semaphore of this.#permits.keys()) this.#count(semaphore, 0);
  }

  #count(semaphore: FairSemaphore, bytes: number): void {
    if (bytes <= 0 && !this.#permits.has(semaphore)) return;
    const nowMs = this.#scope.options.clock.nowMs();
    const permit = this.#permits.getOrInsertComputed(semaphore, () => semaphore.overdraw(this.#scope.shard, nowMs));
    if (bytes > 0) return permit.resize(bytes, nowMs);
    this.#permits.delete(semaphore);
    permit.release(nowMs);
  }
}
