/**
 * Schemas for `POST /v1/filters/preview` and `POST /v1/filters/diff` (docs/contract/scan-protocol.md §2).
 *
 * A preview has its filter's members at the top level of the body, like `validate` and `test`. A diff has two entries,
 * `a` and `b`. Both read `segments`, or a topic in a `store` or on a `broker`. With `segments`, the optional
 * `partition_id` is compared with the one inside an `iggy_polled` segment.
 */
import * as Type from 'typebox';
import { OFFSET_MAX, SEGMENTS_PER_SCAN_MAX } from '../core/limits/limits.js';
import { PREVIEW_EXAMINED_MAX, PREVIEW_RECORDS_MAX, PREVIEW_TEXT_BYTES } from '../core/limits/service-limits.js';
import { ExplanationSchema, SpanSchema, VERDICT_MEMBERS } from './filter-request.js';
import { STOP_NAMES } from '../core/stop-names.js';
import { LeftOutSchema, PageFaultSchema } from './page.js';
import { PagePolicySchema } from './policy.js';
import { CLOSED, RecordTime, Uint53, uint64Input, words } from './primitives.js';
import {
  FILTER_MEMBERS,
  CATALOG_MEMBERS,
  ScanRequestSchema,
  SCHEMA_MEMBERS,
  SegmentSchema,
  SourceSchema,
  StartSchema,
} from './scan-request.js';
import { WARNINGS_MEMBER } from './warnings.js';

/** A filter entry as in a scan. Here `id` is optional, and the range decides where reading starts. */
const ENTRY_MEMBERS = {
  id: Type.Optional(Type.String({ minLength: 1, maxLength: 128, description: 'An optional label, 1 to 128 bytes.' })),
  ...FILTER_MEMBERS,
  ...CATALOG_MEMBERS,
  start: Type.Optional(StartSchema),
} as const;

const { store, broker, isolation } = ScanRequestSchema.properties;

export const RANGE_MEMBERS = {
  source: Type.Optional(SourceSchema),
  partition_id: Type.Optional(
    Type.Integer({ minimum: 0, maximum: 0xffffffff, description: 'Default: all of a topic, and 0 for `segments`.' }),
  ),
  segments: Type.Optional(Type.Array(SegmentSchema, { maxItems: SEGMENTS_PER_SCAN_MAX })),
  store,
  broker,
  isolation,
  ...SCHEMA_MEMBERS,
  from_offset: Type.Optional(uint64Input('Default: 0 in `segments`, and the newest records of a topic.')),
  max_examined: Type.Optional(
    Type.Integer({
      minimum: 1,
      maximum: PREVIEW_EXAMINED_MAX,
      description: 'The maximum number of records to examine. Default 1,000.',
    }),
  ),
} as const;

export type RangeRequest = Type.Static<Type.TObject<typeof RANGE_MEMBERS>>;

export const PreviewRequestSchema = Type.Object(
  {
    ...ENTRY_MEMBERS,
    ...RANGE_MEMBERS,
    max_records: Type.Optional(
      Type.Integer({
        minimum: 0,
        maximum: PREVIEW_RECORDS_MAX,
        description: 'The maximum number of records to return. Default 20.',
      }),
    ),
    explain: Type.Optional(Type.Boolean({ description: 'Explain every returned record; default false.' })),
  },
  { ...CLOSED, $id: 'PreviewRequest' },
);
export type PreviewRequest = Type.Static<typeof PreviewRequestSchema>;

const EntrySchema = Type.Object(ENTRY_MEMBERS, CLOSED);
export type PreviewEntry = Type.Static<typeof EntrySchema>;

export const DiffRequestSchema = Type.Object(
  { a: EntrySchema, b: EntrySchema, ...RANGE_MEMBERS },
  { ...CLOSED, $id: 'DiffRequest' },
);
export type DiffRequest = Type.Static<typeof DiffRequestSchema>;

const Examples = Type.Array(Type.Integer({ minimum: 0, maximum: OFFSET_MAX }), {
  description: 'The offsets of the first 10 such records, at most.',
});

/** Where a sampled record comes from. Only the command line sets `input`, when it reads several inputs. */
const ORIGIN_MEMBERS = { partition: Type.Optional(Uint53), input: Type.Optional(Type.String()) };
export type Origin = Type.Static<Type.TObject<typeof ORIGIN_MEMBERS>>;

const ExampleLocations = Type.Array(Type.Object({ ...ORIGIN_MEMBERS, offset: Uint53 }), {
  description: 'In a sample: the same records as `examples`, each with its partition.',
});
const EXAMPLE_MEMBERS = { examples: Examples, example_places: Type.Optional(ExampleLocations) };

const SampleSchema = Type.Object(
  {
    partitions: Uint53,
    partitions_examined: Type.Integer({ minimum: 0, description: 'Those of which a record was examined.' }),
    is_whole: Type.Boolean({ description: 'True if every visible record of every partition was examined.' }),
    held_back: Type.Optional(
      Type.Array(Type.Object(ORIGIN_MEMBERS), { description: 'Where an open transaction hides the newest records.' }),
    ),
    stopped_in: Type.Optional(Type.Object(ORIGIN_MEMBERS, { description: 'Where `fault` is.' })),
    problems: Type.Array(Type.Object({ ...ORIGIN_MEMBERS, code: Type.String(), detail: Type.String() }), {
      description: 'The partitions that could not be read.',
    }),
  },
  { description: 'Present if the records come from a `store` or a `broker`.' },
);

/** How far reading got and why it stopped. These members mean the same as in a page. */
export const PROGRESS_MEMBERS = {
  budgets: Type.Object(
    { max_examined: Uint53, max_examined_bytes: Uint53, deadline_ms: Uint53 },
    { description: 'The effective budgets, lowered to the configured caps.' },
  ),
  examined: Uint53,
  examined_bytes: Uint53,
  torn_bytes: Type.Optional(Uint53),
  stop: words(STOP_NAMES, 'Why reading stopped.'),
  budget: Type.Optional(words(['examined', 'examined_bytes'], 'Which budget ran out, if `stop` is `budget`.')),
  fault: Type.Optional(PageFaultSchema),
  next_scan_offset: Type.Optional(Uint53),
  sample: Type.Optional(SampleSchema),
} as const;
export type RangeRead = Type.Static<Type.TObject<typeof PROGRESS_MEMBERS>>;

/**
 * A node of the funnel, a tree of counts that mirrors the expression. At every node, `match + no_match + unknown +
 * unjudged + not_reached` is the number of records examined; `mismatch` is a part of `unknown`.
 */
export interface FunnelNodeReply {
  readonly label: string;
  readonly span?: Type.Static<typeof SpanSchema>;
  readonly match: number;
  readonly no_match: number;
  readonly unknown: number;
  readonly mismatch: number;
  readonly unjudged: number;
  readonly not_reached: number;
  readonly rejected: number;
  readonly examples: readonly number[];
  readonly example_places?: Type.Static<typeof ExampleLocations>;
  readonly children?: readonly FunnelNodeReply[];
}

const count = (description: string): object => ({ type: 'integer', minimum: 0, description });

const COUNT_NAMES = ['match', 'no_match', 'unknown', 'mismatch', 'unjudged', 'not_reached', 'rejected'] as const;
const NODE_MEMBERS = ['label', ...COUNT_NAMES, 'examples'];

export const FunnelSchema = Type.Object({
  unjudged: Type.Array(Type.Object({ reason: Type.String(), records: Uint53, ...EXAMPLE_MEMBERS }), {
    description: 'Examined records that the filter could not evaluate, by reason.',
  }),
  root: Type.Unsafe<FunnelNodeReply>({
    type: 'object',
    description: 'The expression as a tree, in written order. The counts follow short-circuit evaluation.',
    required: NODE_MEMBERS,
    properties: {
      label: { type: 'string' },
      span: SpanSchema,
      match: count('Records that matched this node.'),
      no_match: count('Records that did not match this node.'),
      unknown: count('Records for which the result was unknown.'),
      mismatch: count('The part of `unknown` that a type mismatch at or below this node caused.'),
      unjudged: count('Records that reached this node but could not be evaluated.'),
      not_reached: count('Records that skipped this node, because a sibling decided first or evaluation had failed.'),
      rejected: count(
        'Records that this node rejected. Each evaluated and rejected record counts for one node: the ' +
          'first, in evaluation order, whose result alone ruled out a match.',
      ),
      examples: { ...Examples, description: 'Offsets of the first records it rejected, at most 10.' },
      example_places: ExampleLocations,
      children: { type: 'array', items: { type: 'object' } },
    },
  }),
});

export const PreviewRecordSchema = Type.Object({
  ...ORIGIN_MEMBERS,
  offset: Uint53,
  timestamp: Type.Unsafe<number | bigint>(RecordTime),
  ...VERDICT_MEMBERS,
  payload_text: Type.Union([Type.String(), Type.Null()], {
    description: `The first ${PREVIEW_TEXT_BYTES} bytes of the payload, with U+FFFD for invalid UTF-8. Null for a tombstone.`,
  }),
  payload_truncated: Type.Boolean(),
  explanation: Type.Optional(ExplanationSchema),
});
export type PreviewRecord = Type.Static<typeof PreviewRecordSchema>;

export const PreviewReplySchema = Type.Object(
  {
    policy: PagePolicySchema,
    ...PROGRESS_MEMBERS,
    matched: Uint53,
    rejected: Uint53,
    unevaluated_count: Uint53,
    dropped: Uint53,
    left_out: Type.Optional(LeftOutSchema),
    records: Type.Array(PreviewRecordSchema, {
      description:
        'Selected records first, then unevaluated, faulty and rejected ones, each in the order of reading. A ' +
        'record that stopped the preview (`fault_policy: stop`) is listed as a fault but not counted.',
    }),
    funnel: FunnelSchema,
    ...WARNINGS_MEMBER,
    hints: Type.Optional(
      Type.Array(Type.String(), {
        description:
          'Only for the cel dialect: fields that no examined record has, wrong types and conversions that always fail, with what to write instead.',
      }),
    ),
    fixes: Type.Optional(
      Type.Array(Type.Object({ hint: Uint53, span: SpanSchema, condition: Type.String() }), {
        description: 'For the hint with that index: a condition to write in place of `span`, which a record passed.',
      }),
    ),
    mismatch_hints: Type.Optional(
      Type.Array(Uint53, { description: 'The indexes of the hints about a field of the wrong type.' }),
    ),
    advisory_hints: Type.Optional(
      Type.Array(Uint53, {
        description:
          'The indexes of the hints that the check of a view reports as notes, such as a field with two types.',
      }),
    ),
    optional_hints: Type.Optional(
      Type.Array(Uint53, {
        description:
          'The indexes of the hints about a field that the filter treats as optional, and that has no similarly named field.',
      }),
    ),
  },
  { $id: 'PreviewReply' },
);
export type PreviewReply = Type.Static<typeof PreviewReplySchema>;

const PartSchema = Type.Object({
  count: Uint53,
  bytes: Type.Integer({ minimum: 0, maximum: OFFSET_MAX, description: 'Frame bytes, uncompressed.' }),
  ...EXAMPLE_MEMBERS,
});
export type DiffPart = Type.Static<typeof PartSchema>;

export const DiffReplySchema = Type.Object(
  {
    policies: Type.Object({ a: PagePolicySchema, b: PagePolicySchema }),
    ...PROGRESS_MEMBERS,
    stopped_by: Type.Optional(
      words(['a', 'b', 'both'], 'If `stop` is `fault`: the filter whose `fault_policy` ended the comparison.'),
    ),
    left_out: Type.Optional(Type.Object({ a: Type.Optional(LeftOutSchema), b: Type.Optional(LeftOutSchema) })),
    warnings: Type.Optional(Type.Object({ a: WARNINGS_MEMBER.warnings, b: WARNINGS_MEMBER.warnings })),
    only_a: PartSchema,
    only_b: PartSchema,
    both: PartSchema,
    neither: PartSchema,
  },
  {
    $id: 'DiffReply',
    description:
      'A record counts for a filter if the filter delivers it: selected, or unevaluated under a `pass` policy.',
  },
);
export type DiffReply = Type.Static<typeof DiffReplySchema>;
