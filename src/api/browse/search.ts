/**
 * The request and the frames of `POST /v1/search` (docs/contract/search.md).
 *
 * A complete stream ends with exactly one `end` or `error` frame. A stream without one was cut off.
 */
import * as Type from 'typebox';
import { DEADLINE_MS_DEFAULT } from '../../core/limits/limits.js';
import {
  FAULT_SCHEMA_MEMBERS,
  FaultCauseSchema,
  FaultDetailSchema,
  LeftOutSchema,
  RecordSchema,
  UNVALIDATED_MEMBER,
} from '../page.js';
import { PagePolicySchema } from '../policy.js';
import { anyFrameOf, Budget, CLOSED, Uint53, words } from '../primitives.js';
import { ProblemSchema } from '../problem.js';
import { CATALOG_MEMBERS, FILTER_MEMBERS, ScanRequestSchema } from '../scan-request.js';
import { WARNINGS_MEMBER, WarningsSchema } from '../warnings.js';

/** The longest `key`. It is copied into every worker task and into warnings. Real keys have a few dozen characters. */
const KEY_CHARACTERS_MAX = 4096;

/** The default of `max_value_bytes`. Few records are larger, and a thousand such values don't freeze a browser. */
export const VALUE_BYTES_DEFAULT = 64 * 1024;

/** The most partitions that a request may list. In a store, access to each is checked before every worker task. */
const PARTITIONS_MAX = 4096;

/** Each name is compared with every topic of the cluster. Patterns can stand for more topics. */
const TOPIC_NAMES_MAX = 1000;

/** The most paths in `select`, `count_by` or `count_each`. Each is looked up in every matching record. */
const PATHS_MAX = 32;

/** A path is repeated in every record and count of the reply. */
const PATH_LENGTH_MAX = 512;

const { source, store, broker, isolation, schemas, partition_id: PartitionId } = ScanRequestSchema.properties;
const flag = (description: string) => Type.Optional(Type.Boolean({ description }));
const text = (description: string) => Type.Optional(Type.String({ description }));
const time = (description: string) => Type.Optional(Type.Object({ timestamp: Uint53 }, { ...CLOSED, description }));
const paths = (description: string) =>
  Type.Optional(
    Type.Array(Type.String({ minLength: 1, maxLength: PATH_LENGTH_MAX }), {
      minItems: 1,
      maxItems: PATHS_MAX,
      description,
    }),
  );

const TIME_ADVICE = 'A time is {"timestamp": MICROSECONDS}, counted from 1970.';
const PATHS_ADVICE = 'Paths are a list, such as ["level", "user.id"].';
const EVERY_ADVICE = 'To count by the hour, send "every_ms": 3600000.';
const ADVICE = {
  since: TIME_ADVICE,
  until: TIME_ADVICE,
  start: 'A search goes on with "continuation", and starts at "since" or "offsets".',
  topics: 'Topics are a list of names and patterns, such as ["orders", "pay*"].',
  select: PATHS_ADVICE,
  count_by: PATHS_ADVICE,
  count_each: PATHS_ADVICE,
  every: EVERY_ADVICE,
  every_ms: EVERY_ADVICE,
};

export const SearchRequestSchema = Type.Object(
  {
    v: Type.Optional(Type.Literal(1, { description: 'As in a scan, but it may be left out.' })),
    source: Type.Object({ ...source.properties, topic: Type.Optional(source.properties.topic) }, CLOSED),
    topics: Type.Optional(
      Type.Array(source.properties.topic, {
        minItems: 1,
        maxItems: TOPIC_NAMES_MAX,
        description: 'In place of `source.topic`: names, and patterns in which `*` stands for any text.',
      }),
    ),
    store,
    broker,
    isolation,
    partitions: Type.Optional(
      Type.Array(PartitionId, { minItems: 1, maxItems: PARTITIONS_MAX, description: 'Default: all.' }),
    ),
    ...FILTER_MEMBERS,
    ...CATALOG_MEMBERS,
    schemas,
    invert: flag('Select the records that the filter rejects. All are validated.'),
    order: Type.Optional(words(['oldest', 'newest'], 'Which records come first. Default `oldest`.')),
    since: time('Only records of this time or later, in microseconds.'),
    until: time('Only records before this time, in microseconds.'),
    read_to_end: flag(
      'Look for records before `until` up to the end of every partition, however late they are. By default a search does so unless the broker sets the times. With false it stops soon after `until`, and is then not complete.',
    ),
    offsets: Type.Optional(
      Type.Object(
        { start: Type.Optional(Uint53), end: Type.Optional(Uint53) },
        { ...CLOSED, description: 'Only the offsets from `start` up to, but not including, `end`.' },
      ),
    ),
    follow: flag('Keep the stream open, and send new records as they arrive.'),
    key: Type.Optional(
      Type.String({
        maxLength: KEY_CHARACTERS_MAX,
        description:
          'Only the records whose key is this text. Its usual partitions are read first, and the others afterwards.',
      }),
    ),
    latest: flag('Evaluate only the latest record of each key in its topic, within the range.'),
    select: paths('Send only the values at these paths, instead of the payload, key and headers.'),
    count_by: paths('Send no records. Count the matches for each combination of the values at these paths.'),
    every_ms: Type.Optional(
      Type.Integer({
        minimum: 1,
        description: 'Send no records. Count the matches in each interval of this length, up to ten years.',
      }),
    ),
    count_each: paths('Send no records. Count the most frequent values at each of these paths on its own.'),
    limit: Type.Optional(Type.Integer({ ...Uint53, minimum: 1, description: 'The most matches in this reply.' })),
    max_examined: Type.Optional(Budget(1, 'The most records to examine for this reply.')),
    max_examined_bytes: Type.Optional(Budget(1, 'The most stored bytes to examine for this reply.')),
    deadline_ms: Type.Optional(
      Budget(1, `When this reply ends. Default ${DEADLINE_MS_DEFAULT}, or never with \`follow\`.`),
    ),
    continuation: Type.Optional(Type.String({ minLength: 1, description: 'Go on where an earlier reply ended.' })),
    histogram: flag('Count the examined and matched records by time. It needs the grants of a preview.'),
    max_value_bytes: Type.Optional(
      Type.Integer({ ...Uint53, description: `Longer members of a record are cut. Default ${VALUE_BYTES_DEFAULT}.` }),
    ),
    raw: flag('Also send the stored bytes, in `payload_base64` and `key`.'),
    pad_times: flag('Write typed times with all the decimals of their type, so that a column has one format.'),
    json_as_text: flag('Send `payload`, `key_value` and `values` as text, for parsers that round large numbers.'),
  },
  { ...CLOSED, $id: 'SearchRequest', 'x-advice': ADVICE },
);
export type SearchRequest = Type.Static<typeof SearchRequestSchema>;

const UNREAD_MEMBER = {
  unread: Type.Optional(
    Type.Object(
      { start: Uint53, end: Type.Optional(Uint53) },
      { description: 'These offsets were not read, and may hold more matches.' },
    ),
  ),
};

const HELD_BACK_MEMBER = {
  held_back: Type.Optional(
    Type.Array(PartitionId, { description: 'Where an open transaction hides the newest records.' }),
  ),
};

const TOPIC_MEMBER = { topic: text('Only if the request has `topics`.') };

const VALUES_MEMBERS = {
  values: Type.Optional(
    Type.Record(Type.String(), Type.Unknown(), { description: 'By path. A missing value is absent.' }),
  ),
  values_json: Type.Optional(
    Type.Record(Type.String(), Type.String(), { description: 'With `json_as_text`: `values`, each as JSON text.' }),
  ),
};

const COUNTS_MEMBERS = {
  counts: Type.Optional(
    Type.Array(
      Type.Object({
        count: Uint53,
        timestamp: Type.Optional(Type.Number({ description: "The interval's start, in microseconds." })),
        ...VALUES_MEMBERS,
      }),
      {
        description: 'For `count_by` and `every_ms`: all of this reply so far. Oldest first, then most frequent first.',
      },
    ),
  ),
  counts_approximate: flag('There were too many values: rare ones are missing, and a count may be too low.'),
  counts_undecoded: Type.Optional(
    Type.Integer({ ...Uint53, description: "The matches whose payload doesn't decode. Its values count as missing." }),
  ),
  field_counts: Type.Optional(
    Type.Array(
      Type.Object({
        path: Type.String(),
        present: Type.Integer({ ...Uint53, description: 'The matches that have a value there.' }),
        values: Type.Array(
          Type.Object({
            count: Uint53,
            value: Type.Optional(Type.Unknown()),
            value_json: text('With `json_as_text`: the JSON text of `value`.'),
          }),
        ),
        is_approximate: flag('As `counts_approximate`.'),
      }),
      { description: 'For each path of `count_each`: its values in this reply so far, most frequent first.' },
    ),
  ),
};

const PartitionsSchema = Type.Array(
  Type.Object(
    {
      ...TOPIC_MEMBER,
      partition: PartitionId,
      range: Type.Optional(Type.Object({ start: Uint53, end: Type.Optional(Uint53) }, { description: 'Half-open.' })),
      read: Type.Optional(
        Type.Object({ start: Uint53, end: Uint53 }, { description: 'The part of `range` that is done so far.' }),
      ),
      deleted: Type.Optional(Uint53),
      ...UNREAD_MEMBER,
      problem: Type.Optional(ProblemSchema),
    },
    { $id: 'SearchPartition' },
  ),
);

const TotalsSchema = Type.Object(
  {
    examined: Uint53,
    examined_bytes: Uint53,
    matched: Uint53,
    broken: Uint53,
    deleted: Uint53,
    left_out: LeftOutSchema,
    ...UNVALIDATED_MEMBER,
    torn_bytes: Type.Optional(Uint53),
  },
  { $id: 'SearchTotals' },
);

const TOPIC_STATE_MEMBERS = { topic: Type.String(), ...HELD_BACK_MEMBER, problem: Type.Optional(ProblemSchema) };

const STATUS_MEMBERS = {
  totals: TotalsSchema,
  topics: Type.Optional(Type.Array(Type.Object({ ...TOPIC_STATE_MEMBERS, totals: TotalsSchema }))),
  ...COUNTS_MEMBERS,
  share_read: Type.Optional(Type.Number({ minimum: 0, maximum: 1, description: 'By offsets, over all replies.' })),
  is_narrowed: Type.Optional(
    Type.Literal(true, { description: 'Partitions and offsets that the filter rules out are not read.' }),
  ),
  reached_timestamp: Type.Optional(Type.Number({ description: 'The time that the search has come to.' })),
  histogram: Type.Optional(
    Type.Object({
      width_us: Type.Number(),
      buckets: Type.Array(Type.Object({ timestamp: Type.Number(), examined: Uint53, matched: Uint53 })),
    }),
  ),
  ...HELD_BACK_MEMBER,
  warnings: Type.Optional(
    Type.Array(WarningsSchema.items, {
      description: "What the search couldn't have found, and what `key` has found out about the keys.",
    }),
  ),
  continuation: Type.String(),
};
const LAST_MEMBERS = {
  is_complete: Type.Boolean({ description: 'True if the whole range was read. Only then can nothing have matched.' }),
  ...STATUS_MEMBERS,
  partitions: PartitionsSchema,
};

function frame<const Name extends string, Members extends Type.TProperties>(name: Name, members: Members) {
  const $id = `Search${name[0]!.toUpperCase()}${name.slice(1)}Frame`;
  return Type.Object({ frame: Type.Literal(name), ...members }, { $id });
}

const { payload: _stored, ...STORED_MEMBERS } = RecordSchema.properties;

export const SEARCH_FRAMES = [
  frame('begin', {
    request_id: Type.String(),
    budgets: Type.Object({ max_examined: Uint53, max_examined_bytes: Uint53, deadline_ms: Type.Optional(Uint53) }),
    policy: PagePolicySchema,
    ...WARNINGS_MEMBER,
    ...HELD_BACK_MEMBER,
    topics: Type.Optional(Type.Array(Type.Object(TOPIC_STATE_MEMBERS))),
    partitions: PartitionsSchema,
  }),
  frame('record', {
    ...TOPIC_MEMBER,
    partition: PartitionId,
    ...STORED_MEMBERS,
    time: text('The timestamp in RFC 3339.'),
    key_text: text('The key, if it is UTF-8.'),
    key_value: Type.Optional(
      Type.Unknown({ description: 'The key, if it is a JSON object, names its schema or has a window.' }),
    ),
    key_window: Type.Optional(
      Type.Object(
        { start: Type.String(), end: text('Only a session has one.') },
        { ...CLOSED, description: 'The window that Kafka Streams has appended to the key, in RFC 3339.' },
      ),
    ),
    key_json: text('With `json_as_text`: the JSON text of `key_value`.'),
    headers_text: Type.Optional(Type.Record(Type.String(), Type.Unknown(), { description: 'The headers by name.' })),
    schema: text("The full name of the payload's Avro or Protobuf type."),
    ...FAULT_SCHEMA_MEMBERS,
    payload: Type.Optional(Type.Unknown({ description: 'The decoded payload. Null for a tombstone.' })),
    payload_json: text('With `json_as_text`: the JSON text of `payload`.'),
    payload_base64: text("The stored payload, with `raw` or if it doesn't decode."),
    payload_bytes: Type.Optional(Uint53),
    ...VALUES_MEMBERS,
    is_undecoded: flag("With `select`: the payload doesn't decode, so its values are missing."),
    cut: Type.Optional(
      Type.Record(Type.String(), Type.String(), {
        description: 'The members that are missing because of `max_value_bytes`, each with the start of its JSON text.',
      }),
    ),
  }),
  frame('problem', {
    ...TOPIC_MEMBER,
    partition: Type.Optional(PartitionId),
    offset: Type.Optional(Uint53),
    reason: text("Why the filter can't evaluate the record at `offset`."),
    detail: Type.Optional(FaultDetailSchema),
    cause: Type.Optional(FaultCauseSchema),
    ...FAULT_SCHEMA_MEMBERS,
    deleted: Type.Optional(Uint53),
    ...UNREAD_MEMBER,
    problem: Type.Optional(ProblemSchema),
  }),
  frame('progress', {
    ...STATUS_MEMBERS,
    keys_read: Type.Optional(
      Type.Integer({ ...Uint53, description: 'While `latest` reads only keys: how many so far.' }),
    ),
  }),
  frame('end', {
    stop: words(['end_of_range', 'limit', 'budget', 'deadline', 'cancelled'], 'Why the reply ends.'),
    ...LAST_MEMBERS,
  }),
  frame('error', { problem: ProblemSchema, ...LAST_MEMBERS }),
] as const;

export const SearchFrameSchema = anyFrameOf('SearchFrame', SEARCH_FRAMES);

type AnyFrame = Type.Static<(typeof SEARCH_FRAMES)[number]>;
export type SearchFrame<Name extends AnyFrame['frame'] = AnyFrame['frame']> = Extract<AnyFrame, { frame: Name }>;
