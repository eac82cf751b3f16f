/**
 * Chooses the format in which a *floor*, the offset at which a group began, is committed to Kafka. Uses the format of
 * release 0.6.0 while a replica of that release may still be running (docs/operating/upgrades/0.7.0.md).
 */
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { EARLIER_REPLICAS_PROBE_MS } from '../../../core/limits/start-limits.js';
import { earlierFloorCommit, floorCommit } from '../../../connectors/kafka/floor.js';
import type { StartNotesOptions } from './start-notes.js';

export class FloorFormat {
  /** Until the catalog has answered, the earlier format is the safe one. */
  commit: typeof floorCommit = earlierFloorCommit;
  readonly #options: StartNotesOptions;
  #probes: NodeJS.Timeout | undefined;

  constructor(options: StartNotesOptions) {
    this.#options = options;
  }

  /** Resolves after the catalog's first answer. */
  open(): Promise<void> {
    this.#probes = setInterval(() => this.#probe().catch(this.#options.onFault), EARLIER_REPLICAS_PROBE_MS).unref();
    return this.#probe();
  }

  close(): void {
    clearInterval(this.#probes);
  }

  async #probe(): Promise<void> {
    const found = await this.#options.policies.withStarts((starts) => starts.earlierReplicas()).catch(asRefusal);
    if (found instanceof Refusal) return;
    this.commit = found === 'possible' ? earlierFloorCommit : floorCommit;
    if (found === 'none') this.close();
  }
}
