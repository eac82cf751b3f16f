/**
 * The replies of `GET /v1/sources` and `GET /v1/topics` (docs/contract/logs.md §7). An unknown figure is absent, never
 * 0.
 */
import * as Type from 'typebox';
import { RecordTime, Uint53, words } from '../primitives.js';

const SourceKindSchema = words(['broker', 'store'], 'The member of a request that takes the name.');

const SourceSchema = Type.Object({
  name: Type.String(),
  kind: SourceKindSchema,
  address: Type.Optional(
    Type.String({ description: "A broker's URL, with words in capitals for its credentials and files." }),
  ),
  schema_registry: Type.Optional(Type.String({ description: "The registry's URL, likewise. Only beside `address`." })),
});
export type Source = Type.Static<typeof SourceSchema>;

export const SourceListSchema = Type.Object({ sources: Type.Array(SourceSchema) }, { $id: 'SourceList' });
export type SourceList = Type.Static<typeof SourceListSchema>;

export const TOPIC_QUERY = {
  source: Type.String({ maxLength: 255, description: 'A name from `GET /v1/sources`.', example: 'data' }),
  kind: Type.Optional(words(['broker', 'store'], 'Needed only for a store that has the name of a broker.')),
  stream: Type.Optional(Type.String({ minLength: 1, maxLength: 255, description: 'Only the topics of this stream.' })),
  topic: Type.Optional(Type.String({ minLength: 1, maxLength: 255, description: 'Only the topic of this name.' })),
  offsets: Type.Optional(words(['true', 'false'], '`false` leaves out all figures, which is much quicker.')),
  internal: Type.Optional(words(['true', 'false'], "`true` also lists Kafka's own topics.")),
  after: Type.Optional(Type.String({ description: 'The `next_after` of the page before.' })),
} as const;
export const TopicQuerySchema = Type.Object(TOPIC_QUERY);

const FIGURES = {
  records: Type.Optional(
    Type.Integer({ minimum: 0, description: 'Counts offsets, so compaction and transactions leave fewer records.' }),
  ),
  newest_timestamp: Type.Optional(RecordTime),
  problem: Type.Optional(
    Type.Object({ code: Type.String(), detail: Type.String() }, { description: 'Why figures are missing.' }),
  ),
} as const;

const TopicPartitionSchema = Type.Object({
  partition: Uint53,
  start_offset: Type.Optional(Uint53),
  end_offset: Type.Optional(Type.Integer({ minimum: 0, description: 'The offset after the last visible record.' })),
  ...FIGURES,
});
export type TopicPartition = Type.Static<typeof TopicPartitionSchema>;

const TopicStorageSchema = Type.Object({
  is_compacted: Type.Optional(Type.Boolean({ description: "True if the broker drops a key's older records." })),
  retention_ms: Type.Optional(
    Type.Integer({ minimum: -1, description: 'The age at which records are deleted, or -1 for no limit.' }),
  ),
  retention_bytes: Type.Optional(
    Type.Integer({ minimum: -1, description: 'The size of all partitions at which they are, or -1 for no limit.' }),
  ),
  size_bytes: Type.Optional(Type.Integer({ minimum: 0, description: 'On disk, for one replica of each partition.' })),
});
export type TopicStorage = Type.Static<typeof TopicStorageSchema>;

const TopicSchema = Type.Object({
  stream: Type.String(),
  topic: Type.String(),
  partition_count: Uint53,
  is_view: Type.Optional(
    Type.Boolean({ description: 'True for a view. Its `records` include those that it rejects.' }),
  ),
  is_other_view: Type.Optional(
    Type.Boolean({ description: 'True for the view of another Winnow. It has a `problem` in place of figures.' }),
  ),
  ...FIGURES,
  ...TopicStorageSchema.properties,
  partitions: Type.Optional(Type.Array(TopicPartitionSchema)),
});
export type TopicEntry = Type.Static<typeof TopicSchema>;

export const TopicListSchema = Type.Object(
  {
    topics: Type.Array(TopicSchema),
    next_after: Type.Optional(Type.String({ description: 'Send it as `after` for the next page.' })),
  },
  { $id: 'TopicList' },
);
export type TopicList = Type.Static<typeof TopicListSchema>;
