/**
 * The schema of a page, both as a single reply and as a frame (docs/contract/scan-protocol.md §1 "A page").
 *
 * `scan/page-encode*` writes pages without using these schemas, and tests check that the two agree. JSON uses base64
 * for bytes and decimal strings for integers beyond ±(2^53−1). MessagePack uses `bin` and integers.
 */
import * as Type from 'typebox';
import { STOP_NAMES } from '../core/stop-names.js';
import { PagePolicySchema } from './policy.js';
import { BASE64, Bytes, RecordTime, Uint53, uint53, words } from './primitives.js';
import { HINTS_MEMBER, WARNINGS_MEMBER } from './warnings.js';

export const BudgetsSchema = Type.Object(
  {
    count: Uint53,
    max_reply_bytes: Uint53,
    max_examined: Uint53,
    max_examined_bytes: Uint53,
    deadline_ms: Uint53,
    pages: Uint53,
    progress_ms: Uint53,
  },
  { $id: 'Budgets', description: 'The effective budgets, lowered to the configured caps.' },
);

export const FaultDetailSchema = Type.String({
  description: 'What is wrong with the payload and where, such as `byte 21: expected , or }`. The wording may change.',
});

export const FaultCauseSchema = Type.String({
  description: 'A stable code for what the detail says, such as `cut_off` or `no_registry`. More may be added.',
});

/** Sent with a record that couldn't be evaluated: the id of the writer schema that the record refers to. */
export const FAULT_SCHEMA_MEMBERS = {
  schema_id: Type.Optional(Type.Integer({ minimum: 0, description: 'The id of the schema that the record names.' })),
  schema_guid: Type.Optional(Type.String({ description: 'Its GUID, if the record names it that way.' })),
} as const;

export const LeftOutSchema = Type.Unsafe<LeftOut>({
  type: 'object',
  additionalProperties: { type: 'integer', minimum: 1 },
  description:
    'Records that were left out although the filter did not say no to them, by reason, such as `foreign_codec`. ' +
    'They are also counted in `rejected` or `dropped`. Absent if there are none.',
});
export type LeftOut = Record<string, number>;

export const UNVALIDATED_MEMBER = {
  unvalidated: Type.Optional(
    Type.Integer({
      minimum: 1,
      description: 'With `validate: candidates`: the rejected records that were not validated.',
    }),
  ),
} as const;

export const HELD_BACK_MEMBER = {
  held_back: Type.Optional(
    Type.Integer({ minimum: 1, description: 'How many offsets after `frontier` an open transaction hides.' }),
  ),
} as const;

/** Details for the stops `fault`, `oversized_record` and `corrupt`. The members present depend on the stop. */
export const PageFaultSchema = Type.Object(
  {
    offset: Type.Optional(Uint53),
    reason: Type.String(),
    detail: Type.Optional(FaultDetailSchema),
    cause: Type.Optional(FaultCauseSchema),
    ...FAULT_SCHEMA_MEMBERS,
    bytes: Type.Optional(Uint53),
    segment: Type.Optional(Uint53),
    position: Type.Optional(Uint53),
    offset_before: Type.Optional(Uint53),
  },
  { $id: 'PageFault' },
);
export type PageFault = Type.Static<typeof PageFaultSchema>;

export const EvaluationLimitsSchema = Type.Object(
  {
    max_payload_bytes: Uint53,
    max_depth: Uint53,
    regex_subject_bytes_max: Uint53,
  },
  { $id: 'EvaluationLimits' },
);

export const HeaderValueSchema = Type.Object(
  {
    kind: words(
      ['bool', 'int', 'uint', 'float', 'string', 'raw'],
      'The type of the value. `raw` values are base64, or bin in the MessagePack types for records.',
    ),
    value: Type.Union([Type.Boolean(), Type.Number(), Type.String()], {
      description:
        'A boolean, number or string, as `kind` says. Integers beyond ±(2^53−1) are decimal strings; floats may be ' +
        '"NaN", "Infinity", "-Infinity", "-0.0".',
      // Given the three types, Jackson reads the number 1 as true.
      'x-published': {},
    }),
  },
  { $id: 'HeaderValue' },
);

/** A record as an object. Used wherever a page has no `RecordBatch`. */
export const RecordSchema = Type.Object(
  {
    offset: Uint53,
    id: Type.Optional(Type.String({ description: 'u128 as a decimal string.' })),
    timestamp: RecordTime,
    origin_timestamp: Type.Optional(RecordTime),
    key: Type.Optional(
      Type.Union([Bytes, Type.Null()], { description: 'The key of a Kafka record, or null if it has none.' }),
    ),
    headers: Type.Optional(
      Type.Array(
        Type.Object(
          {
            key: Type.String({ description: 'Text if `key_kind` is 2, otherwise bytes, written like a `raw` value.' }),
            key_kind: Type.Integer({ minimum: 1, maximum: 255 }),
            value: Type.Union([HeaderValueSchema, Type.Null()], {
              description: 'Null if a Kafka header has no value.',
            }),
          },
          { $id: 'RecordHeader' },
        ),
      ),
    ),
    header_block: Type.Optional(Bytes),
    payload: Type.Optional(
      Type.Union([Bytes, Type.Null()], {
        description:
          'Null for a tombstone, even with `reply: headers`. A validator must allow that, though the type omits it.',
        // If the type has null, openapi-generator's client for Jackson reads an empty payload as a tombstone. Without it,
        // every generated client still reads null as null.
        'x-published': BASE64,
      }),
    ),
  },
  { $id: 'PageRecord' },
);
export type PageRecord = Type.Static<typeof RecordSchema>;

/** `records` of a MessagePack page: the stored frames byte for byte, or Kafka's records in batches. */
export const RecordBatchSchema = Type.Object(
  {
    format: words(
      ['iggy', 'ndjson', 'kafka'],
      '`iggy` covers all Iggy formats. `kafka` means uncompressed record batches with magic 2, of which the last may ' +
        'be a control batch without records.',
    ),
    bytes: Bytes,
    positions: Type.Array(Uint53, {
      description: 'Where each record starts in `bytes`. A Kafka record starts at its length field.',
    }),
    offsets: Type.Array(Uint53),
    timestamps: Type.Array(RecordTime),
  },
  { $id: 'RecordBatch' },
);

const RecordObjectsSchema = Type.Array(RecordSchema);

const PageRecordsSchema = Type.Union([RecordBatchSchema, RecordObjectsSchema], {
  description:
    'The matches. In `application/msgpack` and `application/vnd.winnow.frames+msgpack`, those of a segment with ' +
    '`bytes` or of a log come as one `RecordBatch`.',
  'x-published': { ...RecordObjectsSchema, 'x-msgpack': Type.Union([RecordBatchSchema, RecordObjectsSchema]) },
});

export const COUNT_MEMBERS = {
  examined: uint53('The sum of `matched`, `rejected`, `unevaluated_count` and `dropped`.'),
  matched: uint53('The records that the filter selected.'),
  rejected: uint53('The records that it did not select.'),
  unevaluated_count: uint53('The records that a `pass` policy delivered without a verdict.'),
  dropped: uint53('The faulty records that the policy `drop` left out.'),
  left_out: Type.Optional(LeftOutSchema),
  ...UNVALIDATED_MEMBER,
  examined_bytes: uint53('The stored bytes of the examined records.'),
} as const;

/** A filter's progress in the partition: where to resume, and which offset can be acknowledged. */
export const RESUME_OFFSET_MEMBERS = {
  next_scan_offset: Type.Optional(uint53('Where to go on. Absent if there was no progress.')),
  safe_ack_offset: Type.Optional(uint53('The offset to acknowledge once every record up to it is handled.')),
} as const;

export const FrontierSchema = uint53('The highest offset that is known.');

export const ContinuationSchema = Type.String({
  maxLength: 1024,
  description: 'To go on, send this as `continue` in `start`.',
});

const PAGE_MEMBERS = {
  v: Type.Literal(1),
  id: Type.String({ description: "The filter's `id`." }),
  partition_id: Uint53,
  generation: Type.String(),
  policy: PagePolicySchema,
  ...COUNT_MEMBERS,
  ...RESUME_OFFSET_MEMBERS,
  log_identity: Type.Optional(
    Type.String({
      description: 'Distinguishes this log from a recreated one with the same name. Send it with the acknowledgment.',
    }),
  ),
  log_mark: Type.Optional(
    Type.String({ description: "Also shows a cut in a broker's log. Acknowledge with it in place of `log_identity`." }),
  ),
  skipped_offsets: Type.Optional(
    Type.Integer({ minimum: 1, description: 'How many of the requested offsets the broker had already deleted.' }),
  ),
  frontier: Type.Optional(FrontierSchema),
  ...HELD_BACK_MEMBER,
  stop: words(STOP_NAMES, 'Why the page ends.'),
  budget: Type.Optional(words(['examined', 'examined_bytes'], 'Which budget ran out, if `stop` is `budget`.')),
  filled_by: Type.Optional(words(['count', 'reply_bytes'], 'Which limit the page reached, if `stop` is `filled`.')),
  fault: Type.Optional(PageFaultSchema),
  unevaluated: Type.Array(Type.Object({ offset: Uint53, reason: Type.String() }, { $id: 'UnevaluatedRecord' })),
  evaluation_limits: Type.Optional(EvaluationLimitsSchema),
  too_large_offsets: Type.Optional(
    Type.Array(Uint53, { description: 'The records that the policy `drop` left out as `too_large`. They may match.' }),
  ),
  torn_bytes: Type.Optional(Uint53),
  records: Type.Optional(PageRecordsSchema),
  offsets: Type.Optional(Type.Array(Uint53, { description: 'The matches, if `reply` is `offsets`.' })),
  ...WARNINGS_MEMBER,
  ...HINTS_MEMBER,
  continuation: ContinuationSchema,
} as const;

/** The body of a single-page reply. */
export const PageSchema = Type.Object(
  { request_id: Type.String(), budgets: BudgetsSchema, ...PAGE_MEMBERS },
  { $id: 'Page' },
);
export type Page = Type.Static<typeof PageSchema>;

export const PageFrameSchema = Type.Object({ frame: Type.Literal('page'), ...PAGE_MEMBERS }, { $id: 'PageFrame' });
export type PageFrame = Type.Static<typeof PageFrameSchema>;
