/**
 * Addresses a consumer group by its source, its name or id, and the store or broker that has its partitions
 * (docs/contract/catalog.md §1, §3).
 */
import type { SourceList } from '../api/browse/topics.js';
import type { Connection } from './connection.js';
import { WinnowError } from './errors.js';

export interface TopicAddress {
  readonly stream: string;
  readonly topic: string;
  /** A label chosen by the topic's writer, to tell a recreated topic from the old one. Empty by default. */
  readonly generation: string;
  /** The service's store (a configured folder of segment files) that holds the partitions. */
  readonly store: string | undefined;
  /** The broker that serves the partitions, instead of a store. */
  readonly broker?: string | undefined;
  readonly isolation?: 'committed' | 'uncommitted' | undefined;
}

export interface GroupAddress extends TopicAddress {
  /** The group's name, or its numeric id. A recreated group has a new id. */
  readonly group: string | number;
}

type LogName = Partial<Pick<TopicAddress, 'store' | 'broker'>>;

const foundLogs = new WeakMap<TopicAddress, LogName>();

/** Returns a topic's store or broker. If the address names neither, uses the only one that the caller may read. */
export async function resolveLog(
  connection: Connection,
  address: TopicAddress,
  signal?: AbortSignal,
): Promise<LogName> {
  const { store, broker } = foundLogs.get(address) ?? address;
  if (store !== undefined || broker !== undefined) return { store, broker };
  const { sources } = await connection.ask<SourceList>({ path: '/v1/sources', signal });
  if (sources.length !== 1) {
    const advice = 'Give topic() a broker or a store. sources() lists them.';
    throw new WinnowError('invalid_request', `You may read ${sources.length} sources. ${advice}`);
  }
  const found = { [sources[0]!.kind]: sources[0]!.name };
  foundLogs.set(address, found);
  return found;
}

/**
 * Returns a group's name. An id is looked up every time, because the name may now belong to another group. Throws
 * `not_found` if the topic no longer has a group with that id.
 */
export async function groupName(connection: Connection, { stream, topic, group }: GroupAddress): Promise<string> {
  if (typeof group === 'string') return group;
  const path = `/v1/groups/${[stream, topic].map(encodeURIComponent).join('/')}/by-id/${group}`;
  return (await connection.sendWithRetries<{ readonly group: string }>({ path })).group;
}

/** The path of the routes of a group, by its name. */
export function pathNamed({ stream, topic }: Pick<TopicAddress, 'stream' | 'topic'>, name: string): string {
  return `/v1/groups/${[stream, topic, name].map(encodeURIComponent).join('/')}`;
}

/** The path of a group's routes; throws as {@link groupName} does. */
export async function groupPath(connection: Connection, address: GroupAddress): Promise<string> {
  return pathNamed(address, await groupName(connection, address));
}

/** The reply of a group's route `offsets`. */
export interface StoredOffsets {
  readonly offsets: readonly { readonly partition_id: number; readonly offset: number }[];
}
