/**
 * Schemas for `POST /v1/filters/validate` and `POST /v1/filters/test` (docs/contract/scan-protocol.md §2), and
 * for `POST /v1/filters/check` (docs/contract/filter-check.md).
 *
 * All accept the members of a filter entry except `id`, `start`, `revision` and `group`. The test record stays JSON
 * text, so that integers in its headers stay exact. A worker parses and validates it.
 */
import * as Type from 'typebox';
import { DEPTH_CEILING } from '../core/limits/limits.js';
import { PREVIEW_EXAMINED_MAX, PREVIEW_RECORDS_MAX } from '../core/limits/service-limits.js';
import { GAIN_KINDS } from './view-gain.js';
import { SEARCH_FRAMES } from './browse/search.js';
import { JSON_SCHEMA_MEMBERS, VIEW_MEMBERS, CONSENT_MEMBERS, TENANT_MEMBER } from './filter-options.js';
import { FAULT_SCHEMA_MEMBERS, FaultCauseSchema, FaultDetailSchema } from './page.js';
import { CLOSED, JsonValue, Uint53, words } from './primitives.js';
import { FILTER_MEMBERS, SCHEMA_MEMBERS, SourceSchema } from './scan-request.js';
import { FindingSchema, WARNINGS_MEMBER, WarningsSchema } from './warnings.js';

const { stream, topic } = SourceSchema.properties;

const TOPIC_MEMBERS = {
  topic: Type.Optional({
    ...topic,
    description: 'With a schema registry, fields are checked against the latest schema of `TOPIC-value`.',
  }),
  stream: Type.Optional({
    ...stream,
    description: "The topic's stream. It tells the registry, and whether the caller may read the topic.",
  }),
} as const;

export const ValidateRequestSchema = Type.Object(
  {
    ...FILTER_MEMBERS,
    ...SCHEMA_MEMBERS,
    ...TOPIC_MEMBERS,
    ...JSON_SCHEMA_MEMBERS,
  },
  { ...CLOSED, $id: 'ValidateRequest' },
);

export const TestRequestSchema = Type.Object(
  {
    ...FILTER_MEMBERS,
    ...SCHEMA_MEMBERS,
    ...TOPIC_MEMBERS,
    record: JsonValue(
      'The record to test. Give its payload as `payload` (bytes, or null for a tombstone) or ' +
        '`payload_text`. Give its headers as `headers`, a list of `{key, value: {kind, value} | null}`, or as ' +
        '`header_block` (bytes). It may also have a `key` (bytes) or `key_text`, a `topic`, a `partition`, an `offset`, and a ' +
        '`timestamp` in microseconds since 1970.',
    ),
    limits: Type.Optional(
      Type.Object(
        {
          max_payload_bytes: Type.Optional(
            Type.Integer({ minimum: 0, description: "A value above the service's limit counts as that limit." }),
          ),
          max_depth: Type.Optional(
            Type.Integer({ minimum: 0, description: `A value above ${DEPTH_CEILING} counts as ${DEPTH_CEILING}.` }),
          ),
        },
        CLOSED,
      ),
    ),
  },
  { ...CLOSED, $id: 'TestRequest' },
);

export type ValidateRequest = Type.Static<typeof ValidateRequestSchema>;
export type TestRequest = Type.Static<typeof TestRequestSchema>;

export const PolicySchema = Type.Object({ dialect: Type.String(), digest: Type.String() });

export const ValidateReplySchema = Type.Object(
  {
    digest: Type.String(),
    canonical: Type.String(),
    reads_payload: Type.Boolean(),
    reads_headers: Type.Boolean(),
    paths: Type.Array(Type.String()),
    optional_paths: Type.Optional(
      Type.Array(Type.String(), { description: 'Those of the paths whose presence a condition of its own tests.' }),
    ),
    header_keys: Type.Array(Type.String()),
    cost: Type.Object({
      class: words(
        ['headers', 'indexed', 'decode', 'heavy'],
        'The kind of work needed per record. `heavy` stands for a regex, a search, a loop or a match that ignores case.',
      ),
      score: Type.Integer({
        minimum: 1,
        description: 'Expected work per record, in thousandths of validating one JSON payload of 600 bytes.',
      }),
      indexable: Type.Boolean({
        description:
          'True if the filter requires a value, a prefix, a range or the like, by which an index finds it among many.',
      }),
    }),
    warnings: WarningsSchema,
  },
  { $id: 'ValidateReply' },
);
export type ValidateReply = Type.Static<typeof ValidateReplySchema>;

const nameOf = (description: string): Type.TOptional<Type.TString> =>
  Type.Optional(Type.String({ minLength: 1, maxLength: 255, pattern: '^[^\\u0000]*$', description }));

const CheckSampleSchema = Type.Object(
  {
    max_records: Type.Integer({ minimum: 0, maximum: PREVIEW_RECORDS_MAX, description: 'The most matches to show.' }),
    partition_id: Type.Optional(Type.Integer({ minimum: 0, maximum: 0xffffffff })),
    from_offset: Type.Optional(Uint53),
    max_examined: Type.Optional(Type.Integer({ minimum: 1, maximum: PREVIEW_EXAMINED_MAX })),
  },
  { ...CLOSED, description: 'For a view: asks for `records`, and chooses what is checked, as in a preview.' },
);
export type CheckSample = Type.Static<typeof CheckSampleSchema>;

export const CheckRequestSchema = Type.Object(
  {
    ...FILTER_MEMBERS,
    ...SCHEMA_MEMBERS,
    ...JSON_SCHEMA_MEMBERS,
    filter_id: Type.Optional(Type.Integer({ minimum: 1, maximum: 0xffffffff, description: 'A saved filter.' })),
    revision: Type.Optional(Type.Integer({ minimum: 1, maximum: 0xffffffff, description: 'Its revision.' })),
    ...VIEW_MEMBERS,
    ...CONSENT_MEMBERS,
    ...TENANT_MEMBER,
    view: nameOf('The view that is to get the filter.'),
    group: nameOf('The group that is to get the filter. It needs `stream` and `topic`.'),
    saved: nameOf('The name of the saved filter whose latest revision it is to be.'),
    stream: nameOf("The group's stream."),
    topic: nameOf("The group's topic, the base of a new view, or a topic of the listener to try a saved filter on."),
    private: Type.Optional(Type.Boolean({ description: 'True if the new view is to be private.' })),
    sample: Type.Optional(CheckSampleSchema),
  },
  { ...CLOSED, $id: 'CheckRequest', description: 'Without a filter, only the topic is checked.' },
);
export type CheckRequest = Type.Static<typeof CheckRequestSchema>;

export type Finding = Type.Static<typeof FindingSchema>;

const [, RecordFrameSchema] = SEARCH_FRAMES;
const ShownRecordSchema = Type.Object(RecordFrameSchema.properties);

export const FilterCheckSchema = Type.Object(
  {
    findings: Type.Array(FindingSchema),
    gains: Type.Optional(
      Type.Array(words(GAIN_KINDS, '`values` come in place of hashes. `hashes` are other ones of the same values.'), {
        description: 'With the finding `shows_more`: what readers get more of.',
      }),
    ),
    is_strict: Type.Optional(
      Type.Boolean({ description: 'True if `views.strict` applies, so that no finding can be overruled.' }),
    ),
    records: Type.Optional(
      Type.Array(Type.Object({ before: ShownRecordSchema, after: ShownRecordSchema }), {
        description: 'With `sample`: matches as stored and as delivered, in the form of a search with `json_as_text`.',
      }),
    ),
    has_random_secret: Type.Optional(
      Type.Boolean({ description: 'True if `records` are hashed with a random secret. Consumers get other hashes.' }),
    ),
    registry_url: Type.Optional(
      Type.String({ description: "For a view: the service's schema registry, without its credentials." }),
    ),
    has_subject: Type.Optional(
      Type.Boolean({
        description:
          "With `registry_url`: whether it has the subject `TOPIC-value` of the view's base. Absent if it didn't say.",
      }),
    ),
  },
  { $id: 'FilterCheck' },
);
export type FilterCheck = Type.Static<typeof FilterCheckSchema>;

export const SpanSchema = Type.Object(
  { start: Type.Integer({ minimum: 0 }), end: Type.Integer({ minimum: 0 }) },
  { description: 'Only for the cel dialect: where the node is written, in UTF-8 bytes. `end` is exclusive.' },
);

/**
 * A node of the explanation tree, which mirrors the expression (docs/contract/laser-filter.md §5). `truth` is absent if
 * the node has no result.
 */
export interface ExplainNode {
  readonly label: string;
  readonly span?: Type.Static<typeof SpanSchema>;
  readonly truth?: 'match' | 'no_match' | 'unknown';
  readonly children?: readonly ExplainNode[];
}

export const VERDICT_MEMBERS = {
  verdict: words(['rejected', 'selected', 'fault'], 'What a scan would decide for this record.'),
  fault: Type.Optional(
    Type.String({ description: 'Why the record could not be evaluated. Also set if a `reject` policy rejected it.' }),
  ),
  fault_detail: Type.Optional(FaultDetailSchema),
  fault_cause: Type.Optional(FaultCauseSchema),
  ...FAULT_SCHEMA_MEMBERS,
};

/** The verdict on one record and the result of every node (docs/contract/laser-filter.md §5). */
export const ExplanationSchema = Type.Object({
  ...VERDICT_MEMBERS,
  root: Type.Unsafe<ExplainNode>({
    type: 'object',
    description: 'The expression as a tree, with the result of each node. Children have the same shape.',
    required: ['label'],
    properties: {
      label: { type: 'string' },
      span: SpanSchema,
      truth: { type: 'string', enum: ['match', 'no_match', 'unknown'] },
      children: { type: 'array', items: { type: 'object' } },
    },
  }),
});
export type ExplanationReply = Type.Static<typeof ExplanationSchema>;

export const TestReplySchema = Type.Object(
  { policy: PolicySchema, explanation: ExplanationSchema, ...WARNINGS_MEMBER },
  { $id: 'TestReply' },
);
export type TestReply = Type.Static<typeof TestReplySchema>;
