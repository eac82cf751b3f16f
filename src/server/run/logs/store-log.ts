/** A store (a configured folder of log files) as a {@link Log}. Only workers open stores, so each call is a task. */
import { logStateOf, planPartition, topicName } from '../../../engine/scan/plan/plan-partition.js';
import type { ListReply, ListTask, TopicTask } from '../../../engine/scan/task.js';
import type { FoundTopic, TopicName } from '../../../engine/source/files/listed-partition.js';
import type { Log, LogCall, OpenPartition, WantedPartition, WantedTopics } from './log.js';
import type { PartitionList } from './partition-list.js';

export interface StoreLogDeps {
  readonly partitionList: PartitionList;
  /** How long one task may occupy a worker, in milliseconds. */
  readonly timeMaxMs: number;
  /** Returns when a caller stops waiting for an answer, on the process clock. */
  waitEndsAtMs(call: LogCall): number;
  askWorker<Answer>(task: ListTask | TopicTask, call: LogCall): Promise<Answer>;
}

export class StoreLog implements Log {
  readonly title: string;
  readonly #store: string;
  readonly #deps: StoreLogDeps;

  constructor(store: string, deps: StoreLogDeps) {
    this.title = `Store ${store}`;
    this.#store = store;
    this.#deps = deps;
  }

  topics(_wanted: WantedTopics, call: LogCall): Promise<FoundTopic[]> {
    return this.#deps.askWorker({ kind: 'topic', store: this.#store, grants: call.rights?.stores }, call);
  }

  async partitions(topic: TopicName, call: LogCall): Promise<readonly number[]> {
    const grants = call.rights?.stores;
    return this.#deps.askWorker({ kind: 'topic', store: this.#store, topic: topicName(topic), grants }, call);
  }

  /** Lists only as much of the partition as the scan needs. */
  async open({ place, starts, stored }: WantedPartition, call: LogCall): Promise<OpenPartition> {
    const { partitionList, timeMaxMs, waitEndsAtMs, askWorker } = this.#deps;
    const wanted = {
      store: this.#store,
      grants: call.rights?.stores,
      partition: { ...topicName(place.source), partition: place.partition_id },
      starts,
      stored,
      isolation: place.isolation ?? 'committed',
      timeMaxMs,
    };
    const listed = await partitionList.list(wanted, waitEndsAtMs(call), (task) => askWorker<ListReply>(task, call));
    return { segments: planPartition(listed), state: logStateOf(listed) };
  }
}
