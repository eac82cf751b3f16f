/**
 * The filter options: what a request gives with a filter because its language can't say it, such as the codec
 * (docs/contract/scan-protocol.md §1 "A filter entry").
 *
 * Each is declared here and nowhere else. The request schemas, the client's types, the flags, the keys of `apply`, what
 * the catalog saves, what a continuation is bound to and the table in the docs all follow from its row. To add one,
 * append a row, and read it where it acts: `fault_policy` arrives there as `filterOptions.faultPolicy`.
 *
 * A new row has `saved: 'unlessDefault'`. For one language, use `scope: 'own'` and name it in that language's
 * `OptionRules.members`. With the scope `all` or `view` it is a member of the `FilterTextSpec` instead. `grep` gets
 * only the flags of the headings `reading` and `hiding`.
 */
import { CODEC_NAMES, PAYLOAD_CODECS } from '../codecs.js';
import { SCHEMAS_PER_SCAN_MAX } from '../limits/limits.js';
import { HASH_CONTEXT_LENGTH_MAX } from '../limits/rewrite-limits.js';
import { SCHEMA_ID_MAX } from '../record/header-value.js';
import { type FilterOption, listOptions, type OptionDeclaration, type TypeOf } from './declaration.js';

const INSIDE_LASER = 'In the laser dialect, set this inside the filter instead.';
const CHECKS_PATHS = 'Only for the iii dialect. The paths in the filter are checked against it. It is not saved.';

export const FILTER_OPTIONS = {
  codec: {
    value: { kind: 'word', placeholder: 'name', words: CODEC_NAMES, flagWords: PAYLOAD_CODECS },
    scope: 'common',
    saved: 'always',
    heading: 'reading',
    about:
      'how payloads are encoded; default: json, but for CEL auto, which also reads Avro and Protobuf that name their schema',
    description: `How payloads are read. The default is auto for cel, otherwise json. ${INSIDE_LASER}`,
  },
  schema_refs: {
    value: { kind: 'integers', placeholder: 'id', max: SCHEMA_ID_MAX, itemsMax: SCHEMAS_PER_SCAN_MAX },
    default: [],
    scope: 'common',
    saved: 'unlessDefault',
    heading: 'reading',
    about:
      'allow only the writer schemas given; if there is only one, CEL also reads records that name none with it; default for CEL: all',
    description: `The ids of the writer schemas that may be used. For cel they are optional, and need not ascend. ${INSIDE_LASER}`,
  },
  reader_schema: {
    value: { kind: 'integer', placeholder: 'id', max: SCHEMA_ID_MAX },
    scope: 'avro',
    saved: 'unlessDefault',
    heading: 'reading',
    about: 'id of the Avro schema whose fields, defaults and aliases apply',
    description: 'Only for cel and iii: the id of an Avro schema whose fields, defaults and aliases the filter sees.',
  },
  fault_policy: {
    value: { kind: 'word', placeholder: 'policy', words: ['stop', 'pass', 'drop'] },
    scope: 'common',
    saved: 'always',
    heading: 'faults',
    about: "what to do with a payload that can't be decoded; default: stop, or drop in the dialect net",
    description: `What to do with a payload that cannot be decoded. ${INSIDE_LASER}`,
  },
  foreign_policy: {
    value: { kind: 'word', placeholder: 'policy', words: ['reject', 'pass'] },
    default: 'reject',
    scope: 'common',
    saved: 'always',
    heading: 'faults',
    about: 'what to do with a record of another codec',
    description: `Default reject. ${INSIDE_LASER}`,
  },
  mismatch_policy: {
    value: { kind: 'word', placeholder: 'policy', words: ['reject', 'pass'] },
    default: 'reject',
    scope: 'common',
    saved: 'always',
    heading: 'faults',
    about: "what to do with a record that the filter can't decide because a field has another type",
    description: `Default reject. ${INSIDE_LASER}`,
  },
  validate: {
    value: { kind: 'word', placeholder: 'which', words: ['all', 'candidates'] },
    scope: 'all',
    saved: 'unlessDefault',
    heading: 'faults',
    about:
      'which records to check for damage: all, or only those that may match; a pass policy implies all; default: candidates for views, HTTP searches and grep -F, otherwise all',
    description:
      "With `candidates`, a record that can't match is rejected without being validated, which is faster. It is the " +
      'default of views and searches. A `pass` policy implies `all`.',
  },
  net_compat: {
    value: { kind: 'switch' },
    default: false,
    scope: 'own',
    saved: 'always',
    heading: 'languages',
    about: 'net: accept filters that the strict form refuses, and ignore the same keys as the bus',
    description: 'Only for the net dialect: also accept filters that its strict form refuses. Default false.',
  },
  document: {
    value: { kind: 'word', placeholder: 'what', words: ['payload', 'input'] },
    default: 'payload',
    scope: 'own',
    saved: 'always',
    heading: 'languages',
    about: 'iii: whether the payload is the whole document or only its `input`',
    description: 'Only for the iii dialect: whether the payload is the whole document (default) or its `input` member.',
  },
  input_schema: {
    value: { kind: 'jsonSchema', placeholder: 'file' },
    scope: 'own',
    saved: 'never',
    heading: 'languages',
    about: 'iii: JSON Schema to check the paths of `input` against',
    description: `The JSON Schema of the input. ${CHECKS_PATHS}`,
  },
  output_schema: {
    value: { kind: 'jsonSchema', placeholder: 'file' },
    scope: 'own',
    saved: 'never',
    heading: 'languages',
    about: 'iii: JSON Schema to check the paths of `output` against',
    description: `The JSON Schema of the output. ${CHECKS_PATHS}`,
  },
  portable: {
    value: { kind: 'switch' },
    scope: 'own',
    saved: 'never',
    heading: 'languages',
    about: 'iii: refuse filters beyond the limits of the language',
    description: 'Only for the iii dialect: refuse filters beyond the limits of the language. Default false.',
  },
  keep: {
    value: { kind: 'paths', placeholder: 'paths' },
    default: [],
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'hiding',
    about: 'hide all but these fields, such as id,user.name,record.key; also hides fields that are added later',
    description: 'Everything but these paths is hidden, also the key and the headers. An empty list hides nothing.',
  },
  hide: {
    value: { kind: 'paths', placeholder: 'paths' },
    default: [],
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'hiding',
    about:
      "hide these fields, such as user.email or '**.password' at any depth; one that is added or renamed later is delivered",
    description:
      'These paths are hidden, in any letter case. `**.password` is that name at any depth. It goes before `hash` and `keep`.',
  },
  hash: {
    value: { kind: 'paths', placeholder: 'paths' },
    default: [],
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'hiding',
    about: 'replace these strings by a keyed hash, so that equal ones stay equal',
    description: 'These paths are replaced by their hash, and count as listed in `keep`. It needs `views.hash_secret`.',
  },
  hash_context: {
    value: { kind: 'text', placeholder: 'text', lengthMin: 0, lengthMax: HASH_CONTEXT_LENGTH_MAX },
    default: '',
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'hiding',
    about: 'give hashes that only views with the same context share, such as the name of a team',
    description: 'Only views with the same context share hashes. It needs `hash`. An empty one is the same as none.',
  },
  faults_of: {
    value: { kind: 'text', placeholder: 'view', lengthMin: 1, lengthMax: 255 },
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'faults',
    about: "deliver the records that this other view can't read or rewrite, as they are stored",
    description: 'Makes a view of the faults of this other view. It has no filter or other option of its own.',
  },
  as_table: {
    value: { kind: 'word', placeholder: 'form', words: ['debezium', 'upsert', 'none'] },
    default: 'none',
    scope: 'view',
    saved: 'unlessDefault',
    heading: 'tables',
    about: "remove rows that stop matching from a reader's table: with a Debezium delete event, or with a tombstone",
    description:
      'With `debezium`, a row that starts to match arrives as a create, and one that stops as a delete. With `upsert`, ' +
      "a record that doesn't match arrives as a tombstone. `none` turns it off.",
  },
  cel_version: {
    value: { kind: 'integer', placeholder: 'number', max: 2 },
    default: 2,
    scope: 'own',
    saved: 'unlessDefault',
    heading: 'languages',
    about: 'cel: 1 keeps the results of a filter that was saved before Winnow 0.10.0',
    description:
      'Only for the cel dialect. The default is 2, which follows cel-go. A filter that was saved before Winnow 0.10.0 has 1, and keeps its results.',
  },
} as const satisfies Readonly<Record<string, OptionDeclaration>>;

export type OptionName = keyof typeof FILTER_OPTIONS;

export const FILTER_OPTION_LIST: readonly FilterOption<OptionName>[] = listOptions(FILTER_OPTIONS);

/** The names of the options whose declarations fit `Pattern`, such as `{ scope: 'own' }`. */
export type OptionsLike<Pattern> = {
  [Name in OptionName]: (typeof FILTER_OPTIONS)[Name] extends Pattern ? Name : never;
}[OptionName];

export type OptionType<Name extends OptionName> = TypeOf<(typeof FILTER_OPTIONS)[Name]['value']>;

/** Options as a request gives them. */
export type GivenOptions<Names extends OptionName = OptionName> = { readonly [Name in Names]?: OptionType<Name> };

/** The options that say how payloads are read. */
export type ReadingOptions = GivenOptions<OptionsLike<{ heading: 'reading' }>>;

/** The options that only a view's own filter takes. */
export type ViewOptionName = OptionsLike<{ scope: 'view' }>;

/** The options whose value is a JSON Schema. */
export type JsonSchemaName = OptionsLike<{ value: { kind: 'jsonSchema' } }>;

/** `keep`, `hide` and `hash`. An empty list is the same as none. */
export type FieldLists = { readonly [Name in OptionsLike<{ value: { kind: 'paths' } }>]?: readonly string[] };

/** All options under the heading `hiding`: the lists, and `hash_context`. An empty context is the same as none. */
export type HidingOptions = FieldLists & GivenOptions<'hash_context'>;

export const FIELD_LIST_NAMES: readonly (keyof FieldLists)[] = FILTER_OPTION_LIST.flatMap(({ name, value }) =>
  value.kind === 'paths' ? [name as keyof FieldLists] : [],
);

export function hidesFields(lists: FieldLists): boolean {
  return FIELD_LIST_NAMES.some((name) => (lists[name]?.length ?? 0) > 0);
}

/** How a view tells its readers that a row has left (docs/guides/copy-part-of-a-table.md). */
export type TableForm = Exclude<OptionType<'as_table'>, 'none'>;

/** `as_table` under its name in requests and the catalog, or under that in our own code. */
type TableOption = { readonly [Name in 'as_table' | 'asTable']?: OptionType<'as_table'> | undefined };

/** Returns undefined for a view that is no table. */
export function tableFormOf({ as_table, asTable = as_table }: TableOption): TableForm | undefined {
  return asTable === 'none' ? undefined : asTable;
}

/** True if a record may be delivered as other bytes than the stored ones. */
export function rewritesRecords(options: FieldLists & TableOption): boolean {
  return hidesFields(options) || tableFormOf(options) !== undefined;
}

/** Returns those of a filter's options that say how payloads are read. */
export function readingOptionsOf(given: GivenOptions): ReadingOptions {
  const names = FILTER_OPTION_LIST.filter(({ heading }) => heading === 'reading').map(({ name }) => name);
  return Object.fromEntries(names.filter((name) => given[name] !== undefined).map((name) => [name, given[name]]));
}
