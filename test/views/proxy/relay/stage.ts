/** A mock broker, a client that sends raw requests, and a proxy between them whose fetches pass unchanged. */
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { connect as connectTls, type ConnectionOptions, createServer as createTls, type TlsOptions } from 'node:tls';
import { expect, onTestFinished, vi } from 'vitest';
import { DESCRIBE_ACLS } from '../../../../src/connectors/kafka/protocol/admin-messages.js';
import { KAFKA_ERRORS } from '../../../../src/connectors/kafka/protocol/error-codes.js';
import { METADATA } from '../../../../src/connectors/kafka/protocol/messages.js';
import { RawWriter } from '../../../support/kafka/raw-writer.js';
import type { Read } from '../../../../src/server/audit/read.js';
import { followBrokers } from '../../../../src/config/followed-tls.js';
import { loadConfig } from '../../../../src/config/load.js';
import { Renewals } from '../../../../src/config/renewals.js';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { type ApiName, APIS } from '../../../../src/connectors/kafka/protocol/apis.js';
import type { FetchHandler, Reader } from '../../../../src/views/proxy/exchange.js';
import { KafkaProxy } from '../../../../src/views/proxy/kafka-proxy.js';
import { MessageMemory } from '../../../../src/views/proxy/message-memory.js';
import { readRequest, replyBody, replyHeader, type Request } from '../../../../src/views/proxy/request.js';
import type { FindsLostViews } from '../../../../src/views/proxy/views/lost-views.js';
import type { TopicSource } from '../../../../src/views/proxy/views/view-requests.js';

export const HOST = '127.0.0.1';
export const MIB = 1024 * 1024;

export function until(check: () => unknown): Promise<unknown> {
  return vi.waitFor(check, { timeout: 60_000, interval: 5 });
}

export function int32(value: number): Uint8Array {
  return new RawWriter().int32(value).finish();
}

export function text(value: string): Uint8Array {
  return new RawWriter().text(value).finish();
}

/** The body of SaslAuthenticate 1 for PLAIN. */
export function loginOf(password: string, user = 'ann'): Buffer {
  return framed(Buffer.from(`\0${user}\0${password}`));
}

export function framed(message: Uint8Array): Buffer {
  return Buffer.concat([int32(message.length), message]);
}

export function requestOf(name: ApiName, version: number, body: Uint8Array, clientId = 'app', id = 1): Buffer {
  const { key, flexibleFrom } = APIS[name];
  const header = new RawWriter().int16(key).int16(version).int32(id).text(clientId);
  return Buffer.concat([(version >= flexibleFrom ? header.noTags() : header).finish(), body]);
}

export function onMessages(socket: Socket, take: (message: Buffer) => void): void {
  let [chunks, length, needed] = [[] as Buffer[], 0, 4];
  socket.setNoDelay(true).on('error', () => {});
  socket.on('data', (chunk: Buffer) => {
    chunks.push(chunk);
    length += chunk.length;
    while (length >= needed) {
      const all = chunks.length === 1 ? chunks[0]! : Buffer.concat(chunks);
      needed = 4 + all.readInt32BE();
      if (length < needed) return;
      take(all.subarray(4, needed));
      [chunks, length, needed] = [[all.subarray(needed)], length - needed, 4];
    }
  });
}

/** Returns the reply's body, or nothing to stay silent. */
type Answer = (request: Request, socket: Socket) => Uint8Array | undefined;

const noAuthorizer: Answer = ({ version }) =>
  DESCRIBE_ACLS.reply.write({ error: KAFKA_ERRORS.securityDisabled }, version);

export class MockBroker {
  port = 0;
  /** Ports by node id, for Metadata. */
  nodes = new Map<number, number>();
  /** Without an entry, a request gets its own body back. */
  readonly answers: Partial<Record<ApiName, Answer>> = {
    ApiVersions: ({ clientId }) => {
      const keys = [1, 2, 3, 17, 36, ...(clientId === 'winnow' ? [APIS.DescribeAcls.key] : [])];
      const body = new RawWriter().int16(0).int32(keys.length);
      for (const key of keys) body.int16(key).int16(0).int16(99);
      return body.finish();
    },
    Metadata: () => {
      const body = new RawWriter().int32(0).compactCount(this.nodes.size);
      for (const [node, port] of this.nodes) body.int32(node).compactText(HOST).int32(port).varint(0).noTags();
      return body.varint(0).int32(1).compactCount(0).noTags().finish();
    },
  };
  /** What clients sent. The proxy's own requests are left out. */
  readonly requests: Request[] = [];
  readonly sockets = new Set<Socket>();
  /** If set, anything but a login closes a connection that hasn't sent this password. */
  password: string | undefined;
  stop = (): void => {};

  static async start(tls?: TlsOptions): Promise<MockBroker> {
    const broker = new MockBroker();
    const serve = (socket: Socket): void => broker.serve(socket);
    const server = tls === undefined ? createServer(serve) : createTls(tls, serve);
    await once(server.listen(0, HOST), 'listening');
    broker.port = (server.address() as AddressInfo).port;
    broker.nodes.set(1, broker.port);
    broker.stop = () => {
      server.close();
      for (const socket of broker.sockets) socket.destroy();
    };
    onTestFinished(broker.stop);
    return broker;
  }

  private serve(socket: Socket): void {
    let given: string | undefined;
    let hasShakenHands = false;
    this.sockets.add(socket.on('close', () => this.sockets.delete(socket)));
    onMessages(socket, (message) => {
      const request = readRequest(message);
      if (request.clientId !== 'winnow') this.requests.push(request);
      if (request.name === 'SaslAuthenticate') given = request.body.toString('utf8', 4).split('\0').at(-1);
      const isRefused = this.password !== undefined && given !== this.password;
      const isEarly = isRefused && !/^Sasl|^ApiVersions/.test(request.name);
      hasShakenHands ||= request.name === 'SaslHandshake';
      // In the middle of a login, Kafka answers one such request before it closes.
      if (socket.writableEnded || (isEarly && !hasShakenHands)) return void socket.destroy();
      const isOwnListing = request.clientId === 'winnow' && request.name === 'DescribeAcls';
      const answer = isOwnListing ? noAuthorizer : this.answers[request.name];
      const body = answer === undefined ? request.body : answer(request, socket);
      if (body !== undefined) reply(socket, request, body);
      if (isEarly || (isRefused && given !== undefined)) socket.end();
    });
  }
}

export function reply(socket: Socket, request: Request, body: Uint8Array): void {
  const header = replyHeader(request);
  socket.write(Buffer.concat([int32(header.length + body.length), header]));
  socket.write(body);
}

export class RawClient {
  readonly socket: Socket;
  readonly closed: Promise<undefined>;
  clientId = 'app';
  private readonly waiting: ((reply?: Buffer) => void)[] = [];
  private lastId = 0;

  constructor(port: number, tls?: ConnectionOptions) {
    this.socket = tls === undefined ? connect(port, HOST) : connectTls(port, HOST, tls);
    this.closed = new Promise((resolve) => this.socket.on('close', () => resolve(undefined)));
    this.socket.on('close', () => this.waiting.splice(0).map((resolve) => resolve()));
    onMessages(this.socket, (message) => this.waiting.shift()?.(message));
    onTestFinished(() => void this.socket.destroy());
  }

  /** The next reply, or undefined if the connection closes first. */
  async next(): Promise<Buffer | undefined> {
    return this.socket.destroyed ? undefined : new Promise((resolve) => this.waiting.push(resolve));
  }

  /** The same, but only the body. */
  async ask(name: ApiName, version: number, body: Uint8Array = text('hello')): Promise<Buffer | undefined> {
    const request = requestOf(name, version, body, this.clientId, (this.lastId += 1));
    this.socket.write(framed(request));
    const message = await this.next();
    return message && replyBody(readRequest(request), message);
  }

  /** `HOST:PORT` by node id. */
  async brokers(): Promise<Record<number, string>> {
    const { brokers } = METADATA.reply.read((await this.ask('Metadata', 12))!, 12);
    return Object.fromEntries(brokers.map(({ nodeId, host, port }) => [nodeId, `${host}:${port}`]));
  }
}

export interface Stage {
  readonly proxy: KafkaProxy;
  readonly port: number;
  readonly warnings: string[];
  /** Who each fetch was taken for. */
  readonly readers: Reader[];
  /** What the audit was told. */
  readonly reads: Read[];
  readonly renewals: Renewals;
  skipTime(ms: number): void;
  /** Loads the files that have changed. A fault of theirs becomes a warning. */
  renew(): Promise<void>;
}

const NONE_LOST: FindsLostViews = {
  known: () => new Set(),
  findLost: async () => new Set(),
  withheld: async () => new Set(),
};

/**
 * Overwrites each message when its memory is given back, as another connection would on a busy proxy. Code that
 * reads a message too late then fails in every test, and not only under load.
 */
function spoilReleasedMessages(): void {
  const { borrow } = MessageMemory.prototype;
  if (vi.isMockFunction(borrow)) return;
  const spy = vi.spyOn(MessageMemory.prototype, 'borrow').mockImplementation(function (length, grant) {
    spy.mockClear();
    return borrow.call(this, length, ({ bytes, release }) => {
      let isReleased = false;
      const spoil = () => {
        if (!isReleased) bytes.fill(0xff);
        isReleased = true;
        release();
      };
      grant({ bytes, release: spoil });
    });
  });
  onTestFinished(() => spy.mockRestore());
}

/** `settings` are keys of `[kafka]`. The test fails if the proxy reports a fault of its own. */
export async function listenTo(
  broker: MockBroker,
  settings: Record<string, string> = {},
  handler?: FetchHandler,
  topics?: TopicSource,
  lostViews: FindsLostViews = NONE_LOST,
): Promise<Stage> {
  spoilReleasedMessages();
  const all = Object.entries({
    listen: `${HOST}:0`,
    broker: `${HOST}:${broker.port}`,
    settle_time: '0ms',
    ...settings,
  });
  const env = Object.fromEntries(all.map(([key, value]) => [`WINNOW_KAFKA_${key.toUpperCase()}`, value]));
  const [warnings, readers, faults] = [[] as string[], [] as Reader[], [] as unknown[]];
  const reads: Read[] = [];
  const renewals = new Renewals({ info() {}, warn: (fields) => warnings.push((fields as { fault: string }).fault) });
  let skippedMs = 0;
  const config = loadConfig('', env);
  followBrokers(config, renewals);
  const proxy = await KafkaProxy.open({
    settings: config.kafka!,
    clock: { nowMs: () => PROCESS_CLOCK.nowMs() + skippedMs },
    handleFetch: async (call) => {
      readers.push(call.reader());
      return handler?.(call) ?? [await call.forward(call.body)];
    },
    ...(topics && { topics }),
    lostViews,
    renewals,
    audit: { note: (read) => void reads.push(read) },
    warn: (fields) => warnings.push((fields as { reason: string }).reason),
    onFault: (fault) => faults.push(fault),
  });
  onTestFinished(async () => {
    await proxy.close(0);
    await until(() => expect([proxy.connections, proxy.heldBytes]).toEqual([0, 0]));
    expect(faults).toEqual([]);
  });
  return {
    proxy,
    port: portOf(proxy.address),
    warnings,
    readers,
    reads,
    renewals,
    skipTime: (ms) => (skippedMs += ms),
    renew: () => renewals.check(),
  };
}

export function portOf(address: string | undefined): number {
  return Number(address!.split(':')[1]);
}
