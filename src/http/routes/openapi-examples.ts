/**
 * The example requests in `/openapi.json`, in every filter language, and the example capabilities. The requests run
 * unchanged. They are only documentation and don't affect the service's behaviour.
 */
import { CODEC_NAMES, PAYLOAD_CODECS } from '../../core/codecs.js';
import { CEL_LIMITS } from '../../core/limits/expression-limits.js';
import type { Capabilities } from '../../wire/capabilities.js';
import { FORMAT_NAMES } from '../../wire/scan-request.js';

/** Selects the first record of the example's segment and rejects the second. */
export const EXAMPLE_FILTER = {
  v: 1,
  evaluator_version: 1,
  expr: { pred: { field: 'table', op: 'eq', value: { kind: 'string', value: 'satellites' } } },
  codec: 'json',
};

export const DELETED_FILTER = {
  ...EXAMPLE_FILTER,
  expr: { pred: { field: 'op', op: 'in', value: { kind: 'list', value: [{ kind: 'string', value: 'd' }] } } },
};

export const SCAN_EXAMPLE = {
  v: 1,
  source: { stream: 'orbit', topic: 'changes' },
  partition_id: 0,
  segments: [
    {
      format: 'ndjson',
      bytes: Buffer.from('{"table":"satellites","op":"u"}\n{"table":"stations","op":"d"}\n').toString('base64'),
    },
  ],
  filters: [{ id: 'satellites', filter: EXAMPLE_FILTER }],
  count: 10,
};

/** Asks for offsets only, one per page. The reply is a stream of frames, because it has several pages. */
const SCAN_FRAMES_EXAMPLE = { ...SCAN_EXAMPLE, start: { offset: 0 }, count: 1, pages: 5, reply: 'offsets' };

/** Two filters in one pass. This is streamed too, because each filter has its own pages. */
const SCAN_FILTERS_EXAMPLE = {
  ...SCAN_EXAMPLE,
  filters: [...SCAN_EXAMPLE.filters, { id: 'deleted', filter: DELETED_FILTER, start: { offset: 1 } }],
};

/** These select the same record in the other languages. */
const CEL_ENTRY = { dialect: 'cel', filter_text: 'table == "satellites"' };
export const NET_ENTRY = { dialect: 'net', filter: { path: 'table', value: 'satellites' } };
const III_ENTRY = { dialect: 'iii', document: 'input', filter: { 'input.table': { $prefix: 'sat' } } };

/** Each filter in a language of its own. */
const SCAN_LANGUAGES_EXAMPLE = {
  ...SCAN_EXAMPLE,
  filters: [
    ...SCAN_EXAMPLE.filters,
    { id: 'net', ...NET_ENTRY },
    { id: 'iii', ...III_ENTRY, fault_policy: 'drop' },
    { id: 'cel', ...CEL_ENTRY },
  ],
};

/** Checks the filter's paths against a JSON Schema of the input. */
const VALIDATE_SCHEMA_EXAMPLE = {
  ...III_ENTRY,
  input_schema: { type: 'object', properties: { table: { type: 'string' } }, additionalProperties: false },
};

const VALIDATE_TEXT_EXAMPLE = { filter_text: JSON.stringify(EXAMPLE_FILTER), strict: true };

/** Filters on a header without reading the payload. */
const TEST_HEADER_EXAMPLE = {
  filter: {
    v: 1,
    evaluator_version: 1,
    expr: { header: { key: 'severity', op: 'gte', value: { kind: 'int', value: 2 } } },
    codec: 'headers_only',
  },
  record: { headers: [{ key: 'severity', value: { kind: 'uint', value: 3 } }] },
};

const TEST_EXAMPLE = { filter: EXAMPLE_FILTER, record: { payload_text: '{"table":"satellites","op":"u"}' } };

/** A payload in Avro, with the schema that wrote it. */
const TEST_SCHEMA_EXAMPLE = {
  filter: { ...EXAMPLE_FILTER, codec: 'avro', schema_refs: [7] },
  schemas: [
    {
      id: 7,
      source: { kind: 'avro', schema: '{"type":"record","name":"Change","fields":[{"name":"table","type":"string"}]}' },
    },
  ],
  record: {
    payload: Buffer.from('\u0014satellites').toString('base64'),
    headers: [{ key: 'agdx.sid', value: { kind: 'uint', value: 7 } }],
  },
};

/** The same in Protobuf: `message Change { string table = 1; }`, proto3. */
const TEST_PROTOBUF_EXAMPLE = {
  filter: { ...EXAMPLE_FILTER, codec: 'protobuf', schema_refs: [8] },
  schemas: [
    {
      id: 8,
      source: {
        kind: 'protobuf',
        descriptor_set: 'Ci8KDGNoYW5nZS5wcm90byIXCgZDaGFuZ2USDQoFdGFibGUYASABKAliBnByb3RvMw==',
        message_type: 'Change',
      },
    },
  ],
  record: {
    payload: Buffer.from('\n\nsatellites').toString('base64'),
    headers: [{ key: 'agdx.sid', value: { kind: 'uint', value: 8 } }],
  },
};

const PREVIEW_EXAMPLE = { filter: EXAMPLE_FILTER, segments: SCAN_EXAMPLE.segments, explain: true };

const DIFF_EXAMPLE = {
  a: { filter: EXAMPLE_FILTER },
  b: { filter: { ...EXAMPLE_FILTER, expr: { present: 'table' } } },
  segments: SCAN_EXAMPLE.segments,
};

export const SCAN_EXAMPLES = [SCAN_EXAMPLE, SCAN_FRAMES_EXAMPLE, SCAN_FILTERS_EXAMPLE, SCAN_LANGUAGES_EXAMPLE];
export const VALIDATE_EXAMPLES = [
  { filter: EXAMPLE_FILTER },
  VALIDATE_TEXT_EXAMPLE,
  NET_ENTRY,
  VALIDATE_SCHEMA_EXAMPLE,
  CEL_ENTRY,
];
export const TEST_EXAMPLES = [
  TEST_EXAMPLE,
  TEST_HEADER_EXAMPLE,
  TEST_SCHEMA_EXAMPLE,
  TEST_PROTOBUF_EXAMPLE,
  { ...III_ENTRY, record: TEST_EXAMPLE.record },
  { ...CEL_ENTRY, record: TEST_EXAMPLE.record },
];
export const PREVIEW_EXAMPLES = [
  PREVIEW_EXAMPLE,
  { ...NET_ENTRY, segments: SCAN_EXAMPLE.segments },
  { ...CEL_ENTRY, segments: SCAN_EXAMPLE.segments },
];
export const DIFF_EXAMPLES = [DIFF_EXAMPLE, { ...DIFF_EXAMPLE, b: NET_ENTRY }, { ...DIFF_EXAMPLE, b: CEL_ENTRY }];

/** `GET /v1/capabilities`, with the default configuration. */
export const CAPABILITIES_EXAMPLE: Capabilities = {
  evaluator_versions: [1],
  dialects: ['laser', 'net', 'iii', 'cel'],
  dialect_details: [
    {
      name: 'laser',
      versions: [1],
      codecs: [...CODEC_NAMES],
      beside: [],
      limits: {
        canonical_bytes_max: 8192,
        nodes_max: 128,
        depth_max: 8,
        path_segments_max: 16,
        path_bytes_max: 256,
        header_key_bytes_max: 256,
        in_items_max: 64,
        literal_bytes_max: 1024,
        pattern_bytes_max: 1024,
        compiled_patterns_max: 4,
        regex_program_bytes_max: 262144,
      },
    },
    {
      name: 'net',
      versions: [1],
      codecs: ['json'],
      beside: ['codec', 'schema_refs', 'fault_policy', 'foreign_policy', 'mismatch_policy', 'net_compat'],
      limits: { canonical_bytes_max: 8192, filter_objects_max: 1024, text_depth_max: 127 },
    },
    {
      name: 'iii',
      versions: [1],
      codecs: [...PAYLOAD_CODECS],
      beside: [
        'codec',
        'schema_refs',
        'fault_policy',
        'foreign_policy',
        'mismatch_policy',
        'document',
        'input_schema',
        'output_schema',
        'portable',
        'reader_schema',
      ],
      limits: {
        source_bytes_max: 16384,
        canonical_bytes_max: 65536,
        depth_max: 16,
        nodes_max: 256,
        in_items_max: 256,
        path_segments_max: 32,
        literal_bytes_max: 65536,
        literal_depth_max: 127,
        number_max: '9007199254740992',
      },
    },
    {
      name: 'cel',
      versions: [1],
      codecs: [...CODEC_NAMES],
      beside: ['codec', 'schema_refs', 'fault_policy', 'foreign_policy', 'mismatch_policy', 'reader_schema'],
      limits: {
        ...CEL_LIMITS,
        header_key_bytes_max: 256,
        pattern_bytes_max: 1024,
        compiled_patterns_max: 4,
        regex_program_bytes_max: 262144,
      },
    },
  ],
  codecs: [...CODEC_NAMES],
  formats: [...FORMAT_NAMES],
  engine: 'kernel',
  limits: {
    max_payload_bytes: 1_048_576,
    max_depth: 64,
    regex_subject_bytes_max: 65_536,
    filters_per_scan: 4096,
    segments_per_scan: 1024,
    json_body_max: 8_388_608,
    msgpack_body_max: 68_157_440,
    inline_bytes_max: 268_435_456,
    scans_per_shard: 16,
    scans_total: 64,
  },
  caps: {
    count: 1000,
    max_reply_bytes: 8_388_608,
    max_examined: 1_000_000_000,
    max_examined_bytes: 1_099_511_627_776,
    deadline_ms: 60_000,
    pages: 10_000,
    progress_ms: 60_000,
  },
};
