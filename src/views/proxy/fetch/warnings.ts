/** Counts and logs why a client gets no records. Kafka's replies have no field for the reason. */
import type { Problem } from '../../../core/error-codes.js';
import { PAUSE_NAME_CHARS_KEPT, PAUSES_KEPT, WARNING_REPEAT_MS } from '../../../core/limits/fetch-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { WithheldReason } from '../../../server/metrics/table.js';
import { faultAdvice, leftOutText } from '../../../core/record/fault-advice.js';
import { STALLED } from '../../../server/status/reader-waits.js';
import type { PartitionWait } from '../../../api/group-status.js';
import type { LeftOut } from '../../../api/page.js';
import type { FetchCall } from '../exchange.js';
import type { Stop } from './group-stops.js';
import type { FilteringOptions } from '../fetch-options.js';
import { DEFAULT_CLIENT_ID, type KnownReader, type ReaderOfTopic } from './selections.js';

const NOT_SERVED = {
  group_unknown:
    'a Kafka client waits until its group is known: if it has none, let it read a view (winnow view create), or add ' +
    'its client id or a pattern to kafka.clients. If it has one, it needs a client.id of its own, not a default such ' +
    'as rdkafka. All its connections must also reach one replica from one address, so a balancer or NAT must keep ' +
    'that address (in Kubernetes, externalTrafficPolicy: Local)',
  group_unclear: 'one Kafka client id is in several groups: give each program its own client.id, or a view',
  topic_unknown: 'a Kafka client fetches a topic whose id is not known yet',
  view_paused: 'a Kafka client waits for a paused view: winnow view resume lets it go on',
  view_deleted: 'a Kafka client waits for a deleted view: create the view again, or give the client another topic',
  view_forbidden:
    "a Kafka client may not read a private view: if it should, let its user or role read the view's topic",
  base_forbidden: "a Kafka client waits for a private view whose base Winnow can't read: winnow view show says why",
  base_replaced:
    'a Kafka client waits for a view whose base a broker lacks: winnow view show asks all brokers, and says how to go on',
  view_in_share_group: "a share group can't read a view: let it read the base, and give the group a filter",
} as const;

/** Why a topic isn't read at all. The other members go to the log. */
export interface Closed {
  readonly reason: keyof typeof NOT_SERVED;
  readonly topic?: string;
  readonly view?: string;
  readonly private?: true;
  readonly groups?: readonly string[];
}

export class Warnings {
  readonly #options: FilteringOptions;
  readonly #dueAtMs = new RecentlyUsed<number>(PAUSES_KEPT, PAUSE_NAME_CHARS_KEPT);

  constructor(options: FilteringOptions) {
    this.#options = options;
  }

  closed(call: FetchCall, { reason, ...fields }: Closed): void {
    if (reason === 'group_unknown') this.#options.proxyState.unknownReaders.note(call.clientId, fields.topic!);
    this.#report(call, reason, fields, NOT_SERVED[reason]);
  }

  problem(call: FetchCall, reader: KnownReader | undefined, topic: string, problem: Problem): void {
    const { code, detail } = problem;
    if (problem === DEFAULT_CLIENT_ID) return this.closed(call, { reason: 'group_unknown', ...nameOf(reader), topic });
    const other = code === 'capacity_exhausted' ? 'overloaded' : 'filter_failed';
    const reason = code === 'revision_disabled' || code === 'catalog_unavailable' ? code : other;
    this.#report(call, reason, { ...nameOf(reader), topic, code }, 'a Kafka client waits for its filter', { detail });
  }

  /** An outage of the registry gives one line for a topic, however many of its partitions wait. */
  schemaPending(call: FetchCall, reader: KnownReader, topic: string, wait: PartitionWait): void {
    const more = { ...wait, advice: faultAdvice(wait) };
    this.#report(
      call,
      'schema_pending',
      { ...nameOf(reader), topic },
      'a Kafka client waits for the schema registry',
      more,
    );
  }

  /** Logs a long wait. It is counted only if its cause is unknown, because known causes have their own counters. */
  stalled(call: FetchCall, reader: KnownReader, topic: string, wait: PartitionWait): void {
    if (wait.reason === STALLED) this.#options.metrics.fetches.recordWithheld('stalled');
    this.#log(call, { ...nameOf(reader), topic }, 'a Kafka client waits long although there are records', wait);
  }

  /**
   * Logs the undelivered records of a client without a group. Those of a group are logged with the group's counters.
   */
  leftOut(call: FetchCall, reader: KnownReader, topic: string, left_out: Readonly<LeftOut>): void {
    if (Object.keys(left_out).length === 0) return;
    const advice = leftOutText(left_out).faults.map((fault) => faultAdvice(fault));
    const more = { left_out, advice: advice.join(' ') };
    this.#log(call, { ...nameOf(reader), topic }, 'records of a Kafka client are left out', more);
  }

  leftInGap(clientId: string, { reader, topic }: ReaderOfTopic, where: object): void {
    const advice =
      'An empty poll is not the end. Let the program poll for longer, or until its position is at the end offset. ' +
      'With librdkafka, set enable.partition.eof=true and wait for that event.';
    const message = 'Kafka clients keep leaving among rejected records, before the end of the log';
    this.#log({ clientId }, { ...nameOf(reader), topic }, message, { ...where, advice });
  }

  overtaken(call: FetchCall, { reader, topic }: ReaderOfTopic, where: object): void {
    const reason = "retention has passed its offset. Any matches between the two that it hadn't read are gone";
    this.#log(call, { ...nameOf(reader), topic }, "a Kafka client goes on at the log's start", { ...where, reason });
  }

  stuck(call: FetchCall, reader: KnownReader, topic: string, partition_id: number, stop: Stop): void {
    // A group's fault is logged once for all replicas, when the catalog takes note of it. That line lacks the damage.
    if (reader.is !== 'named' && stop.damage === undefined) this.#options.metrics.fetches.recordWithheld('stuck');
    else
      this.#report(call, 'stuck', { ...nameOf(reader), topic, partition_id, ...stop }, 'a Kafka client is stuck', {
        advice: faultAdvice(stop) || undefined,
      });
  }

  #report(call: FetchCall, reason: WithheldReason, fields: object, message: string, more: object = {}): void {
    if (call.disconnected.aborted) return;
    this.#options.metrics.fetches.recordWithheld(reason);
    this.#log(call, fields, message, more);
  }

  /** A line that differs from a recent one only in `more` is left out. */
  #log({ clientId }: Pick<FetchCall, 'clientId'>, fields: object, message: string, more: object): void {
    const { clock, log } = this.#options;
    const key = JSON.stringify([clientId, message, fields]);
    if (clock.nowMs() < (this.#dueAtMs.get(key) ?? -Infinity)) return;
    this.#dueAtMs.set(key, clock.nowMs() + WARNING_REPEAT_MS, key.length);
    log.warn({ client_id: clientId, ...fields, ...more }, message);
  }
}

function nameOf(reader: KnownReader | undefined): object {
  if (reader?.is === 'view') return { view: reader.view.name };
  return reader?.is === 'group' ? { group: reader.group } : { filter: reader?.filter };
}
