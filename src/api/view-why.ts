/** Schemas for `POST /v1/views/{name}/why` (docs/guides/on-call.md). */
import * as Type from 'typebox';
import { PartitionId } from './groups.js';
import { CLOSED, Uint53, words } from './primitives.js';

export const WhyRequestSchema = Type.Object(
  {
    partition_id: PartitionId,
    offset: Uint53,
    group: Type.Optional(Type.String({ description: 'Answer only for this Kafka group.' })),
  },
  { ...CLOSED, $id: 'WhyRequest', description: "Names a record of the view's base." },
);

const TestedFieldSchema = Type.Object({
  field: Type.String(),
  value: Type.Optional(Type.String({ description: 'For people, and shortened. Absent if the field is missing.' })),
});

const VerdictSchema = Type.Object({
  verdict: words(
    ['selected', 'rejected', 'left_out', 'stops', 'unknown'],
    'At `stops` the partition waits. `unknown` is for a filter that is lost or no longer runs.',
  ),
  change: Type.Optional({
    ...Uint53,
    description: "The number of the change that set this filter, as in the view's history.",
  }),
  filter_id: Type.Optional(Uint53),
  revision: Type.Optional(Uint53),
  condition: Type.Optional(Type.String({ description: 'The part of the filter that rejects the record.' })),
  fields: Type.Optional(
    Type.Array(TestedFieldSchema, {
      description: 'The first four that `condition` tests. If the view hides any field, only those that are missing.',
    }),
  ),
  reason: Type.Optional(Type.String({ description: "Why the record can't be evaluated or rewritten." })),
  as_delete: Type.Optional(Type.Literal(true, { description: "The row doesn't match, so a table gets a delete." })),
  detail: Type.String({ description: 'All of that in a sentence.' }),
});

const GroupAnswerSchema = Type.Object({
  group: Type.String(),
  answer: words(
    ['rejected', 'left_out', 'aborted', 'stuck', 'not_read', 'before_start', 'selected', 'uncertain', 'no_record'],
    '`selected` also means that the group has committed past it. With `uncertain`, the `verdicts` disagree.',
  ),
  detail: Type.String({ description: 'What `answer` and `verdicts` leave unsaid.' }),
  commit: Type.Optional({ ...Uint53, description: 'The next offset that the group would read after a restart.' }),
  verdicts: Type.Array(VerdictSchema, {
    description: 'Of each filter that can have run for this group, oldest first.',
  }),
});

export const WhyReplySchema = Type.Object(
  {
    topic: Type.String({ description: 'The base.' }),
    partition_id: PartitionId,
    offset: Uint53,
    record: words(
      ['stored', 'aborted', 'held_back', 'deleted', 'absent', 'unwritten'],
      "`held_back` by an open transaction, `deleted` below the log's start, `absent` if compacted or a transaction " +
        "marker, and `unwritten` beyond the log's end.",
    ),
    detail: Type.String({ description: '`record` in words.' }),
    now: Type.Optional(Type.Object(VerdictSchema.properties, { description: "The present filter's verdict." })),
    groups: Type.Array(GroupAnswerSchema, { description: 'By name.' }),
    notes: Type.Array(Type.String(), { description: 'What the answers may lack.' }),
  },
  { $id: 'WhyReply' },
);

export type WhyRequest = Type.Static<typeof WhyRequestSchema>;
export type TestedField = Type.Static<typeof TestedFieldSchema>;
export type WhyVerdict = Type.Static<typeof VerdictSchema>;
export type WhyGroup = Type.Static<typeof GroupAnswerSchema>;
export type WhyReply = Type.Static<typeof WhyReplySchema>;
