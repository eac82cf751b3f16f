/** How a channel shares the workers and the memory (docs/contract/channel.md "Limits"). */
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { BroadcastChannel } from 'node:worker_threads';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { CHANNELS_PER_SCAN } from '../../../../src/core/limits/channel-limits.js';
import { add, batch, CHANNEL_WORKER, matchesOf, openChannel, type TestChannel } from '../../../support/channel.js';
import { ask, eventually, open, replyTo, scanBody, serviceWith, stat } from '../../../support/http-service.js';
import { stopServices, type TestService } from '../../../support/http-service.js';

const MIB = 2 ** 20;
let service: TestService;

beforeAll(async () => {
  const env = {
    WINNOW_POOL_WORKERS: '2',
    WINNOW_MEMORY_MAX: '256 MiB',
    WINNOW_ADMISSION_SCANS_PER_SHARD: '1',
    WINNOW_SLICE_TIME_MAX: '1s',
  };
  service = await serviceWith(env, { workerUrl: CHANNEL_WORKER });
});
afterAll(stopServices);

const times = <T>(count: number, make: (at: number) => T): T[] => Array.from({ length: count }, (_, at) => make(at));

/** Opens a channel that ends with the test. `own` is the service's end of the connection. */
async function openInShard(shard: string, on = service): Promise<TestChannel & { own: Socket }> {
  const upgrade = once(on.app.server, 'upgrade');
  const channel = await openChannel(on, { 'winnow-shard': shard });
  onTestFinished(() => channel.socket.terminate());
  return { ...channel, own: (await upgrade)[1] };
}

/** Watches the tasks that wait in workers because a record says `hold`. `sizes` are their numbers of batches. */
function watchHeldTasks(): { sizes: number[]; release(): void } {
  const signals = new BroadcastChannel('held-batch');
  const sizes: number[] = [];
  signals.addEventListener('message', (event) => sizes.push((event as MessageEvent).data));
  onTestFinished(() => signals.close());
  // oxlint-disable-next-line unicorn/require-post-message-target-origin
  return { sizes, release: () => signals.postMessage('go') };
}

/** Keeps both workers busy with batches of this channel, and returns their replies. */
async function occupyWorkers(channel: TestChannel, { sizes }: { sizes: number[] }): Promise<Promise<unknown>[]> {
  const replies = [];
  for (const count of [1, 2]) {
    replies.push(channel.send(batch({ note: 'hold' })));
    await eventually(() => sizes.length === count);
  }
  return replies;
}

it('one channel uses all workers, and the batches that wait meanwhile share tasks', async () => {
  const [channel, held] = [await openInShard('a'), watchHeldTasks()];
  await channel.send(add('a', 'n == 1'));
  await channel.send(batch({}));
  const tasksBefore = await stat(service, 'winnow_slice_seconds');
  await occupyWorkers(channel, held);
  const readBefore = channel.own.bytesRead;
  const replies = times(400, (n) => channel.send(batch({ n: n % 2 })));
  await eventually(() => channel.own.bytesRead >= readBefore + 400 * JSON.stringify(batch({ n: 0 })).length);
  held.release();
  expect((await Promise.all(replies)).map(matchesOf)).toEqual(times(400, (n) => (n % 2 ? { a: [0] } : {})));
  expect((await stat(service, 'winnow_slice_seconds')) - tasksBefore).toBeLessThan(400);
});

it('a fast sender is slowed, a quiet shard goes ahead of its backlog, and nothing is lost', async () => {
  const [greedy, quiet, held] = [await openInShard('greedy'), await openInShard('quiet'), watchHeldTasks()];
  await Promise.all([greedy.send(add('a', 'true')), quiet.send(add('a', 'true'))]);
  await occupyWorkers(greedy, held);
  const message = JSON.stringify(batch({ pad: 'x'.repeat(100_000) }));
  const replies = times(200, () => greedy.send(message));
  await eventually(() => greedy.own.isPaused());
  const readBefore = quiet.own.bytesRead;
  const quietReply = quiet.send(batch({}));
  await eventually(() => quiet.own.bytesRead > readBefore);
  expect(greedy.own.bytesRead).toBeLessThan(2 * MIB);
  held.release();
  expect(await Promise.race([quietReply.then(() => 'quiet'), replies.at(-1)])).toBe('quiet');
  expect((await Promise.all(replies)).map(matchesOf)).toEqual(times(200, () => ({ a: [0] })));
});

it('a long batch gives the only worker to other shards between its slices', async () => {
  const single = await serviceWith({ WINNOW_SLICE_TIME_MAX: '1ms' });
  const [long, quiet] = [await openInShard('long', single), await openInShard('quiet', single)];
  await Promise.all([quiet.send(add('a', 'true')), ...times(20, (n) => long.send(add(`f${n}`, `n + 1 == ${n}`)))]);
  await Promise.all([long.send(batch({})), quiet.send(batch({}))]);
  const tasksBefore = await stat(single, 'winnow_slice_seconds');
  const longReply = long.send(batch(...times(50_000, () => ({ n: 100 }))));
  await eventually(async () => (await stat(single, 'winnow_slice_seconds')) > tasksBefore);
  expect(await Promise.race([longReply, quiet.send(batch({}))])).toMatchObject({ matches: [{ id: 'a' }] });
  expect(await longReply).toEqual({ matches: [], left_out: [] });
});

it("a caller that doesn't read is slowed, and gets every reply once it reads", async () => {
  const channel = await openInShard('a');
  await Promise.all(times(200, (n) => channel.send(add(String(n).padEnd(128, 'x'), 'true'))));
  channel.socket.pause();
  const replies = times(800, () => channel.send(batch({ pad: 'x'.repeat(10_000) })));
  await eventually(() => channel.own.writableLength > MIB && channel.own.isPaused());
  await eventually(async () => (await stat(service, 'winnow_workers', { state: 'busy' })) === 0);
  expect(channel.own.writableLength).toBeLessThan(4 * MIB);
  channel.socket.resume();
  expect((await Promise.all(replies)).map(({ matches }) => matches.length)).toEqual(times(800, () => 200));
});

it('a large message waits for the memory that uploads hold, and gives it back', async () => {
  const small = await serviceWith({ WINNOW_ADMISSION_INLINE_BYTES_MAX: '1 MiB' });
  const channel = await openInShard('a', small);
  await channel.send(add('a', 'true'));
  // The second upload takes the reserve for quiet shards.
  const headers = { 'content-length': String(MIB), expect: '100-continue' };
  const uploads = times(2, (n) => open(small, { headers: { ...headers, 'winnow-shard': `upload-${n}` } }));
  await Promise.all(uploads.map((upload) => once(upload, 'continue')));
  const large = JSON.stringify(batch({ pad: 'x'.repeat(2 * MIB) }));
  const replies = times(5, () => channel.send(large));
  await eventually(async () => (await stat(small, 'winnow_admission_queue_depth')) === 1);
  expect(channel.own.bytesRead).toBeLessThan(MIB / 2);
  for (const upload of uploads) upload.destroy();
  expect((await Promise.all(replies)).map(matchesOf)).toEqual(times(5, () => ({ a: [0] })));
});

it("filters that don't fit are refused until one leaves, and a small shard still joins", async () => {
  const [channel, small] = [await openInShard('large'), await openInShard('small')];
  const join = (n: number): object => add(`f${n}`, `n in [${times(60, (at) => `"${n} ${at}"`)}]`);
  const replies = await Promise.all(times(1000, (n) => channel.send(join(n))));
  const count = replies.findIndex((reply) => 'problem' in reply);
  expect(count).toBeGreaterThan(100);
  expect(replies[count].problem).toMatchObject({ code: 'too_large', detail: expect.stringContaining('memory.max') });
  expect(matchesOf(await channel.send(batch({ n: '0 0' }, { n: `${count} 0` })))).toEqual({ f0: [0] });
  expect(await small.send(join(0))).toMatchObject({ added: 'f0' });
  small.socket.close();
  await eventually(async () => (await stat(service, 'winnow_channel_filters')) === count);
  await channel.send({ remove: `f${count - 1}` });
  expect(await channel.send(join(1))).toMatchObject({ added: 'f1' });
  expect(await channel.send(join(count - 1))).toMatchObject({ added: `f${count - 1}` });
});

it('a batch with too many matches is refused, and the channel goes on', async () => {
  const channel = await openInShard('a');
  await Promise.all(times(60, (n) => channel.send(add(`f${n}`, 'true'))));
  const records = (count: number): object => ({ records: times(count, () => ({ payload_text: '' })) });
  expect(await channel.send(records(72_000))).toMatchObject({ problem: { code: 'too_large', field: '/records' } });
  expect((await channel.send(records(2))).matches).toHaveLength(60);
});

it("idle channels take no scan's slot, but their number has a limit for each shard", async () => {
  const channels = [];
  for (let count = 0; count < CHANNELS_PER_SCAN; count++) channels.push(await openInShard('many'));
  const headers = { 'winnow-shard': 'many' };
  await expect(openChannel(service, headers)).rejects.toMatchObject({ status: 503, problem: { retryable: true } });
  expect(await ask(service, { headers, body: scanBody() })).toMatchObject({ status: 200 });
  await openInShard('other');
  channels[0]!.socket.close();
  await once(channels[0]!.own, 'close');
  await openInShard('many');
});

it("the timeouts of requests and of idle connections don't end a channel", async () => {
  const impatient = await serviceWith({ WINNOW_HTTP_REQUEST_TIMEOUT: '300ms', WINNOW_HTTP_IDLE_TIMEOUT: '1s' });
  const channel = await openChannel(impatient);
  const late = open(impatient, { headers: { 'content-length': '10' } });
  late.flushHeaders();
  expect(await replyTo(late)).toMatchObject({ status: 408 });
  const idle = connect(impatient.port, '127.0.0.1').resume();
  idle.write('GET /livez HTTP/1.1\r\nHost: localhost\r\n\r\n');
  await once(idle, 'close');
  expect(await channel.send({ remove: 'a' })).toEqual({ removed: 'a' });
});
