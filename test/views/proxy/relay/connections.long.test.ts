/** Order, bounds, slow and dying peers and shutdown, on real sockets to a mock broker. */
import { createHash, randomBytes } from 'node:crypto';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { replyHeader, type Request } from '../../../../src/views/proxy/request.js';
import { makeIdentity } from '../../../support/certificates.js';
import { fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';
import { useSocketThread } from '../../../support/socket-thread.js';
import {
  framed,
  int32,
  listenTo as listenWith,
  MIB,
  MockBroker,
  RawClient,
  reply,
  requestOf,
  type Stage,
  text,
  until,
} from './stage.js';

/** More than the system's socket buffers take. */
const LARGE = randomBytes(15 * MIB);
const HELLO = Buffer.from(text('hello'));
let broker: MockBroker;

useSocketThread();
const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
afterAll(() => rmSync(folder, { recursive: true }));
const { cert, key } = makeIdentity(folder, 'broker', 2, ['127.0.0.1']);

function digest(bytes: Uint8Array | undefined): string | undefined {
  return bytes && createHash('sha1').update(bytes).digest('hex');
}

function warnedInTime({ warnings, skipTime }: Stage, reason: RegExp, stepMs: number): Promise<unknown> {
  return until(() => {
    skipTime(stepMs);
    expect(warnings.join()).toMatch(reason);
  });
}

describe.each([
  ['plain sockets on the main thread', undefined],
  ['TLS on a socket thread', { cert: readFileSync(cert), key: readFileSync(key) }],
])('to a broker over %s', (_transport, tls) => {
  const urlOf = (...brokers: MockBroker[]): string => {
    const hosts = brokers.map(({ port }) => `127.0.0.1:${port}`).join();
    return tls ? `kafkas://${hosts}?ca=${cert}` : hosts;
  };
  const listenTo: typeof listenWith = (to, settings, ...rest) =>
    listenWith(to, { broker: urlOf(to), fetch_once: 'false', ...settings }, ...rest);

  beforeEach(async () => {
    broker = await MockBroker.start(tls);
  });

  describe('a connection', () => {
    it('keeps the order and bytes of requests that are sent at once', async () => {
      const client = new RawClient((await listenTo(broker, { buffer_max: '1 MiB' })).port);
      const bodies = [2 * MIB, 0, 32_764, 32_765, 1, MIB / 2 - 8, 70_000, 9].map((size, at) =>
        LARGE.subarray(at, at + size),
      );
      const replies = await Promise.all(
        bodies.map((body, at) => client.ask(at % 2 ? 'ListOffsets' : 'Fetch', 4, body)),
      );
      expect(replies.map(digest)).toEqual(bodies.map(digest));
    });

    it('puts messages together however they are cut', async () => {
      const random = new Seeded(fuzzSeed(3));
      const dribble = async (socket: Socket, bytes: Buffer): Promise<void> => {
        for (let at = 0; at < bytes.length; await setImmediate()) {
          socket.write(bytes.subarray(at, (at += 1 + random.below(random.pick([3, 3, 50_000])))));
        }
      };
      broker.answers.Fetch = (request, socket) =>
        void dribble(socket, framed(Buffer.concat([replyHeader(request), request.body])));
      const client = new RawClient((await listenTo(broker)).port);
      for (let round = 0; round < fuzzScale(200); round += 1) {
        const body = LARGE.subarray(round, round + random.below(random.pick([20, 100_000])));
        const [answer] = await Promise.all([
          client.next(),
          dribble(client.socket, framed(requestOf('Fetch', 4, body))),
        ]);
        expect(digest(answer?.subarray(4))).toBe(digest(body));
      }
    });

    it('delivers all that a producer with acks=0 sent before it closed', async () => {
      broker.answers.Produce = () => undefined;
      const bodies = Array.from({ length: 300 }, (_, at) => Buffer.concat([int32(0), LARGE.subarray(at, at * 50)]));
      const { socket } = new RawClient((await listenTo(broker)).port);
      socket.end(Buffer.concat(bodies.map((body) => framed(requestOf('Produce', 7, body)))));
      await until(() => expect(broker.requests.length).toBe(300));
      expect(broker.requests.map(({ body }) => digest(body))).toEqual(bodies.map(digest));
    });

    it('drops the replies of a broker that answers acks=0, however many, and goes on', async () => {
      broker.answers.Produce = () => LARGE.subarray(0, 20_000);
      const client = new RawClient((await listenTo(broker)).port);
      for (const count of [1, 1000]) {
        const sent = Array.from({ length: count }, (_, at) => requestOf('Produce', 7, int32(0), 'app', 5000 + at));
        client.socket.write(Buffer.concat(sent.map(framed)));
        expect(await client.ask('ListGroups', 0, HELLO)).toEqual(Buffer.from(HELLO));
      }
      expect(broker.requests.filter(({ name }) => name === 'Produce')).toHaveLength(1001);
    });

    it('drops the requests behind a reply that found the client gone, unless they need no reply', async () => {
      const { socket } = new RawClient((await listenTo(broker)).port);
      broker.answers.OffsetCommit = (request, own) => {
        if (socket.destroyed) return HELLO;
        socket.resetAndDestroy().once('close', () => reply(own, request, HELLO));
        return undefined;
      };
      broker.answers.Produce = () => undefined;
      const commits = Array.from({ length: 50 }, () => requestOf('OffsetCommit', 7, HELLO));
      socket.write(Buffer.concat([...commits, requestOf('Produce', 7, int32(0))].map(framed)));
      await until(() => expect(broker.requests.at(-1)?.name).toBe('Produce'));
      expect(broker.requests.map(({ name }) => name)).toEqual(['OffsetCommit', 'Produce']);
    });

    it('tells a newer client which ApiVersions to use', async () => {
      const client = new RawClient((await listenTo(broker)).port);
      expect((await client.ask('ApiVersions', 99))?.toString('hex')).toBe('002300000001001200000005');
      expect(await client.ask('ApiVersions', 0)).toBeDefined();
    });

    it.each([
      ['a negative length', int32(-1), /length isn't between/],
      ['a length above request_max', int32(1025), /between 4 and 1024/],
      ['a cut header', framed(int32(1)), /breaks the protocol/],
      ['a request for the quorum', framed(Buffer.from('0037000000000001000000', 'hex')), /key 55/],
      ['a Fetch that is too new', framed(requestOf('Fetch', 19, HELLO)), /version 19 of Fetch/],
      ['a Fetch that is too old', framed(requestOf('Fetch', 3, HELLO)), /version 3 of Fetch/],
      ['SASL without headers', framed(requestOf('SaslHandshake', 0, HELLO)), /version 0 of SaslHandshake/],
    ])('is closed for %s, which is logged once and never passed on', async (_, bytes, reason) => {
      const { port, warnings } = await listenTo(broker, { request_max: '1 KiB' });
      for (const client of [new RawClient(port), new RawClient(port)]) {
        client.socket.write(bytes);
        await client.closed;
      }
      expect([warnings, broker.requests]).toEqual([[expect.stringMatching(reason)], []]);
    });

    it('is refused above connections_max, until another has closed', async () => {
      const { port, proxy } = await listenTo(broker, { connections_max: '1' });
      const first = new RawClient(port);
      expect([await first.ask('Fetch', 4), await new RawClient(port).ask('Fetch', 4)]).toEqual([HELLO, undefined]);
      first.socket.destroy();
      await until(() => expect(proxy.connections).toBe(0));
      expect(await new RawClient(port).ask('Fetch', 4)).toEqual(HELLO);
    });

    it('times out when silent or in the middle of a request, but not when idle or waiting for the broker', async () => {
      const { port, proxy, skipTime } = await listenTo(broker);
      let answer: (() => void) | undefined;
      broker.answers.JoinGroup = (request, socket) => void (answer = () => reply(socket, request, HELLO));
      const [idle, halfway, silent] = [new RawClient(port), new RawClient(port), new RawClient(port)];
      const joined = new RawClient(port).ask('JoinGroup', 5);
      await Promise.all([idle.ask('Fetch', 4), halfway.ask('Fetch', 4), until(() => expect(answer).toBeDefined())]);
      halfway.socket.write(int32(MIB));
      await until(() => {
        skipTime(30_000);
        expect(proxy.connections).toBe(2);
      });
      answer!();
      await Promise.all([halfway.closed, silent.closed]);
      expect([await joined, await idle.ask('Fetch', 4)]).toEqual([HELLO, HELLO]);
    });
  });

  describe('a client that stops reading', () => {
    async function stalled(settings: Record<string, string>) {
      broker.answers.Fetch = () => LARGE;
      const stage = await listenTo(broker, { transfer_timeout: '10m', ...settings });
      const client = new RawClient(stage.port);
      client.socket.pause();
      const replies = Promise.all([client.ask('Fetch', 4), client.ask('Fetch', 4)]);
      await until(() => expect(stage.proxy.heldBytes).toBe(LARGE.length + 4));
      return { ...stage, client, replies };
    }

    it('stops only its own fetches, and loses nothing', async () => {
      const { port, client, replies } = await stalled({});
      expect((await new RawClient(port).ask('Fetch', 4))?.equals(LARGE)).toBe(true);
      expect(broker.requests).toHaveLength(2);
      client.socket.resume();
      expect((await replies).map((body) => body?.equals(LARGE))).toEqual([true, true]);
    });

    it('never holds up a heartbeat, and is disconnected when others need its memory', async () => {
      const stage = await stalled({ buffer_max: '16 MiB' });
      const waiting = new RawClient(stage.port).ask('Fetch', 4);
      expect(await new RawClient(stage.port).ask('Heartbeat', 0)).toEqual(HELLO);
      await warnedInTime(stage, /client stalled/, 50);
      expect((await waiting)?.equals(LARGE)).toBe(true);
    });

    it('is charged for records that grew in the filter', async () => {
      const stage = await listenTo(broker, {}, async () => [LARGE]);
      const client = new RawClient(stage.port);
      client.socket.pause();
      void client.ask('Fetch', 4);
      await until(() => expect(stage.proxy.heldBytes).toBe(LARGE.length + 4));
      await warnedInTime(stage, /client took longer/, 30_000);
    });
  });

  describe('a broker', () => {
    const half = Buffer.concat([int32(MIB), int32(1), LARGE.subarray(0, 100_000)]);

    it.each<[string, (socket: Socket, request: Request) => unknown, RegExp]>([
      [
        'dies before its reply',
        (socket) => (tls ? socket.destroy() : socket.resetAndDestroy()),
        /instead of answering Fetch/,
      ],
      ['dies within its reply', (socket) => socket.end(half), /instead of answering Fetch/],
      ['stalls within its reply', (socket) => socket.write(half), /broker took longer/],
      ['announces 2 GiB', (socket) => socket.write(int32(2 ** 31 - 1)), /broker sent a message whose length/],
      [
        'answers another request',
        (socket, request) => reply(socket, { ...request, correlationId: 9 }, HELLO),
        /another/,
      ],
    ])('that %s costs the client a connection, and sends it no byte', async (_, act, reason) => {
      broker.answers.Fetch = (request, socket) => void act(socket, request);
      const stage = await listenTo(broker);
      const client = new RawClient(stage.port);
      const answer = client.ask('Fetch', 4);
      await until(() => expect(broker.requests).toHaveLength(1));
      await warnedInTime(stage, reason, 1_000);
      expect([await answer, client.socket.bytesRead]).toEqual([undefined, 0]);
      expect(await new RawClient(stage.port).ask('Heartbeat', 0)).toEqual(HELLO);
    });

    it('that goes away ends idle connections too, and is named in the log', async () => {
      const { port, warnings } = await listenTo(broker);
      const client = new RawClient(port);
      await client.ask('Fetch', 4);
      broker.stop();
      await client.closed;
      expect(await new RawClient(port).ask('Fetch', 4)).toBeUndefined();
      expect(warnings).toContain(`the broker at 127.0.0.1:${broker.port} can't be reached (ECONNREFUSED)`);
    });

    it("that can't be reached resets a new client, which would take an orderly close for a mistake in its TLS", async () => {
      const { port } = await listenTo(broker);
      broker.stop();
      const client = new RawClient(port);
      expect(await client.ask('ApiVersions', 0)).toBeUndefined();
      expect(client.socket.errored).toMatchObject({ code: 'ECONNRESET' });
    });

    it.each([1, 3])('that never answers is let go with a client that sent %i requests', async (count) => {
      broker.answers.Fetch = () => undefined;
      const { port, proxy, skipTime } = await listenTo(broker);
      const client = new RawClient(port);
      for (let sent = 0; sent < count; sent += 1) void client.ask('Fetch', 4);
      await until(() => expect(broker.requests).toHaveLength(1));
      client.socket.destroy();
      await until(() => {
        if (count > 1) skipTime(30_000);
        expect([proxy.connections, broker.sockets.size]).toEqual([0, 0]);
      });
    });
  });

  describe('200 clients', () => {
    it('each get their own bytes, of any size, from the same buffer_max of memory', async () => {
      const chunk = (at: number): Buffer => LARGE.subarray(at, at + 40_000 + ((at * 77_773) % 400_000));
      broker.answers.Fetch = ({ body }) => chunk(body.readInt32BE());
      const buffers = new Set<ArrayBufferLike>();
      let usedBytes = 0;
      const { port, warnings } = await listenTo(broker, { buffer_max: '2 MiB' }, async (call) => {
        const body = await call.forward(call.body);
        buffers.add(body.buffer);
        usedBytes = Math.max(usedBytes, body.byteOffset + body.length);
        await setImmediate();
        return [body];
      });
      const clients = Array.from({ length: 200 }, () => new RawClient(port));
      // On a busy machine, 200 TLS handshakes at once would time out.
      for (const client of clients) await client.ask('Heartbeat', 0);
      const areRight = clients.map(async (client, at) => (await client.ask('Fetch', 4, int32(at)))?.equals(chunk(at)));
      expect(await Promise.all(areRight), warnings.join()).toEqual(Array(200).fill(true));
      expect(buffers.size).toBe(1);
      expect(usedBytes).toBeLessThanOrEqual(2 * MIB);
    });
  });

  describe('shutdown', () => {
    it('cuts off a waiting fetch, and lets a commit finish', async () => {
      let answer: (() => void) | undefined;
      broker.answers.Fetch = () => undefined;
      broker.answers.OffsetCommit = (request, socket) => void (answer = () => reply(socket, request, HELLO));
      const { port, proxy, warnings } = await listenTo(broker);
      const [fetched, committed] = [new RawClient(port).ask('Fetch', 4), new RawClient(port).ask('OffsetCommit', 7)];
      await until(() => expect(broker.requests).toHaveLength(2));
      const closed = proxy.close(10_000);
      expect(await fetched).toBeUndefined();
      answer!();
      await closed;
      expect([await committed, proxy.connections, warnings]).toEqual([HELLO, 0, []]);
    });

    it('ends a request that outlasts the grace period', async () => {
      broker.answers.JoinGroup = () => undefined;
      const { port, proxy } = await listenTo(broker);
      const joined = new RawClient(port).ask('JoinGroup', 5);
      await until(() => expect(broker.requests).toHaveLength(1));
      await proxy.close(1);
      expect(await joined).toBeUndefined();
    });
  });

  it("answers a client's first question although a broker of the list takes the connection and stays silent", async () => {
    const silent = await MockBroker.start(tls);
    silent.answers.ApiVersions = () => undefined;
    const { port } = await listenTo(broker, { broker: urlOf(silent, broker) });
    expect(await new RawClient(port).ask('ApiVersions', 0)).toBeDefined();
    expect([silent.requests.length, broker.requests.length]).toEqual([1, 1]);
  });
});
