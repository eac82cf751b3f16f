/** Schemas for `POST /v1/views/{name}/copy-offsets` (docs/contract/views.md "Copying a group's offsets"). */
import * as Type from 'typebox';
import { PartitionId } from './groups.js';
import { CLOSED, Uint53, words } from './primitives.js';
import { WarningsSchema } from './warnings.js';

const flag = (description: string) => Type.Optional(Type.Boolean({ description }));

export const CopyOffsetsRequestSchema = Type.Object(
  {
    group: Type.String({ description: 'The Kafka group whose offsets are read.' }),
    to_group: Type.Optional(Type.String({ description: 'The group that gets them. Default: the same.' })),
    to_base: flag('If true, copies from the view to its base. Default: from the base to the view.'),
    auto_offset_reset: Type.Optional(
      words(['earliest', 'latest'], "The consumers' setting. With it, partitions without a commit get an offset too."),
    ),
    if_fallen: Type.Optional(
      words(
        ['restore', 'copy'],
        'Where a commit on the view fell to 0: take the one before, or the 0. Default: refuse.',
      ),
    ),
    overwrite: flag('If true, replaces commits that differ.'),
    dry_run: flag('If true, changes nothing.'),
  },
  { ...CLOSED, $id: 'CopyOffsetsRequest' },
);

const CopiedPartitionSchema = Type.Object({
  partition_id: PartitionId,
  offset: Type.Optional({ ...Uint53, description: 'The next record to read. Absent if the group gets no commit.' }),
  before: Type.Optional({ ...Uint53, description: 'The commit that the destination had.' }),
  basis: words(
    ['commit', 'log_start', 'log_end', 'kept', 'none', 'before_fall'],
    "Where `offset` comes from. `kept` is the destination's own commit.",
  ),
});

const side = (description: string) => Type.Object({ topic: Type.String(), group: Type.String() }, { description });

export const OffsetCopySchema = Type.Object(
  {
    from: side('The source.'),
    to: side('The destination.'),
    partitions: Type.Array(CopiedPartitionSchema, { description: 'All partitions of the base, in their order.' }),
    warnings: Type.Array(WarningsSchema.items, {
      description: '`repeats_records`, `no_commit`, `at_log_end`, `below_log_start` or `source_runs`.',
    }),
    obstacles: Type.Array(Type.String(), { description: 'Only a dry run has any: why the copy would be refused.' }),
  },
  { $id: 'OffsetCopy' },
);

export type CopyOffsetsRequest = Type.Static<typeof CopyOffsetsRequestSchema>;
export type CopiedPartition = Type.Static<typeof CopiedPartitionSchema>;
export type OffsetCopy = Type.Static<typeof OffsetCopySchema>;
