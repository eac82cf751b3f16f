/**
 * Converts database rows to catalog objects. A missing or invalid value is reported as damage, and never replaced by a
 * default.
 */
import { refuse } from '../../core/error-codes.js';
import { takesCelVersion } from '../../core/options/cel-version.js';
import { isViewKey } from '../../core/view-key.js';
import type { Binding } from '../../api/catalog.js';
import type { Definition, FilterObject, FilterState, GroupIdentity, GroupObject, Revision } from './catalog.js';
import type { SqlRow } from './db/database.js';

export const FILTER_STATES: readonly FilterState[] = ['active', 'archived', 'dropped'];

export function filterOf(row: SqlRow): FilterObject {
  const state = textOf(row, 'state');
  return {
    id: integerOf(row, 'id'),
    name: textOf(row, 'name'),
    description: textOf(row, 'description'),
    state: FILTER_STATES.find((known) => known === state) ?? refuseDamage('state'),
    ...ownerOf(row),
    created_at_micros: integerOf(row, 'created_at_micros'),
    revision: integerOf(row, 'revision'),
    changed_at: integerOf(row, 'changed_at'),
  };
}

function ownerOf(row: SqlRow): Pick<FilterObject, 'owner' | 'owner_view'> {
  if (row['owner_stream'] === null) return {};
  const [stream, topic, group] = [textOf(row, 'owner_stream'), textOf(row, 'owner_topic'), textOf(row, 'owner_group')];
  return isViewKey({ group }) ? { owner_view: { stream, name: topic } } : { owner: { stream, topic, group } };
}

export function revisionOf(row: SqlRow): Revision {
  return {
    filter_id: integerOf(row, 'filter_id'),
    revision: integerOf(row, 'revision'),
    ...definitionOfRow(row),
    created_at_micros: integerOf(row, 'created_at_micros'),
    ...(typeof row['created_by'] === 'string' && { created_by: row['created_by'] }),
    enabled: integerOf(row, 'enabled') === 1,
  };
}

export function definitionOfRow(row: SqlRow): Definition {
  return {
    dialect: textOf(row, 'dialect'),
    filter_text: textOf(row, 'filter_text'),
    digest: textOf(row, 'digest'),
    options: textOf(row, 'options'),
    beside: JSON.parse(textOf(row, 'beside')) as Definition['beside'],
    ...celVersionOfRow(row),
  };
}

/**
 * Returns `cel_version` if it is 1. A row without a version was saved by an earlier release, so its CEL
 * filter has version 1. The filters `true` and `false` mean the same in both versions, and get none.
 */
export function celVersionOfRow({ dialect, filter_text, cel_version }: SqlRow): { cel_version?: number } {
  const version =
    cel_version ?? (takesCelVersion(dialect) && filter_text !== 'true' && filter_text !== 'false' ? 1 : 2);
  return version === 2 ? {} : { cel_version: integerOf({ cel_version: version }, 'cel_version') };
}

/** Returns the values of the columns `beside` and `cel_version`. */
export function optionColumnsOf({
  dialect,
  beside,
  cel_version = 2,
}: Definition): [beside: string, celVersion: number | null] {
  return [JSON.stringify(beside), takesCelVersion(dialect) ? cel_version : null];
}

/** The row of a group's current identity in `group_identities`. */
export interface GroupRow {
  readonly group: GroupObject;
  /** The row's primary key. */
  readonly identity: number;
  /** The selection (the hash of `selection.ts`) and digest of the filter that the group uses or last used, if any. */
  readonly ran?: { readonly selection: string; readonly digest: string };
  /** The number of partitions with a stored offset. */
  readonly partitions: number;
}

export function groupRowOf(row: SqlRow): GroupRow {
  return {
    group: {
      stream: textOf(row, 'stream'),
      topic: textOf(row, 'topic'),
      group: textOf(row, 'group_name'),
      identity: identityOf(row),
      policy_generation: integerOf(row, 'policy_generation'),
      ...(row['filter_id'] === null ? {} : { binding: bindingOf(row) }),
      changed_at: integerOf(row, 'changed_at'),
    },
    identity: integerOf(row, 'identity'),
    ...(row['ran_selection'] === null
      ? {}
      : { ran: { selection: textOf(row, 'ran_selection'), digest: textOf(row, 'ran_digest') } }),
    partitions: integerOf(row, 'partitions'),
  };
}

function identityOf(row: SqlRow): GroupIdentity {
  return { source_generation: textOf(row, 'source_generation'), group_id: integerOf(row, 'group_id') };
}

function bindingOf(row: SqlRow): Binding {
  return {
    filter_id: integerOf(row, 'filter_id'),
    revision: integerOf(row, 'revision'),
    digest: textOf(row, 'digest'),
    bound_at_micros: integerOf(row, 'bound_at_micros'),
  };
}

export function integerOf(row: SqlRow, column: string): number {
  const value = row[column];
  return typeof value === 'number' ? value : refuseDamage(column);
}

export function textOf(row: SqlRow, column: string): string {
  const value = row[column];
  return typeof value === 'string' ? value : refuseDamage(column);
}

/** Throws a retryable error, like every failed policy lookup. Damage must never be read as "no filter". */
export function refuseDamage(what: string): never {
  refuse(
    'catalog_unavailable',
    `The catalog is damaged: the column "${what}" has a missing or invalid value; restore a backup.`,
  );
}
