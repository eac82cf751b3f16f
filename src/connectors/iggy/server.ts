/** The Iggy server or cluster behind one URL. It sends each command to the node that may answer it. */
import { brokerTitle } from '../../core/broker-title.js';
import { addressText, type BrokerAddress } from '../../config/broker-url.js';
import { addressesOf, type IggySettings } from '../../config/iggy-url.js';
import { currentTls, type FollowedTls, followedTls } from '../../config/followed-tls.js';
import { refuse } from '../../core/error-codes.js';
import { isLoopback } from '../../core/loopback.js';
import { RecentlyUsed } from '../../core/recently-used.js';
import type { PartitionName, TopicName } from '../../engine/source/files/listed-partition.js';
import { firstAnswer } from '../remote/first-answer.js';
import { BrokerFault, tryRequest, Retries } from '../remote/retries.js';
import { IggyCluster } from './cluster.js';
import type { Roster } from './cluster-commands.js';
import { IggyConnection, secretsOf } from './connection.js';
import { type Command, NAME_BYTES_MAX, type PartitionSize, partitionsOf } from './messages.js';
import { type Connect, IggyNode } from './node.js';

/** For how many partitions the record size is cached. After eviction, a partition starts with small polls again. */
const PARTITIONS_KEPT = 4096;

/** Each request throws a {@link BrokerFault}. */
export class IggyServer extends Retries {
  /** By partition, the bytes that a record is expected to take in a reply. */
  readonly recordBytes = new RecentlyUsed<number>(PARTITIONS_KEPT, Infinity);
  readonly settings: IggySettings;
  readonly #tls: FollowedTls | undefined;
  /** The nodes whose addresses are in the URL. */
  readonly #given: readonly IggyNode[];
  #cluster: IggyCluster | undefined;
  #isClosed = false;

  /** Doesn't connect yet. Refuses if a file or the login can't be used. */
  constructor(name: string, settings: IggySettings) {
    super(name, settings.byteRate);
    this.settings = settings;
    this.#tls = settings.tls && followedTls(`Broker ${name}`, settings.tls);
    this.#given = addressesOf(settings).map((address) => new IggyNode(address, this.#connect));
    try {
      secretsOf(settings.login);
    } catch (thrown) {
      refuse('invalid_request', this.refusalOf(thrown as BrokerFault).message);
    }
  }

  /** For a command about streams and topics. */
  send<Answer>(command: Command<Answer>): Promise<Answer> {
    return this.#using((server) => server.send(command));
  }

  /** For a command about one partition. In a cluster, the answer is null if there is no such partition. */
  sendToPrimary<Answer>(partitionName: PartitionName, command: Command<Answer>): Promise<Answer | null> {
    return this.#using((server) =>
      server instanceof IggyCluster ? server.sendToPrimary(partitionName, command) : server.send(command),
    );
  }

  /** Null if there is no such topic. In a cluster, the sizes may lag. */
  async listed(topic: TopicName): Promise<PartitionSize[] | null> {
    return [topic.stream, topic.topic].every(isName) ? this.send(partitionsOf(topic)) : null;
  }

  /** In a cluster, replaces a size from {@link listed}, which may lag, with the size at the partition's primary. */
  async confirmSize(partitionName: PartitionName, listed: PartitionSize): Promise<PartitionSize> {
    const cluster = this.#cluster;
    return cluster === undefined ? listed : this.#using(() => cluster.fetchSizeFromPrimary(partitionName, listed));
  }

  /** True in a cluster that has enough nodes left to elect a primary. */
  async mayElect(_topic: TopicName, signal: AbortSignal): Promise<boolean> {
    return (await tryRequest(signal, async () => this.#cluster?.ping())) !== undefined;
  }

  /** Puts the addresses of the URL before `message`. */
  fault(message: string, isFinal = false): BrokerFault {
    return new BrokerFault(`(${addressesOf(this.settings).map(addressText).join(',')}) ${message}`, isFinal);
  }

  refuseMissing({ stream, topic }: TopicName): never {
    return refuse('not_found', `${brokerTitle(this.name)} has no topic ${stream}/${topic}.`, {
      field: '/source/topic',
    });
  }

  /** Ends all connections for good. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await Promise.all([...this.#given, this.#cluster].map(async (server) => server?.close()));
  }

  async #using<Answer>(send: (server: IggyNode | IggyCluster) => Promise<Answer>): Promise<Answer> {
    const server = this.#cluster ?? (await this.#find());
    try {
      return await send(server);
    } catch (thrown) {
      // The nodes may have moved, so refresh their list. Don't wait for it: the URL's addresses may be down.
      if (server instanceof IggyCluster) this.#find().catch(() => undefined);
      throw thrown;
    }
  }

  /** Gets the cluster's nodes from the first address of the URL that answers. An open connection has them cached. */
  async #find(): Promise<IggyNode | IggyCluster> {
    // A final fault counts as an answer, so that a wrong password isn't tried at each address.
    const keepFinal = (thrown: unknown): BrokerFault => {
      if (thrown instanceof BrokerFault && thrown.isFinal) return thrown;
      throw thrown;
    };
    const { address: node, answer } = await firstAnswer(
      this.#given,
      (one) => addressText(one.address),
      (one) => one.roster().catch(keepFinal),
    );
    if (answer instanceof BrokerFault) throw node.fault(answer.message, true);
    return this.#adopt(node, answer);
  }

  #adopt(node: IggyNode, roster: Roster | undefined): IggyNode | IggyCluster {
    // Separate servers have separate logs, so one can't stand in for another.
    if (roster === undefined && this.#given.length > 1)
      throw node.fault('is in no cluster, but its URL has several addresses. Give each server its own URL', true);
    if (JSON.stringify(roster) !== JSON.stringify(this.#cluster?.roster)) {
      void this.#cluster?.close();
      this.#cluster = roster && new IggyCluster(roster, this.#connect);
    }
    return this.#cluster ?? node;
  }

  readonly #connect: Connect = async (address, options) => {
    if (this.#isClosed) throw new BrokerFault('was disconnected by Winnow', true);
    // Iggy advertises a local address by default. Don't send the login to whatever listens there on this machine.
    if (isLocal(address) && !addressesOf(this.settings).some(isLocal))
      throw new BrokerFault("has an address on Winnow's own machine, but the URL has none", true);
    const tls = await currentTls(this.#tls);
    return IggyConnection.open({ ...this.settings, address }, { ...options, tls });
  };
}

/** False if a name doesn't fit into a request. */
export function isName(name: string): boolean {
  return name !== '' && Buffer.byteLength(name) <= NAME_BYTES_MAX;
}

function isLocal({ host }: BrokerAddress): boolean {
  return isLoopback(host.toLowerCase()) || ['', '0.0.0.0', '::'].includes(host);
}
