/** A connection that sends any request in any version, laid out by Kafka's own definitions, and keeps a reply's bytes. */
import { connect, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions } from 'node:tls';
import { scramLogin } from '../../../src/connectors/kafka/client/scram.js';
import { type ApiName, APIS, headerVersions } from '../../../src/connectors/kafka/protocol/apis.js';
import { MessageReader } from '../../../src/connectors/kafka/protocol/message-reader.js';
import { RawWriter } from '../../support/kafka/raw-writer.js';
import type { Login } from '../clients/reader.js';
import { Definition, type Message } from '../proxy/definitions.js';

export interface Reply {
  readonly bytes: Buffer;
  readonly message: Message;
  /** The distinct error codes at any depth, in ascending order. */
  readonly errors: readonly (number | 'closed')[];
}

/** Stands for the reply if the other side hangs up instead. */
export const CLOSED: Reply = { bytes: Buffer.of(), message: {}, errors: ['closed'] };

export class Connection {
  readonly #socket: Socket;
  #unread = Buffer.of();
  #wake = (): void => undefined;
  #requests = 0;

  constructor(address: string, tls?: ConnectionOptions, localAddress = '127.0.0.1') {
    const [host, port] = address.split(':');
    const peer = { host: host!, port: Number(port), localAddress, family: 4 };
    this.#socket = (tls === undefined ? connect(peer) : connectTls({ ...peer, ...tls })).setNoDelay(true);
    this.#socket.on('data', (chunk: Buffer) => {
      this.#unread = Buffer.concat([this.#unread, chunk]);
      this.#wake();
    });
    for (const event of ['error', 'close']) this.#socket.on(event, () => this.#wake());
  }

  async ask(name: ApiName, request: Message, version = APIS[name].newest): Promise<Reply> {
    const headers = headerVersions(APIS[name], version);
    // All users share a client id and an address, so only their logins tell them apart.
    const writer = new RawWriter()
      .int16(APIS[name].key)
      .int16(version)
      .int32(++this.#requests)
      .text('raw');
    if (headers.request === 2) writer.noTags();
    writer.raw(new Definition(`${name}Request`, version).encode(request));
    this.#socket.write(new RawWriter().bytes(writer.finish()).finish());
    const bytes = await this.#read();
    if (bytes === undefined) return CLOSED;
    const reader = new MessageReader(bytes, Infinity);
    new Definition('ResponseHeader', headers.reply).decode(reader);
    const message = new Definition(`${name}Response`, version).decode(reader);
    const codes = new Set(valuesIn<number>(message, /ErrorCode$/));
    return { bytes, message, errors: [...codes].filter((code) => code !== 0).sort((a, b) => a - b) };
  }

  /** Logs in with PLAIN or SCRAM, or throws. `version` is that of SaslAuthenticate. */
  async logIn({ mechanism, user, secret }: Login, version?: number): Promise<void> {
    const exchange = async (text: string): Promise<string> => {
      const { message, errors } = await this.ask('SaslAuthenticate', { AuthBytes: Buffer.from(text) }, version);
      if (errors.length > 0) throw new Error(`${user} can't log in (${errors.join()}): ${message['ErrorMessage']}`);
      return message['AuthBytes'].toString();
    };
    await this.ask('SaslHandshake', { Mechanism: mechanism });
    if (mechanism === 'PLAIN') await exchange(`\0${user}\0${secret}`);
    else await scramLogin('sha512', user, secret, exchange);
  }

  close(): void {
    this.#socket.destroy();
  }

  async #read(): Promise<Buffer | undefined> {
    while (this.#unread.length < 4 || this.#unread.length < 4 + this.#unread.readInt32BE()) {
      if (this.#socket.destroyed) return undefined;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
    const reply = this.#unread.subarray(4, 4 + this.#unread.readInt32BE());
    this.#unread = this.#unread.subarray(4 + reply.length);
    return reply;
  }
}

/** Returns the values of the fields with such a name, at any depth. */
export function valuesIn<Value>(message: unknown, name: RegExp): Value[] {
  if (typeof message !== 'object' || message === null || Buffer.isBuffer(message)) return [];
  return Object.entries(message).flatMap(([key, value]) => (name.test(key) ? [value] : valuesIn(value, name)));
}
