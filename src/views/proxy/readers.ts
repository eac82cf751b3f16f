/**
 * Works out which consumer group each client fetches for, since a Fetch names no group (docs/guides/kafka-listener.md
 * "Which filter"). A client is the combination of address, client id and user. It names its group on one connection and
 * fetches on others, and it may really be two programs. `settle_time` gives a second program time to show up.
 *
 * - A client is served at once if `kafka.clients` gives its exact id a filter, if the fetching connection has itself
 *   named the group, or if Java's default client id contains the group.
 * - A library's default client id, such as `rdkafka`, proves no group. It only narrows the groups down to `candidates`.
 * - A client that joins a group or fetches committed offsets is served at once too, except within `settle_time` of our
 *   start or of a broker's failure.
 * - A client that reconnects with only a heartbeat, a commit or FindCoordinator waits for `settle_time`. So does a
 *   client that has left another group.
 * - A pattern in `kafka.clients` still applies where the group has no filter. So Flink doesn't get more records once
 *   its first commit has revealed its group.
 *
 * Invariants:
 * - Only connections that a broker has accepted change what is known.
 * - A connection that has fetched for one group never fetches for another.
 * - Most entries of `kafka.clients` never replace a group's filter (`overridesGroup`), so a matching client first gets
 *   `settle_time` to name a group.
 * - A client is forgotten when its last connection closes, so the limit on connections also limits this table.
 */
import { isDefaultClientId, overridesGroup } from '../../config/client-ids.js';
import { clientEntry } from '../../config/name-patterns.js';
import type { KafkaProxySettings } from '../../config/kafka-proxy-settings.js';
import type { Clock } from '../../core/clock.js';
import { GROUPS_KEPT_MAX } from './limits.js';
import type { Reader } from './exchange.js';

/** What a connection has revealed about the client application by the end of its login. */
export interface ClientProgram {
  user?: string | undefined;
  software?: { readonly name: string; readonly version: string } | undefined;
}

/** One connection of a client. */
export class Link {
  readonly clientId: string;
  readonly key: string;
  /**
   * The library's name and version. Some libraries send it only on their first connection, so a missing name proves
   * nothing. Only two different names prove that there are two programs.
   */
  readonly software: string | undefined;
  readonly groups = new Set<string>();
  readonly hasDefaultId: boolean;
  /**
   * With a default client id: the groups that the client had named when this connection began to fetch. They stay, since
   * a consumer that uses assign() may close the connection on which it has named its group.
   */
  readonly firstGroups = new Set<string>();
  isAccepted = false;
  /** When its first request after the login came. That may be a Fetch that waits, and so never reaches a broker. */
  sinceMs = Infinity;
  readFor: string | undefined;

  constructor(address: string, clientId: string, { user, software }: ClientProgram = {}) {
    this.clientId = clientId;
    this.hasDefaultId = isDefaultClientId(clientId);
    this.key = JSON.stringify([address, clientId, user]);
    this.software = software && `${software.name} ${software.version}`;
  }
}

interface Client {
  links: number;
  readonly sinceMs: number;
  /** Its entry in `kafka.clients`. */
  readonly entry: readonly [string, string | null] | undefined;
  /** The library of the connections that have named a group, if they all gave the same one. */
  software?: string | undefined;
  /** How many open connections have named each group. */
  readonly groups: Map<string, number>;
  /** Groups whose last connection has closed, and when. Their program may be about to connect again. */
  readonly former: Map<string, number>;
  /** Until then, a second program may be fetching without having named its group. */
  settledAtMs: number;
  /** True if a connection has named more groups than are remembered. */
  hasMoreGroups?: true;
  needsOneReplica?: true;
}

type ByGroup = Exclude<Reader, { is: 'named' }>;

const UNKNOWN: ByGroup = { is: 'unknown' };

export class Readers {
  private readonly settings: Pick<KafkaProxySettings, 'clients' | 'settle_time'>;
  private readonly clock: Clock;
  private readonly clients = new Map<string, Client>();
  private outageAtMs: number;

  constructor(settings: Pick<KafkaProxySettings, 'clients' | 'settle_time'>, clock: Clock) {
    this.settings = settings;
    this.clock = clock;
    this.outageAtMs = clock.nowMs();
  }

  /** Call it when a broker can't be reached. As after our own start, running clients will reconnect one by one. */
  noteOutage(): void {
    this.outageAtMs = this.clock.nowMs();
  }

  /** Records a request on an accepted connection. `isStart`: consumers send this request before their first Fetch. */
  note(link: Link, groups: readonly string[], isStart: boolean): void {
    let client = this.clients.get(link.key);
    if (client === undefined) {
      const [sinceMs, entry] = [this.clock.nowMs(), clientEntry(this.settings.clients, link.clientId)];
      client = { links: 0, sinceMs, entry, groups: new Map(), former: new Map(), settledAtMs: Infinity };
      this.clients.set(link.key, client);
    }
    if (!link.isAccepted) client.links += 1;
    link.isAccepted = true;
    link.sinceMs = Math.min(link.sinceMs, this.clock.nowMs());
    for (const group of groups) {
      const isFirst = client.settledAtMs === Infinity;
      client.software = isFirst || client.software === link.software ? link.software : undefined;
      const sinceMs = isStart ? this.outageAtMs : this.clock.nowMs();
      client.settledAtMs = Math.min(client.settledAtMs, sinceMs + this.settings.settle_time);
      if (link.groups.has(group)) continue;
      if (link.groups.size === GROUPS_KEPT_MAX) {
        client.hasMoreGroups = true;
        continue;
      }
      link.groups.add(group);
      client.groups.set(group, (client.groups.get(group) ?? 0) + 1);
      client.former.delete(group);
    }
  }

  /** Call it once, when the connection has closed. */
  forget(link: Link): void {
    if (!link.isAccepted) return;
    const client = this.clients.get(link.key)!;
    client.links -= 1;
    if (client.links === 0) this.clients.delete(link.key);
    for (const group of link.groups) {
      const left = client.groups.get(group)! - 1;
      client.groups.set(group, left);
      if (left > 0) continue;
      client.groups.delete(group);
      client.former.set(group, this.clock.nowMs());
      if (client.former.size > GROUPS_KEPT_MAX) client.former.delete(client.former.keys().next().value!);
    }
  }

  /**
   * True if the filter on one of the client's connections depends on the group that it names on another. All its
   * connections must then reach the same Winnow replica.
   */
  needsOneReplica(link: Link): boolean {
    return this.clients.get(link.key)?.needsOneReplica === true;
  }

  /**
   * Returns who fetches on this connection. Pass `needsGroup` only for a topic that isn't a view: true if serving that
   * topic depends on the consumer's group.
   */
  readerOf(link: Link, needsGroup?: boolean): Reader {
    const client = this.clients.get(link.key);
    const entry = client === undefined ? clientEntry(this.settings.clients, link.clientId) : client.entry;
    if (entry !== undefined && overridesGroup(entry)) return { is: 'named', filter: entry[1] };
    if (link.sinceMs === Infinity) link.sinceMs = this.clock.nowMs();
    if (client !== undefined && needsGroup !== undefined && (needsGroup || entry !== undefined))
      client.needsOneReplica = true;
    const reader =
      client === undefined ? UNKNOWN : this.addCandidates(link, client, this.groupOf(link, client), needsGroup);
    if (entry === undefined) return reader;
    const isWithoutGroup =
      reader.is === 'unknown' &&
      (client === undefined || client.settledAtMs === Infinity || isStranger(link, client)) &&
      this.clock.nowMs() >= (client ?? link).sinceMs + this.settings.settle_time;
    return isWithoutGroup ? { is: 'named', filter: entry[1] } : { ...reader, otherwise: entry[1] };
  }

  private groupOf(link: Link, client: Client): ByGroup {
    if (isStranger(link, client)) return UNKNOWN;
    const named = [...client.groups.keys()];
    if (link.readFor !== undefined && !client.groups.has(link.readFor)) named.push(link.readFor);
    if (named.length > 1) {
      // PERF: a view's reader needs no group, and a thousand groups may share a default client id.
      return {
        is: 'unclear',
        get groups() {
          return named.toSorted();
        },
      };
    }
    // A consumer that uses assign() may let the connection to its coordinator close, and go on fetching.
    const [group] = named.length === 0 && client.former.size === 1 ? client.former.keys() : named;
    if (group === undefined || !(isProven(link, group) || this.isSettled(client, group))) return UNKNOWN;
    link.readFor = group;
    return { is: 'group', group };
  }

  /**
   * Adds the groups that a connection may read for, if nothing proves one. They are complete only once the connection is
   * `settle_time` old, because a program that reconnects may fetch before it names its group.
   */
  private addCandidates(link: Link, client: Client, reader: ByGroup, needsGroup = false): ByGroup {
    if (reader.is === 'group' && (!link.hasDefaultId || isProven(link, reader.group))) return reader;
    const isNew = this.clock.nowMs() < link.sinceMs + this.settings.settle_time;
    if (link.hasDefaultId && (isNew || link.firstGroups.size === 0))
      for (const group of client.groups.keys()) link.firstGroups.add(group);
    if (reader.is === 'unknown') return reader;
    if (needsGroup && (isNew || !this.isSettled(client, link.readFor))) return UNKNOWN;
    if (reader.is === 'unclear' && (!needsGroup || client.hasMoreGroups)) return reader;
    const named = reader.is === 'group' ? [reader.group] : reader.groups;
    return { ...reader, candidates: [...new Set([...named, ...link.firstGroups])] };
  }

  private isSettled({ settledAtMs, former }: Client, group: string | undefined): boolean {
    const nowMs = this.clock.nowMs();
    const mayReturn = [...former].some(([other, atMs]) => other !== group && nowMs < atMs + this.settings.settle_time);
    return nowMs >= settledAtMs && !mayReturn;
  }
}

/** True if the connection belongs to another program than the one that has named the client's groups. */
function isStranger({ software, readFor }: Link, client: Client): boolean {
  return readFor === undefined && software !== undefined && (client.software ?? software) !== software;
}

/** True if the connection itself shows the group, as Java's default client id `consumer-GROUP-1` does. */
function isProven({ groups, clientId }: Link, group: string): boolean {
  return groups.has(group) || /^consumer-(.+)-\d+$/.exec(clientId)?.[1] === group;
}
