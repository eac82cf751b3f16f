/**
 * Follows the group requests of one connection, to tell which partitions a reply newly assigns.
 *
 * Invariant: a partition that the member keeps is never reported as new. The member's commits could race with Winnow's.
 */
import { ASSIGNMENT_HELD_MS_MAX } from '../../../core/limits/start-limits.js';
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { CLASSIC_ASSIGNMENT, CLASSIC_SUBSCRIPTION } from '../../../connectors/kafka/protocol/group-messages.js';
import * as messages from '../../../connectors/kafka/protocol/member-messages.js';
import type { MemberSigns } from '../libraries.js';
import type { Request } from '../request.js';

/** The group member in whose name Winnow commits. With KIP-848, `generation` is the member's epoch. */
export interface Member {
  readonly group: string;
  readonly generation: number;
  readonly member: string;
  readonly instanceId: string | null;
}

/** By topic. */
type Partitions = ReadonlyMap<string, readonly number[]>;

export interface Assigned {
  readonly member: Member;
  readonly partitions: Partitions;
  /** True with KIP-848, where the topics are ids and not names. */
  readonly hasIds: boolean;
  readonly heldMsMax: number;
  /** True if the member has had no partitions yet. */
  readonly isNewcomer: boolean;
}

/** Reads a reply. Returns undefined if it assigns nothing. */
export type ReadsAssignment = (reply: Buffer) => Assigned | undefined;

const NONE: Partitions = new Map();

/** Call a method before the request's buffer is released. Methods and their callbacks may throw `BrokenMessage`. */
export class Membership {
  signs: Partial<MemberSigns> = {};
  /** Set by the heartbeat with which a KIP-848 member leaves. */
  leaving: Pick<Member, 'group' | 'member'> | undefined;
  /** Undefined for a classic group whose members are no consumers, such as Connect's workers. */
  #owned: Partitions | undefined = NONE;
  #heldMsMax = ASSIGNMENT_HELD_MS_MAX;
  /** True if the member has had no partitions yet. Undefined until the connection's first group request. */
  #isNewcomer: boolean | undefined;

  classicHeartbeat(): undefined {
    this.#isNewcomer ??= false;
  }

  join({ body, version }: Request): undefined {
    const { sessionMs, member, protocolType, protocols } = messages.JOIN_GROUP.request.read(body, version);
    this.#isNewcomer ??= member === '';
    this.#heldMsMax = Math.min(Math.max(sessionMs >> 1, 0), ASSIGNMENT_HELD_MS_MAX);
    this.#owned = undefined;
    if (protocolType !== 'consumer' || protocols.length === 0) return;
    // Every protocol lists the same partitions. kafka-go says version 1, but leaves the list out.
    const subscription = Buffer.from(protocols[0]!.metadata);
    const [{ version: own }, rest] = messages.OWNING_SUBSCRIPTION.split(subscription, 0);
    const { owned } = messages.OWNING_SUBSCRIPTION.read(subscription, Number(own > 0 && rest.length > 0));
    const [, userData] = CLASSIC_SUBSCRIPTION.split(subscription, 0);
    const hasNullUserData = userData.readInt32BE() < 0;
    this.signs = { assignor: protocols[0]!.name, hasNullUserData, isCutShort: own > 0 && rest.length === 0 };
    this.#owned = new Map(owned.map(({ name, partitions }) => [name, partitions]));
  }

  sync({ body, version }: Request): ReadsAssignment {
    const { group, generation, member, instanceId } = messages.SYNC_GROUP.request.read(body, version);
    return (reply) => {
      const { error, assignment } = messages.SYNC_GROUP.reply.read(reply, version);
      if (error !== KAFKA_ERRORS.none || assignment.length === 0 || this.#owned === undefined) return undefined;
      const { topics } = CLASSIC_ASSIGNMENT.read(Buffer.from(assignment), 0);
      const partitions = new Map(topics.map((topic) => [topic.name, topic.partitions]));
      return this.#take({ group, generation, member, instanceId }, partitions, false);
    };
  }

  heartbeat({ body, version }: Request): ReadsAssignment {
    const { group, member, epoch, instanceId, owned } = messages.CONSUMER_GROUP_HEARTBEAT.request.read(body, version);
    this.#isNewcomer ??= epoch === 0;
    this.signs = { usesKip848: true };
    this.leaving = epoch < 0 ? { group, member } : undefined;
    if (epoch <= 0 || owned !== null) this.#owned = byId(epoch <= 0 ? [] : owned!);
    return (reply) => {
      const answer = messages.CONSUMER_GROUP_HEARTBEAT.reply.read(reply, version);
      if (answer.error !== KAFKA_ERRORS.none || epoch < 0 || answer.hasAssignment !== 1) return undefined;
      const assigned = byId(messages.HEARTBEAT_ASSIGNMENT.read(Buffer.from(answer.rest), 0).topics);
      const named = { group, generation: answer.epoch, member: answer.member ?? member, instanceId };
      return this.#take(named, assigned, true);
    };
  }

  /** Call it if the assignment is withheld from the member, so that a new member still counts as new. */
  withdraw({ isNewcomer }: Assigned): void {
    this.#isNewcomer = isNewcomer;
  }

  /** Leaves out the partitions that the member owns. */
  #take(member: Member, assigned: Partitions, hasIds: boolean): Assigned {
    const added = new Map<string, number[]>();
    for (const [topic, partitions] of assigned) {
      const owned = new Set(this.#owned?.get(topic));
      const fresh = [...new Set(partitions)].filter((index) => index >= 0 && !owned.has(index));
      if (fresh.length > 0) added.set(topic, fresh);
    }
    const isNewcomer = this.#isNewcomer === true;
    this.#owned = assigned;
    if (added.size > 0) this.#isNewcomer = false;
    return { member, partitions: added, hasIds, heldMsMax: this.#heldMsMax, isNewcomer };
  }
}

function byId(topics: readonly { readonly id: string; readonly partitions: readonly number[] }[]): Partitions {
  return new Map(topics.map(({ id, partitions }) => [id, partitions]));
}
