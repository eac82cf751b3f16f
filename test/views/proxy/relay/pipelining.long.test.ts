/** A client that sends requests without waiting for replies, and a mock broker that answers when the test says so. */
import { beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import { HANDLING } from '../../../../src/views/proxy/handling.js';
import { PIPELINED_MAX } from '../../../../src/views/proxy/limits.js';
import { Relay } from '../../../../src/views/proxy/relay.js';
import { readRequest } from '../../../../src/views/proxy/request.js';
import { framed, int32, listenTo, MIB, MockBroker, RawClient, reply, requestOf, text, until } from './stage.js';

let broker: MockBroker;
/** Each sends one reply, which is its request's body. */
let held: (() => void)[];

/** A Produce without a transaction, with acks=all. */
const bodyOf = (mark: number, bytes = 0): Buffer => Buffer.concat([int32(-1), int32(mark), Buffer.alloc(bytes, mark)]);
const marksTo = (length: number): number[] => Array.from({ length }, (_, mark) => mark);
const namesSent = (): string[] => broker.requests.flatMap(({ name }) => (name === 'ListGroups' ? [] : name));

/** Returns the marks in the replies. */
function send(client: RawClient, count: number, bytes = 0, name: 'Produce' | 'ListOffsets' = 'Produce') {
  return Promise.all(
    marksTo(count).map(async (mark) => (await client.ask(name, 3, bodyOf(mark, bytes)))?.readInt32BE(4)),
  );
}

function answerAll(): void {
  delete broker.answers.Produce;
  delete broker.answers.ListOffsets;
  for (const answer of held.splice(0)) answer();
}

/** Another client's round trips give the proxy time to send more, if it would. */
async function expectHeld(port: number, count: number): Promise<void> {
  await until(() => expect(held.length).toBeGreaterThanOrEqual(count));
  const other = new RawClient(port);
  for (const _ of marksTo(5)) await other.ask('ListGroups', 0);
  expect(held).toHaveLength(count);
}

beforeEach(async () => {
  broker = await MockBroker.start();
  held = [];
  broker.answers.Produce = broker.answers.ListOffsets = (request, socket) =>
    void held.push(() => reply(socket, request, request.body));
});

it('gives no overlapping request a step that its kind cannot take', () => {
  const request = readRequest(requestOf('Produce', 3, bodyOf(0)));
  const rowsOf = (kind: string) =>
    Object.values(HANDLING).filter(({ pipelineKind }) => pipelineKind?.(request) === kind);
  expect(rowsOf('relayed').filter((row) => row.before ?? row.after ?? row.keepsBody)).toEqual([]);
  expect(rowsOf('lookup').map((row) => row.before ?? row.refuse)).toEqual([undefined, undefined]);
});

it.each([
  ['Produce', PIPELINED_MAX.relayed],
  ['ListOffsets', PIPELINED_MAX.lookup],
] as const)('sends on %s up to %i times before a reply, and keeps both orders', async (name, bound) => {
  const { port } = await listenTo(broker);
  const replies = send(new RawClient(port), bound + 9, 0, name);
  await expectHeld(port, bound);
  answerAll();
  expect(await replies).toEqual(marksTo(bound + 9));
  const sent = broker.requests.filter((request) => request.name === name);
  expect(sent.map(({ body }) => body.readInt32BE(4))).toEqual(marksTo(bound + 9));
});

it.each(['SaslHandshake', 'OffsetCommit', 'ListOffsets'] as const)('lets %s wait for earlier writes', async (name) => {
  const { port } = await listenTo(broker);
  const client = new RawClient(port);
  const replies = Promise.all([send(client, 2), client.ask(name, 1), send(client, 1)]);
  await expectHeld(port, 2);
  expect(namesSent()).toEqual(['Produce', 'Produce']);
  answerAll();
  expect(await replies).toEqual([[0, 1], Buffer.from(text('hello')), [0]]);
  expect(namesSent()).toEqual(['Produce', 'Produce', name, 'Produce']);
});

it("drops a broker's replies to acks=0 between writes that overlap", async () => {
  answerAll();
  const client = new RawClient((await listenTo(broker)).port);
  const replies = marksTo(3).map((round) => {
    client.socket.write(framed(requestOf('Produce', 3, int32(0), 'app', 5000 + round)));
    return send(client, 4);
  });
  expect(await Promise.all(replies)).toEqual(marksTo(3).map(() => marksTo(4)));
  expect(broker.requests).toHaveLength(15);
});

it('serves clients whose requests and replies each fill buffer_max', async () => {
  answerAll();
  const { port } = await listenTo(broker, { buffer_max: '1 MiB' });
  const replies = marksTo(3).map(() => send(new RawClient(port), 6, MIB));
  expect(await Promise.all(replies)).toEqual(marksTo(3).map(() => marksTo(6)));
});

it("holds one request and one reply for a client that doesn't read, until transfer_timeout", async () => {
  const large = Buffer.alloc(16 * MIB);
  broker.answers.Produce = (request, socket) => void held.push(() => reply(socket, request, large));
  const { port, proxy, skipTime, warnings } = await listenTo(broker);
  const client = new RawClient(port);
  client.socket.pause();
  void send(client, 2 * PIPELINED_MAX.relayed, 40_000);
  await expectHeld(port, PIPELINED_MAX.relayed);
  for (const answer of held.slice(0, 4)) answer();
  await until(() => expect(proxy.heldBytes).toBeGreaterThan(large.length));
  await expectHeld(port, PIPELINED_MAX.relayed);
  expect(proxy.heldBytes).toBeLessThan(large.length + 41_000);
  await until(() => {
    skipTime(30_000);
    expect(proxy.heldBytes).toBe(0);
  });
  expect(warnings).toEqual([expect.stringContaining('kafka.transfer_timeout')]);
});

it('answers at shutdown all that the broker has got, takes no more, and closes without a reset', async () => {
  const { port, proxy } = await listenTo(broker);
  const client = new RawClient(port);
  const replies = send(client, 5);
  await expectHeld(port, 5);
  const closed = proxy.close(10_000);
  onTestFinished(() => closed);
  const late = send(client, 3, 200_000);
  await until(() => expect(proxy.connections).toBe(1));
  answerAll();
  expect([await replies, await late]).toEqual([marksTo(5), [undefined, undefined, undefined]]);
  expect(client.socket.errored).toBeNull();
  expect(namesSent()).toHaveLength(5);
});

it('delivers the replies that came before the broker closed', async () => {
  const { port } = await listenTo(broker);
  const replies = send(new RawClient(port), 3);
  await expectHeld(port, 3);
  for (const answer of held.slice(0, 2)) answer();
  for (const socket of broker.sockets) socket.end();
  expect(await replies).toEqual([0, 1, undefined]);
});

it('leaves memory to others while large requests wait behind slow ones', async () => {
  const { port, proxy } = await listenTo(broker, { buffer_max: '1 MiB' });
  const large = Buffer.alloc(400_000);
  const waiting = marksTo(3).map(async () => {
    const client = new RawClient(port);
    return (await Promise.all([send(client, 1), client.ask('CreateTopics', 2, large)]))[1]?.length;
  });
  await expectHeld(port, 3);
  expect(proxy.heldBytes).toBeLessThan(MIB / 2);
  expect(await new RawClient(port).ask('CreateTopics', 2, large)).toHaveLength(large.length);
  answerAll();
  expect(await Promise.all(waiting)).toEqual(marksTo(3).map(() => large.length));
});

it("doesn't take a write that waits behind a slow one for a stall, while memory is scarce", async () => {
  const { port, proxy, skipTime, warnings } = await listenTo(broker);
  const client = new RawClient(port);
  const first = send(client, 1);
  await expectHeld(port, 1);
  for (const socket of broker.sockets) socket.pause();
  const second = send(client, 1, 15 * MIB);
  await until(() => expect(client.socket.writableLength).toBe(0));
  const checks = vi.spyOn(Relay.prototype, 'checkProgress');
  onTestFinished(() => checks.mockRestore());
  const giveBack = proxy.pools.filtered.count(1024 * MIB);
  for (const ms of [0, 0, 3000, 3000]) {
    skipTime(ms);
    checks.mockClear();
    await until(() => expect(checks).toHaveBeenCalled());
  }
  giveBack();
  answerAll();
  for (const socket of broker.sockets) socket.resume();
  expect([await first, await second, warnings]).toEqual([[0], [0], []]);
});
