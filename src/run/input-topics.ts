/** Topics that a command makes of its inputs, and which no store's folder describes. They replace those of all stores. */
import type { ScanSpec } from '../scan/plan/spec.js';
import type { ListTask } from '../scan/task.js';
import type { FoundTopic, ListedPartition, TopicName } from '../source/files/listed-partition.js';
import type { ScanRequest, SchemaInput } from '../wire/scan-request.js';

export type WantedPartition = Omit<ListTask, 'kind' | 'seen'>;

/** What a scan reads of an input. */
export type ListedInput = Pick<ScanSpec, 'segments' | 'log'>;

/** The methods that take a topic refuse an unknown one, and may wait until its input was read. */
export interface InputTopics {
  all(): FoundTopic[];
  partitionIds(topic: TopicName): Promise<readonly number[]>;
  /** `inStore` lists a partition's folder. */
  list(
    wanted: WantedPartition,
    inStore: (wanted: WantedPartition) => Promise<ListedPartition>,
  ): Promise<ListedInput | ListedPartition>;
  /** Returns the writer schemas that a topic's input brings itself, and none for an unknown topic. */
  schemasOf(topic: TopicName): Promise<SchemaInput[]>;
  /** Returns those of the inputs that were read last, for a record that doesn't say where it is from. */
  recentSchemas(): SchemaInput[];
}

export function withSchemas<Request extends Pick<ScanRequest, 'schemas'>>(
  request: Request,
  more: SchemaInput[] = [],
): Request {
  return more.length === 0 ? request : { ...request, schemas: [...(request.schemas ?? []), ...more] };
}
