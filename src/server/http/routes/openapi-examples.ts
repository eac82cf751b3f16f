/**
 * The examples in `/openapi.json` that several resources share, and all that name a filter language. They are only
 * documentation. `test/server/http/routes/openapi-replies.long.test.ts` compares them with a real service.
 */
import { CODEC_NAMES, COMMON_CODECS } from '../../../core/codecs.js';
import { CEL_LIMITS } from '../../../core/limits/expression-limits.js';
import { optionsTakenBy } from '../../../core/options/option-scopes.js';
import type { Capabilities } from '../../../api/capabilities.js';
import { problemDocument } from '../../../api/problem.js';
import { FORMAT_NAMES } from '../../../api/scan-request.js';

export const SOURCE = { stream: 'orbit', topic: 'changes' };

/** The usual examples of a path's parameters. */
export const PATH_EXAMPLES = { ...SOURCE, group: 'dashboard', id: 1, revision: 1, operation: '1001' };

export const RECORD = { payload_text: '{"table":"satellites","op":"u"}' };
const OTHER_RECORD = { payload_text: '{"table":"stations","op":"d"}' };

export const SEGMENTS = [
  { format: 'ndjson', bytes: Buffer.from(`${RECORD.payload_text}\n${OTHER_RECORD.payload_text}\n`).toString('base64') },
];

/** These select the first record of the segment, the second, and a record by its header. */
export const SATELLITES = { dialect: 'cel', filter_text: 'table == "satellites"' };
export const DELETIONS = { dialect: 'cel', filter_text: 'op in ["d"]' };
export const SEVERE = { dialect: 'cel', filter_text: 'headers["severity"] >= 2' };

export const SATELLITES_POLICY = {
  dialect: 'cel',
  digest: 'ca6d4ca96ad3752ad394d0d5ffc6afde6e4d54de8c099f4f7ce89abc619c8f3e',
};
export const DELETIONS_POLICY = {
  dialect: 'cel',
  digest: 'fa3161dfe546584208682a6257f69e2b8422d4d589ed8e2f50216a4722b1401b',
};

export const EXAMPLE_FILTER = {
  v: 1,
  evaluator_version: 1,
  expr: { pred: { field: 'table', op: 'eq', value: { kind: 'string', value: 'satellites' } } },
  codec: 'json',
};

export const III_ENTRY = { dialect: 'iii', document: 'input', filter: { 'input.table': { $prefix: 'sat' } } };

/** These select the same record as `SATELLITES`. */
export const OTHER_LANGUAGES = [
  { dialect: 'laser', filter: EXAMPLE_FILTER },
  { dialect: 'net', filter: { path: 'table', value: 'satellites' } },
  III_ENTRY,
];

export const SCAN_EXAMPLE = {
  v: 1,
  source: SOURCE,
  partition_id: 0,
  segments: SEGMENTS,
  filters: [{ id: 'satellites', ...SATELLITES }],
  count: 10,
};

const NODE = { label: SATELLITES.filter_text, span: { start: 0, end: 21 } };

export const TEST_REPLY = {
  policy: SATELLITES_POLICY,
  explanation: { verdict: 'selected', root: { ...NODE, truth: 'match' } },
};

/** What a preview or a diff says about the range that it read. */
export const RANGE_READ = {
  budgets: { max_examined: 1000, max_examined_bytes: 67108864, deadline_ms: 10000 },
  examined: 2,
  examined_bytes: 60,
  stop: 'end_of_visible',
  next_scan_offset: 2,
};

const previewed = (offset: number, record: object, verdict: string, truth: string): object => ({
  offset,
  timestamp: 0,
  verdict,
  ...record,
  payload_truncated: false,
  explanation: { verdict, root: { ...NODE, truth } },
});

export const PREVIEW_REPLY = {
  policy: SATELLITES_POLICY,
  ...RANGE_READ,
  matched: 1,
  rejected: 1,
  unevaluated_count: 0,
  dropped: 0,
  records: [previewed(0, RECORD, 'selected', 'match'), previewed(1, OTHER_RECORD, 'rejected', 'no_match')],
  funnel: {
    unjudged: [],
    root: {
      ...NODE,
      match: 1,
      no_match: 1,
      unknown: 0,
      mismatch: 0,
      unjudged: 0,
      not_reached: 0,
      rejected: 1,
      examples: [1],
    },
  },
};

export const REQUEST_ID = '9c035a0e-86ec-424f-b056-2d84e9357971';

export const BAD_REQUEST = problemDocument(
  {
    code: 'invalid_request',
    field: '/reply',
    detail: '/reply must be one of: records, headers, offsets, count.',
    given: 'all',
  },
  REQUEST_ID,
  '/v1/scan',
);

export const UNAVAILABLE = problemDocument(
  { code: 'unavailable', detail: 'The service is shutting down.' },
  REQUEST_ID,
  '/v1/scan',
);

/** `GET /v1/capabilities`, with the default configuration. */
export const CAPABILITIES_EXAMPLE: Capabilities = {
  evaluator_versions: [1],
  dialects: ['laser', 'net', 'iii', 'cel'],
  dialect_details: [
    {
      name: 'laser',
      versions: [1],
      codecs: [...COMMON_CODECS, 'headers_only'],
      beside: optionsTakenBy(null),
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
      beside: optionsTakenBy({ codecs: ['json'], members: ['net_compat'] }),
      limits: { canonical_bytes_max: 8192, filter_objects_max: 1024, text_depth_max: 127 },
    },
    {
      name: 'iii',
      versions: [1],
      codecs: [...COMMON_CODECS],
      beside: optionsTakenBy({
        codecs: COMMON_CODECS,
        members: ['document', 'input_schema', 'output_schema', 'portable'],
      }),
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
      versions: [1, 2],
      codecs: ['auto', ...CODEC_NAMES.filter((codec) => codec !== 'auto')],
      beside: optionsTakenBy({ codecs: CODEC_NAMES, members: ['cel_version'] }),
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
  schema_registry: false,
  formats: [...FORMAT_NAMES],
  engine: 'kernel',
  limits: {
    max_payload_bytes: 16_777_216,
    max_depth: 64,
    regex_subject_bytes_max: 65_536,
    filters_per_scan: 4096,
    segments_per_scan: 1024,
    json_body_max: 8_388_608,
    msgpack_body_max: 68_157_440,
    inline_bytes_max: 268_435_456,
    scans_per_shard: 16,
    scans_total: 64,
    searches_per_shard: 16,
    searches_total: 64,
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
