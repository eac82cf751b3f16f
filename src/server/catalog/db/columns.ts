/**
 * The columns that this release reads from the tables that many queries share. A query never asks for all columns,
 * because its prepared statement would fail once a later release has added one (docs/contract/catalog.md §6).
 */

export const FILTER_COLUMNS = `id, name, description, state, owner_stream, owner_topic, owner_group, created_at_micros,
  revision, revision_bytes, changed_at`;

export const REVISION_COLUMNS = `filter_id, revision, dialect, filter_text, digest, options, beside, selection,
  cel_version, created_at_micros, created_by, enabled`;

/** The columns of "group_identities". The query must alias that table as "g". */
export const GROUP_COLUMNS = `g.identity, g.stream, g.topic, g.group_name, g.source_generation, g.group_id,
  g.policy_generation, g.filter_id, g.revision, g.digest, g.bound_at_micros, g.ran_selection, g.ran_digest, g.partitions,
  g.changed_at`;
