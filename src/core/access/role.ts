/**
 * The three roles (docs/operating/access-control.md "Roles"). A role is only a name for grants:
 * `searcher:kafka/orders*` is replaced by the words of {@link grantsOfRole} when it is read. No check asks for a role,
 * but `scan-access.ts` keeps a role's `store:` and `broker:` grants to its topics.
 */
import { escapedName, readPattern } from './grant-pattern.js';
import type { Action } from './permission.js';

export const ROLES = ['searcher', 'owner', 'operator'] as const;
export type Role = (typeof ROLES)[number];

/**
 * Each role's actions on all groups and views of its topics.
 *
 * No role has `source:read`, which opens a group's topic on every broker and store. `scan` implies it wherever a caller
 * may scan. An operator lacks `filter:admin`, because removing a group's filter shows its consumers more records.
 */
export const ACTIONS_OF: Readonly<Record<Role, readonly Action[]>> = {
  searcher: [],
  owner: ['filter:read', 'filter:write', 'filter:admin', 'filter:delete', 'offset:store'],
  operator: ['filter:read', 'offset:store'],
};

/** `ROLE:STREAM/TOPIC`, and perhaps `@SOURCE`. */
const ROLE_PATTERN = /^([a-z]+):([^/@]+\/[^/@]+)(?:@([A-Za-z][\w-]*))?$/;

const ALL_TOPICS = '*/*';

/** Returns the grants that a word stands for, or `undefined` if it is no role. */
export function grantsOfRole(word: string): string[] | undefined {
  const [, name, topics = '', source] = ROLE_PATTERN.exec(word) ?? [];
  const role = ROLES.find((one) => one === name);
  if (role === undefined || readPattern(topics) === undefined) return undefined;
  const actions = ACTIONS_OF[role].map((action) => `${action}:${topics}/*`);
  if (role !== 'operator') return [...grantsToSearch(topics, source), ...actions];
  if (source !== undefined) return undefined;
  // Only an operator of all topics gets these scopes: metrics name every topic, and `index` can drop any topic's
  // columns.
  return topics === ALL_TOPICS ? ['admin', 'index', ...actions] : actions;
}

/**
 * Without a source, the topics are those of every store, and of the Kafka cluster that has the stream's name. An Iggy
 * server has to be named: it needs `broker:SOURCE/*`, and on a Kafka cluster that would open topics of the same name.
 */
function grantsToSearch(topics: string, source: string | undefined): string[] {
  // With all three slashes of STREAM/TOPIC/PARTITION/FILE, the topic `*1` can't match partition 1 of another topic.
  const files = topics === ALL_TOPICS ? '*' : `${topics}/*/*`;
  const broker = source === undefined ? topics : `${source}/*`;
  return ['scan', `stream:${topics}`, `broker:${broker}`, `store:${source ?? '*'}/${files}`];
}

/** Writes a role for one topic. A name that is left out stands for all. */
export function roleFor(role: Role, { stream, topic }: { readonly stream?: string; readonly topic?: string }): string {
  const names = [stream, topic].map((name) => (name === undefined ? '*' : escapedName(name).replaceAll('@', '%40')));
  return `${role}:${names.join('/')}`;
}
