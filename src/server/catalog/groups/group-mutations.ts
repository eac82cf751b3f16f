/**
 * The mutations that decide a group's filter: bind, unbind, configure, release and delete
 * (docs/contract/catalog.md §2).
 *
 * A group's *binding* is the filter revision that it uses. A *selection* is the hash of everything that decides which
 * records match (../selection.ts). `beside` holds a definition's options, such as `codec` and `validate`.
 *
 * Invariants:
 * - A group changes its selection only with `replace`, so no stored offset covers two filters by accident. Without
 *   `replace`, the only change allowed is to accept more schema ids.
 * - The selection's hash leaves out `cel_version`, so that a replica of 0.9.0 computes the same hash. Another version
 *   still counts as another selection.
 * - Every change of the binding increases the policy generation, unless only the option `validate` changes.
 * - A filter that a group or a view owns is never bound to another.
 */
import { refuse } from '../../../core/error-codes.js';
import { differInCelVersion } from '../../../core/options/cel-version.js';
import { withoutSchemaStream } from '../../../core/schema-stream.js';
import { commandText } from '../../../core/shell-word.js';
import { isViewKey } from '../../../core/view-key.js';
import type { Definition, FilterObject, FilterUse, GroupKey, GroupObject, Mutation, Revision } from '../catalog.js';
import type { Change } from '../change.js';
import { FILTER_COLUMNS, REVISION_COLUMNS } from '../db/columns.js';
import type { Sql } from '../db/database.js';
import { addRevision, createFilter, dropFilter, isNameTaken, readFilter, refuseArchived } from '../filter-mutations.js';
import { ownerKey } from '../filter-use.js';
import {
  beginIdentity,
  checkIdentity,
  checkCanAddGroup,
  endIdentity,
  findGroupRow,
  groupRow,
  refuseMissing,
} from './groups.js';
import { checkGeneration, checkGroupKey } from '../naming.js';
import { type Encoded, encodeDefinition, readRevision, revisionRow } from '../revisions.js';
import { filterOf, type GroupRow, revisionOf, textOf } from '../rows.js';
import { allowsMoreSchemas } from '../selection.js';

type MutationOfKind<Kind extends Mutation['kind']> = Extract<Mutation, { kind: Kind }>;

/** The parts of a saved revision that a binding needs. */
interface Bindable {
  readonly filterId: number;
  readonly revision: number;
  readonly definition: Definition;
  readonly selection: string;
}

const SELECT_BY_SELECTION = `SELECT ${REVISION_COLUMNS} FROM filter_revisions WHERE filter_id = ? AND selection = ?
  ORDER BY revision DESC`;

export async function bind(change: Change, asked: MutationOfKind<'bind'>): Promise<GroupObject> {
  const row = await groupRow(change.sql, asked.group);
  const saved = await readBindable(change.sql, asked.filter_id, asked.revision);
  const { binding } = row.group;
  if (binding?.filter_id === saved.filterId && binding.revision === saved.revision) return row.group;
  await refuseOtherSelection(change.sql, row, saved);
  checkBindable(await readFilter(change.sql, saved.filterId), row.group);
  return setBinding(change, row, saved);
}

/** Gives a group its filter, and with `create` first creates the group. A refused filter leaves no group. */
export async function configureGroup(change: Change, asked: MutationOfKind<'configure_group'>): Promise<GroupObject> {
  const { group: key, create, expected_identity } = asked;
  const current = await findGroupRow(change.sql, key);
  if (current !== undefined) checkIdentity(current.group, expected_identity);
  else if (create === undefined || expected_identity !== undefined) refuseMissing(key);
  else await checkCanAddGroup(change, key);
  const generation = (create ?? current!.group.identity).source_generation;
  checkGroupKey(key);
  checkGeneration(generation);
  const kept = current?.group.identity.source_generation === generation ? current : undefined;
  const chosen = await chooseFilter(change, key, kept, asked);
  if (chosen === undefined) return kept!.group;
  return setBinding(change, kept ?? (await beginIdentity(change, key, generation, current)), chosen);
}

/**
 * Returns the revision to bind, or undefined if the binding stays. `row` is undefined if the group has yet to be
 * created. A new definition is saved in the filter that the group owns, so no later step may refuse the mutation.
 *
 * A binding with the same selection stays, even to another revision, unless its `validate` differs. `replace` binds
 * exactly what is asked for. `deleted` is the last definition of a deleted view with the same name.
 */
export async function chooseFilter(
  change: Change,
  key: GroupKey,
  row: GroupRow | undefined,
  { use, named_codec, replace }: FilterUse,
  deleted?: Definition,
): Promise<Bindable | undefined> {
  const { sql } = change;
  const bound = await boundRevision(sql, row?.group);
  // A consumer that sends its filter at each start, without `validate`, must not undo what an administrator chose.
  const kept = replace || bound?.beside['validate'] === undefined ? {} : { validate: bound.beside['validate'] };
  const wanted =
    'definition' in use
      ? encodeDefinition(
          {
            ...(replace ? use.definition : keepBoundText(use.definition, bound)),
            beside: { ...kept, ...use.definition.beside },
          },
          bound ?? deleted ?? (row && (await findLastRun(sql, row))),
        )
      : await readBindable(sql, use.filter_id, use.revision);
  if (row !== undefined && !replace) await refuseOtherSelection(sql, row, wanted);
  const { validate } = wanted.definition.beside;
  if (!replace && bound?.enabled === false && bound.beside['validate'] !== validate)
    refuse(
      'conflict',
      `Revision ${bound.revision} of filter ${bound.filter_id} is paused. Resume it to change validate.`,
    );
  const fits = (saved: Definition): boolean =>
    (named_codec === undefined || saved.beside['codec'] === named_codec) &&
    saved.beside['validate'] === validate &&
    !differInCelVersion(saved, wanted.definition);
  if (bound !== undefined && row!.ran?.selection === wanted.selection && fits(bound)) {
    const isRequestedRevision =
      'filterId' in wanted
        ? wanted.filterId === bound.filter_id && wanted.revision === bound.revision
        : (await ownFilter(sql, key))?.id === bound.filter_id;
    if (isRequestedRevision || !replace) return undefined;
  }
  // If the group returns to an earlier definition whose revision is paused, `replace` saves a new revision instead.
  if (!('filterId' in wanted))
    return saveOwn(change, key, wanted, (saved) => fits(saved) && (saved.enabled || !replace));
  checkBindable(await readFilter(sql, wanted.filterId), key);
  return wanted;
}

export async function unbind(change: Change, asked: MutationOfKind<'unbind'>): Promise<GroupObject> {
  const row = await groupRow(change.sql, asked.group);
  checkIdentity(row.group, asked.expected_identity);
  const { binding } = row.group;
  if (binding === undefined) refuseUnbound();
  if (binding.digest !== asked.expected_digest) {
    refuse(
      'conflict',
      `The group's filter has the digest ${binding.digest}, not the expected one. Check its filter and try again.`,
      { field: '/expected_digest' },
    );
  }
  return clearBinding(change, row);
}

export async function release(change: Change, asked: { readonly group: GroupKey }): Promise<GroupObject> {
  const row = await groupRow(change.sql, asked.group);
  if (row.group.binding === undefined) refuseUnbound();
  return clearBinding(change, row);
}

/** Drops the group's own filter with its revisions, and removes the group's binding. */
export async function deleteGroupFilter(change: Change, asked: { readonly group: GroupKey }): Promise<GroupObject> {
  const row = await groupRow(change.sql, asked.group);
  const own = await ownFilter(change.sql, asked.group);
  if (own === undefined && row.group.binding === undefined) refuseUnbound();
  return dropOwn(change, row, own);
}

/**
 * Deletes a group with its offsets and its own filter, and returns its last state. The name can be used for a new
 * group.
 */
export async function deleteGroup(change: Change, asked: MutationOfKind<'delete_group'>): Promise<GroupObject> {
  const row = await groupRow(change.sql, asked.group);
  checkIdentity(row.group, asked.expected_identity);
  const last = await dropOwn(change, row, await ownFilter(change.sql, asked.group));
  await endIdentity(change, row);
  change.counters.group_identities -= 1;
  return last;
}

/** Drops the group's own filter and releases the group, which raises its generation once, if it was bound. */
async function dropOwn(change: Change, row: GroupRow, own: FilterObject | undefined): Promise<GroupObject> {
  const { binding } = row.group;
  const last = binding === undefined ? row.group : await clearBinding(change, row);
  if (own !== undefined) await dropFilter(change, own);
  return last;
}

/**
 * If the definition only adds `schema_stream` to the bound filter's text, keeps the bound text and digest. The result's
 * `options` still hold the schema hashes of the new definition.
 */
function keepBoundText(definition: Definition, bound: Definition | undefined): Definition {
  const { dialect, filter_text } = definition;
  if (bound?.dialect !== dialect || bound.filter_text !== withoutSchemaStream(filter_text)) return definition;
  return bound.filter_text === filter_text
    ? definition
    : { ...definition, filter_text: bound.filter_text, digest: bound.digest };
}

/** The filter that a group owns, if it has one that was not dropped. */
async function ownFilter(sql: Sql, { stream, topic, group }: GroupKey): Promise<FilterObject | undefined> {
  const [row] = await sql.rows(
    `SELECT ${FILTER_COLUMNS} FROM filters WHERE owner_stream = ? AND owner_topic = ? AND owner_group = ? AND state <> 'dropped'`,
    stream,
    topic,
    group,
  );
  return row === undefined ? undefined : filterOf(row);
}

async function readBindable(sql: Sql, filterId: number, revision: number): Promise<Bindable> {
  const row = await revisionRow(sql, filterId, revision);
  return { filterId, revision, definition: revisionOf(row), selection: textOf(row, 'selection') };
}

/** Finds a revision with the same selection that `fits` in the group's own filter, or saves the definition there. */
async function saveOwn(
  change: Change,
  group: GroupKey,
  encoded: Encoded,
  fits: (saved: Revision) => boolean,
): Promise<Bindable> {
  const { sql } = change;
  const own = await ownFilter(sql, group);
  const { definition, selection } = encoded;
  if (own === undefined) {
    const { stream, topic, group: name } = group;
    const about = { name: await freeName(change, group), description: '', owner: { stream, topic, group: name } };
    const { id } = await createFilter(change, about, encoded);
    return { filterId: id, revision: 1, definition, selection };
  }
  refuseArchived(own);
  const rows = await sql.rows(SELECT_BY_SELECTION, own.id, selection);
  const saved = rows.map(revisionOf).find(fits) ?? (await addRevision(change, own, encoded));
  return { filterId: own.id, revision: saved.revision, definition: saved, selection };
}

/** Generates a name for a group's own filter. The group's name may contain characters that filter names don't allow. */
async function freeName(change: Change, owner: GroupKey): Promise<string> {
  const name = `${isViewKey(owner) ? 'view' : 'group'}-filter-${change.nextFilterId()}`;
  let free = name;
  for (let more = 2; await isNameTaken(change.sql, free); more++) free = `${name}-${more}`;
  return free;
}

/**
 * Throws if the group has ever used a different selection, even one since released. The same filter with more schemas
 * is allowed, for example with the ids 1 and 2 after id 1 (docs/contract/catalog.md §2).
 */
async function refuseOtherSelection(
  sql: Sql,
  row: GroupRow,
  { selection, definition }: Pick<Bindable, 'selection' | 'definition'>,
): Promise<void> {
  const { ran, group } = row;
  if (ran === undefined) return;
  const { digest } = definition;
  const before = await findLastRun(sql, row);
  if (before === undefined || !differInCelVersion(before, definition)) {
    if (ran.selection === selection || (before !== undefined && allowsMoreSchemas(before, definition))) return;
  }
  const other = isViewKey(group) ? 'another filter' : `the filter with the digest ${ran.digest}`;
  const difference = ran.digest === digest ? 'the same filter with other options' : other;
  refuse(
    'conflict',
    isViewKey(group)
      ? `The view ${group.topic} already runs ${difference}. To swap it, run ` +
          `\`${commandText('winnow view change', [group.topic])}\` with the new filter or options.`
      : `This group has already used ${difference}, and its offsets are only valid for that selection. To go on from ` +
          'them with the new filter, run `winnow group configure --replace` (`?replace=true`). Or create another group.',
  );
}

/** Returns the group's revision. After a release, that is the newest one with its last selection in its own filter. */
async function findLastRun(sql: Sql, { ran, group }: GroupRow): Promise<Revision | undefined> {
  if (group.binding !== undefined || ran === undefined) return boundRevision(sql, group);
  const [row] = await sql.rows(SELECT_BY_SELECTION, (await ownFilter(sql, group))?.id ?? 0, ran.selection);
  return row && revisionOf(row);
}

function checkBindable(filter: FilterObject, { stream, topic, group }: GroupKey): void {
  refuseArchived(filter);
  const owner = ownerKey(filter);
  if (owner === undefined) return;
  if (owner.stream !== stream || owner.topic !== topic || owner.group !== group) {
    refuse(
      'conflict',
      `Filter ${filter.id} belongs to another ${isViewKey(owner) ? 'view' : 'group'}. Use a shared filter, or send a copy of this one.`,
      { field: '/filter_id' },
    );
  }
}

function refuseUnbound(): never {
  refuse('not_found', 'The group has no filter.');
}

export async function setBinding(
  change: Change,
  { group, identity, ran }: GroupRow,
  to: Bindable,
): Promise<GroupObject> {
  const { digest } = to.definition;
  const before = ran?.selection === to.selection ? await boundRevision(change.sql, group) : undefined;
  const isSameSelection = ran?.selection === to.selection && !(before && differInCelVersion(before, to.definition));
  const isValidateChange =
    isSameSelection && before !== undefined && before.beside['validate'] !== to.definition.beside['validate'];
  const generation = isValidateChange ? group.policy_generation : change.nextGeneration(group.policy_generation);
  const changedAt = change.make();
  await change.sql.run(
    'UPDATE group_identities SET filter_id = ?, revision = ?, digest = ?, bound_at_micros = ?, ran_selection = ?, ' +
      'ran_digest = ?, policy_generation = ?, changed_at = ? WHERE identity = ?',
    to.filterId,
    to.revision,
    digest,
    change.nowMicros,
    to.selection,
    digest,
    generation,
    changedAt,
    identity,
  );
  // Clear the group's faults. Each names its revision, and would apply again if the group returned to that revision.
  if (!isSameSelection || isValidateChange)
    await change.sql.run('UPDATE group_faults SET is_reset = 1 WHERE identity = ?', identity);
  return {
    ...group,
    policy_generation: generation,
    binding: {
      filter_id: to.filterId,
      revision: to.revision,
      digest,
      bound_at_micros: change.nowMicros,
    },
    changed_at: changedAt,
  };
}

async function boundRevision(sql: Sql, group: GroupObject | undefined): Promise<Revision | undefined> {
  return group?.binding && readRevision(sql, group.binding.filter_id, group.binding.revision);
}

async function clearBinding(change: Change, { group, identity }: GroupRow): Promise<GroupObject> {
  const generation = change.nextGeneration(group.policy_generation);
  const changedAt = change.make();
  await change.sql.run(
    'UPDATE group_identities SET filter_id = NULL, revision = NULL, digest = NULL, bound_at_micros = NULL, ' +
      'policy_generation = ?, changed_at = ? WHERE identity = ?',
    generation,
    changedAt,
    identity,
  );
  const { binding: _released, ...unbound } = group;
  return { ...unbound, policy_generation: generation, changed_at: changedAt };
}
