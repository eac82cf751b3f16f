/** Warns that Winnow's quota at a broker delays readers, and names the views whose backlogs use it. */
import { WARNING_REPEAT_MS } from '../../../core/limits/fetch-limits.js';
import type { FilteringOptions } from '../fetch-options.js';
import { QUOTA_VIEWS_LOGGED } from './limits.js';

const ADVICE =
  'Raise consumer_byte_rate for the user or client id in kafka.broker with kafka-configs, and request_percentage if ' +
  'it has one. Winnow needs no restart. To stop a backlog, use winnow view pause.';

const PROBING_ADVICE =
  'They reach 100 MB/s within a minute. To start at full speed, set kafka.quota to the consumer_byte_rate of the ' +
  'principal in kafka.broker, or to "none" if it has none. Winnow reads the quota itself if that principal has ' +
  'DescribeConfigs on the cluster, and uses PLAIN or SCRAM.';

/** The warning about a slow start is logged only after this much waiting. A shorter wait isn't worth a warning. */
const PROBING_WARNING_AFTER_MS = 5000;

/** Byte counts are reset after this time. Each warning also resets them, so this matters only without warnings. */
const COUNTED_MS_MAX = 2 * WARNING_REPEAT_MS;

export class QuotaReport {
  readonly #broker: string;
  readonly #options: FilteringOptions;
  /** By view, since `#countedFromMs`. Views that share a fetch each count all of it. */
  readonly #backlogBytes = new Map<string, number>();
  #countedFromMs = -Infinity;
  #dueAtMs = -Infinity;
  #probedMs = 0;

  constructor(broker: string, options: FilteringOptions) {
    this.#broker = broker;
    this.#options = options;
  }

  noteBacklog(view: string, bytes: number): void {
    this.#forgetOld(COUNTED_MS_MAX);
    this.#backlogBytes.set(view, (this.#backlogBytes.get(view) ?? 0) + bytes);
  }

  /** Says once why backlogs wait although the broker has throttled nothing. */
  noteProbing(waitedMs: number): void {
    const wasLogged = this.#probedMs >= PROBING_WARNING_AFTER_MS;
    this.#probedMs += waitedMs;
    if (wasLogged || this.#probedMs < PROBING_WARNING_AFTER_MS) return;
    this.#options.log.warn(
      { broker: this.#broker, advice: PROBING_ADVICE },
      "backlogs start slowly beside live readers, because Winnow's quota isn't known",
    );
  }

  /** Logs the warning. `throttleMs` is 0 if Winnow waits for its own budget, without being throttled by the broker. */
  warn(throttleMs: number): void {
    const { clock, log } = this.#options;
    if (clock.nowMs() < this.#dueAtMs) return;
    this.#dueAtMs = clock.nowMs() + WARNING_REPEAT_MS;
    this.#forgetOld(COUNTED_MS_MAX);
    const backlogs = Array.from(this.#backlogBytes, ([view, bytes]) => ({ view, bytes }))
      .sort((one, other) => other.bytes - one.bytes)
      .slice(0, QUOTA_VIEWS_LOGGED);
    log.warn(
      { broker: this.#broker, throttle_ms: throttleMs, backlogs, advice: ADVICE },
      "a broker's quota throttles Winnow's principal: backlogs give way to live readers",
    );
    this.#forgetOld(0);
  }

  #forgetOld(ageMs: number): void {
    const nowMs = this.#options.clock.nowMs();
    if (nowMs - this.#countedFromMs < ageMs) return;
    this.#countedFromMs = nowMs;
    this.#backlogBytes.clear();
  }
}
