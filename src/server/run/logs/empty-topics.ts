/**
 * Refuses to read a view directly from the broker (docs/contract/logs.md §7). A view is a filtered topic that Winnow's
 * Kafka proxy serves from a source topic (its "base"). The broker has only an empty placeholder topic of that name,
 * and reading it would look like "no record matched".
 *
 * Invariant: the broker and the catalog are asked only after a read or an offset lookup has found no record at all.
 */
import type { Clock } from '../../../core/clock.js';
import { asRefusal, Refusal } from '../../../core/error-codes.js';
import { TOPICS_LISTED } from '../../../core/limits/catalog-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import type { FetchedLog } from '../../../connectors/remote/log-reading.js';
import type { RemoteLog, TopicRanges } from '../../../connectors/remote/remote-log.js';
import type { RequestContext } from '../run-request.js';

/** How long to cache that an empty topic isn't a view's. A reader polls each partition 4 times a second. */
const ORDINARY_MS = 5000;

interface EmptyTopic extends Pick<RequestContext, 'baseOfView'> {
  readonly remote: RemoteLog;
  readonly topic: string;
  readonly signal: AbortSignal;
}

export class EmptyViewTopic extends Refusal {}

/** The refusal for a view's empty topic if the view isn't in this process's catalog. */
export class OtherViewTopic extends EmptyViewTopic {}

export class EmptyTopics {
  readonly #clock: Clock;
  /**
   * By topic id: until when the topic counts as ordinary. Forever once it has held a record, as it can't be a view's.
   */
  readonly #ordinaryUntilMs = new RecentlyUsed<number>(TOPICS_LISTED, Infinity);

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Throws if these offset ranges belong to a view's empty topic. */
  async checkRanges(ranges: TopicRanges, asked: EmptyTopic): Promise<void> {
    const isEmpty = !ranges.partitions.some((range) => 'end' in range && range.end > 0);
    if (isEmpty && ranges.log?.topicId !== undefined) await this.#refuseView(ranges.log.topicId, asked);
  }

  /** Wraps a partition's reader, so that it throws if the topic turns out to be a view's empty topic. */
  readingOf({ reading, state: { topicId } }: FetchedLog, asked: Omit<EmptyTopic, 'signal'>): FetchedLog['reading'] {
    if (topicId === undefined || asked.remote.isViewTopic === undefined) return reading;
    const next: FetchedLog['reading']['next'] = async (wanted, signal) => {
      const chunk = await reading.next(wanted, signal).catch(async (thrown: unknown) => {
        // A view's reader uses the source topic's offsets, which are out of range in the empty topic.
        if (asRefusal(thrown).code === 'source_changed') await this.#refuseView(topicId, { ...asked, signal });
        throw thrown;
      });
      if (chunk.end > 0) this.#ordinaryUntilMs.set(topicId, Infinity, 0);
      else await this.#refuseView(topicId, { ...asked, signal });
      return chunk;
    };
    return { next };
  }

  /** Throws if the topic is a view's empty topic. `topicId` is in base64url, as Kafka prints it. */
  async #refuseView(topicId: string, { remote, topic, baseOfView, signal }: EmptyTopic): Promise<void> {
    const untilMs = this.#ordinaryUntilMs.get(topicId) ?? -Infinity;
    if (untilMs === Infinity || remote.isViewTopic === undefined) return;
    const found = await baseOfView?.(Buffer.from(topicId, 'base64url').toString('hex')).catch(asRefusal);
    // Without the catalog, the broker can still tell.
    const base = found instanceof Refusal ? undefined : found;
    if (base === undefined && this.#clock.nowMs() < untilMs) return;
    const isView = await remote.isViewTopic(topic, base !== undefined, signal);
    if (isView === true) refuseView(topic, base ?? null, found === undefined ? OtherViewTopic : EmptyViewTopic);
    if (isView === false) this.#ordinaryUntilMs.set(topicId, this.#clock.nowMs() + ORDINARY_MS, 0);
  }
}

/** `base` is the view's source topic, or null if that is unknown or the caller may not see it. */
function refuseView(topic: string, base: string | null, Kind: typeof EmptyViewTopic): never {
  const advice =
    base === null
      ? "Read the view at the address of Winnow's Kafka listener, or read its base with its filter."
      : `Read its base ${base} with the filter that GET /v1/views/${topic} shows.`;
  const byName =
    'You can also search the view by its name, in the console of its service or with POST /v1/search. There, choose the broker that the setting kafka.stream names.';
  const detail = `Topic ${topic} is a view's empty topic. ${advice} ${byName}`;
  throw new Kind({ code: 'invalid_request', detail, field: '/source/topic' });
}
