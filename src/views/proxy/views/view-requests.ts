/**
 * Makes a view look like its base (source topic) in all requests but fetches (docs/contract/kafka-progress.md "Other
 * requests for a view"). Most go to the broker unchanged, and the views in its reply are then corrected.
 *
 * Invariants:
 * - The catalog is asked only after a broker has answered on the connection, so never before a login.
 * - Offsets are returned only once the catalog has confirmed which topics are views, or for the views that continue
 *   during an outage (`catalog.grace`). All other requests can use the catalog's last known list of views.
 */
import { indexTopics, type KafkaTopics } from '../../../server/catalog/views/views.js';
import { Refusal } from '../../../core/error-codes.js';
import type { CatalogGrace } from '../../../server/run/groups/catalog-grace.js';
import type { Confirmation, Policies } from '../../../server/run/groups/policies.js';
import { VIEWS_CONFIRM_MS_MAX } from '../limits.js';
import { findBases, type ViewCall } from './bases.js';
import { refuseUnlocking } from './lock-edits.js';
import { answerOffsetsFromBases } from './offsets.js';
import type { showBases } from './partitions.js';
import { type Refused, type refuseProduce, viewsWritten } from './refusals.js';
import { resolvedWithin } from '../../../connectors/remote/resolved-within.js';

export type TopicSource = Pick<Policies, 'confirmation' | 'kafkaTopics' | 'lastKafkaTopics'>;

/** Stands in for a catalog that has never answered. Its views are then treated as lost (lost-views.ts). */
const NO_VIEWS = indexTopics({ views: [], filtered: new Map() });

export class ViewRequests {
  private readonly source: TopicSource;
  private readonly stream: string;
  private readonly grace: CatalogGrace | undefined;

  constructor(source: TopicSource, stream: string, grace?: CatalogGrace) {
    this.grace = grace;
    this.source = source;
    this.stream = stream;
  }

  /** Returns undefined unless the request writes to a view. Other writes never wait for the catalog. */
  async refusalOf(call: ViewCall, refuse: typeof refuseProduce): Promise<Refused | undefined> {
    const last = this.source.lastKafkaTopics(this.stream);
    if (!last?.views.length) return undefined;
    const named = viewsWritten(call, last);
    if (named.length === 0) return undefined;
    const bases = await findBases(call, named);
    const views = viewsWritten(call, (await this.recent()) ?? last).filter(({ name }) => bases.has(name));
    for (const view of views) call.warn(view, `a producer was refused, because ${view.name} is a view`);
    return views.length === 0 ? undefined : refuse(call, views);
  }

  /** Returns undefined unless the request would make a view's topic writable. Uses the catalog's last answer. */
  refusalOfEdit(call: ViewCall): Promise<Refused | undefined> | undefined {
    const last = this.source.lastKafkaTopics(this.stream);
    return last?.views.length ? refuseUnlocking(call, last) : undefined;
  }

  /** Returns the reply for the client, or undefined if the broker's is right. */
  async corrected(call: ViewCall, reply: Buffer, correct: typeof showBases): Promise<Uint8Array | undefined> {
    return correct(call, reply, (await this.recent()) ?? NO_VIEWS);
  }

  /** Like `corrected`, for ListOffsets and OffsetForLeaderEpoch. */
  async offsetsOfBases(call: ViewCall, reply: Buffer): Promise<Uint8Array | undefined> {
    const confirmed = this.grace && this.source.confirmation();
    const graced = confirmed && (await this.grace?.standIn(confirmed));
    return answerOffsetsFromBases(
      call,
      reply,
      graced === undefined ? await this.confirmed(confirmed) : undefined,
      graced,
    );
  }

  /** Goes by the catalog's last answer. Returns undefined if the name is no view's. */
  baseOf(name: string): string | undefined {
    return this.source.lastKafkaTopics(this.stream)?.viewNamed(name)?.topic;
  }

  /** The current views, or undefined if the catalog is unavailable. The catalog logs that itself. */
  async confirmed(confirmed?: Confirmation): Promise<KafkaTopics | undefined> {
    try {
      return await this.source.kafkaTopics(this.stream, confirmed);
    } catch (thrown) {
      if (thrown instanceof Refusal) return undefined;
      throw thrown;
    }
  }

  /** The catalog's answer if that comes soon, or else the last one. */
  async recent(): Promise<KafkaTopics | undefined> {
    if (this.grace?.isServing === true) return this.source.lastKafkaTopics(this.stream);
    const confirmed = await resolvedWithin(this.confirmed(), VIEWS_CONFIRM_MS_MAX);
    return confirmed ?? this.source.lastKafkaTopics(this.stream);
  }
}
