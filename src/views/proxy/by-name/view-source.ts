/**
 * Presents a view as a log of its own, for one request (docs/contract/search.md §5). It has the partitions and offsets
 * of its base, and the batches that its consumers get. So a search or a sample reads it like a compacted topic, and
 * none of their filters, counts or hints can depend on what the view hides.
 *
 * Invariants:
 * - The base's stored bytes and its topic id never leave this class.
 * - Nor do the base's name and errors about it, unless the caller may read the base. Only the audit log gets `origin`.
 */
import type { StoredView } from '../../../server/catalog/views/view.js';
import { type ErrorCode, Refusal, refuse } from '../../../core/error-codes.js';
import { VIEW_FETCH_BYTES } from '../../../core/limits/broker-limits.js';
import { identityOfTopic } from '../../../core/log-identity.js';
import { hidesFields } from '../../../core/options/filter-options.js';
import type { LogState } from '../../../core/same-log.js';
import { printedId } from '../../../connectors/kafka/client/requests.js';
import type { OffsetLookup, RemoteLog, RemotePartition } from '../../../connectors/remote/remote-log.js';
import type { RemoteTopic, RemoteView } from '../../../connectors/remote/remote-log.js';
import type { Policies } from '../../../server/run/groups/policies.js';
import { reuseReplyMemory } from '../../../connectors/remote/reply-memory.js';
import { confirmView, definitionOfView, type ViewDefinition } from './view-definition.js';
import { ViewFilter, type ViewFilterDeps } from './view-filter.js';

type TopicName = Pick<RemoteTopic, 'stream' | 'topic'>;

export interface ViewSourceDeps extends ViewFilterDeps {
  readonly broker: RemoteLog;
  readonly policies: Policies;
  readonly mayReadBase: boolean;
}

/** The only explanations of a failure that a caller without grants on the base gets. */
const CAUSES: Partial<Record<ErrorCode, string>> = {
  unavailable: "The broker or the schema registry doesn't give what it needs.",
  source_changed: 'Its log has changed, or ends before that offset.',
  source_corrupt: 'Its log is damaged.',
  conflict: "Its filter can't run as it was saved.",
};

export class ViewSource implements RemoteView {
  readonly format = 'kafka';
  readonly hasStreams = false;
  readonly hasTransactions = true;
  readonly version: string;
  readonly hidesFields: boolean;
  readonly origin: RemoteView['origin'];
  readonly #definition: ViewDefinition;
  readonly #deps: ViewSourceDeps;
  readonly #filter: ViewFilter;
  /** The topic ids of the view and the base, as Kafka prints them. */
  readonly #ownId: string;
  readonly #baseId: string;

  private constructor(definition: ViewDefinition, deps: ViewSourceDeps) {
    const { view, entry, version } = definition;
    this.version = version;
    this.hidesFields = entry.view !== 'faults' && hidesFields(entry.definition!.beside);
    this.origin = { base: view.topic, filterDigest: entry.definition!.digest };
    this.#definition = definition;
    this.#deps = deps;
    this.#filter = new ViewFilter(entry, view.topic, deps);
    this.#ownId = printedId(view.topic_id);
    this.#baseId = printedId(view.base_id);
  }

  /** Throws `conflict` if the view is paused or deleted. */
  static async of(view: StoredView, deps: ViewSourceDeps): Promise<ViewSource> {
    return new ViewSource(await definitionOfView(deps.policies, view), deps);
  }

  get throttledUntilMs(): number {
    return this.#deps.broker.throttledUntilMs;
  }

  get byteRate(): RemoteLog['byteRate'] {
    return this.#deps.broker.byteRate;
  }

  confirm(): Promise<void> {
    return confirmView(this.#deps.policies, this.#definition);
  }

  topics(_only: string | undefined, signal: AbortSignal): ReturnType<RemoteLog['topics']> {
    return this.#deps.broker.topics(this.#definition.view.name, signal);
  }

  partitionCount(topic: TopicName, signal: AbortSignal): Promise<number> {
    return this.#guarded(this.#deps.broker.partitionCount(this.#baseOf(topic), signal));
  }

  offsetLookup(signal: AbortSignal): OffsetLookup {
    const lookup = this.#deps.broker.offsetLookup(signal);
    return {
      ends: (topic) => lookup.ends(this.#baseOf(topic), identityOfTopic(this.#baseId)),
      // Don't ask for the newest timestamp: it may be that of a record which the view hides.
      ranges: async (topic, { wantsNewest: _newest, ...wanted } = {}) => {
        const { log = {}, partitions } = await this.#guarded(lookup.ranges(this.#baseOf(topic), wanted));
        return {
          log: this.#ownState(log),
          partitions: partitions.map((range) => (range instanceof Refusal ? this.#masked(range) : range)),
        };
      },
    };
  }

  async open(
    topic: RemoteTopic,
    partition: number,
    opening: AbortSignal,
    isOfSearch?: boolean,
  ): Promise<RemotePartition> {
    const base = await this.#guarded(this.#deps.broker.open(this.#baseOf(topic), partition, opening, isOfSearch));
    const ofBase = (identity: string | null | undefined): string | undefined =>
      identity?.replace(identityOfTopic(this.#ownId), identityOfTopic(this.#baseId));
    const view: RemotePartition = {
      stateFor: async (stored, continued, signal) => {
        const storedOffsets = stored.map((storedOffset) => ({
          ...storedOffset,
          log_identity: ofBase(storedOffset.log_identity) ?? null,
        }));
        return this.#ownState(await this.#guarded(base.stateFor(storedOffsets, continued.map(ofBase), signal)));
      },
      end: (signal) => this.#guarded(base.end(signal)),
      // Search for the last record from offset 0, since the last match may be anywhere.
      nearLast: async () => 0,
      offsetAt: (timeUs, signal) => this.#guarded(base.offsetAt(timeUs, signal)),
      read: async (from, _bytesMax, signal) => {
        const stored = await this.#guarded(base.read(from, VIEW_FETCH_BYTES, signal));
        const chunk = await this.#filter.apply(stored, partition, from, signal).catch((thrown: unknown) => {
          signal.throwIfAborted();
          throw thrown instanceof Refusal ? this.#masked(thrown) : thrown;
        });
        if (chunk !== stored) reuseReplyMemory(stored.bytes);
        return chunk;
      },
    };
    // This checks the base's id before any record is read.
    await view.stateFor([], [], opening);
    return view;
  }

  wait(topic: RemoteTopic, ends: ReadonlyMap<number, number>, signal: AbortSignal): Promise<void> {
    return this.#deps.broker.wait(this.#baseOf(topic), ends, signal);
  }

  async mayElect(topic: RemoteTopic, signal: AbortSignal): Promise<boolean> {
    return (await this.#deps.broker.mayElect?.(this.#baseOf(topic), signal)) === true;
  }

  /** Nothing to close: the connections belong to `deps.broker`. */
  async close(): Promise<void> {}

  #baseOf<Topic extends TopicName>(topic: Topic): Topic {
    return { ...topic, topic: this.#definition.view.topic };
  }

  /** Swaps the base's topic id for the view's. Throws if the base was recreated: the view is for the old topic. */
  #ownState(state: LogState): LogState {
    if ((state.topicId ?? '') !== this.#baseId) this.#refuseLostBase();
    return { ...state, topicId: this.#ownId };
  }

  #refuseLostBase(): never {
    refuse('source_changed', `The base of the view ${this.#definition.view.name} was deleted, or was created again.`);
  }

  #guarded<Answer>(ofBroker: Promise<Answer>): Promise<Answer> {
    return ofBroker.catch((thrown: unknown) => {
      if (!(thrown instanceof Refusal)) throw thrown;
      if (thrown.code === 'not_found') this.#refuseLostBase();
      throw this.#masked(thrown);
    });
  }

  #masked(refusal: Refusal): Refusal {
    const { code, retryable, retry_after_s } = refusal.problem;
    if (this.#deps.mayReadBase || code === 'capacity_exhausted') return refusal;
    const sentences = [
      `The view ${this.#definition.view.name} can't be read.`,
      CAUSES[code] ?? [],
      "With the grants of the view's base, this request tells more.",
    ];
    return new Refusal({
      code,
      detail: sentences.flat().join(' '),
      field: '/broker',
      ...(retryable !== undefined && { retryable }),
      ...(retry_after_s !== undefined && { retry_after_s }),
    });
  }
}
