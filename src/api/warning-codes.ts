/**
 * The codes of all warnings about views, checks and offsets, each with its usual level and its meaning. The reference is
 * generated from this table. The messages are written where the warnings are created, through `api/findings.ts`.
 *
 * The warnings of `validate` are in `filter/advice/warning-reasons.ts`, and a view's conditions in `view-health.ts`.
 *
 * Invariants:
 * - A released code keeps its meaning.
 * - On the wire, a code is any string, because the other side may be of another release.
 */

/** A code's default level. A `warning` describes what an operation does or did, and has no `level` on the wire. */
export type UsualLevel = 'mistake' | 'unchecked' | 'note' | 'warning';

export interface CodeRow {
  readonly level: UsualLevel;
  /** True if harmless cases are reported at the level `note` instead. */
  readonly mayBeNote?: true;
  /** Markdown, for a page in `docs/reference`. */
  readonly meaning: string;
}

const mistake = (meaning: string) => ({ level: 'mistake', meaning }) as const;
const unchecked = (meaning: string) => ({ level: 'unchecked', meaning }) as const;
const note = (meaning: string) => ({ level: 'note', meaning }) as const;
const warning = (meaning: string) => ({ level: 'warning', meaning }) as const;
const orNote = <Row extends CodeRow>(row: Row) => ({ ...row, mayBeNote: true }) as const;

/** The `reason` of a warning or finding. */
export const REASON_CODES = {
  // The source and its records
  topic_missing: mistake("The topic doesn't exist."),
  stream_missing: mistake("The stream doesn't exist."),
  topic_is_view: mistake('The source is a view.'),
  topic_compacted: mistake('Readers of a compacted topic would keep stale rows.'),
  no_record_fits: orNote(mistake("The sample lacks a tested field, or doesn't fit its test.")),
  records_unreadable: mistake("The filter can't evaluate the sample."),
  registry_missing: mistake('The sample needs a schema registry.'),
  topic_not_checked: unchecked('That the topic exists'),
  compaction_not_checked: unchecked('Whether it is compacted'),
  records_not_checked: unchecked('The filter against recent records'),
  schema_not_checked: unchecked('Paths against schemas'),
  saved_not_checked: unchecked("A saved filter's readers"),
  filter_not_checked: unchecked('The whole filter'),
  no_records: note('The sample is empty.'),
  few_records: note('The time ran out within the sample.'),
  some_records_unreadable: note('The sample is partly unreadable.'),
  optional_field_absent: note('The sample lacks an optional field.'),
  idle_partitions: note('Event-time jobs must treat partitions without matches as idle.'),

  // A view's name and topic
  topic_exists: mistake('The view would lock a writable topic.'),
  other_winnow: mistake("The topic may be another Winnow's view."),
  base_differs: mistake("The base doesn't fit a lost view's offsets."),
  name_not_checked: unchecked("The view's name"),
  base_not_checked: unchecked("That the base is the view's"),
  topic_closed: warning('The view has locked a writable topic.'),
  topic_given_back: warning('The topic accepts writes again.'),
  topic_kept: warning('The topic stays locked, because groups have offsets there.'),
  owner_unknown: warning("The catalog doesn't know who made the topic."),

  // Access: who can read which records
  no_acl: mistake('No ACL matches, so on an open cluster everyone can read the view.'),
  open_base: mistake('Everyone can read the base.'),
  shows_more: orNote(mistake('Readers [get more](../contract/views.md#showing-more).')),
  deletes_pass: orNote(mistake("Every tenant's deletes or tombstones pass.")),
  other_elements: orNote(mistake("Readers get a list's untested elements.")),
  acls_not_checked: unchecked('ACLs, which needs Describe on the cluster'),
  acls_not_enforced: unchecked('That ACLs are enforced: Winnow may do more than they allow, as a super user may.'),
  wide_acl: note('A prefix or wildcard opens the view, or a reader may have access to the base.'),
  roles_not_checked: note("A cloud's roles may grant more."),
  not_private: note('Readers can read the base too.'),
  private_view: note('A restore brings a private view back.'),
  history_incomplete: orNote(unchecked('That `undo` takes back the last change')),
  option_reset: note('A view loses a policy, codec or schema, because its change leaves that out.'),
  same_filter: note('Another private view delivers the same records.'),
  before_shows_rejected: note("An update's old row may be a rejected one."),
  after_shows_rejected: note('Its new row may be one.'),
  key_headers: note("Debezium's headers can hold another tenant's key."),
  statement_visible: note('Readers get SQL statements.'),
  null_passes: note('A test such as `region != "us"` passes null.'),
  unknown_fields: note('Without `keep`, nested Protobuf messages keep undeclared fields.'),

  // Tenants, and the files of `winnow apply`
  tenant_removed: mistake("`apply` finds an unlisted tenant's view."),
  tenant_type: orNote(mistake('A tenant is ambiguous.')),
  name_changed: mistake('`apply` finds a renamed entry.'),
  tenants_not_private: note('Tenants can read the base too.'),
  filters_too_large: note('All filters exceed the 6 MiB that a replica keeps compiled, as 4,096 of 1.5 kB do.'),
  tenant_left: warning("An older replica has removed the tenant's condition."),

  // Hidden fields
  path_not_found: orNote(mistake('Neither the sample nor the schema has a listed path.')),
  path_ambiguous: mistake('A path such as `record.key` also names a field of the payload.'),
  field_renamed: mistake('A hidden field passes under its name in another schema version.'),
  still_visible: orNote(mistake('A hidden name or value is delivered elsewhere.')),
  not_rewritable: orNote(mistake("Matches can't be rewritten.")),
  nothing_hidden: mistake('`keep` is empty, which counts as no list.'),
  list_dropped: orNote(mistake('The view loses a list.')),
  path_dropped: orNote(mistake('A list loses a path.')),
  hash_hidden: mistake('A hashed field is hidden.'),
  hash_of_ciphertext: mistake('A hashed field is encrypted.'),
  hash_secret: mistake('All hashes would change.'),
  not_null: note('Readers see empty values.'),
  null_is_default: note('Readers see defaults.'),
  strings_emptied: note('Readers see empty strings.'),
  empty_ciphertext: note('A consumer may fail to decrypt an empty value.'),
  schema_constraint: note('A consumer may refuse an empty value.'),
  hash_misfit: note('A consumer may refuse a hash.'),
  key_hidden: note('Readers lose the key.'),
  type_header: note('Readers lose a header that names a class.'),
  two_hashes: note('The same id as a plain string has another hash.'),
  no_context: note('`hash_context` is empty.'),
  many_fields: note('A record was too large to compare whole.'),
  many_versions: note('There were too many schemas to compare.'),

  // Change feeds and tables
  no_old_row: mistake(
    'A sampled event lacks its old row, which is a [fault](../guides/copy-part-of-a-table.md#faults).',
  ),
  not_change_event: mistake('A sampled record is no change event.'),
  unavailable_value: mistake('A sampled event lacks a needed value.'),
  column_changed: orNote(mistake('The newest rows lack a tested column, or have another type there.')),
  older_rows: orNote(mistake('Older rows do, so a rebuild needs a new snapshot.')),
  old_row_unsure: mistake("A NULL in SQL Server's old row may be an unchanged value."),
  truncates_lost: mistake("`upsert` can't deliver a sampled truncate."),
  deletes_kept: orNote(mistake('`upsert` delivers deletes as rows.')),
  table_changed: orNote(mistake('Readers must rebuild their tables. It is a note where `views.strict` applies.')),
  stale_rows: note('Old rows can stay, because the view lacks `as_table` or drops faults.'),
  unmarked_rows: note('`upsert` takes the records for documents, whose fields may be absent.'),
  infinite_date: note("A table's filter compares a date's `infinity` as a number, which is negative."),
  replica_identity: note('No sample can prove that old rows are whole.'),
  unverified_feed: note('The connector is unknown.'),
  placeholders: note('Sampled rows lack large values.'),
  keys_missing: orNote(
    mistake('Sampled rows lack keys. It is a mistake only if all do, in a feed that never writes keys.'),
  ),
  event_incomplete: note('The lists remove `op` or `before` itself, at which sinks fail. Hide `before.*` instead.'),

  // The offsets of groups
  group_runs: mistake('Running consumers would lose their offsets.'),
  members_not_checked: unchecked('Whether consumers run'),
  base_has_groups: note('Groups on the base may need their offsets copied.'),
  groups_not_listed: note("Groups couldn't be listed."),
  offsets_removed: note('A deletion removes these offsets.'),
  only_floor: warning('A copy takes a floor.'),
  at_log_end: warning("A copy takes the log's end."),
  at_zero: warning('A copy without the service takes 0, which may be a fall.'),
  repeats_records: warning('A commit moves back.'),
  source_runs: warning("A copy's source has members."),
  no_commit: warning('`auto.offset.reset` decides in a partition.'),
  below_log_start: warning('Retention has passed an offset, so it is raised.'),
  not_undone: warning('The view still runs the filter that a rewind goes back to.'),
  offsets_unknown: warning("The history lacks the group's offsets, so it goes further back."),
  start_unknown: warning('The group had no commit, so it gets all matches.'),
  fell_to_zero: warning('The offset fell to 0.'),
  count_cut_off: warning("A rewind's count is incomplete."),
  not_noted: warning('The catalog may lack a rewind or a copy, so `view why` can be wrong.'),
} as const satisfies Record<string, CodeRow>;

/** Codes that only `winnow kafka check` reports. It also reports some `REASON_CODES`, and health conditions. */
export const CHECK_CODES = {
  listener_unreachable: mistake("The listener, or an address that it advertises, doesn't answer."),
  listener_bypassed: mistake('An address leads to a broker.'),
  broker_unreachable: mistake("`kafka.broker` doesn't answer either."),
  other_cluster: mistake('The listener leads to another cluster.'),
  catalog_unreadable: mistake("The service doesn't list its views and groups."),
  view_lost: mistake('Clients wait for a view that the catalog lacks.'),
  group_unknown: mistake('A client without a known group waits.'),
  filter_missing: mistake('`kafka.clients` names no active filter.'),
  login_refused: mistake('`kafka.logins_file` is invalid, or an entry fails.'),
  loopback_advertised: warning("Other machines can't reach the advertised host."),
  no_filters: warning('Nothing is filtered.'),
  no_topic: warning("A filter's topic doesn't exist."),
  other_stream: warning("A group's filter is in another stream."),
  client_id_decides: warning("A client id may change a consumer's filter, or make it wait."),
  reads_both: warning('A group has commits on a view and its base.'),
  may_bypass: warning('A group seems to read a view at the broker.'),
  old_floors: warning('Floors of 0.6.0 may be left.'),
  fetched_repeatedly: warning('The broker sends a topic to each reader.'),
  not_strict: warning('`views.strict` is off.'),
  rights_in_doubt: warning('Clients may get other rights than their ACLs say.'),
  logins_not_checked: warning('No entry of `kafka.logins_file` was tried.'),
  features_not_checked: warning("The cluster's features weren't tested."),
  rights: note('How clients get their rights.'),
} as const satisfies Record<string, CodeRow>;

type Codes = typeof REASON_CODES & typeof CHECK_CODES;
type Having<Table, Row> = { [Code in keyof Table]: Table[Code] extends Row ? Code : never }[keyof Table];

export type WarningCode = keyof Codes;

/** The codes that may have this level. */
export type CodeOf<Level extends UsualLevel> =
  | Having<Codes, { level: Level }>
  | (Level extends 'note' ? Having<Codes, { mayBeNote: true }> : never);

/** Undefined for a `reason` that this release doesn't know. */
export function usualLevelOf(code: string): UsualLevel | undefined {
  return Object.hasOwn(REASON_CODES, code) ? REASON_CODES[code as keyof typeof REASON_CODES].level : undefined;
}
