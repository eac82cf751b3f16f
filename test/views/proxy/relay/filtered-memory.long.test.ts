/** Filtered replies under `kafka.buffer_max`, with the real filter between real sockets. */
import { gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { FETCH } from '../../../../src/connectors/kafka/protocol/messages.js';
import { createFetchHandler } from '../../../../src/views/proxy/fetch/handler.js';
import { MessageMemory } from '../../../../src/views/proxy/message-memory.js';
import { GROUP } from '../../../support/catalog/catalog-scene.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { offsetsIn } from '../../../support/kafka/kafkajs-batches.js';
import { FetchStage } from '../fetch/stage.js';
import { listenTo, MIB, MockBroker, RawClient, until } from './stage.js';

/** Each has 100 KB and matches. Compressed, they are a small message, which waits for no memory. */
const RECORDS = Array.from({ length: 25 }, () => ({ value: JSON.stringify({ n: 1, text: 'a'.repeat(100_000) }) }));
const BATCH = kafkaBatch({ records: RECORDS, codec: [1, (bytes) => gzipSync(bytes)] });

async function fetchAll(client: RawClient): Promise<Uint8Array | undefined> {
  const request = { topics: [{ name: GROUP.topic, partitions: [{ bytesMax: 50 * MIB }] }] };
  const body = await client.ask('Fetch', 12, FETCH.request.write(request, 12));
  return body && FETCH.reply.read(body, 12).topics[0]!.partitions[0]!.records;
}

it("batches that grow stay within the bound while many clients don't read, and all who read are served", async () => {
  const [broker, { policies, monitor, proxyState, metrics, filtering }] = [
    await MockBroker.start(),
    await FetchStage.open(),
  ];
  const topics = [{ name: GROUP.topic, partitions: [{ records: BATCH, highWatermark: 25n }] }];
  broker.answers.Fetch = () => FETCH.reply.write({ topics }, 12);
  const handle = createFetchHandler({
    settings: { stream: GROUP.stream, compression: 'none', require_filter: false, private_bases: [] },
    clock: PROCESS_CLOCK,
    policies,
    metrics,
    groupMonitor: monitor,
    proxyState,
    fetchFilter: filtering.fetchFilter,
    log: { warn() {} },
  });
  const held: number[] = [];
  const stage = await listenTo(broker, { buffer_max: '1 MiB', clients: 'app=ones' }, async (call) => {
    const parts = await handle(call);
    held.push(stage.proxy.heldBytes, Buffer.concat(parts).length);
    return parts;
  });
  const clients = Array.from({ length: 6 }, () => new RawClient(stage.port));
  for (const { socket } of clients) socket.pause();
  // The system's socket buffers take the first few replies.
  const replies = clients.map((client) => Promise.all(Array.from({ length: 12 }, () => fetchAll(client))));
  await until(() => {
    stage.skipTime(50);
    expect(stage.warnings).toContain('the client stalled in a message while kafka.buffer_max was used up');
  });
  for (const { socket } of clients) socket.resume();
  const last = (await Promise.all(replies)).flatMap((records) => records.at(-1) ?? []);
  expect(Math.max(...held)).toBe(MIB);
  expect(last.length).toBeGreaterThan(0);
  for (const records of [...last, (await fetchAll(new RawClient(stage.port)))!])
    expect(await offsetsIn({ records })).toEqual([0, 1, 2, 3, 4, 5, 6, 7, 8, 9]);
});

it('filtered batches are freed once they are sent, but not a part of other memory', async () => {
  const [own, larger] = [new Uint8Array(MIB).fill(1), new Uint8Array(2 * MIB).fill(1)];
  const { port } = await listenTo(await MockBroker.start(), {}, async (call) => {
    await call.reserveMemory(2 * MIB);
    return [own, larger.subarray(MIB)];
  });
  const reply = await new RawClient(port).ask('Fetch', 4);
  expect(Buffer.compare(reply!, larger)).toBe(0);
  await until(() => expect([own.length, larger.length]).toEqual([0, 2 * MIB]));
});

it('room is given in order, also above the bound, and a client that leaves gives up its place', async () => {
  const memory = new MessageMemory(4 * MIB, 0);
  const [stays, leaves] = [new AbortController(), new AbortController()];
  const giveBack = await memory.reserve(MIB, stays.signal);
  const left = memory.reserve(4 * MIB, leaves.signal);
  const [large, small] = [9, 1].map((mebibytes) => memory.reserve(mebibytes * MIB, stays.signal));
  leaves.abort();
  await expect(left).rejects.toThrow('aborted');
  expect(memory.heldBytes).toBe(MIB);
  giveBack();
  expect(memory.heldBytes).toBe(9 * MIB);
  (await large!)();
  expect(memory.heldBytes).toBe(MIB);
  (await small!)();
  expect([memory.heldBytes, memory.isScarce]).toEqual([0, false]);
});

it('a wait for room is blamed on slow clients only if they hold more than the fetches being filtered', async () => {
  const memory = new MessageMemory(4 * MIB, 0);
  const { signal } = new AbortController();
  const giveBack = await memory.reserve(3 * MIB, signal);
  const sent = memory.count(MIB);
  const waiting = memory.reserve(4 * MIB, signal);
  expect(memory.isScarce).toBe(false);
  giveBack();
  expect(memory.isScarce).toBe(true);
  sent();
  (await waiting)();
  await memory.reserve(9 * MIB, signal);
  expect(memory.isScarce).toBe(false);
});

it("a question of the proxy's own doesn't wait for the memory that its connection holds", async () => {
  const broker = await MockBroker.start();
  const empty = broker.answers.Metadata!;
  broker.answers.Fetch = () => new Uint8Array(MIB);
  broker.answers.Metadata = (...asked) => Buffer.concat([empty(...asked)!, new Uint8Array(MIB / 2)]);
  const { port } = await listenTo(broker, { buffer_max: '1 MiB' }, async (call) => {
    const reply = await call.forward(call.body);
    await call.learnTopics(['ab'.repeat(16)]);
    return [reply];
  });
  expect(await new RawClient(port).ask('Fetch', 4)).toHaveLength(MIB);
});
