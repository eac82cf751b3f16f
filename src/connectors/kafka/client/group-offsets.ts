/**
 * Reads and writes one group's offsets as a tool does, from outside the group. Each method waits for a coordinator that
 * is loading or has moved, and refuses with `unavailable` if that lasts.
 */
import { BrokerFault } from '../../remote/retries.js';
import { OFFSET_COMMIT } from '../protocol/commit-messages.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import * as messages from '../protocol/group-messages.js';
import { isAuthorized } from '../protocol/operations.js';
import { groupRight } from '../rights-kind.js';
import { COORDINATOR_ERRORS, faultOf, MissingRight } from './broker-fault.js';
import type { Cluster } from './cluster.js';
import { describeGroups } from './group-members.js';
import { type SendRequest, coordinatorOf, withVersions } from './requests.js';

// Every broker that can have views speaks these versions.
const OFFSET_FETCH = withVersions(messages.OFFSET_FETCH_FULL, 8, 8);
const COMMIT = withVersions(OFFSET_COMMIT, 8, 8);
const DESCRIBE = withVersions(messages.DESCRIBE_GROUPS, 3, 5);

/** A transaction has committed an offset for the partition, and hasn't ended yet. */
const UNSTABLE_COMMIT = 88;

/** What Kafka stores for a group's partition: a real commit, or a floor of an earlier release (`../floor.ts`). */
export interface StoredOffset {
  readonly index: number;
  readonly offset: bigint;
  readonly metadata: string | null;
}

export class GroupOffsets {
  readonly #cluster: Cluster;
  readonly #group: string;
  readonly #signal: AbortSignal;

  constructor(cluster: Cluster, group: string, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#group = group;
    this.#signal = signal;
  }

  /** Returns what is stored for a topic, by partition. It waits for transactions that are about to change that. */
  read(topic: string): Promise<ReadonlyMap<number, StoredOffset>> {
    const request = OFFSET_FETCH.createRequest(
      { groups: [{ group: this.#group }], isStable: true },
      ({ groups }) => groups[0],
    );
    return this.atCoordinator(async (send) => {
      const { error = KAFKA_ERRORS.unknownServerError, topics = [] } = (await send(request)) ?? {};
      if (error !== KAFKA_ERRORS.groupNotFound) throwIf(error);
      const stored = topics.filter(({ name }) => name === topic).flatMap(({ partitions }) => partitions.decode());
      if (stored.some((one) => one.error === UNSTABLE_COMMIT))
        throw new BrokerFault("waits for a transaction that commits the group's offsets. Try again once it has ended");
      for (const one of stored) throwIf(one.error);
      return new Map(stored.map((one) => [one.index, one]));
    });
  }

  /** Doesn't see the members of a share group or streams group. Kafka still rejects {@link write} for those. */
  hasMembers(): Promise<boolean> {
    return this.atCoordinator(async (send) => {
      const [described] = await describeGroups(send, [this.#group]);
      throwIf(described?.error ?? KAFKA_ERRORS.unknownServerError);
      return described!.members.length > 0;
    });
  }

  /** Says whether the login has Read on the group, which {@link write} needs. Undefined if the broker doesn't tell. */
  isWritable(): Promise<boolean | undefined> {
    const request = DESCRIBE.createRequest({ groups: [this.#group], wantsOperations: true }, ({ groups: [one] }) =>
      one?.error === KAFKA_ERRORS.none ? isAuthorized(one.operations, 'Read') : undefined,
    );
    return this.atCoordinator((send) => send({ ...request, otherwise: () => undefined }));
  }

  /**
   * Commits without leader epochs, as Kafka's own tool does. Returns Kafka's error for each partition that wasn't
   * written. That is all of them while the group has members.
   */
  write(name: string, partitions: readonly StoredOffset[]): Promise<ReadonlyMap<number, number>> {
    const request = COMMIT.createRequest({ group: this.#group, topics: [{ name, partitions }] }, ({ topics }) =>
      topics.flatMap((topic) => topic.partitions),
    );
    return this.atCoordinator(async (send) => {
      const errors = new Map<number, number>(partitions.map(({ index }) => [index, KAFKA_ERRORS.unknownServerError]));
      for (const { index, error } of await send(request)) {
        if (COORDINATOR_ERRORS.includes(error)) throw faultOf(error);
        if (error === KAFKA_ERRORS.none) errors.delete(index);
        else errors.set(index, error);
      }
      return errors;
    });
  }

  atCoordinator<Result>(work: (send: SendRequest) => Promise<Result>): Promise<Result> {
    return this.#cluster.withRetries(this.#signal, async () => {
      const coordinator = await this.#cluster.send(undefined, coordinatorOf(this.#group));
      if (coordinator.error === KAFKA_ERRORS.groupForbidden)
        throw new MissingRight(
          `doesn't let Winnow see the group ${this.#group}`,
          (kind) =>
            `its Kafka user ${groupRight(kind)} on that group, and ${groupRight(kind, 'Read')} to commit for it`,
        );
      throwIf(coordinator.error);
      return work((request) => this.#cluster.send(coordinator, request));
    });
  }
}

function throwIf(error: number): void {
  if (error !== KAFKA_ERRORS.none) throw faultOf(error);
}
