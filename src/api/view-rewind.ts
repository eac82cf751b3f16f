/** Schemas for `POST /v1/views/{name}/rewind` (docs/guides/views.md "Undo a change"). */
import * as Type from 'typebox';
import { PartitionId } from './groups.js';
import { CLOSED, Uint53, words } from './primitives.js';
import { WarningsSchema } from './warnings.js';

export const RewindRequestSchema = Type.Object(
  {
    // Each group takes about ten round trips to the broker, and a client times out after 30 s.
    groups: Type.Array(Type.String(), { minItems: 1, maxItems: 500, description: 'Kafka groups without members.' }),
    to_change: Type.Optional(
      Type.Integer({ minimum: 1, description: "The first wrong change, by its number in the view's history." }),
    ),
    since_micros: Type.Optional({
      ...Uint53,
      description:
        "Instead of `to_change`: go back to each partition's first record with this timestamp or a later one.",
    }),
    dry_run: Type.Optional(Type.Boolean({ description: 'If true, counts records and changes nothing.' })),
  },
  { ...CLOSED, $id: 'RewindRequest' },
);

const RewoundPartitionSchema = Type.Object({
  partition_id: PartitionId,
  before: Type.Optional({ ...Uint53, description: "The group's commit. Without one, it gets none." }),
  offset: Type.Optional({ ...Uint53, description: 'The next record to read. Never above `before`.' }),
  basis: words(
    ['commit', 'floor', 'log_start', 'time', 'kept', 'none'],
    'Where `offset` comes from. `floor` is where the group began.',
  ),
  deleted: Type.Optional({ ...Uint53, description: 'Offsets to read again that retention has taken.' }),
});

const RewindCountsSchema = Type.Object(
  {
    missed: { ...Uint53, description: 'Matches of the present filter that an earlier one kept from the group.' },
    repeated: { ...Uint53, description: 'Matches that it gets again.' },
    uncounted: { ...Uint53, description: 'Offsets that were not examined. The warning `count_cut_off` says why.' },
    is_estimate: Type.Boolean({ description: "True if the commits don't prove what the group got." }),
  },
  { description: 'Only in a dry run.' },
);

const RewoundGroupSchema = Type.Object({
  group: Type.String(),
  partitions: Type.Array(RewoundPartitionSchema),
  counts: Type.Optional(RewindCountsSchema),
});

export const RewindSchema = Type.Object(
  {
    groups: Type.Array(RewoundGroupSchema),
    warnings: Type.Array(WarningsSchema.items, {
      description:
        '`not_undone`, `offsets_unknown`, `start_unknown`, `no_commit`, `below_log_start`, `fell_to_zero`, `count_cut_off` or `not_noted`.',
    }),
    obstacles: Type.Array(Type.String(), { description: 'Only a dry run has any: why the rewind would be refused.' }),
  },
  { $id: 'Rewind' },
);

export type RewindRequest = Type.Static<typeof RewindRequestSchema>;
export type RewoundPartition = Type.Static<typeof RewoundPartitionSchema>;
export type RewindCounts = Type.Static<typeof RewindCountsSchema>;
export type RewoundGroup = Type.Static<typeof RewoundGroupSchema>;
export type Rewind = Type.Static<typeof RewindSchema>;
