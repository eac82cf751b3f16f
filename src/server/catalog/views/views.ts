/** Reads views, and indexes them for the Kafka proxy (docs/contract/catalog.md §9). */
import { refuse } from '../../../core/error-codes.js';
import { PAUSE_REASONS } from '../../../api/pause-reasons.js';
import type { StreamTopics } from '../catalog.js';
import { GROUP_COLUMNS } from '../db/columns.js';
import type { Sql, SqlRow } from '../db/database.js';
import { groupRowOf, integerOf, refuseDamage, textOf } from '../rows.js';
import { sealOf } from './privacy.js';
import { VIEW_STATES, type ViewName, type StoredView } from './view.js';

/** One snapshot of what the Kafka proxy must know about a cluster's topics. Each method is a hash lookup. */
export interface KafkaTopics {
  /**
   * Sorted by name, with deleted views. Later snapshots reuse a view's object until the view or its filtering changes.
   */
  readonly views: readonly StoredView[];
  viewNamed(name: string): StoredView | undefined;
  /** Finds a view by the id of its empty topic. */
  viewWithId(topicId: string): StoredView | undefined;
  /** True if any group, or any of `groups`, has a filter on this topic. A filter that the catalog has lost counts. */
  hasGroupFilter(topic: string, groups?: readonly string[]): boolean;
}

/**
 * A view without a row in `group_identities` means that the catalog is damaged. An inner join would hide that view, and
 * its topic would be treated as an ordinary topic. The column `beside` (the filter's options) is read only for a view
 * with `faults_of`, because for other views it can hold long field lists.
 */
const SELECT_VIEWS = `SELECT ${GROUP_COLUMNS}, v.base, v.base_id, v.topic_id, v.state, v.private_seal, v.tenant,
  v.byte_rate, v.pause_reason, v.states_as_table, r.beside FROM views v
  LEFT JOIN group_identities g ON g.stream = v.stream AND g.topic = v.name AND g.group_name = '' AND g.is_current = 1
  LEFT JOIN filter_revisions r ON r.filter_id = g.filter_id AND r.revision = g.revision AND r.beside LIKE '%"faults_of":%'
  WHERE v.stream = ?`;

/** The first condition on `beside` repeats that of the index `fault_revisions` exactly, so that the index is used. */
const SELECT_FOLLOWERS = `SELECT topic FROM group_identities WHERE filter_id IN
  (SELECT filter_id FROM filter_revisions WHERE beside LIKE '%"faults_of":%' AND beside LIKE ?)`;

/** Returns the views of a stream by name, deleted ones too. */
export async function readViews(sql: Sql, stream: string): Promise<StoredView[]> {
  return inNameOrder((await sql.rows(SELECT_VIEWS, stream)).map(viewOf));
}

/** Sorts here and not in SQL, because PostgreSQL would sort by its locale. */
export function inNameOrder(views: readonly StoredView[]): StoredView[] {
  return views.toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Returns the views that deliver this view's faults, which are the records that its filter can't evaluate. */
export async function readFollowers(sql: Sql, { stream, name }: ViewName): Promise<StoredView[]> {
  // The query also matches other streams, earlier revisions, and `a-b` for the name `a_b` (in LIKE, `_` is a wildcard).
  // So each view is checked below.
  const rows = await sql.rows(SELECT_FOLLOWERS, `%"faults_of":"${name}"%`);
  const names = new Set(rows.map((row) => textOf(row, 'topic')));
  const views = await Promise.all(Array.from(names, (one) => findView(sql, { stream, name: one })));
  return views.filter((view): view is StoredView => view?.faults_of === name);
}

export async function findView(sql: Sql, { stream, name }: ViewName): Promise<StoredView | undefined> {
  const [row] = await sql.rows(`${SELECT_VIEWS} AND v.name = ?`, stream, name);
  return row && viewOf(row);
}

/** Returns a view, even a deleted one. Throws `not_found` if there is none. */
export async function readView(sql: Sql, view: ViewName): Promise<StoredView> {
  return (await findView(sql, view)) ?? refuseMissingView(view.name);
}

export function livingOf(view: StoredView): StoredView {
  return view.state === 'deleted' ? refuseMissingView(view.name, 'It was deleted, with its history.') : view;
}

export function refuseMissingView(name: string, advice = 'Check the name.'): never {
  refuse('not_found', `There is no view ${JSON.stringify(name)}. ${advice}`, { given: name });
}

export function indexTopics({ views, filtered }: Pick<StreamTopics, 'views' | 'filtered'>): KafkaTopics {
  const byName = new Map(views.map((view) => [view.name, view]));
  const byId = new Map(views.map((view) => [view.topic_id, view]));
  return {
    views,
    viewNamed: (name) => byName.get(name),
    viewWithId: (topicId) => byId.get(topicId),
    hasGroupFilter: (topic, groups) => groups?.some((group) => filtered.get(topic)?.has(group)) ?? filtered.has(topic),
  };
}

function viewOf(row: SqlRow): StoredView {
  const groupRow = groupRowOf(row);
  const { stream, topic: name, binding, policy_generation, changed_at } = groupRow.group;
  const tenant = row['tenant'] === null ? undefined : (JSON.parse(textOf(row, 'tenant')) as SqlRow);
  const pause_reason = row['state'] === 'paused' && PAUSE_REASONS.find((known) => known === row['pause_reason']);
  return {
    stream,
    name,
    topic: textOf(row, 'base'),
    base_id: textOf(row, 'base_id'),
    topic_id: textOf(row, 'topic_id'),
    state: VIEW_STATES.find((known) => known === row['state']) ?? refuseDamage('state'),
    ...(pause_reason && { pause_reason }),
    ...(binding && row['states_as_table'] === 1 && { states_as_table: true }),
    ...(row['private_seal'] === sealOf(groupRow) && { private: true }),
    ...(tenant && { tenant: { name: textOf(tenant, 'name'), condition: textOf(tenant, 'condition') } }),
    ...(binding && row['byte_rate'] !== null && { byte_rate: integerOf(row, 'byte_rate') }),
    ...(row['beside'] !== null && {
      faults_of: textOf(JSON.parse(textOf(row, 'beside')) as SqlRow, 'faults_of'),
    }),
    ...(binding && { binding }),
    policy_generation,
    changed_at,
  };
}
