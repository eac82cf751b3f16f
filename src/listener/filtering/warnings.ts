/** Counts and logs why a client gets no records. Kafka's replies have no room for the reason. */
import type { Problem } from '../../core/error-codes.js';
import { PAUSE_NAME_CHARS_KEPT, PAUSES_KEPT, WARNING_REPEAT_MS } from '../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { WithheldReason } from '../../metrics/table.js';
import type { FetchCall, Reader } from '../exchange.js';
import type { Stop } from './group-stops.js';
import type { FilteringOptions } from './options.js';
import type { KnownReader } from './selections.js';

export class Warnings {
  readonly #options: FilteringOptions;
  readonly #dueAtMs = new RecentlyUsed<number>(PAUSES_KEPT, PAUSE_NAME_CHARS_KEPT);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  noGroup(call: FetchCall, reader: Exclude<Reader, KnownReader>): void {
    if (reader.is === 'unclear') {
      const message = 'one Kafka client id is in several groups: give each program its own client.id';
      this.#report(call, 'group_unclear', { groups: reader.groups }, message);
    } else {
      const message = 'a Kafka client waits until its group is known: if it has none, add it to kafka.clients';
      this.#report(call, 'group_unknown', {}, message);
    }
  }

  noTopic(call: FetchCall): void {
    this.#report(call, 'topic_unknown', {}, 'a Kafka client fetches a topic whose id is not known yet');
  }

  problem(call: FetchCall, reader: KnownReader, topic: string, { code, detail }: Problem): void {
    const name = reader.is === 'group' ? { group: reader.group } : { filter: reader.filter };
    const reason = code === 'revision_disabled' || code === 'catalog_unavailable' ? code : 'filter_failed';
    this.#report(call, reason, { ...name, topic, code }, 'a Kafka client waits for its filter', detail);
  }

  stuck(call: FetchCall, reader: KnownReader, topic: string, partition_id: number, stop: Stop): void {
    // A group's fault is logged once for all replicas, when the catalog takes note of it. That line lacks the damage.
    if (reader.is === 'group' && stop.damage === undefined) this.#options.metrics.fetches.recordWithheld('stuck');
    else this.#report(call, 'stuck', { topic, partition_id, ...stop }, 'a Kafka client is stuck');
  }

  #report(
    { clientId, gone }: FetchCall,
    reason: WithheldReason,
    fields: object,
    message: string,
    detail?: string,
  ): void {
    const { metrics, clock, log } = this.#options;
    if (gone.aborted) return;
    metrics.fetches.recordWithheld(reason);
    const key = JSON.stringify([clientId, reason, fields]);
    if (clock.nowMs() < (this.#dueAtMs.get(key) ?? -Infinity)) return;
    this.#dueAtMs.set(key, clock.nowMs() + WARNING_REPEAT_MS, key.length);
    log.warn({ client_id: clientId, ...fields, detail }, message);
  }
}
