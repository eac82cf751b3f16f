/** Writes floors as release 0.6.0 does, for as long as one of its replicas may serve (docs/operating/upgrade.md). */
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
