/**
 * Follows the requests that one connection sends to a group's coordinator, and lends the connection for Winnow's own
 * commits. So those commits have the client's rights, and can't overtake the client's own.
 */
import { randomUUID } from 'node:crypto';
import { type Asker, type NotedClient, ownerOf, type StartNote } from '../../../server/catalog/groups/start-note.js';
import { renewMsOf } from '../../../server/catalog/groups/start-rules.js';
import {
  type AskedPartition,
  noteClose,
  noteCommitting,
  noteOffsetFetch,
} from '../../../server/catalog/groups/start-steps.js';
import { isDefaultClientId } from '../../../config/client-ids.js';
import type { Clock } from '../../../core/clock.js';
import { REQUEST_ITEMS_MAX } from '../../../core/limits/broker-limits.js';
import { COMMIT_DUE_MS, GROUPS_PER_CONNECTION_MAX, UNFILTERED_TOPICS_MAX } from '../../../core/limits/start-limits.js';
import { RecentlyUsed } from '../../../core/recently-used.js';
import { describeGroups } from '../../../connectors/kafka/client/group-members.js';
import { type SendRequest, VERSIONS, type Versions } from '../../../connectors/kafka/client/requests.js';
import { commitOf } from '../../../connectors/kafka/floor.js';
import type { ApiName } from '../../../connectors/kafka/protocol/apis.js';
import { OFFSET_COMMIT, TXN_OFFSET_COMMIT } from '../../../connectors/kafka/protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { ifReadable } from '../../../connectors/kafka/protocol/message-reader.js';
import { tryRequest } from '../../../connectors/remote/retries.js';
import { keyOf } from '../fetch-messages.js';
import type { Request } from '../request.js';
import type { ViewCall } from '../views/bases.js';
import type { GroupConnection } from './due-commits.js';
import { type FoundCommit, readCommits } from './group-commits.js';
import { type ClientOfConnection, type GroupKeeper, TOPIC_NAME } from './group-keeper.js';
import { type Member, readMembership, type ReadsMembership } from './membership.js';

/** Sends an extra request as the client, and returns the reply's body. */
export type SendAsClient = (name: ApiName, version: number, body: Uint8Array) => Promise<Buffer>;

export interface GroupSideOptions {
  readonly keeper: GroupKeeper;
  readonly clock: Clock;
  readonly client: ClientOfConnection;
  readonly ask: SendAsClient;
  /** Resolves once the broker has answered the client's connection, so that its login counts. */
  confirmLogin(): Promise<unknown>;
  /** Runs `work` while no request of the client is at the broker. */
  whenIdle<Result>(work: () => Promise<Result>): Promise<Result>;
}

/** What the connection has done in one group. */
interface Named {
  readonly digest: string;
  hasBeenMember: boolean;
  /** The topics on which notes name this connection, and those that the group read without a filter when last seen. */
  readonly noted: Set<string>;
  readonly unfiltered: Set<string>;
  /** By {@link keyOf}, for the filtered partitions that the client has asked about: its last commit here. */
  readonly commits: Map<string, number | undefined>;
  /** When a heartbeat next makes sure that the member's partitions have notes. Undefined before the first one. */
  reviewAtMs?: number;
}

export class GroupSide implements GroupConnection {
  readonly isFiltered: (topic: string, group: string) => boolean;
  readonly options: GroupSideOptions;
  readonly #id = randomUUID();
  readonly #noted: NotedClient;
  readonly #groups = new Map<string, Named>();
  /** By partition and group: until when the catalog knows that this connection commits there. */
  readonly #announced = new RecentlyUsed<number>(REQUEST_ITEMS_MAX, Infinity);
  #readsMembership: ReadsMembership | undefined;
  #versions: Versions | undefined;
  #isClosed = false;

  constructor(options: GroupSideOptions) {
    this.options = options;
    this.#noted = options.keeper.notedOf(options.client);
    this.isFiltered = options.keeper.createFilterTest(options.client.clientId);
  }

  /** Sends on the client's connection, in the newest version that the broker offers and the request allows. */
  readonly send: SendRequest = async ({ api, write, read, otherwise }) => {
    const { ask } = this.options;
    this.#versions ??= VERSIONS.read(await ask('ApiVersions', 0, VERSIONS.write(0)), 0);
    const offered = this.#versions.get(api.key);
    if (offered === undefined && otherwise !== undefined) return otherwise(this.send);
    const version = Math.min(api.newest, offered?.newest ?? api.oldest);
    return read(await ask(api.name, version, write(version)), version);
  };

  borrow<Result>(work: (send: SendRequest) => Promise<Result>): Promise<Result> {
    return this.options.whenIdle(() => work(this.send));
  }

  /** Kafka lets any member commit for the group, so the client's member on another connection will do too. */
  memberOf(group: string): Member | undefined {
    const members = this.options.keeper.members.get(this.#ownerOf(group));
    return members?.get(this.#id) ?? members?.values().next().value;
  }

  /** A client that commits its position, as Java does, may commit the very offset that Winnow has just committed. */
  hasCommitted({ group, topic, partition, began }: StartNote): boolean {
    return began !== undefined && this.#groups.get(group)?.commits.get(keyOf({ topic, index: partition })) === began;
  }

  /** Holds an OffsetCommit or TxnOffsetCommit until no commit of Winnow's on another connection can overwrite it. */
  async noteOffsetCommit(call: ViewCall): Promise<void> {
    const { keeper, clock } = this.options;
    const { name: api, body, version } = call.request;
    const isPlain = api === 'OffsetCommit';
    const sent = ifReadable(() => (isPlain ? OFFSET_COMMIT : TXN_OFFSET_COMMIT).request.read(body, version));
    if (sent === undefined) return;
    await call.learnTopics(sent.topics.map(({ id }) => id));
    const commits = isPlain ? this.#groups.get(sent.group)?.commits : undefined;
    const unannounced = sent.topics.flatMap(({ name, id, partitions }) => {
      const topic = name || (call.topicNamed(id) ?? '');
      return (this.isFiltered(topic, sent.group) ? partitions : []).flatMap(({ index, offset }) => {
        const key = keyOf({ topic, index });
        if (commits?.has(key)) commits.set(key, Number(offset));
        if (commits?.has(key) || clock.nowMs() < (this.#announced.get(`${key} ${sent.group}`) ?? 0)) return [];
        this.#announced.set(`${key} ${sent.group}`, clock.nowMs() + renewMsOf(keeper.retentionMs) / 4, 0);
        return { topic, partition: index };
      });
    });
    if (unannounced.length === 0) return;
    await this.options.confirmLogin();
    const committer = { ...this.#noted, groupDigest: keeper.digest(sent.group) };
    await tryRequest(AbortSignal.timeout(COMMIT_DUE_MS), async () => {
      const due = await keeper.run(noteCommitting(committer, unannounced, keeper.retentionMs));
      if (due?.length) await keeper.due.wait(due);
    });
  }

  noteRequest(request: Request): void {
    this.#readsMembership = ifReadable(() => readMembership(request));
  }

  /** Returns the member, if the reply has accepted one. */
  noteReply(reply: Buffer): Member | undefined {
    const found = ifReadable(() => this.#readsMembership?.(reply));
    const named = found && this.#name(found.group);
    if (found === undefined || named === undefined) return undefined;
    const { group, member, isJoining } = found;
    this.#setMember(group, member);
    if (member === undefined) return undefined;
    named.hasBeenMember = true;
    const nowMs = this.options.clock.nowMs();
    const isNewlyFiltered = [...named.unfiltered].some((topic) => this.isFiltered(topic, group));
    if (isJoining) named.reviewAtMs = nowMs + renewMsOf(undefined);
    else if (nowMs >= (named.reviewAtMs ?? 0) || isNewlyFiltered) void this.#review(member, named);
    return member;
  }

  /**
   * Call it for an OffsetFetch that names partitions. Returns false for a tool, which asks about several groups on one
   * connection, and is a member of none.
   */
  noteTopics(group: string, topics: readonly string[]): boolean {
    const named = this.#name(group);
    if (named === undefined || (this.#groups.size > 1 && this.memberOf(group) === undefined)) return false;
    named.reviewAtMs ??= this.options.clock.nowMs() + renewMsOf(undefined);
    for (const topic of topics.filter((name) => TOPIC_NAME.test(name) && !this.isFiltered(name, group)))
      if (named.unfiltered.size < UNFILTERED_TOPICS_MAX) named.unfiltered.add(topic);
    return true;
  }

  hasAsked(group: string, topic: string): boolean {
    const { noted, unfiltered } = this.#groups.get(group)!;
    return noted.has(topic) || unfiltered.has(topic);
  }

  /** Returns each partition's offset for the client, or undefined if the catalog fails. Call {@link noteTopics} first. */
  async noteCommits(
    group: string,
    partitions: readonly AskedPartition[],
    isRunning = false,
  ): Promise<(number | undefined)[] | undefined> {
    const { keeper, client, clock } = this.options;
    if (this.#isClosed) return undefined;
    const named = this.#groups.get(group)!;
    const member = this.memberOf(group);
    const asker: Asker = {
      ...this.#noted,
      group,
      groupDigest: named.digest,
      principal: client.principal && keeper.digest(client.principal),
      connection: this.#id,
      isMember: member !== undefined,
      needsRenewal: member?.protocol !== 'classic',
      isShared: isDefaultClientId(client.clientId),
      hasGrace: keeper.options.grace !== undefined,
    };
    keeper.due.add(this.#id, this);
    for (const { topic, partition: index, stored } of partitions) {
      named.noted.add(topic);
      const key = keyOf({ topic, index });
      named.commits.set(key, commitOf(stored) === undefined ? undefined : named.commits.get(key));
    }
    const { retentionMs } = keeper;
    const hasJoined = named.hasBeenMember;
    const offsets = await keeper.run(noteOffsetFetch({ asker, partitions, isRunning, hasJoined, retentionMs }));
    // A review also mends a note that a restore has removed, or that lost its connection in an outage.
    named.reviewAtMs = offsets === undefined ? 0 : clock.nowMs() + renewMsOf(retentionMs);
    return offsets;
  }

  /** Adds the log's range to the partitions of each topic in which one of them lacks a commit. */
  async withLogs(found: readonly FoundCommit[]): Promise<AskedPartition[]> {
    const topics = [...new Set(found.flatMap((one) => (commitOf(one) === undefined ? one.topic : [])))];
    const ranges = await Promise.all(topics.map((topic) => this.options.keeper.rangesOf(topic)));
    const logs = new Map(topics.map((topic, at) => [topic, ranges[at]!]));
    return found.map((stored) => {
      const { topic, index: partition } = stored;
      return { topic, partition, stored, log: logs.get(topic)?.[partition] };
    });
  }

  /** `hasLeft` is true if the client itself has closed the connection. */
  close(hasLeft: boolean): void {
    const { keeper } = this.options;
    this.#isClosed = true;
    keeper.due.remove(this.#id);
    const asked = [...this.#groups].flatMap(([group, { digest, noted, hasBeenMember }]) => {
      const isMember = hasBeenMember || this.memberOf(group) !== undefined;
      this.#setMember(group, undefined);
      return Array.from(noted, (topic) => ({ groupDigest: digest, topic, connection: this.#id, isMember }));
    });
    if (asked.length > 0) keeper.run(noteClose(asked, hasLeft)).catch(keeper.options.onFault);
  }

  /** Makes notes for a member that reads without having asked here: it has reconnected, or its group got a filter. */
  async #review({ group, member, protocol }: Member, named: Named): Promise<void> {
    const { keeper, clock } = this.options;
    named.reviewAtMs = clock.nowMs() + renewMsOf(undefined);
    named.unfiltered.clear();
    const readAssigned = async (send: SendRequest): Promise<FoundCommit[]> => {
      const [described] = protocol === 'streams' ? [] : await describeGroups(send, [group]);
      const assigned = described?.members.find(({ memberId }) => memberId === member)?.assigned ?? [];
      const all = assigned.flatMap(({ name, partitions }) => partitions.map((index) => ({ topic: name, index })));
      const isFiltered = ({ topic }: { topic: string }): boolean => {
        if (!this.isFiltered(topic, group)) named.unfiltered.add(topic);
        return !named.unfiltered.has(topic);
      };
      // A streams group assigns tasks and not partitions. So take all partitions in which it has commits.
      const wanted = protocol === 'streams' ? undefined : all.filter(isFiltered);
      return wanted?.length === 0 ? [] : [...(await readCommits(send, group, wanted)).values()].filter(isFiltered);
    };
    // A failure has closed the connection, and the member's next connection has its own review.
    const found = await this.borrow(readAssigned).catch(() => []);
    const stable = found.filter(({ error }) => error === KAFKA_ERRORS.none);
    const note = async (): Promise<unknown> => {
      const asked = (await this.withLogs(stable)).map((one) => ({ ...one, mayBeOthers: protocol === 'streams' }));
      return this.noteCommits(group, asked, true);
    };
    if (stable.length > 0) await note().catch(keeper.options.onFault);
  }

  #name(group: string): Named | undefined {
    if (!this.#groups.has(group) && this.#groups.size < GROUPS_PER_CONNECTION_MAX && !this.#isClosed) {
      const digest = this.options.keeper.digest(group);
      this.#groups.set(group, {
        digest,
        hasBeenMember: false,
        noted: new Set(),
        unfiltered: new Set(),
        commits: new Map(),
      });
    }
    return this.#isClosed ? undefined : this.#groups.get(group);
  }

  #ownerOf(group: string): string {
    return ownerOf({ ...this.#noted, groupDigest: this.#groups.get(group)!.digest });
  }

  #setMember(group: string, member: Member | undefined): void {
    const { members: all } = this.options.keeper;
    const owner = this.#ownerOf(group);
    const members = all.get(owner) ?? new Map<string, Member>();
    // A member that leaves does so for all of its connections.
    const left = member === undefined && !this.#isClosed ? members.get(this.#id)?.member : undefined;
    for (const [id, one] of members) if (id === this.#id || one.member === left) members.delete(id);
    if (member !== undefined) members.set(this.#id, member);
    if (members.size > 0) all.set(owner, members);
    else all.delete(owner);
  }
}
