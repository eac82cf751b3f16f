/** Sockets on other threads: their bytes, backpressure, memory and faults, and which connections move there. */
import { execFile } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createServer as createTlsServer } from 'node:tls';
import { promisify } from 'node:util';
import type { Worker } from 'node:worker_threads';
import { afterAll, describe, expect, it, onTestFinished } from 'vitest';
import { BROKER_TLS_ADVICE } from '../../../src/connectors/kafka/client/connection.js';
import { MessageMemory } from '../../../src/views/proxy/message-memory.js';
import { MessageSocket } from '../../../src/views/proxy/message-socket.js';
import type { Endpoint } from '../../../src/connectors/remote/connect-broker.js';
import { ConnectionPool, type ReplyMemory, ReplySocket } from '../../../src/connectors/remote/reply-socket.js';
import { BrokerFault } from '../../../src/connectors/remote/retries.js';
import { SocketThreads } from '../../../src/connectors/remote/socket-threads.js';
import { framed, HOST, int32, MIB, until } from '../../views/proxy/relay/stage.js';
import { makeIdentity } from '../../support/certificates.js';
import { ask, framesOfText, scanBody, serviceWith, stat, stopServices } from '../../support/http-service.js';
import { standInWith, TOPIC } from '../../support/iggy/reading.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
afterAll(() => rmSync(folder, { recursive: true }));
const PEM = readFileSync(makeIdentity(folder, 'broker').both);
/** More than the system's socket buffers take. */
const BYTES = randomBytes(32 * MIB);

/** A request is the length of the reply that it wants. */
class Client extends ReplySocket {
  protected headerBytes = 4;
  protected readonly tlsAdvice = BROKER_TLS_ADVICE;

  constructor(endpoint: Endpoint, wantsThread = true) {
    super(endpoint, { tls: endpoint.tls, wantsThread });
    onTestFinished(() => this.close());
  }

  async ask(length: number, memory?: ReplyMemory): Promise<void> {
    const { body } = await this.exchange(int32(length), Buffer.alloc(0), memory);
    expect(body.equals(BYTES.subarray(0, length))).toBe(true);
  }

  protected bodyBytesOf(header: Buffer): number {
    return header.readInt32BE();
  }

  protected hangUpHint(): string {
    return '';
  }
}

function answerAll(peer: Socket): void {
  peer.on('readable', () => {
    for (let asked: Buffer | null; (asked = peer.read(4));) peer.write(framed(BYTES.subarray(0, asked.readInt32BE())));
  });
}

async function serve(hasTls: boolean, onPeer: (peer: Socket) => void = answerAll): Promise<Endpoint> {
  const accept = (peer: Socket): void => onPeer(peer.on('error', () => {}));
  const server = hasTls ? createTlsServer({ cert: PEM, key: PEM }, accept) : createServer(accept);
  await once(server.listen(0, HOST), 'listening');
  onTestFinished(() => void server.close());
  return { host: 'localhost', port: (server.address() as AddressInfo).port, tls: hasTls ? { ca: PEM } : undefined };
}

/** Collects the threads that start from now on. */
function watchThreads(): Worker[] {
  const started: Worker[] = [];
  const note = (worker: Worker): number => started.push(worker);
  process.on('worker', note);
  onTestFinished(() => void process.off('worker', note));
  return started;
}

function openThreads(workers = 1, delayMs = 0): { threads: SocketThreads; started: Worker[] } {
  const threads = new SocketThreads({ workers, delayMs, onLost() {} });
  onTestFinished(() => threads.close());
  return { threads, started: watchThreads() };
}

function messagesFrom(endpoint: Endpoint, memory = new MessageMemory(64 * MIB, 64 * MIB)): MessageSocket {
  const { threads } = openThreads();
  const socket = new MessageSocket({ peer: 'broker', memory, open: (to) => threads.connect(endpoint, to)! });
  onTestFinished(() => socket.destroy());
  return socket;
}

describe.each([false, true])('a socket on a thread (TLS: %s)', (hasTls) => {
  it('delivers pipelined replies of any size whole and in order', async () => {
    const { started } = openThreads();
    const client = new Client(await serve(hasTls));
    const sizes = [0, 1, 16_379, 16_380, 16_381, 40_000, 262_144, MIB + 1];
    await Promise.all(sizes.flatMap((one) => sizes.flatMap((next) => [client.ask(one), client.ask(next)])));
    expect(started).toHaveLength(1);
  });

  it('delivers what the broker sent before it closed', async () => {
    const sent = [30_000, 30_000, 5, MIB, 40_000].map((length) => BYTES.subarray(0, length));
    const socket = messagesFrom(await serve(hasTls, (peer) => peer.end(Buffer.concat(sent.map(framed)))));
    for (const bytes of sent) expect((await socket.read())?.bytes.equals(bytes)).toBe(true);
    expect(await socket.read()).toBeUndefined();
  });

  it('holds the broker back while a reply waits for memory, and serves other sockets', async () => {
    const memory = new MessageMemory(BYTES.length, BYTES.length);
    const giveBack = memory.count(1);
    let isSent = false;
    const socket = messagesFrom(
      await serve(hasTls, (peer) => peer.write(framed(BYTES), () => (isSent = true))),
      memory,
    );
    const read = socket.read();
    await new Client(await serve(hasTls)).ask(BYTES.length);
    expect([socket.isWaitingForMemory, isSent]).toEqual([true, false]);
    giveBack();
    expect((await read)?.bytes.equals(BYTES)).toBe(true);
  });

  it("fills memory that isn't shared", async () => {
    const memory = new MessageMemory(MIB, MIB);
    memory.count(MIB);
    const socket = messagesFrom(await serve(hasTls, (peer) => peer.write(framed(BYTES.subarray(0, MIB)))), memory);
    const { bytes } = (await socket.read(false))!;
    expect([bytes.buffer instanceof ArrayBuffer, bytes.equals(BYTES.subarray(0, MIB))]).toEqual([true, true]);
  });

  it("shows a slow reply's progress, and keeps its memory until the thread has let go", async () => {
    const memory = new MessageMemory(2 * MIB, 2 * MIB);
    let broker: Socket | undefined;
    const half = Buffer.concat([int32(2 * MIB), BYTES.subarray(0, MIB)]);
    const socket = messagesFrom(await serve(hasTls, (peer) => (broker = peer).write(half)), memory);
    void socket.read();
    await until(() => {
      broker?.write('x');
      expect(socket.transfers[0]?.moved).toBeGreaterThan(MIB);
    });
    socket.destroy();
    expect(memory.heldBytes).toBe(2 * MIB);
    await once(socket.socket, 'close');
    expect(memory.heldBytes).toBe(0);
  });

  it('fails a request only once the thread has stopped filling its memory', async () => {
    const { started } = openThreads();
    const client = new Client(await serve(hasTls, (peer) => peer.write(framed(Buffer.alloc(MIB, 1)).subarray(0, -1))));
    const memory = Buffer.from(new SharedArrayBuffer(MIB));
    const events: string[] = [];
    const failed = client.ask(MIB, () => memory).catch(() => events.push('failed'));
    await until(() => expect(memory.at(-2)).toBe(1));
    started[0]!.on('message', ([, { kind }]) => events.push(kind));
    client.close();
    await failed;
    expect(events.slice(-2)).toEqual(['close', 'failed']);
  });
});

describe('socket threads', () => {
  it('say what is wrong with TLS, and take renewed files', async () => {
    openThreads();
    const endpoint = await serve(true);
    const old = { ...endpoint, tls: { ca: readFileSync(makeIdentity(folder, 'old').cert) } };
    await expect(new Client(old).ask(1)).rejects.toMatchObject({
      message: expect.stringMatching(/isn't trusted .* Add ca=FILE/),
      isFinal: true,
    });
    await new Client(endpoint).ask(1);
  });

  it('survive an invalid port', async () => {
    const { threads } = openThreads();
    await expect(new Client({ host: HOST, port: -1, tls: undefined }).ask(1)).rejects.toThrow('ERR_SOCKET_BAD_PORT');
    expect(threads.losses).toBe(0);
  });

  it('are one for two workers, and end with their last socket once they are closed', async () => {
    const { threads, started } = openThreads(4);
    const endpoint = await serve(false);
    const clients = [1, 2, 3].map(() => new Client(endpoint));
    threads.close();
    await Promise.all(clients.map((client) => client.ask(1)));
    for (const client of clients) client.close();
    await Promise.all(started.map((worker) => once(worker, 'exit')));
    expect([started.length, threads.losses]).toEqual([2, 0]);
  });

  it.each([
    ['get a connection with many large replies', MIB, 0, [false, true]],
    ['get none with small replies', MIB / 8, 0, [false]],
    ['get none during their delay', MIB, Infinity, [false]],
  ])('%s', async (_, length, delayMs, expected) => {
    const { started } = openThreads(1, delayMs);
    const [endpoint, pool, opened] = [await serve(false), new ConnectionPool<Client>(), [] as boolean[]];
    const open = async (wantsThread: boolean): Promise<Client> => {
      opened.push(wantsThread);
      return new Client(endpoint, wantsThread);
    };
    const read = async (): Promise<void> => {
      for (let bytes = 0; bytes < 16 * MIB; bytes += length) await (await pool.get('', open)).ask(length);
    };
    await Promise.all([read(), read(), read()]);
    expect([opened, started.length]).toEqual([expected, expected.length - 1]);
  });

  it('leave a connection at the end of a log where it is, in spite of bursts', async () => {
    openThreads();
    const client = new Client(await serve(false), false);
    for (let bursts = 0; bursts < 40; bursts++) for (const length of [MIB, MIB / 2, MIB / 2]) await client.ask(length);
    expect(client.shouldMove).toBe(false);
  });

  it('leave a connection where it is if the broker refuses a new login', async () => {
    openThreads();
    const [endpoint, pool, opened] = [await serve(false), new ConnectionPool<Client>(), [] as boolean[]];
    const open = async (wantsThread: boolean): Promise<Client> => {
      if (opened.push(wantsThread) > 1) throw new BrokerFault('refused the password', true);
      return new Client(endpoint, wantsThread);
    };
    for (let replies = 0; replies < 70; replies++) await (await pool.get('', open)).ask(MIB);
    expect(opened).toEqual([false, true]);
  });

  it("leave sockets on the main thread after one couldn't start", async () => {
    const { threads, started } = openThreads();
    const endpoint = await serve(false);
    process.once('worker', (worker) => void worker.terminate());
    await expect(new Client(endpoint).ask(1)).rejects.toMatchObject({ isFinal: false });
    await new Client(endpoint).ask(1);
    expect([started.length, threads.losses]).toEqual([1, 1]);
  });

  it('let go of the memory of old replies', async () => {
    openThreads();
    const client = new Client(await serve(false));
    const before = process.memoryUsage().arrayBuffers;
    for (let replies = 0; replies < 64; replies++) await client.ask(4 * MIB);
    gc!();
    gc!();
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(96 * MIB);
  });

  it('keep the process alive while a socket is open, and no longer', async () => {
    const endpoint = await serve(false, (peer) => peer.end('hello'));
    const script = `import('${new URL('../../../dist/src/connectors/remote/socket-threads.js', import.meta.url)}').then((it) => {
      const threads = new it.SocketThreads({ workers: 1 });
      const receiver = { aheadBytes: 100, receive: (chunk) => console.log(String(chunk)) };
      const connect = () => threads.connect(${JSON.stringify(endpoint)}, receiver);
      connect().on('close', connect);
    })`;
    expect((await promisify(execFile)(process.execPath, ['-e', script])).stdout).toBe('hello\nhello\n');
  });
});

it('a service that loses a socket thread in a scan delivers each match once, reports it, and starts another', async () => {
  const offsets = Array.from({ length: 14_000 }, (_, offset) => offset);
  const payloads = offsets.map((at) => JSON.stringify({ [at % 100 ? 'b' : 'a']: at, pad: 'x'.repeat(8000) }));
  const iggy = await standInWith({ version: '0.9' }, payloads);
  const service = await serviceWith({ WINNOW_BROKERS_MAIN: iggy.url() });
  onTestFinished(stopServices);
  const started = watchThreads();
  process.once('worker', (worker) => worker.on('message', ([, event]) => event.isWaiting && void worker.terminate()));
  const body = scanBody({
    source: TOPIC,
    segments: undefined,
    broker: 'main',
    max_examined_bytes: 128 * MIB,
    pages: 0,
  });
  const reply = await ask(service, { body, headers: { accept: 'application/x-ndjson' } });
  const records = framesOfText(reply.bytes.toString()).flatMap(
    (frame) => (frame['records'] ?? []) as { offset: number }[],
  );
  expect(records.map(({ offset }) => offset)).toEqual(offsets.filter((at) => at % 100 === 0));
  expect(started).toHaveLength(2);
  expect(service.lines.filter(({ level }) => level === 'error')).toMatchObject([
    { message: 'a socket thread was lost' },
  ]);
  expect(await stat(service, 'winnow_socket_thread_restarts_total')).toBe(1);
  expect(await stat(service, 'winnow_socket_thread_busy_seconds_total', { thread: '0' })).toBeGreaterThan(0);
});
