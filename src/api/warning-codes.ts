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
  /** True if the definition must state something, so that the mistake can't be overruled. */
  readonly isRequirement?: true;
  /** Markdown, for a page in `docs/reference`. */
  readonly meaning: string;
}

const mistake = (meaning: string) => ({ level: 'mistake', meaning }) as const;
const required = (meaning: string) => ({ level: 'mistake', isRequirement: true, meaning }) as const;
const unchecked = (meaning: string) => ({ level: 'unchecked', meaning }) as const;
const note = (meaning: string) => ({ level: 'note', meaning }) as const;
const warning = (meaning: string) => ({ level: 'warning', meaning }) as const;
const orNote = <Row extends CodeRow>(row: Row) => ({ ...row, mayBeNote: true }) as const;

/** The `reason` of a warning or finding. */
export const REASON_CODES = {
  // The source and its records
  topic_missing: mistake("The topic doesn't exist."),
  stream_missing: mistake('No broker or store of the service has this stream.'),
  topic_is_view: mistake("The topic that you named is itself a view. Name that view's source topic instead."),
  topic_compacted: mistake("The topic is compacted. If a key's new value doesn't match, readers keep its old value."),
  no_record_fits: orNote(mistake("A field that the filter tests is missing in the sample, or doesn't fit the test.")),
  records_unreadable: mistake("The filter can't evaluate the sampled records. They may have another encoding."),
  registry_missing: mistake('The sampled records need a schema registry, and Winnow has none for this topic.'),
  topic_not_checked: unchecked('Whether the topic exists'),
  compaction_not_checked: unchecked('Whether the topic is compacted'),
  records_not_checked: unchecked("Whether the filter fits the topic's recent records"),
  schema_not_checked: unchecked("Whether the fields to keep, hide or hash exist in the topic's schemas"),
  saved_not_checked: unchecked('A saved filter, because you lack the grant `filter:read` on it'),
  filter_not_checked: unchecked('The filter as a whole'),
  no_records: note('The check found no records to try the filter on.'),
  few_records: note('The check timed out, so it tried the filter on fewer records than usual.'),
  some_records_unreadable: note("The filter can't evaluate some of the sampled records."),
  optional_field_absent: note('The filter tests an optional field that no sampled record has.'),
  idle_partitions: note('Some partitions have no recent matches. Event-time jobs must treat them as idle, or stall.'),

  // A view's name and topic
  topic_exists: mistake("A topic with the view's name already exists. The view would lock it against all writes."),
  other_winnow: mistake("The topic with the view's name may belong to a view of another Winnow installation."),
  base_differs: mistake("Groups' offsets from an earlier view of this name don't fit the source topic that you named."),
  name_not_checked: unchecked("Whether the view's name can be used, or who else uses the topic of that name"),
  base_not_checked: unchecked("Whether the topic that you named is really this view's source topic"),
  topic_closed: warning("A topic with the view's name already existed. Winnow has now locked it against all writes."),
  topic_given_back: warning("The topic with the view's name is an ordinary topic again, and accepts writes."),
  topic_kept: warning("The deleted view's topic still refuses writes, because groups have committed offsets there."),
  owner_unknown: warning("The catalog doesn't say who created the view's empty topic. Another Winnow may use it too."),

  // Access: who can read which records
  no_acl: mistake('No ACL matches the view. With `allow.everyone.if.no.acl.found`, every user can read the view.'),
  open_base: mistake('Every user can read the source topic directly, and so get the records that the view leaves out.'),
  shows_more: orNote(mistake('Readers would [get more records or fields](../contract/views.md#showing-more).')),
  deletes_pass: orNote(mistake("The filter passes all deletes or tombstones, so readers see other tenants' keys.")),
  other_elements: orNote(mistake('The filter tests only some elements of an array, but readers get all elements.')),
  acls_not_checked: unchecked("The ACLs. To list them, Winnow's principal needs Describe on the cluster."),
  acls_not_enforced: unchecked('Whether ACLs are enforced. Winnow can do more than they allow, as a super user can.'),
  wide_acl: note('A prefix or wildcard ACL grants the view, or a reader may be able to read the source topic too.'),
  roles_not_checked: note("The cloud provider's roles, which Winnow doesn't check, may grant more than the ACLs show."),
  not_private: note("The view isn't private, so its readers can also read everything in the source topic."),
  history_incomplete: orNote(unchecked('Whether `view undo` takes back the latest change, which may be unrecorded')),
  option_reset: note("The change leaves out the view's policy, codec or schema, so the default applies instead."),
  same_filter: note('Another private view has the same source topic and filter, so both deliver the same records.'),
  before_shows_rejected: mistake('When an update moves a row into the view, readers also see the old, rejected row.'),
  after_shows_rejected: mistake('When an update moves a row out of the view, readers also see the new, rejected row.'),
  key_headers: orNote(
    mistake("When a row's key changes, Debezium puts the other key in a header. It may be another tenant's."),
  ),
  statement_visible: note('The records contain SQL statements, which can show readers hidden columns and other rows.'),
  null_passes: note('A test such as `region != "us"` also passes the records in which the field is null.'),

  // Tenants, and the files of `winnow apply`
  tenant_type: orNote(mistake("A tenant's value may not identify just that tenant, given the field's type.")),
  name_changed: mistake('`apply --prune` would replace a view or group with a renamed copy, which has no offsets.'),
  tenants_not_private: note("The tenants' views aren't private, so each tenant can also read the whole source topic."),
  filters_too_large: note("The views' filters exceed a replica's cache of 6 MiB (4,096 of 1.5 kB), so records lag."),
  tenant_left: warning("An older replica removed the view's tenant condition, so other tenants' records may leak."),

  // Hidden fields
  keep_missing: orNote(required('A private view hides or hashes without `keep`, so it would deliver a renamed field.')),
  kept_whole: orNote(required("A private view's `keep` lists an object whole that has a hidden or hashed field.")),
  path_not_found: orNote(mistake('A field to keep, hide or hash is in neither the sample nor the schema.')),
  path_ambiguous: mistake("A path such as `record.key` means a part of the record, not the payload's field so named."),
  field_renamed: mistake('A hidden field has another name in another schema version, and readers get it there.'),
  still_visible: orNote(mistake("Readers still get another field with a hidden field's name or value.")),
  not_rewritable: orNote(mistake("The fields of some matches can't be hidden or hashed, so those aren't delivered.")),
  nothing_hidden: mistake('The `keep` list is empty. That counts as having no `keep` list, so it hides nothing.'),
  list_dropped: orNote(mistake("The new filter lacks the view's `keep`, `hide`, `hash` or `hash_context`.")),
  path_dropped: orNote(mistake('A new `keep`, `hide` or `hash` list lacks a path that the present list has.')),
  hash_hidden: mistake('A field is in both `hide` and `hash`. `hide` wins, so readers get no hash of the field.'),
  hash_of_ciphertext: mistake('A field in `hash` is encrypted, so equal values may get different hashes.'),
  hash_secret: mistake('`views.hash_secret` has changed since the view was saved, so all hashes would change.'),
  not_null: note("A hidden field can't be null, so readers get a value such as 0, which looks like real data."),
  null_is_default: note('A hidden field has a default, which Kafka Connect reads in place of null and sinks store.'),
  strings_emptied: note('Some strings are delivered empty, because they may contain a field that a `**` path hides.'),
  empty_ciphertext: note('A hidden, encrypted field gets an empty value, which a consumer may fail to decrypt.'),
  schema_constraint: note('A hidden or hashed field may break a rule of its JSON Schema, so consumers may refuse it.'),
  hash_misfit: note("A hash isn't valid for the hashed field's type, so Kafka Connect may refuse every record."),
  key_hidden: note("The records have keys, but `keep` doesn't list the key, so readers get null keys."),
  type_header: note("The view doesn't deliver a header that tells a consumer's deserializer which class to use."),
  two_hashes: note("A hashed id isn't a plain string. The same id as a string has another hash, so joins miss it."),
  no_context: note('`hash_context` is empty, so the view has the same hashes as every view without a context.'),
  many_fields: note('A record or schema was too large for the check to compare every field. Hiding still applies.'),
  many_versions: note('The schema has too many versions for the check to find every earlier name of a listed field.'),

  // Change feeds and tables
  as_table_missing: required(
    'The topic holds a table, so the view must [state `as_table`](../contract/views.md#views-of-tables).',
  ),
  no_old_row: mistake(
    'A sampled event lacks its old row, which is a [fault](../guides/copy-part-of-a-table.md#faults).',
  ),
  not_change_event: mistake('A sampled record has no change event where the filter expects one.'),
  unavailable_value: mistake("A sampled event has Debezium's placeholder in a column that the filter tests."),
  column_changed: mistake('Recent rows lack a column that the filter tests, or its type has changed.'),
  older_rows: orNote(mistake('Older rows lack a tested column or its type. Rebuilding a table needs a new snapshot.')),
  old_row_unsure: mistake('In SQL Server\'s old row, NULL can also mean "unchanged", so some updates are ambiguous.'),
  truncates_lost: mistake('The sample has a truncate event. `upsert` leaves it out, so readers keep all their rows.'),
  deletes_kept: orNote(mistake("This feed's deletes contain their rows, so `upsert` delivers them as values.")),
  table_changed: orNote(mistake('Readers must rebuild their tables. Where `views.strict` applies, this is a note.')),
  stale_rows: orNote(
    mistake("Readers' tables can keep outdated rows, because a group has no `as_table` or a view drops faults."),
  ),
  unmarked_rows: note("Records aren't marked as database rows, so `upsert` makes a tombstone if a field is missing."),
  infinite_date: note("The filter compares a date as a number, so Debezium's `infinity` comes before every date."),
  replica_identity: note("The database must log each change's whole old row, and a sample can't prove that it does."),
  unverified_feed: note("Winnow doesn't know this connector. Check that its updates and deletes have whole rows."),
  placeholders: note('Debezium omits unchanged large values, so a row that an update moves into the view lacks them.'),
  keys_missing: orNote(
    mistake('Sampled rows lack keys. It is a mistake only if all do, in a feed that never writes keys.'),
  ),
  event_incomplete: note('The view hides the whole field `op` or `before`, so sinks fail. Hide `before.*` instead.'),

  // The offsets of groups
  group_runs: mistake('Consumers are still running, and the deletion would remove their offsets.'),
  members_not_checked: unchecked('Whether consumers are still running'),
  groups_not_listed: note("Winnow couldn't list the consumer groups, so some groups may be missing from the report."),
  offsets_removed: note("The deletion removes groups' offsets. The hint lists those offsets."),
  at_log_end: warning('The group has no commit in a partition, so `copy-offsets` uses the end and may skip records.'),
  at_zero: warning('`copy-offsets` ran without the service, and copies offset 0, which may be an overwritten commit.'),
  repeats_records: warning('`copy-offsets` moves an existing commit back, so the group gets some records again.'),
  source_runs: warning('The group whose offsets are copied still has members, so both groups get the next records.'),
  no_commit: warning('The group has no offset in a partition, so `auto.offset.reset` decides where it starts there.'),
  below_log_start: warning('Retention has deleted the records at the offset, so the group starts at the oldest one.'),
  not_undone: warning('The view still has the filter of the change that you rewind to. If it is wrong, undo it first.'),
  offsets_unknown: warning("The group's offsets at that change are unknown, so `view rewind` goes further back."),
  start_unknown: warning('The group had no commit in a partition, so after `view rewind` it gets all matches there.'),
  fell_to_zero: warning("The group's offset fell to 0 in a partition, so after a rewind it gets all matches there."),
  count_cut_off: warning("`view rewind` couldn't count all affected records. The rewind itself still covers them."),
  not_noted: warning('The catalog may not have recorded this rewind or copy of offsets, so `view why` can be wrong.'),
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
  client_refused: mistake('The proxy refuses a client that could get more rights than at the broker.'),
  group_not_described: mistake('A group waits, because Winnow may not read its commits.'),
  login_refused: mistake('`kafka.logins_file` is invalid, or an entry fails.'),
  loopback_advertised: warning("Other machines can't reach the advertised host."),
  no_filters: warning('Nothing is filtered.'),
  no_topic: warning("A filter's topic doesn't exist."),
  other_stream: warning("A group's filter is in another stream."),
  client_id_decides: warning("A client id may change a consumer's filter, or make it wait."),
  reads_both: warning('A group has commits on a view and on its source topic.'),
  commit_refused: warning("Kafka refuses a group's first commit, or its renewal."),
  may_bypass: warning('A group seems to read a view at the broker.'),
  fetched_repeatedly: warning('The broker sends a topic to each reader.'),
  rights_in_doubt: warning('Clients may get other rights than their ACLs say.'),
  logins_not_checked: warning('No entry of `kafka.logins_file` was tried.'),
  features_not_checked: warning("The cluster's features weren't tested."),
  cel_version_1: note('These filters have `cel_version` 1, and keep the results of 0.9.0.'),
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

export function isRequirement(code: string): boolean {
  return Object.hasOwn(REASON_CODES, code) && 'isRequirement' in REASON_CODES[code as keyof typeof REASON_CODES];
}
