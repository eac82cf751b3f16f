/**
 * Reads a cluster of Iggy 0.10. Each partition has its own nodes, which elect its primary.
 *
 * Invariant: an answer about a partition includes all that a producer had seen confirmed before the request. Two
 * steps before each request ensure that:
 * 1. A majority of the partition's nodes names the same primary. An election takes a majority too, so one of them
 *    knows of the latest. A primary's own word isn't enough: one that is cut off doesn't know that it was replaced.
 * 2. That node says that it is ready. A new primary lacks the last records of the old one for a moment.
 *
 * No primary is remembered, so a change of primary needs no other handling than a retry.
 */
import { addressText, type BrokerAddress } from '../../config/broker-url.js';
import { RECENT_TOPICS_KEPT } from '../../core/limits/broker-limits.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { PartitionName } from '../../engine/source/files/listed-partition.js';
import { BrokerFault } from '../remote/retries.js';
import { contextOf, LEADER_ID, primaryId, readiness, type Roster } from './cluster-commands.js';
import type { IggyConnection } from './connection.js';
import { type Command, type PartitionSize, partitionsOf, PING } from './messages.js';
import { type Connect, IggyNode } from './node.js';
import { partitionText } from './poll.js';

const ADDRESS_ADVICE =
  "The cluster gave this address. If it is wrong, set the node's advertised_address in Iggy's [[cluster.nodes]]";

/** Each method throws a {@link BrokerFault}. */
export class IggyCluster {
  readonly roster: Roster;
  readonly #nodes: ReadonlyMap<number, IggyNode>;
  /** The addresses where a node of this cluster has answered. */
  readonly #reached = new Set<string>();
  /** Caches each topic's partitions, for their nodes. Those change only if a partition is recreated ("incarnation"). */
  readonly #topics = new RecentlyUsed<readonly PartitionSize[]>(RECENT_TOPICS_KEPT, Infinity);
  #isClosed = false;

  constructor(roster: Roster, connect: Connect) {
    this.roster = roster;
    const checked: Connect = async (address, options) => {
      if (this.#isClosed) throw new BrokerFault('was disconnected by Winnow');
      return this.#checked(address, connect(address, options));
    };
    this.#nodes = new Map(roster.nodes.map(({ id, address }) => [id, new IggyNode(address, checked)]));
  }

  /** Sends a command to the leader, which holds the metadata of streams and topics. Its partition sizes may lag. */
  async send<Answer>(command: Command<Answer>): Promise<Answer> {
    return this.#node(await this.#agreed([...this.#nodes.keys()], LEADER_ID, 'a leader')).send(command);
  }

  /** Sends a command to the partition's primary. Returns null if there is no such partition. */
  async sendToPrimary<Answer>(partitionName: PartitionName, command: Command<Answer>): Promise<Answer | null> {
    const key = JSON.stringify([partitionName.stream, partitionName.topic]);
    let listed = this.#topics.get(key)?.[partitionName.partition];
    if (listed === undefined) {
      const partitions = (await this.send(partitionsOf(partitionName))) ?? [];
      this.#topics.set(key, partitions, 0);
      listed = partitions[partitionName.partition];
    }
    if (listed === undefined) return null;
    try {
      const primary = await this.#primary(partitionName, listed);
      return await primary.send(command.place ? { ...command, context: contextOf(listed.incarnation!) } : command);
    } catch (thrown) {
      // The topic may have been deleted, or created again on other nodes.
      this.#topics.delete(key);
      throw thrown;
    }
  }

  /**
   * Gets the current size from the primary, since the leader's (`listed`) may lag. Concurrent calls share a request.
   */
  async fetchSizeFromPrimary(partitionName: PartitionName, listed: PartitionSize): Promise<PartitionSize> {
    const primary = await this.#primary(partitionName, listed);
    const size = (await primary.sendShared(partitionsOf(partitionName)))?.[partitionName.partition];
    if (size !== undefined && size.incarnation === listed.incarnation) return size;
    throw primary.fault(`has another incarnation of ${partitionText(partitionName)}`);
  }

  /** Succeeds if enough nodes answer for an election. */
  ping(): Promise<number> {
    const { code, what, body } = PING;
    return this.#agreed([...this.#nodes.keys()], { code, what, body, read: () => 0 }, what);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#nodes.values()].map((node) => node.close()));
  }

  async #primary(partitionName: PartitionName, { incarnation = 0n, nodes = [] }: PartitionSize): Promise<IggyNode> {
    const what = `a primary for ${partitionText(partitionName)}`;
    const primary = this.#node(await this.#agreed(nodes, primaryId(partitionName, incarnation), what));
    await primary.sendShortCommand(readiness(partitionName, incarnation));
    return primary;
  }

  /** Returns as soon as a majority of the nodes has given the same answer. */
  async #agreed(ids: readonly number[], command: Command<number | undefined>, what: string): Promise<number> {
    const voters = [...new Set(ids)].map((id) => this.#node(id));
    const majority = (voters.length >> 1) + 1;
    const answers: number[] = [];
    const faults: BrokerFault[] = [];
    let isOpen = true;
    const vote = async (node: IggyNode): Promise<number> => {
      const answer = await node
        .sendShortCommand(command, () => isOpen)
        .catch((thrown: unknown) => {
          if (thrown instanceof BrokerFault) faults.push(thrown);
          throw thrown;
        });
      if (answer !== undefined) answers.push(answer);
      return answers.filter((one) => one === answer).length >= majority ? answer! : Promise.reject();
    };
    try {
      return await Promise.any(voters.map(vote));
    } catch {
      const finals = faults.filter(({ isFinal }) => isFinal);
      if (finals.length > 0 && voters.length - finals.length < majority) throw finals[0];
      const cause = faults[0] === undefined ? 'They may be in an election' : `One of them ${faults[0].message}`;
      throw new BrokerFault(`has no ${majority} of ${voters.length} nodes that agree on ${what}. ${cause}`);
    } finally {
      isOpen = false;
    }
  }

  #node(id: number): IggyNode {
    const node = this.#nodes.get(id);
    if (node === undefined) throw new BrokerFault(`names node ${id}, which isn't in its list of nodes`);
    return node;
  }

  /** Behind a tunnel or a port mapping, an address that the cluster gives may lead to another server. */
  async #checked(address: BrokerAddress, opening: Promise<IggyConnection>): Promise<IggyConnection> {
    const key = addressText(address);
    const connection = await opening.catch((thrown: unknown) => {
      if (!(thrown instanceof BrokerFault) || this.#reached.has(key)) throw thrown;
      throw new BrokerFault(`${thrown.message}. ${ADDRESS_ADVICE}`, thrown.isFinal);
    });
    const { name, nodes } = this.roster;
    if (connection.roster?.name === name && connection.roster.nodes.length === nodes.length) {
      this.#reached.add(key);
      return connection;
    }
    connection.close();
    throw new BrokerFault(`isn't in the same cluster. ${ADDRESS_ADVICE}`);
  }
}
