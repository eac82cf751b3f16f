/** A stalled view says what its reader waits for, and gauges show the memory. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { PAUSE_MS } from '../../../../src/core/limits/fetch-limits.js';
import { WAIT_STUCK_MS } from '../../../../src/core/limits/status-limits.js';
import { MessageMemory } from '../../../../src/views/proxy/message-memory.js';
import { STALL_CAUSES, type StallCause } from '../../../../src/views/proxy/stall-causes.js';
import { BatchMemory } from '../../../../src/views/proxy/view-logs/batch-memory.js';
import { until } from '../relay/stage.js';
import { FillingStage, gate, isForBacklog } from './filling-stage.js';
import type { Base } from './stage.js';

const stage = new FillingStage();

/** Each of these holds a reader up until `opened` resolves. */
type Obstacle = (base: Base, opened: Promise<void>) => void;

/** Takes all of a pool as soon as the proxy asks for some. */
const fillBatches: Obstacle = (_, opened) => {
  const spy = vi.spyOn(BatchMemory.prototype, 'reserve').mockImplementation(async function (this: BatchMemory, bytes) {
    spy.mockRestore();
    await this.reserve(this.bytesMax);
    void opened.then(() => this.unreserve(this.bytesMax));
    return this.reserve(bytes);
  });
};

const fillFiltered: Obstacle = (_, opened) => {
  const spy = vi.spyOn(MessageMemory.prototype, 'reserve').mockImplementation(function (this: MessageMemory, ...given) {
    spy.mockRestore();
    void opened.then(this.count(this.figures.bytesMax));
    return this.reserve(...given);
  });
};

const fillReplies: Obstacle = ({ name }, opened) => {
  stage.broker.unreported.add(name);
  // oxlint-disable-next-line typescript/unbound-method
  const { borrow } = MessageMemory.prototype;
  vi.spyOn(MessageMemory.prototype, 'borrow').mockImplementation(function (this: MessageMemory, length, grant) {
    if (length > 100_000) void opened.then(this.count(this.figures.bytesMax));
    return borrow.call(this, length, grant);
  });
};

it.each<[StallCause, Obstacle, string?]>([
  ['checking offset', (_, opened) => (stage.broker.beforeFetch = ({ isOwn }) => (isOwn ? opened : undefined))],
  ['fetching', (_, opened) => (stage.broker.beforeFetch = (fetch) => (isForBacklog(fetch) ? opened : undefined))],
  ['filtering', (_, opened) => (stage.beforeTask = () => opened)],
  [
    'forwarding',
    ({ name }, opened) => {
      stage.broker.unreported.add(name);
      stage.broker.beforeFetch = () => opened;
    },
  ],
  ['batch memory', fillBatches, 'batches'],
  ['filtered memory', fillFiltered, 'filtered'],
  ['reply memory', fillReplies, 'replies'],
])('a stall names the cause "%s"', async (cause, obstruct, pool) => {
  const base = stage.base();
  base.write('a', { padding: 100_000 });
  const view = await base.view('a');
  const [reader, { opened, open }] = [await stage.open({ [view]: 0 }), gate()];
  vi.useFakeTimers({ toFake: ['setInterval', 'clearInterval'] });
  onTestFinished(() => void vi.useRealTimers());
  obstruct(base, opened);
  const reading = reader.read(1);
  await until(async () => {
    stage.skipTime(WAIT_STUCK_MS / 4);
    vi.advanceTimersByTime(PAUSE_MS);
    const { last_fault } = await stage.winnow.view(view).status();
    expect(last_fault).toMatchObject({ reason: 'stalled', detail: expect.stringContaining(STALL_CAUSES[cause]) });
  });
  if (pool !== undefined) {
    const size = await stage.metric('memory_max_bytes', { pool });
    expect([size > 0, await stage.metric('memory_held_bytes', { pool })]).toEqual([true, size]);
  }
  open();
  expect(await reading).toEqual([0]);
});

it('batches that are only cached count as used, but not as held', async () => {
  const base = stage.base();
  base.write('a', { padding: 100_000 });
  await (await stage.open({ [await base.view('a')]: 0 })).read(1);
  await until(async () => expect(await stage.metric('memory_held_bytes', { pool: 'batches' })).toBe(0));
  expect(await stage.metric('memory_used_bytes', { pool: 'batches' })).toBeGreaterThan(100_000);
});
