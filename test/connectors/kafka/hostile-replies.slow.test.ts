/**
 * Replies that no broker sends: each ends with a message that says what came, without memory taken for what it claims and
 * without waiting.
 */
import { once } from 'node:events';
import { createServer, type Server, type Socket } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import { BrokerConnection } from '../../../src/connectors/kafka/client/connection.js';
import { buildChunk } from '../../../src/connectors/kafka/client/log-chunk.js';
import {
  createPartitionFetchRequest,
  CLUSTER_METADATA,
  topicsNamed,
} from '../../../src/connectors/kafka/client/requests.js';
import { METADATA } from '../../../src/connectors/kafka/protocol/messages.js';
import { fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { RawWriter } from '../../support/kafka/raw-writer.js';
import { Seeded } from '../../support/random/seeded.js';

let server: Server | undefined;

afterEach(() => {
  server?.close();
  server = undefined;
});

/** A server that answers each request with the next of `replies`, whatever it is asked. */
async function serverOf(...replies: readonly Uint8Array[]): Promise<{ host: string; port: number }> {
  server = createServer((socket: Socket) => {
    let next = 0;
    socket.on('error', () => undefined);
    socket.on('data', () => (next < replies.length ? socket.write(replies[next++]!) : socket.end()));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  return { host: '127.0.0.1', port: (server.address() as { port: number }).port };
}

function framed(id: number, body: RawWriter): Uint8Array {
  const bytes = new RawWriter().int32(id).raw(body.finish()).finish();
  return new RawWriter().bytes(bytes).finish();
}

/** A reply to ApiVersions: Fetch, ListOffsets and Metadata in the versions that are spoken here. */
function versions(): Uint8Array {
  const body = new RawWriter().int16(0).int32(3);
  for (const key of [1, 2, 3]) body.int16(key).int16(0).int16(13);
  return framed(1, body);
}

const NO_LOGIN = { tls: undefined, login: undefined };

describe('a connection', () => {
  it('ends at silence, after the time that its owner allows', async () => {
    const opened = BrokerConnection.open(await serverOf(new Uint8Array(0)), { ...NO_LOGIN, answerMsMax: 1 });
    await expect(opened).rejects.toThrow("doesn't answer within 1 ms");
  });

  it('names a port without TLS as a cause of silence in the handshake', async () => {
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
    onTestFinished(() => void vi.useRealTimers());
    const address = await serverOf(new Uint8Array(0));
    server!.on('connection', (socket) => socket.once('data', () => vi.runAllTimers()));
    const opened = BrokerConnection.open(address, { ...NO_LOGIN, tls: {} });
    await expect(opened).rejects.toThrow(/doesn't answer within \d+ ms\. If it has no TLS, write kafka:/);
  });

  it.each([
    ['a length beyond all bounds', new RawWriter().int32(0x7fff_ffff).finish(), /2147483647 bytes/],
    ['a negative length', new RawWriter().int32(-5).finish(), /-5 bytes/],
    ['a page of HTTP', Buffer.from('HTTP/1.1 400 Bad Request\r\n\r\n'), /the port of a Kafka broker/],
    ['an alert of TLS', Buffer.from('15030300020246', 'hex'), /speaks TLS/],
    ['the answer to another request', framed(9, new RawWriter().int16(0).int32(0)), /another request/],
    ['a reply that is cut', framed(1, new RawWriter().int16(0).int32(1).int16(3)), /ends after/],
    ['a list of a billion versions', framed(1, new RawWriter().int16(0).int32(1_000_000_000)), /1000000000 items/],
    ['no versions', framed(1, new RawWriter().int16(0).int32(0)), /doesn't know Metadata/],
    ['a closed connection', new Uint8Array(0), /closed the connection/],
  ])('ends at %s', async (_, reply, why) => {
    const address = await serverOf(...(reply.length === 0 ? [] : [reply]));
    await expect(BrokerConnection.open(address, NO_LOGIN)).rejects.toThrow(why);
  });

  it('that was replaced answers the request that waits, and then closes', async () => {
    const reply = framed(2, new RawWriter().noTags().int32(7));
    const connection = await BrokerConnection.open(await serverOf(versions(), reply), NO_LOGIN);
    const asked = connection.send({ ...CLUSTER_METADATA, read: (body) => body.readInt32BE() });
    connection.closeWhenIdle();
    expect(await asked).toBe(7);
    expect(connection.isUsable).toBe(false);
  });

  it("adds a quota's wait to the time that it allows", async () => {
    const throttled = framed(2, new RawWriter().noTags().raw(METADATA.reply.write({ throttleMs: 50_000 }, 12)));
    const address = await serverOf(versions(), throttled, new Uint8Array(0));
    const connection = await BrokerConnection.open(address, NO_LOGIN);
    vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout', 'Date'] });
    const clock = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => Date.now());
    onTestFinished(() => void (vi.useRealTimers(), clock.mockRestore()));
    await connection.send(CLUSTER_METADATA);
    const asked = connection.send(CLUSTER_METADATA);
    vi.advanceTimersByTime(79_999);
    expect(connection.isUsable).toBe(true);
    vi.advanceTimersByTime(1);
    await expect(asked).rejects.toThrow("doesn't answer");
  });

  it('fails all requests that wait when one reply is broken', async () => {
    const connection = await BrokerConnection.open(
      await serverOf(versions(), framed(2, new RawWriter().varint(200))),
      NO_LOGIN,
    );
    const ask = () => connection.send(topicsNamed(['orders']));
    const answers = await Promise.allSettled([ask(), ask(), ask()]);
    expect(answers.map(({ status }) => status)).toEqual(['rejected', 'rejected', 'rejected']);
    expect(connection.isUsable).toBe(false);
  });
});

describe('a reply', () => {
  it('is read, or refused, whatever stands in it', () => {
    const random = new Seeded(fuzzSeed(20_261_224));
    const rounds = fuzzScale(20_000);
    const fetch = createPartitionFetchRequest(
      { topic: 'orders', topicId: 'B'.repeat(22), partition: 0, isCommitted: true },
      0,
      1000,
    );
    let refused = 0;
    for (let round = 0; round < rounds; round += 1) {
      const bytes = Buffer.from(
        Array.from({ length: 40 + random.below(80) }, () => random.below(random.below(256) + 1)),
      );
      for (const read of [
        () => topicsNamed(['orders']).read(bytes, 12),
        () => {
          const fetched = fetch.read(bytes, 13);
          if ('records' in fetched) buildChunk(fetched, 0, true);
        },
      ]) {
        try {
          read();
        } catch (thrown) {
          expect(['BrokenMessage', 'BrokerFault']).toContain((thrown as Error).name);
          refused += 1;
        }
      }
    }
    expect(refused).toBeGreaterThan(rounds / 2);
  });
});
