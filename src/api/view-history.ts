/** Schemas for the reply of `/v1/views/{name}/history` (docs/contract/views.md, "History"). */
import * as Type from 'typebox';
import { BindingSchema, RevisionSchema, VIEW_PROPERTY_MEMBERS } from './catalog.js';
import { PastDriftsSchema } from './group-status.js';
import { Uint53, words } from './primitives.js';

const ByPartition = (description: string) =>
  Type.Array(Type.Unsafe<number | null>({ type: ['integer', 'null'], minimum: 0 }), {
    description: `By partition: ${description}`,
  });

const GroupSnapshotSchema = Type.Object({
  group: Type.String(),
  has_members: Type.Boolean({ description: 'On any topic. A consumer that uses `assign()` is no member.' }),
  offsets: ByPartition('its commit. Null or missing if it had none.'),
  floor_partitions: Type.Optional(
    Type.Array(Uint53, {
      description: 'Only from releases up to 0.9.0: the partitions without a commit, whose offset is a floor.',
    }),
  ),
});

const OffsetSnapshotSchema = Type.Object(
  {
    at_micros: { ...Uint53, description: 'When the broker was asked. Commits and ends may have risen since.' },
    end_offsets: ByPartition("the base's high watermark. Null or missing if it is unknown."),
    groups: Type.Array(GroupSnapshotSchema, { description: 'By name. A rewind has only its own group.' }),
    incomplete: Type.Optional(Type.String({ description: 'Why groups may be missing. Their offsets are unknown.' })),
  },
  { description: 'The offsets just before the change.' },
);

const RewindNoteSchema = Type.Object({
  group: Type.String(),
  to_change: Type.Integer({ minimum: 1, description: 'With `since_micros`: the change that ran then, or the oldest.' }),
  since_micros: Type.Optional({ ...Uint53, description: 'Present if the group went back to this time.' }),
  offsets: ByPartition('the new commit. Null or missing if it was not moved.'),
});

const HistoryEntrySchema = Type.Object({
  number: Type.Integer({
    minimum: 1,
    description:
      "If the first isn't 1, older entries have been removed. A later gap had only rewinds, or changes with `keeps_filter`.",
  }),
  kind: words(['create', 'change', 'rewind'], 'A rewind moves a group, and leaves the filter as it is.'),
  at_micros: Uint53,
  author: Type.Optional(Type.String({ description: 'Only with `filter:read`, and if it is known.' })),
  filter_id: BindingSchema.properties.filter_id,
  revision: BindingSchema.properties.revision,
  definition: Type.Optional(
    Type.Object(RevisionSchema.properties, { description: 'What ran from then on. Only with `filter:read`.' }),
  ),
  properties: Type.Optional(
    Type.Object(VIEW_PROPERTY_MEMBERS, {
      description:
        "What else the view had from then on. Absent for a rewind, or if an earlier release didn't record it.",
    }),
  ),
  keeps_filter: Type.Optional(Type.Literal(true, { description: 'Only `properties` have changed.' })),
  dropped: Type.Optional(Type.Literal(true, { description: 'The filter was dropped, so its definition is gone.' })),
  snapshot: Type.Optional(OffsetSnapshotSchema),
  inferred: Type.Optional(
    Type.Literal(true, { description: 'An earlier release made the change, so it has no snapshot.' }),
  ),
  after_gap: Type.Optional(
    Type.Literal(true, { description: 'Other filters may have run between the entry before and this one.' }),
  ),
  rewind: Type.Optional(RewindNoteSchema),
});

export const ViewHistorySchema = Type.Object(
  {
    changes: Type.Array(HistoryEntrySchema, { description: "Oldest first. The last has today's filter." }),
    past_drifts: PastDriftsSchema,
  },
  { $id: 'ViewHistory' },
);

export type GroupSnapshot = Type.Static<typeof GroupSnapshotSchema>;
export type OffsetSnapshot = Type.Static<typeof OffsetSnapshotSchema>;
export type RewindNote = Type.Static<typeof RewindNoteSchema>;
export type HistoryEntry = Type.Static<typeof HistoryEntrySchema>;
export type ViewHistory = Type.Static<typeof ViewHistorySchema>;
