/**
 * The folder of a partition as a Kafka broker wrote it, with transactions that were committed, aborted and left open, and what
 * the official consumer returned from it.
 */
import { KAFKA_PARTITIONS } from '../../test/support/kafka/kafka-fixtures.js';
import { layOut } from '../../test/support/kafka/kafka-stores.js';
import type { GroupJob } from './read-group.js';

const RECORDED = 'transactions-open-at-end';

export interface KafkaLog {
  readonly name: string;
  readonly job: GroupJob;
  /** Records that the official consumer returned, reading committed ones. */
  readonly records: number;
  /** Offsets of those that the group's filter selects. */
  readonly selected: readonly number[];
}

/** Lays the partition out in `folder`, as in the data folder of its broker. */
export function layOutKafkaLog(folder: string): KafkaLog {
  const { topic } = layOut(folder, RECORDED);
  const { expected } = KAFKA_PARTITIONS.find(({ name }) => name === RECORDED)!;
  const committed = expected.filter((record) => record.committed);
  const isSafe = ({ value }: (typeof expected)[number]): boolean =>
    typeof value === 'string' && value !== '' && JSON.parse(value).after?.mode === 'safe';
  return {
    name: `kafka ${topic}`,
    job: {
      name: 'safe-mode',
      filter: {
        v: 1,
        evaluator_version: 1,
        codec: 'json',
        expr: { pred: { field: 'after.mode', op: 'eq', value: { kind: 'string', value: 'safe' } } },
      },
      from: { source: { stream: 'kafka', topic }, store: 'kafka' },
    },
    records: committed.length,
    selected: committed.filter(isSafe).map(({ offset }) => offset),
  };
}
