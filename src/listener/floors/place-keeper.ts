/**
 * Keeps groups' places on one connection (docs/contract/kafka-progress.md): it sees each request, and acts on
 * assignments, on questions for commits and for the end, and on commits that would erase a place.
 *
 * Invariant: a message that can't be read here passes unchanged. What is wrong with it is for the broker to say.
 */
import type { NotedClient, StartNote } from '../../catalog/groups/start-note.js';
import type { Clock } from '../../core/clock.js';
import { type AskBroker, VERSIONS, type Versions } from '../../kafka/client/questions.js';
import { floorCommit, NO_OFFSET } from '../../kafka/floor.js';
import type { ApiName } from '../../kafka/protocol/apis.js';
import { OFFSET_COMMIT } from '../../kafka/protocol/commit-messages.js';
import { BrokenMessage } from '../../kafka/protocol/message-reader.js';
import { keyOf } from '../fetch-messages.js';
import { fetchedGroups } from '../request.js';
import type { TopicIds } from '../topic-ids.js';
import type { ViewCall } from '../views/bases.js';
import { offsetsAskedFor } from '../views/offsets.js';
import type { ViewRequests } from '../views/view-requests.js';
import { prepareAssignment } from './assignment.js';
import type { ClientOfConnection, Floors } from './floors.js';
import { withoutFloors } from './hidden-floors.js';
import { ResumedReads } from './resumed-reads.js';
import { lowerEnds } from './lowered-ends.js';
import { type Assigned, Membership, type ReadsAssignment } from './membership.js';

export interface KeeperOptions {
  readonly floors: Floors;
  readonly views: ViewRequests;
  readonly topicIds: TopicIds;
  readonly clock: Clock;
  readonly client: ClientOfConnection;
  /** Resolves once the broker has answered the client's connection, so that its login counts. */
  confirmLogin(): Promise<void>;
  /** Sends a request in the client's name, and returns the reply's body. The reply to the client's request stays. */
  ask(name: ApiName, version: number, body: Uint8Array): Promise<Buffer>;
}

export class PlaceKeeper {
  readonly reads: ResumedReads;
  readonly #options: KeeperOptions;
  readonly #noted: NotedClient;
  /** Absent if the principal isn't known. A floor would be of no use then, and would end the status's warning. */
  readonly #membership: Membership | undefined;
  #readsAssignment: ReadsAssignment | undefined;
  #versions: Versions | undefined;

  constructor(options: KeeperOptions) {
    const { floors, client } = options;
    this.#options = options;
    this.#noted = floors.noted(client);
    this.#membership = client.principal === undefined ? undefined : new Membership();
    this.reads = new ResumedReads({ ...options, client: this.#noted, clientId: client.clientId });
  }

  follow(step: keyof Membership, { request }: ViewCall): void {
    this.#readsAssignment = ifReadable(() => this.#membership?.[step](request));
  }

  /** The reply is held until this is done. */
  async prepareAssignment(call: ViewCall, reply: Buffer): Promise<void> {
    const assigned = ifReadable(() => this.#readsAssignment?.(reply));
    if (assigned !== undefined && assigned.partitions.size > 0) await this.#prepare(call, assigned);
  }

  async lowerEnds(call: ViewCall, reply: Buffer): Promise<Buffer | undefined> {
    const { request } = call;
    const { reads } = this;
    if (!offsetsAskedFor(request).some(({ topic }) => reads.mayBeFiltered(topic))) return undefined;
    const answer = async (body: Buffer): Promise<Buffer> => {
      const forwarded = await call.forward(body);
      const corrected = await this.#options.views.offsetsOfBases({ ...call, request: { ...request, body } }, forwarded);
      return Buffer.from(corrected ?? forwarded);
    };
    return lowerEnds({ request, reads, answer, resumeOffsetsOf: (topics) => this.#resumeOffsetsOf(topics) }, reply);
  }

  async #prepare(call: ViewCall, assigned: Assigned): Promise<void> {
    const { floors, views, topicIds, client } = this.#options;
    await views.recent();
    if (assigned.hasIds) await topicIds.learn([...assigned.partitions.keys()], call.ask);
    const partitions = new Map<string, readonly number[]>();
    for (const [named, indexes] of assigned.partitions) {
      const topic = assigned.hasIds ? topicIds.nameOf(named) : named;
      if (topic !== undefined && this.reads.mayBeFiltered(topic)) partitions.set(topic, indexes);
    }
    await prepareAssignment({ floors, call, client, noted: this.#noted, ask: this.#ask }, { ...assigned, partitions });
  }

  /** A member that finds no commit applies its reset policy next, so its notes begin to count. */
  async hideFloors({ request, ask }: ViewCall, reply: Buffer): Promise<Buffer | undefined> {
    const { floors, topicIds } = this.#options;
    const { body, floored = [] } = ifReadable(() => withoutFloors(reply, request.version)) ?? {};
    const [group] = fetchedGroups(request);
    if (!group) return body;
    const [client, owner] = [this.#noted, floors.digest(group)];
    await topicIds.learn(
      floored.map(({ id }) => id),
      ask,
    );
    const writes = floored.map(async ({ name, id, partitions }) => {
      const topic = name || (topicIds.nameOf(id) ?? '');
      if (!this.reads.mayBeFiltered(topic)) return;
      await floors.notes.write({
        client,
        size: partitions.length,
        run: (notes) => notes.ask(client, owner, topic, partitions),
      });
    });
    await Promise.all(writes);
    return body;
  }

  /** kafkajs commits −1 when it is out of range. Without a floor in that commit, its next restart would skip matches. */
  async keepFloors({ request }: ViewCall): Promise<Uint8Array | undefined> {
    const commit = ifReadable(() => OFFSET_COMMIT.request.read(request.body, request.version));
    const erases = (one: { offset: bigint; metadata: string | null }): boolean =>
      one.offset === NO_OFFSET && !one.metadata;
    const erased = commit?.topics.filter(
      ({ name, partitions }) => partitions.some(erases) && this.reads.mayBeFiltered(name),
    );
    if (!erased?.length) return undefined;
    await this.#options.confirmLogin();
    const notes = await this.#resumeOffsetsOf([...new Set(erased.map(({ name }) => name))]);
    const topics = commit!.topics.map((topic) => ({
      ...topic,
      partitions: topic.partitions.map((one) => {
        const note = notes
          ?.get(keyOf({ topic: topic.name, index: one.index }))
          ?.find(({ state }) => state === 'overtaken');
        return note !== undefined && erases(one) ? { ...one, ...floorCommit(note.floor) } : one;
      }),
    }));
    return OFFSET_COMMIT.request.write({ ...commit, topics }, request.version);
  }

  async #resumeOffsetsOf(topics: readonly string[]): Promise<Map<string, StartNote[]> | undefined> {
    const notes = await this.#options.floors.notes.resumeOffsets(this.#noted, topics);
    if (notes === undefined) return undefined;
    const byPartition = new Map<string, StartNote[]>();
    for (const note of notes) {
      const key = keyOf({ topic: note.topic, index: note.partition });
      byPartition.set(key, [...(byPartition.get(key) ?? []), note]);
    }
    return byPartition;
  }

  /** Asks on the client's connection, in the newest version that the broker offers and the question allows. */
  readonly #ask: AskBroker = async ({ api, write, read }) => {
    const { ask } = this.#options;
    this.#versions ??= VERSIONS.read(await ask('ApiVersions', 0, VERSIONS.write(0)), 0);
    const version = Math.min(api.newest, this.#versions.get(api.key)?.newest ?? api.oldest);
    return read(await ask(api.name, version, write(version)), version);
  };
}

function ifReadable<Value>(read: () => Value): Value | undefined {
  try {
    return read();
  } catch (thrown) {
    if (thrown instanceof BrokenMessage) return undefined;
    throw thrown;
  }
}
