/** Schemas for `POST /v1/kafka/recommit` (docs/contract/views.md "Committing for a stopped group"). */
import * as Type from 'typebox';
import { PartitionId } from './groups.js';
import { CLOSED, Uint53, words } from './primitives.js';

export const RecommitRequestSchema = Type.Object(
  {
    action: words(['commit_floors', 'upgrade_floors', 'renew_offsets'], 'As the `winnow kafka` command of that name.'),
    group: Type.Optional(Type.String({ description: 'The Kafka group. Give either this or `all_groups`.' })),
    all_groups: Type.Optional(Type.Boolean({ description: 'If true, every group that reads through a filter.' })),
    topic: Type.Optional(Type.String({ description: 'Only this view or topic. Default: all.' })),
    auto_offset_reset: Type.Optional(
      words(['earliest', 'latest'], "The consumers' setting. Required for `commit_floors`, and only allowed there."),
    ),
    dry_run: Type.Optional(Type.Boolean({ description: 'If true, changes nothing.' })),
  },
  { ...CLOSED, $id: 'RecommitRequest' },
);

const RecommittedGroupSchema = Type.Object({
  group: Type.String(),
  topic: Type.String(),
  partitions: Type.Array(
    Type.Object({
      partition_id: PartitionId,
      before: { ...Uint53, description: 'The commit or floor that the group had.' },
      offset: { ...Uint53, description: 'The one that it has now.' },
      basis: words(['floor', 'log_start', 'raised', 'kept'], '`raised`: retention had passed `before`.'),
    }),
    { description: 'Those that were written, or in a dry run would be.' },
  ),
  obstacle: Type.Optional(Type.String({ description: 'Why some or all partitions were not written.' })),
});

export const RecommitSchema = Type.Object(
  { groups: Type.Array(RecommittedGroupSchema, { description: 'Each group and topic that had something to change.' }) },
  { $id: 'Recommit' },
);

export type RecommitRequest = Type.Static<typeof RecommitRequestSchema>;
export type RecommittedGroup = Type.Static<typeof RecommittedGroupSchema>;
export type Recommit = Type.Static<typeof RecommitSchema>;
