/**
 * The catalog objects that the examples in `/openapi.json` share.
 *
 * The examples run unchanged on a service that has the filters 1 and 2 and the groups and views below. Each change has an
 * operation id, so it is safe to send repeatedly.
 */
import { DELETIONS, DELETIONS_POLICY, SATELLITES, SATELLITES_POLICY, SOURCE } from './openapi-examples.js';

export const GROUP_EXAMPLE = { ...SOURCE, group: 'dashboard' };
/** The group that the examples delete. */
export const PAST_GROUP_EXAMPLE = { ...SOURCE, group: 'old dashboard' };
/** The group whose filter the examples delete, and whose offset they reset. */
export const FREE_GROUP_EXAMPLE = { ...SOURCE, group: 'archive' };

const NOW_MICROS = 1_798_761_600_000_000;

export const FILTER = {
  id: 1,
  name: 'satellites',
  description: 'Changes of satellites',
  state: 'active',
  created_at_micros: NOW_MICROS,
  revision: 1,
  changed_at: 1,
};

export const OWN_FILTER = {
  ...FILTER,
  id: 2,
  name: 'group-filter-2',
  description: '',
  owner: GROUP_EXAMPLE,
  changed_at: 3,
};

export const REVISION = {
  filter_id: 1,
  revision: 1,
  ...SATELLITES,
  ...SATELLITES_POLICY,
  options: '["json","stop","reject","reject",[],false,"payload"]',
  beside: { codec: 'auto', fault_policy: 'stop', foreign_policy: 'reject', mismatch_policy: 'reject' },
  created_at_micros: NOW_MICROS,
  enabled: true,
};

export const SECOND_REVISION = { ...REVISION, revision: 2, ...DELETIONS, ...DELETIONS_POLICY };

export const BINDING = { filter_id: 2, revision: 1, digest: REVISION.digest, bound_at_micros: NOW_MICROS };

export function groupExample(key: object, group_id: number, policy_generation: number, changed_at: number): object {
  return { ...key, identity: { source_generation: '', group_id }, policy_generation, changed_at };
}

const VIEW_TOPICS = { topic: SOURCE.topic, base_id: '5b0e7c1a'.repeat(4), topic_id: 'c93d02f6'.repeat(4) };
const ACTIVE = { state: 'active', binding: { ...BINDING, filter_id: 4 }, policy_generation: 2, changed_at: 14 };
const DELETED = { state: 'deleted', policy_generation: 3, changed_at: 17 };
const IN_ORDER = { address: '127.0.0.1:9192', problems: [], stuck: false, partitions: [], groups: [] };

export const VIEW = { stream: 'kafka', name: 'satellites', ...VIEW_TOPICS, ...ACTIVE };
export const VIEW_STATUS = {
  ...VIEW,
  ...IN_ORDER,
  revision: { ...REVISION, filter_id: 4 },
  validate: 'candidates',
  fetching: { mode: 'once', bytes_fetched: 0, bytes_spared: 0 },
};
/** The view that the examples delete. */
export const PAST_VIEW = { stream: 'kafka', name: 'old', ...VIEW_TOPICS, topic_id: '7e41a8d0'.repeat(4), ...DELETED };
