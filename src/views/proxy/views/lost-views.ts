/**
 * Detects lost views: the empty placeholder topics of views that the catalog doesn't have, as after a start with
 * another catalog or a restore of an older one (docs/contract/kafka-progress.md "Lost views"). Passing on the broker's
 * answers for such an empty topic would reset consumers to offset 0.
 *
 * Invariants:
 * - It reads topic settings with Winnow's own login, because consumers seldom have the right to.
 * - A topic that can't be checked counts as an ordinary one. But a failed check never undoes an earlier "lost".
 */
import type { Clock } from '../../../core/clock.js';
import { Refusal } from '../../../core/error-codes.js';
import { WARNING_REPEAT_MS } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { Cluster } from '../../../connectors/kafka/client/cluster.js';
import { topicsNamed } from '../../../connectors/kafka/client/requests.js';
import {
  isWriteLock,
  lostViewAdvice,
  writeLimitsOf,
  writtenTopics,
} from '../../../connectors/kafka/client/view-topics.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { LOST_VIEW_LIMITS, TOPIC_NAME_CHARACTERS_MAX, TOPIC_NAMES_MAX } from '../limits.js';
import { resolvedWithin } from '../../../connectors/remote/resolved-within.js';

const { trustedMs, deniedTrustedMs, shortWaitMs, longWaitMs } = LOST_VIEW_LIMITS;

/** A broker returns these only if the client can't use the topic at all, so they can't reset a consumer's offset. */
const HARMLESS_ERRORS: ReadonlySet<number> = new Set([
  KAFKA_ERRORS.topicForbidden,
  KAFKA_ERRORS.unknownTopic,
  KAFKA_ERRORS.unknownTopicId,
]);

/** False if the partition's error makes the answer safe to pass on, even if the topic is a lost view. */
export function mayMislead({ error }: { readonly error: number }): boolean {
  return !HARMLESS_ERRORS.has(error);
}

export type FindsLostViews = Pick<LostViews, keyof LostViews>;

export interface LostViewOptions {
  readonly cluster: Pick<Cluster, 'send' | 'withRetries'>;
  readonly stopped: AbortSignal;
  readonly clock: Clock;
  /** Called each time that a reader is held back. */
  onWithheld(clientId: string, view: string): void;
  warn(fields: object, message: string): void;
  /** Gets what only a mistake in Winnow can throw. */
  onFault(fault: unknown): void;
}

interface Finding {
  isLost: boolean;
  trustedUntilMs: number;
  warningDueAtMs: number;
  /** The check that is under way, if any. It never rejects. */
  pendingCheck?: Promise<void> | undefined;
}

export class LostViews {
  readonly #options: LostViewOptions;
  readonly #findings = new RecentlyUsed<Finding>(TOPIC_NAMES_MAX, TOPIC_NAME_CHARACTERS_MAX);
  /** True after a check failed despite retries, as when `kafka.broker` lacks credentials. Later checks wait less. */
  #isFailing = false;

  constructor(options: LostViewOptions) {
    this.#options = options;
  }

  /** Returns the lost views among `names`, and logs that their reader waits. `names` must not include known views. */
  async withheld(names: readonly string[], clientId: string): Promise<ReadonlySet<string>> {
    const lost = await this.findLost(names, this.#isFailing ? shortWaitMs : longWaitMs);
    for (const name of lost) this.#report(name, clientId);
    return lost;
  }

  /** Returns those of the topics that are lost views, as far as that is known within `waitMs`. */
  async findLost(names: readonly string[], waitMs: number = shortWaitMs): Promise<ReadonlySet<string>> {
    const findings = new Map(names.map((name) => [name, this.#findingOf(name)]));
    const nowMs = this.#options.clock.nowMs();
    const due = new Map(
      [...findings].filter(([, one]) => one.pendingCheck === undefined && nowMs >= one.trustedUntilMs),
    );
    if (due.size > 0) {
      const pendingCheck = this.#checkWithRetries(due);
      for (const finding of due.values()) finding.pendingCheck = pendingCheck;
    }
    // Readers of a lost view wait anyway, and their other topics shouldn't.
    const awaited = [...findings.values()].flatMap(({ pendingCheck, isLost }) =>
      pendingCheck && !isLost ? [pendingCheck] : [],
    );
    if (awaited.length > 0) await resolvedWithin(Promise.all(awaited), waitMs);
    return this.known(names);
  }

  /** Returns those of the topics that were lost views when the broker was last asked. */
  known(names: readonly string[]): ReadonlySet<string> {
    return new Set(names.filter((name) => this.#findings.get(name)?.isLost));
  }

  #findingOf(name: string): Finding {
    const finding = this.#findings.get(name) ?? { isLost: false, trustedUntilMs: -Infinity, warningDueAtMs: -Infinity };
    this.#findings.set(name, finding, name.length);
    return finding;
  }

  async #checkWithRetries(findings: ReadonlyMap<string, Finding>): Promise<void> {
    const { cluster, clock, stopped, onFault } = this.#options;
    try {
      await cluster.withRetries(stopped, () => this.#checkTopics(findings), this.#isFailing ? 0 : longWaitMs);
      this.#isFailing = false;
    } catch (thrown) {
      this.#isFailing = true;
      if (!(thrown instanceof Refusal) && !stopped.aborted) onFault(thrown);
    } finally {
      for (const finding of findings.values()) {
        finding.pendingCheck = undefined;
        finding.trustedUntilMs = Math.max(finding.trustedUntilMs, clock.nowMs() + trustedMs);
      }
    }
  }

  async #checkTopics(findings: ReadonlyMap<string, Finding>): Promise<void> {
    const { cluster, clock } = this.#options;
    const limits = await cluster.send(undefined, writeLimitsOf([...findings.keys()]));
    const lost = await this.#neverWritten(limits.flatMap(({ name, limit }) => (isWriteLock(limit) ? [name] : [])));
    for (const { name, error } of limits) {
      const finding = findings.get(name)!;
      finding.isLost = lost.has(name);
      if (error === KAFKA_ERRORS.topicForbidden) finding.trustedUntilMs = clock.nowMs() + deniedTrustedMs;
    }
  }

  /** Returns the write-locked topics that never had a record. A partition whose leader is down counts as empty. */
  async #neverWritten(locked: readonly string[]): Promise<ReadonlySet<string>> {
    const { cluster } = this.#options;
    if (locked.length === 0) return new Set();
    const [outlines, written] = [
      await cluster.send(undefined, topicsNamed(locked)),
      await writtenTopics(cluster, locked),
    ];
    return new Set(locked.filter((name, at) => mayMislead(outlines[at]!) && written.get(name) !== true));
  }

  #report(view: string, client_id: string): void {
    const { clock, onWithheld, warn } = this.#options;
    onWithheld(client_id, view);
    const finding = this.#findingOf(view);
    if (clock.nowMs() < finding.warningDueAtMs) return;
    finding.warningDueAtMs = clock.nowMs() + WARNING_REPEAT_MS;
    const advice = lostViewAdvice(view);
    warn({ client_id, view, advice }, "a Kafka client waits for a view that the catalog doesn't have");
  }
}
