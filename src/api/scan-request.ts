/**
 * The schema of the body of `POST /v1/scan` (docs/contract/scan-protocol.md §1 "Request").
 *
 * Unknown members are refused. Budgets have no upper bounds here, because values above a cap are lowered. The planner
 * (`scan/plan/plan.ts`) checks rules that involve several members, such as one filter source per entry.
 */
import * as Type from 'typebox';
import { SCHEMA_ID_MAX } from '../core/record/header-value.js';
import {
  COUNT_DEFAULT,
  DEADLINE_MS_DEFAULT,
  FILTERS_PER_SCAN_MAX,
  MAX_EXAMINED_BYTES_DEFAULT,
  MAX_EXAMINED_DEFAULT,
  MAX_REPLY_BYTES_DEFAULT,
  MESSAGE_TYPE_BYTES_MAX,
  PAGES_DEFAULT,
  PROGRESS_MS_DEFAULT,
  SCHEMAS_PER_SCAN_MAX,
  SEGMENTS_PER_SCAN_MAX,
} from '../core/limits/limits.js';
import { ABORTED_TRANSACTIONS_MAX } from '../core/limits/read-limits.js';
import { OPTION_MEMBERS, VIEW_MEMBERS } from './filter-options.js';
import { BASE64, Budget, Bytes, CLOSED, JsonValue, Uint53, uint64Input, words } from './primitives.js';
import { RecordListSchema } from './record-list.js';

/** The segment formats. A test checks that this list matches the readers in `segment/formats.ts`. */
export const FORMAT_NAMES = ['iggy', 'iggy_batch', 'iggy_polled', 'ndjson', 'kafka'] as const;

/** Which records of a log with transactions are read. */
export const ISOLATIONS = ['committed', 'uncommitted'] as const;

export const REPLY_FORMS = ['records', 'headers', 'offsets', 'count'] as const;

/** The longest wait for records. Many proxies and clients give up on a reply that hasn't begun after 30 s. */
export const WAIT_MS_MAX = 20_000;

/** The most partitions in `wait_for`. All go into every waiting Fetch, twice a second. */
export const WAIT_FOR_MAX = 1024;

const Microseconds = uint64Input('Microseconds since 1970.');

export const AtOffsetSchema = Type.Object(
  { offset: uint64Input('The first offset to read.') },
  { ...CLOSED, $id: 'AtOffset' },
);
export const AtTimeSchema = Type.Object({ timestamp: Microseconds }, { ...CLOSED, $id: 'AtTime' });

/** Where a scan begins; an entry's own `start` overrides the request's. */
export const StartSchema = Type.Union(
  [
    words(
      ['first', 'last', 'next'],
      'The first visible record, the last visible record, or the record after the stored offset of a group.',
    ),
    AtOffsetSchema,
    AtTimeSchema,
    Type.Object({ continue: Type.String({ minLength: 1, maxLength: 1024 }) }, { ...CLOSED, $id: 'AtContinuation' }),
  ],
  {
    $id: 'Start',
    description:
      'Where to start: "first", "last", {"offset": n}, {"timestamp": microseconds}, {"continue": token} or ' +
      '"next". A timestamp starts at the first record at or after that time and reads on in offset order ' +
      '(not for ndjson). "next" is for groups: it starts after the stored offset, or at the oldest retained ' +
      'record if there is none.',
  },
);

export const SourceSchema = Type.Object(
  {
    stream: Type.String({ minLength: 1, maxLength: 255, description: '1…255 bytes.' }),
    topic: Type.String({ minLength: 1, maxLength: 255, description: '1…255 bytes.' }),
    generation: Type.Optional(
      Type.String({
        maxLength: 128,
        description:
          'Your label for this version of the source, at most 128 bytes. Change it after a purge or recreation.',
      }),
    ),
  },
  { ...CLOSED, $id: 'Source' },
);

/** A transaction of a producer, from its first record to its marker. */
const AbortedSchema = Type.Object(
  {
    producer_id: uint64Input('As in the batches of the transaction.'),
    first_offset: uint64Input("The offset of the transaction's first record."),
    last_offset: Type.Optional(
      uint64Input("The marker's offset. With `bytes` you may omit it, as a Fetch reply does."),
    ),
  },
  { ...CLOSED, $id: 'AbortedTransaction' },
);

export const SegmentSchema = Type.Object(
  {
    format: Type.Optional(
      words(
        FORMAT_NAMES,
        'Detected from the first bytes if omitted. All segments of a scan must come from one kind of broker.',
      ),
    ),
    records: Type.Optional(RecordListSchema),
    bytes: Type.Optional(Bytes),
    store: Type.Optional(Type.String({ minLength: 1, description: 'Name of a configured store root.' })),
    path: Type.Optional(
      Type.String({
        minLength: 1,
        description: 'A path relative to the store, separated by `/`. Links and `..` cannot leave the store.',
      }),
    ),
    base_offset: Type.Optional(uint64Input('Only for ndjson: the offset of the first line. Default 0.')),
    last_offset: Type.Optional(
      uint64Input(
        'The highest visible offset. Records above it are not read. For Kafka, no transaction may be open up to it.',
      ),
    ),
    sealed: Type.Optional(
      Type.Boolean({
        description: 'Whether the segment is complete. Defaults to true for inline bytes and false in a store.',
      }),
    ),
    verify_checksums: Type.Optional(
      Type.Boolean({
        description: 'By default, every checksum other than 0 is verified. With true, a Kafka CRC of 0 is damage too.',
      }),
    ),
    log_start: Type.Optional(
      uint64Input(
        "The log's first retained offset. Records below it count as deleted, and a reader behind it gets `skipped_offsets`.",
      ),
    ),
    aborted: Type.Optional(
      Type.Array(AbortedSchema, {
        maxItems: ABORTED_TRANSACTIONS_MAX,
        description:
          'Kafka only: aborted transactions. Winnow needs those whose markers come after the segments of the request.',
      }),
    ),
  },
  { ...CLOSED, $id: 'Segment' },
);

/** The members of a filter entry that `validate`, `test` and `scan` share. */
export const FILTER_MEMBERS = {
  dialect: Type.Optional(
    Type.String({
      description: 'The language of the filter, one of `dialects` in /v1/capabilities. Default laser.',
    }),
  ),
  filter: Type.Optional(JsonValue('The filter document itself; its numbers are read exactly.')),
  filter_text: Type.Optional(
    Type.String({
      description: 'The filter as text, such as a CEL expression. Positions in a refusal refer to its UTF-8 bytes.',
    }),
  ),
  expect_digest: Type.Optional(
    Type.String({
      pattern: '^[0-9a-fA-F]{64}$',
      description: 'The SHA-256 digest that you expect, in hex. If the filter has another, you get `conflict`.',
    }),
  ),
  strict: Type.Optional(Type.Boolean({ description: 'Refuse unknown members of the filter instead of warning.' })),
  ...OPTION_MEMBERS,
} as const;

/** The members that refer to a filter in the catalog instead of an inline one (docs/contract/catalog.md §3). */
export const CATALOG_MEMBERS = {
  revision: Type.Optional(
    Type.Object(
      {
        filter_id: Type.Integer({ minimum: 0, maximum: 0xffffffff }),
        revision: Type.Integer({ minimum: 1, maximum: 0xffffffff }),
      },
      { ...CLOSED, $id: 'SavedRevision', description: 'Use this revision of a saved filter.' },
    ),
  ),
  group: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: 255,
      description: 'Use the filter of this consumer group of the source. A group without a filter gets all records.',
    }),
  ),
} as const;

const { filter: _filter, filter_text: _text, dialect: _dialect, expect_digest: _digest, ...SAVED } = FILTER_MEMBERS;

/** The options that are saved with a filter (`Definition.beside`), such as its codec. */
export const SavedMembersSchema = Type.Object({ ...SAVED, ...VIEW_MEMBERS }, CLOSED);

export const FilterEntrySchema = Type.Object(
  {
    id: Type.String({ minLength: 1, maxLength: 128, description: '1…128 bytes, unique in the request.' }),
    ...FILTER_MEMBERS,
    ...CATALOG_MEMBERS,
    start: Type.Optional(StartSchema),
  },
  { ...CLOSED, $id: 'FilterEntry' },
);

/**
 * The content of a writer schema. The planner checks which members each kind needs, and their sizes. A descriptor set
 * given as a list of bytes can have a million items, which is too slow for the schema library.
 */
export const SchemaSourceSchema = Type.Object(
  {
    kind: words(['avro', 'protobuf'], 'avro needs schema, protobuf needs descriptor_set and message_type.'),
    schema: Type.Optional(Type.String({ description: 'The Avro schema, JSON as text; at most 1 MiB.' })),
    descriptor_set: Type.Optional(
      Type.Unsafe<string | Uint8Array | readonly unknown[]>({
        'x-published': BASE64,
        description:
          'A FileDescriptorSet with all its imports, at most 1 MiB: base64 text or a list of byte numbers, bin in ' +
          'MessagePack.',
      }),
    ),
    message_type: Type.Optional(
      Type.String({ minLength: 1, maxLength: MESSAGE_TYPE_BYTES_MAX, description: 'The full name of the message.' }),
    ),
  },
  { ...CLOSED, $id: 'SchemaSource' },
);

/** Writer schemas sent with the request, in addition to those in the registry. */
const SchemasSchema = Type.Array(
  Type.Object(
    {
      id: Type.Integer({
        minimum: 0,
        maximum: SCHEMA_ID_MAX,
        description:
          'The id that records carry in the header agdx.sid. If the registry has a different schema with this ' +
          'id, you get `conflict`.',
      }),
      source: SchemaSourceSchema,
    },
    { ...CLOSED, $id: 'WriterSchema' },
  ),
  {
    maxItems: SCHEMAS_PER_SCAN_MAX,
    description: 'Writer schemas for this request, in addition to those in the registry.',
  },
);

/** Where a request's writer schemas come from. */
export const SCHEMA_MEMBERS = {
  schemas: Type.Optional(SchemasSchema),
  registry: Type.Optional(
    Type.String({
      minLength: 1,
      maxLength: 255,
      description: 'The broker or store whose schema registry to use, if the request reads from neither.',
    }),
  ),
} as const;

export const ScanRequestSchema = Type.Object(
  {
    v: Type.Integer({ description: 'The version of the request format. Must be 1.' }),
    source: SourceSchema,
    partition_id: Type.Integer({ minimum: 0, maximum: 0xffffffff, description: "The partition's number." }),
    segments: Type.Optional(
      Type.Array(SegmentSchema, {
        maxItems: SEGMENTS_PER_SCAN_MAX,
        description: 'The segments in offset order. Omit this if you set `store` or `broker`.',
      }),
    ),
    store: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 255,
        description:
          'Read the partition from this store instead of `segments`. Its folder is TOPIC-PARTITION/ for ' +
          'Kafka, streams/ID/topics/ID/partitions/ID/ for Iggy, and otherwise STREAM/TOPIC/PARTITION/.',
      }),
    ),
    broker: Type.Optional(
      Type.String({
        minLength: 1,
        maxLength: 255,
        description:
          'Read the partition from this configured Kafka cluster or Iggy server instead of `segments`. For Kafka, ' +
          'set `source.stream` to the same name.',
      }),
    ),
    isolation: Type.Optional(
      words(
        ISOLATIONS,
        'Kafka only. `committed` (default) leaves out aborted transactions, and stops at the first open one. ' +
          '`uncommitted` includes both and reads up to the high watermark. ' +
          'Without transactions, both return the same records.',
      ),
    ),
    filters: Type.Array(FilterEntrySchema, { minItems: 1, maxItems: FILTERS_PER_SCAN_MAX }),
    ...SCHEMA_MEMBERS,
    start: Type.Optional(StartSchema),
    until: Type.Optional(
      Type.Object(
        { timestamp: Microseconds },
        {
          ...CLOSED,
          $id: 'Until',
          description:
            'Each filter stops with `until` before its first record at or after this time, in microseconds (not ' +
            'for ndjson). Send it again with each continuation.',
        },
      ),
    ),
    count: Type.Optional(Budget(1, `The most records in a page. Default ${COUNT_DEFAULT}.`)),
    max_reply_bytes: Type.Optional(Budget(1, `The most stored bytes in a page. Default ${MAX_REPLY_BYTES_DEFAULT}.`)),
    large_records: Type.Optional(
      Type.Boolean({
        description:
          'If true, a record over `max_reply_bytes` gets a page to itself, as long as its payload is within ' +
          "the service's `max_payload_bytes`. Default true, unless the request sets `max_reply_bytes`.",
      }),
    ),
    max_examined: Type.Optional(
      Budget(1, `The most records to examine for the whole reply. Default ${MAX_EXAMINED_DEFAULT}.`),
    ),
    max_examined_bytes: Type.Optional(
      Budget(1, `The most stored bytes to examine for the whole reply. Default ${MAX_EXAMINED_BYTES_DEFAULT}.`),
    ),
    deadline_ms: Type.Optional(
      Budget(1, `When the scan stops, counted from the request's arrival. Default ${DEADLINE_MS_DEFAULT}.`),
    ),
    wait_ms: Type.Optional(
      Budget(0, `How long to wait for a new record at the end of a \`store\` or \`broker\`, up to ${WAIT_MS_MAX}.`),
    ),
    wait_for: Type.Optional(
      Type.Array(
        Type.Object(
          { partition_id: Type.Integer({ minimum: 0 }), offset: Uint53 },
          { ...CLOSED, $id: 'AwaitedOffset' },
        ),
        {
          maxItems: WAIT_FOR_MAX,
          description: "Other partitions of a broker's topic. The wait also ends once one of them has that offset.",
        },
      ),
    ),
    pages: Type.Optional(
      Budget(
        0,
        `The most pages for each filter. Default ${PAGES_DEFAULT}, and any other number needs a stream. With 0, only the other budgets end it.`,
      ),
    ),
    reply: Type.Optional(words(REPLY_FORMS, 'What to return for the matches. Default `records`.')),
    sparse: Type.Optional(
      Type.Boolean({
        description:
          'For many filters. If true, the reply is a stream whose size follows the matches and not the filters: the ' +
          '`end` frame sums up most filters in `others`. A refused filter is listed in `refused`, and the rest still ' +
          'run. It needs `segments`.',
      }),
    ),
    progress_ms: Type.Optional(
      Budget(1, `The time between a stream's \`progress\` frames. Default ${PROGRESS_MS_DEFAULT}.`),
    ),
    diagnostic: Type.Optional(
      Type.Boolean({ description: 'If true, pages have no `safe_ack_offset` and cannot be acknowledged.' }),
    ),
    min_catalog_position: Type.Optional(
      uint64Input('Fail with `catalog_unavailable` unless the catalog has reached this position.'),
    ),
  },
  { ...CLOSED, $id: 'ScanRequest' },
);

export type StartInput = Type.Static<typeof StartSchema>;
export type SegmentInput = Type.Static<typeof SegmentSchema>;
export type SchemaInput = Type.Static<typeof SchemasSchema>[number];
export type FilterEntryInput = Type.Static<typeof FilterEntrySchema>;

/**
 * A validated request body. `filters[].filter` is still JSON text, so its numbers stay exact and the filter isn't
 * parsed on the main thread.
 */
export type ScanRequest = Type.Static<typeof ScanRequestSchema>;
