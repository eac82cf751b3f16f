/** Keeps a few connections to one Iggy node, and sends each command on the least busy one. */
import { addressText, type BrokerAddress } from '../../config/broker-url.js';
import { BROKER_CONNECT_MS_MAX } from '../../core/limits/broker-limits.js';
import { ConnectionPool, type SocketOptions } from '../remote/reply-socket.js';
import { BrokerFault } from '../remote/retries.js';
import type { Roster } from './cluster-commands.js';
import { type IggyConnection, CommandNotSent } from './connection.js';
import type { Command } from './messages.js';

/** A connection carries one request at a time. Each one costs the server a password check, so there are few. */
const CONNECTIONS_MAX = 4;

/** Opens a connection and logs in. Throws a {@link BrokerFault}. */
export type Connect = (address: BrokerAddress, options: Omit<SocketOptions, 'tls'>) => Promise<IggyConnection>;

/** Each method throws a {@link BrokerFault} that begins with the address, except {@link IggyNode.roster}. */
export class IggyNode {
  readonly address: BrokerAddress;
  readonly #connect: Connect;
  readonly #connections = new ConnectionPool<IggyConnection>();
  /** The unanswered commands of each connection. */
  readonly #loads = Array.from({ length: CONNECTIONS_MAX }, () => 0);
  /** Until a login has worked there is one connection, so that a wrong password is tried only once. */
  #hasLoggedIn = false;
  #briefTurn: Promise<unknown> = Promise.resolve();
  /** By command, the answers of {@link sendShared} whose request isn't sent yet. */
  readonly #unsent = new Map<string, Promise<unknown>>();

  constructor(address: BrokerAddress, connect: Connect) {
    this.address = address;
    this.#connect = connect;
  }

  /** Returns the cluster's nodes, as the server listed them after the login. Undefined for a standalone server. */
  async roster(): Promise<Roster | undefined> {
    return (await this.#connection('0')).roster;
  }

  async send<Answer>(command: Command<Answer>): Promise<Answer> {
    const index = this.#hasLoggedIn ? this.#loads.indexOf(Math.min(...this.#loads)) : 0;
    this.#loads[index]! += 1;
    try {
      return await this.#named(this.#connection(`${index}`).then((connection) => connection.send(command)));
    } catch (thrown) {
      if (!(thrown instanceof CommandNotSent)) throw thrown;
    } finally {
      this.#loads[index]! -= 1;
    }
    // Winnow itself had closed the connection, so send again without counting a retry.
    return this.send(command);
  }

  /**
   * Sends a command with a short reply. Such commands have their own connection with a short timeout, so they don't
   * queue behind polls. If `isWanted` is false by its turn, the command is dropped, so a slow node builds no queue.
   */
  async sendShortCommand<Answer>(command: Command<Answer>, isWanted = (): boolean => true): Promise<Answer> {
    const connection = await this.#named(this.#connection('brief', BROKER_CONNECT_MS_MAX));
    const asked = this.#briefTurn.then(() =>
      isWanted() ? connection.send(command) : Promise.reject(new CommandNotSent()),
    );
    this.#briefTurn = asked.catch(() => undefined);
    return this.#named(asked);
  }

  /**
   * Like {@link sendShortCommand}, but equal calls share a request that isn't sent yet. So no answer is older than its call.
   */
  sendShared<Answer>(command: Command<Answer>): Promise<Answer> {
    const key = `${command.code} ${Buffer.from(command.body).toString('hex')}`;
    const waiting = this.#unsent.get(key);
    if (waiting !== undefined) return waiting as Promise<Answer>;
    const leave = (): true => {
      if (this.#unsent.get(key) === asked) this.#unsent.delete(key);
      return true;
    };
    const asked: Promise<Answer> = this.sendShortCommand(command, leave).finally(leave);
    this.#unsent.set(key, asked);
    return asked;
  }

  close(): Promise<void> {
    return this.#connections.close();
  }

  fault(message: string, isFinal = false): BrokerFault {
    return new BrokerFault(`(${addressText(this.address)}) ${message}`, isFinal);
  }

  #connection(name: string, answerMsMax?: number): Promise<IggyConnection> {
    return this.#connections.get(name, async (wantsThread) => {
      this.#hasLoggedIn = false;
      const connection = await this.#connect(this.address, { wantsThread, ...(answerMsMax && { answerMsMax }) });
      this.#hasLoggedIn = true;
      return connection;
    });
  }

  #named<Answer>(asked: Promise<Answer>): Promise<Answer> {
    return asked.catch((thrown: unknown) => {
      throw thrown instanceof BrokerFault ? this.fault(thrown.message, thrown.isFinal) : thrown;
    });
  }
}
