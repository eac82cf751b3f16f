/**
 * Counts one large request body against `admission.inline_bytes_max` (docs/contract/scan-protocol.md §4).
 *
 * The request waits for its share of the budget before the body is read. Meanwhile the body stays with the client, so a
 * waiting request costs no memory. For example, with the default of 256 MiB, three bodies of 59 MiB are read at once.
 *
 * Invariant: a request never waits for the budget while it holds a share, so requests can't deadlock.
 */
import type { Permit } from '../admission/fair-semaphore.js';
import { refuse } from '../core/error-codes.js';
import { FRAMES_COUNTED_AHEAD_BYTES_MAX, POOLED_BODY_BYTES_MAX } from '../core/limits/service-limits.js';
import { acquireOrRefuse, refusePermit } from './acquire.js';
import type { RunnerOptions } from './runner-options.js';

type BodyBudgetDeps = Pick<RunnerOptions, 'admission' | 'clock' | 'metrics' | 'pool'>;

export class BodyBudget {
  readonly #deps: BodyBudgetDeps;
  readonly #shard: string;
  readonly #waitEndsAtMs: number;
  readonly #gone: AbortSignal;
  #permit: Permit | undefined;
  #keptBytes = 0;
  /** When the request's last wait for the budget ended. */
  #waitedUntilMs = -Infinity;
  #isReleased = false;

  /** `gone` aborts when the client disconnects. */
  constructor(deps: BodyBudgetDeps, shard: string, waitEndsAtMs: number, gone: AbortSignal) {
    this.#deps = deps;
    this.#shard = shard;
    this.#waitEndsAtMs = waitEndsAtMs;
    this.#gone = gone;
  }

  /**
   * Waits until a body of this size may be read, and throws `capacity_exhausted` if that takes too long. A body that
   * needs more than the whole budget waits for the whole budget.
   */
  async reserve(bodyBytes: number): Promise<void> {
    const { admission, clock } = this.#deps;
    const budget = admission.inlineBytes;
    this.#permit?.release(clock.nowMs());
    const units = Math.min(withFrames(bodyBytes), budget.units);
    const ask = { shard: this.#shard, units, deadlineAtMs: this.#waitEndsAtMs };
    const waitersBefore = budget.waiting;
    const granted = acquireOrRefuse(budget, ask, this.#deps, this.#gone);
    const mustWait = budget.waiting > waitersBefore;
    this.#permit = await granted;
    if (mustWait) this.#waitedUntilMs = clock.nowMs();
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
    refusePermit({ reason: 'queue_deadline', retryAfterS: 1 });
  }

  /** Call it when the body has arrived. A chunked body may be smaller than was reserved. */
  countArrived(bodyBytes: number): void {
    this.countDecoded(withFrames(bodyBytes));
  }

  /** Call it when the body is decoded, with the memory that the request keeps from now on. */
  countDecoded(keptBytes: number): void {
    const { admission, clock } = this.#deps;
    this.#keptBytes = keptBytes;
    this.#permit?.resize(Math.min(keptBytes, admission.inlineBytes.units), clock.nowMs());
  }

  /** A second call does nothing. */
  release(): void {
    this.#isReleased = true;
    const { clock, pool } = this.#deps;
    // Memory of this size isn't reused. The next body gets its share now, so the memory must really be freed.
    if (this.#permit?.release(clock.nowMs()) && this.#keptBytes > POOLED_BODY_BYTES_MAX)
      setImmediate(() => pool.collectGarbage?.());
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
