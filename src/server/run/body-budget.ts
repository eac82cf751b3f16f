/**
 * Counts one large request body against `admission.inline_bytes_max` (docs/contract/scan-protocol.md §4).
 *
 * The request waits for its share of the budget before the body is read. Meanwhile the body stays with the client, so a
 * waiting request costs no memory. For example, with a budget of 256 MiB, three bodies of 59 MiB are read at once.
 *
 * A chunked body has no announced size, so its share doubles as it arrives. Several such bodies could use up the budget
 * and then wait for each other. To avoid that deadlock, one body at a time may grow beyond the budget (an "overdraft").
 * A second body may too, if it belongs to another shard.
 */
import type { FairSemaphore, Permit } from '../admission/fair-semaphore.js';
import { Refusal, refuse } from '../../core/error-codes.js';
import { FRAMES_COUNTED_AHEAD_BYTES_MAX, POOLED_BODY_BYTES_MAX } from '../../core/limits/service-limits.js';
import { acquireOrRefuse } from './acquire.js';
import type { RunnerOptions } from './runner-options.js';

type BodyBudgetDeps = Pick<RunnerOptions, 'admission' | 'clock' | 'metrics' | 'pool'>;

const NO_MEMORY =
  'The request waited too long for the memory of its body, which other large bodies are using. Try again later, or ' +
  'send fewer at once. The service limits that memory with admission.inline_bytes_max.';

export class BodyBudget {
  readonly #deps: BodyBudgetDeps;
  readonly #shard: string;
  readonly #waitEndsAtMs: number;
  readonly #disconnected: AbortSignal;
  #permit: Permit | undefined;
  /** Held while a chunked body grows beyond the budget. */
  #overdraft: Permit | undefined;
  #countedBytes = 0;
  /** When the request's last wait for the budget ended. */
  #waitedUntilMs = -Infinity;
  #isReleased = false;

  /** `disconnected` aborts when the client disconnects. */
  constructor(deps: BodyBudgetDeps, shard: string, waitEndsAtMs: number, disconnected: AbortSignal) {
    this.#deps = deps;
    this.#shard = shard;
    this.#waitEndsAtMs = waitEndsAtMs;
    this.#disconnected = disconnected;
  }

  /**
   * Waits until a body of this size may be read, and throws `capacity_exhausted` if that takes too long. Call it again
   * when a chunked body has outgrown that size. A body that needs more than the whole budget counts as the whole budget.
   */
  async reserve(bodyBytes: number): Promise<void> {
    const { inlineBytes: budget, overdrafts } = this.#deps.admission;
    const units = Math.min(withFrames(bodyBytes), budget.units);
    if (this.#permit === undefined) this.#permit = await this.#waitFor(budget, units);
    else if (budget.used - this.#countedBytes + units > budget.units)
      this.#overdraft ??= await this.#waitFor(overdrafts, 1);
    this.#count(units);
    // The reply may have closed just after the permit was granted.
    if (this.#isReleased) this.release();
  }

  /**
   * Throws `capacity_exhausted` if the request's deadline passed while the request waited for the budget. The deadline
   * is in the body, so it wasn't known during the wait.
   */
  checkDeadline(deadlineAtMs: number): void {
    if (this.#waitedUntilMs < deadlineAtMs) return;
    this.#deps.metrics.recordRefusal('queue_deadline');
    refuse('capacity_exhausted', NO_MEMORY, { retry_after_s: 1 });
  }

  /** Call it when the body has arrived. A chunked body may be smaller than was reserved. */
  countArrived(bodyBytes: number): void {
    this.#count(withFrames(bodyBytes));
  }

  /** Call it when the body is decoded, with the memory that the request keeps from now on. */
  countDecoded(keptBytes: number): void {
    this.#count(keptBytes);
  }

  /** A second call does nothing. */
  release(): void {
    this.#isReleased = true;
    const { clock, pool } = this.#deps;
    this.#overdraft?.release(clock.nowMs());
    // A body this large isn't pooled. Its share of the budget goes to the next body now, so force a garbage collection.
    if (this.#permit?.release(clock.nowMs()) && this.#countedBytes > POOLED_BODY_BYTES_MAX)
      setImmediate(() => pool.collectGarbage?.());
  }

  #count(bytes: number): void {
    const { admission, clock } = this.#deps;
    this.#countedBytes = Math.min(bytes, admission.inlineBytes.units);
    this.#permit?.resize(this.#countedBytes, clock.nowMs());
  }

  async #waitFor(semaphore: FairSemaphore, units: number): Promise<Permit> {
    const ask = { shard: this.#shard, units, deadlineAtMs: this.#waitEndsAtMs };
    const waitersBefore = semaphore.waiting;
    const granted = acquireOrRefuse(semaphore, ask, this.#deps, this.#disconnected);
    if (semaphore.waiting === waitersBefore) return granted;
    try {
      return await granted;
    } catch (thrown) {
      if (!(thrown instanceof Refusal) || thrown.code !== 'capacity_exhausted') throw thrown;
      throw new Refusal({ ...thrown.problem, detail: NO_MEMORY });
    } finally {
      this.#waitedUntilMs = this.#deps.clock.nowMs();
    }
  }
}

/** Throws `too_large` if a request's decoded segments exceed `admission.inline_bytes_max` by themselves. */
export function checkInlineSize(segments: readonly Uint8Array[], limit: number): void {
  const given = segments.reduce((sum, segment) => sum + segment.byteLength, 0);
  if (given <= limit) return;
  const detail = `The inline segments have ${given} bytes, but the limit is ${limit}. Send fewer at a time, or read them from a store.`;
  refuse('too_large', detail, { field: '/segments', limit, given });
}

function withFrames(bodyBytes: number): number {
  return bodyBytes + Math.min(bodyBytes, FRAMES_COUNTED_AHEAD_BYTES_MAX);
}
