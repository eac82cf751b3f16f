/** No server 0.10 was recorded, so Winnow talks to the bytes of Iggy's own encoder (test/fixtures/iggy/README.md). */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { LEADER_ID, readiness, ROSTER } from '../../../src/connectors/iggy/cluster-commands.js';
import { BodyReader, routeOf, STREAMS, topicsOf } from '../../../src/connectors/iggy/messages.js';
import { poll } from '../../../src/connectors/iggy/poll.js';
import { HEADER_BYTES, requestOf, splitMessages } from '../../support/iggy/framing.js';
import { logAt, recordsOf, TOPIC } from '../../support/iggy/reading.js';
import { CODES } from '../../support/iggy/stand-in.js';

const {
  eviction,
  exchanges,
  three_nodes: threeNodes,
} = JSON.parse(
  readFileSync(join(import.meta.dirname, '../../fixtures/iggy/protocol-0.12.2-encoded/exchanges.json'), 'utf8'),
) as { eviction: string; three_nodes: string; exchanges: Record<string, { request: string; reply: string }> };

/** Gives a request the fixture's values in place of the random ones and of Winnow's version. */
function fixed(request: Buffer): string {
  request.fill(0xcc, 128, 144);
  if (requestOf('0.10', request).code !== CODES.login) return request.toString('hex');
  const versionAt = HEADER_BYTES + 5 + 'winnow'.length;
  const rest = request.subarray(versionAt + 1 + request[versionAt]!).fill(0xbb, 0, 32);
  const login = Buffer.concat([request.subarray(0, versionAt), Buffer.from('\x010'), rest]);
  if (login.subarray(144, 160).some((byte) => byte !== 0)) login.fill(0xdd, 144, 160);
  login.writeUInt32LE(login.length, 48);
  return login.toString('hex');
}

/** Starts a server that answers only the encoder's requests, byte for byte. `asked` gets their names. */
async function encodedServer(): Promise<{ address: string; asked: string[] }> {
  const asked: string[] = [];
  const replyTo = (request: Buffer): string => {
    const { code, body } = requestOf('0.10', request);
    if (code === CODES.ping) return exchanges['nodes']!.reply.slice(0, 2 * HEADER_BYTES);
    if (code === CODES.login && body.readUInt32LE() === 11 << 10) return eviction;
    const hex = fixed(request);
    const [name, exchange] = Object.entries(exchanges).find(([, one]) => one.request === hex) ?? [hex];
    asked.push(name);
    return exchange?.reply ?? eviction;
  };
  const server = createServer((socket) => {
    const onRequest = (request: Buffer): void => {
      const reply = Buffer.from(replyTo(request), 'hex');
      reply.writeUInt32LE(reply.length, 48);
      socket.write(reply);
    };
    socket.on('error', () => socket.destroy()).on('data', splitMessages('0.10', 'request', onRequest));
  });
  onTestFinished(() => void server.close());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, asked };
}

it('logs in with a token, and reads the lists and the limits of a topic', async () => {
  const { address, asked } = await encodedServer();
  const log = logAt(`iggy://${address}?token=token`);
  expect(await log.send(STREAMS)).toEqual(['fleet', 'other']);
  const storage = { isCompacted: false, retentionMs: 3_600_000, retentionBytes: 2 ** 30, sizeBytes: 900 };
  expect(await log.send(topicsOf('fleet'))).toEqual([{ topic: 'changes', partitions: 2, storage }]);
  expect(await log.listed(TOPIC)).toEqual([
    { end: 9, count: 4, bytes: 900, incarnation: 0x1122334455667788n, nodes: [0, 1, 2] },
    { end: 0, count: 0, bytes: 0, incarnation: 0x1122334455667788n, nodes: [0] },
  ]);
  expect(asked).toEqual(['token', 'nodes', 'streams', 'topics', 'topic']);
});

it("logs in with a password, and polls with the partition's context", async () => {
  const { address, asked } = await encodedServer();
  const log = logAt(`iggy://iggy:secret@${address}`);
  const place = { ...TOPIC, partition: 0 };
  const polled = (await log.send(poll(place, { offset: 5 }, 10, 4096)))!;
  expect(polled).toMatchObject({ current: 8, records: 4, first: { offset: 5 }, whole: { last: { offset: 8 } } });
  expect(recordsOf(polled.whole!.bytes).map(({ payload }) => payload)).toEqual([5, 6, 7, 8].map((n) => `{"n":${n}}`));
  expect(asked).toEqual(['password', 'nodes', 'poll_without_context', 'route', 'poll']);
  expect(await log.send(routeOf(place))).toMatchObject({ primary: 2 });
});

it("reads a cluster's nodes, and asks a primary whether it is ready", async () => {
  const bytes = Buffer.from(new SharedArrayBuffer(threeNodes.length / 2)).fill(threeNodes, 'hex');
  const body = (): BodyReader => new BodyReader(bytes, bytes.length, 'its nodes');
  const nodes = [5, 2, 9].map((id) => ({ id, address: { host: `iggy-${id}.example`, port: 8090 + id } }));
  expect([ROSTER.read(body(), '0.10'), LEADER_ID.read(body(), '0.10')]).toEqual([{ name: 'fleet', nodes }, 2]);
  const { address, asked } = await encodedServer();
  await logAt(`iggy://${address}?token=token`).send(readiness({ ...TOPIC, partition: 0 }, 0x1122334455667788n));
  expect(asked).toEqual(['token', 'nodes', 'readiness']);
});
