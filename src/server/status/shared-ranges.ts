/** Caches the offset ranges of topics during one group list or scrape, because many groups read the same topic. */
import type { LogState } from '../../core/same-log.js';
import type { TopicLocation } from '../../engine/scan/plan/query.js';
import type { Range } from '../../connectors/remote/remote-log.js';
import type { Log, LogCall, MeasuredTopic, MeasureTopic } from '../run/logs/log.js';
import type { Logs } from '../run/logs/logs.js';

/** A topic's ranges as one group sees them. */
export interface GroupRanges {
  readonly ids: readonly number[];
  /** True if finding each partition's range takes scans. False for a broker, which reports all ranges at once. */
  readonly isScanned: boolean;
  /** `resumeOffset` is the group's next offset. `state`, if the log has one, is used to check the group's stored offset. */
  rangeOf(partition: number, resumeOffset: number): Promise<Range & { readonly state: LogState | undefined }>;
}

export class SharedRanges {
  readonly #logs: Logs;
  readonly #call: LogCall;
  /** One for each log, so that a broker that is down delays the list only once. */
  readonly #measures = new Map<Log, MeasureTopic>();
  readonly #topics = new Map<string, Promise<MeasuredTopic>>();

  constructor(logs: Logs, call: LogCall) {
    this.#logs = logs;
    this.#call = call;
  }

  async of(topic: TopicLocation): Promise<GroupRanges> {
    const log = this.#logs.of(topic);
    const key = JSON.stringify(topic);
    let isOfOtherGroup = this.#topics.has(key);
    let measured = await getOrCreate(this.#topics, key, () => this.#measure(log, topic));
    const rangeOf: GroupRanges['rangeOf'] = async (partition, resumeOffset) => {
      // The group may have read records that arrived after the range was found for another group.
      if (isOfOtherGroup && resumeOffset > (await measured.rangeOf(partition)).end) {
        isOfOtherGroup = false;
        this.#topics.delete(key);
        measured = await getOrCreate(this.#topics, key, () => this.#measure(log, topic));
      }
      return { ...(await measured.rangeOf(partition)), state: measured.state };
    };
    return { ids: measured.ids, isScanned: log.measure === undefined, rangeOf };
  }

  async #measure(log: Log, topic: TopicLocation): Promise<MeasuredTopic> {
    const measure = getOrCreate(this.#measures, log, () => this.#logs.measure(log, this.#call));
    const measured = await measure(topic);
    const ranges = new Map<number, Promise<Range>>();
    return { ...measured, rangeOf: (partition) => getOrCreate(ranges, partition, () => measured.rangeOf(partition)) };
  }
}

function getOrCreate<Key, Value>(known: Map<Key, Value>, key: Key, find: () => Value): Value {
  return known.getOrInsertComputed(key, () => find());
}
