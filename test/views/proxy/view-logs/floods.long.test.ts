/** What many readers that start at once, and those that ask without pause, cost the broker and the other readers. */
import { beforeEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import * as messages from '../../../../src/connectors/kafka/protocol/messages.js';
import { RateLimiter } from '../../../../src/views/proxy/rate-limiter.js';
import { ViewLogs } from '../../../../src/views/proxy/view-logs/view-logs.js';
import { until } from '../relay/stage.js';
import { type Consumer, LIBRARIES } from './consumer.js';
import { only, Stage } from './stage.js';

const LOG_END = -1n;

const stage = new Stage({ kafka: { private_bases: 'topic*' } });

// On a slow machine, allowances would grow again, and positions would be checked again.
beforeEach(() => {
  const stopped = vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(PROCESS_CLOCK.nowMs());
  return () => stopped.mockRestore();
});

async function offsetOf(reader: Consumer, timeMs: bigint): Promise<number> {
  const topics = [{ name: reader.place.topic, partitions: [{ index: 0, timeMs }] }];
  return (await reader.ask(messages.LIST_OFFSETS, 7, { topics })).topics[0]!.partitions[0]!.offset;
}

/**
 * Holds back the broker's answers to the login's requests of this kind. Returns their connections, and lets them go.
 */
function hold(isHeld: (name: string) => boolean) {
  const held = { sessions: [] as object[], release(): void {} };
  const released = new Promise<void>((resolve) => (held.release = resolve));
  stage.broker.beforeAnswer = (name, { clientId, session }) => {
    if (clientId !== 'winnow' || !isHeld(name)) return undefined;
    held.sessions.push(session);
    return released;
  };
  onTestFinished(() => {
    held.release();
    stage.broker.beforeAnswer = () => undefined;
  });
  return held;
}

/** Has the first Fetches of all readers reach the proxy while the broker is slow with the login's Metadata. */
async function startTogether(readers: readonly Consumer[]) {
  const opened = vi.spyOn(ViewLogs.prototype, 'open');
  onTestFinished(() => opened.mockRestore());
  const [metadata, from] = [hold((name) => name === 'Metadata'), stage.broker.fetches.length];
  const polls = Promise.all(readers.map((reader) => reader.poll()));
  await until(() => expect(opened).toHaveBeenCalledTimes(readers.length));
  metadata.release();
  const answers = (await polls).flat();
  const checks = stage.broker.fetches.slice(from).filter(({ isOwn, bytesMax }) => isOwn && bytesMax === 1);
  return { answers, checks, metadata: metadata.sessions.filter((one) => one === checks[0]!.session).length };
}

/** Returns the waits that the proxy has given from now on, without those of 0. */
function watchWaits(): () => unknown[] {
  const charge = vi.spyOn(RateLimiter.prototype, 'charge');
  onTestFinished(() => charge.mockRestore());
  return () => charge.mock.results.map(({ value }): unknown => value).filter((waitMs) => waitMs !== 0);
}

describe('readers that start together', () => {
  it('share a few requests and connections, although they have 40 bases', async () => {
    const readers: Consumer[] = [];
    for (let count = 0; count < 40; count++) {
      const base = stage.base();
      base.write('ba');
      readers.push(await stage.open({ [await base.view('a')]: 0 }));
    }
    const { checks, metadata } = await startTogether(readers);
    expect(checks.map(({ partitions }) => partitions.length)).toEqual([1, 39]);
    expect(metadata).toBe(3);
    for (const reader of readers) expect(await reader.read(1)).toEqual([1]);
    // One is for checks, one for the backlog, and two are for tail fetches.
    const connections = new Set(stage.broker.fetches.flatMap(({ isOwn, session }) => (isOwn ? session : [])));
    expect(connections.size).toBeLessThanOrEqual(4);
    for (const reader of readers) await reader.disconnect();
  });

  it.each([17, 7])('share a check of one partition, and get their own errors: Fetch %i', async (version) => {
    const base = stage.base();
    for (let count = 0; count < 12; count++) base.write('a');
    const [view, terms] = [await base.view('a'), { library: { ...LIBRARIES.java, version } }];
    await (await stage.open({ [view]: 0 }, terms)).poll();
    const offsets = [0, 1, 2, 3, 99, 4, 5, 6, 7, 8, 9, 10, 11];
    const readers = await Promise.all(offsets.map((offset) => stage.open({ [view]: offset }, terms)));
    const { checks, answers } = await startTogether(readers);
    expect(checks.length).toBeLessThanOrEqual(3);
    expect(answers.map(({ error }) => error)).toEqual(offsets.map((offset) => Number(offset === 99)));
  });

  it('all get their turn if each needs a Fetch of its own', async () => {
    const base = stage.base();
    base.write('a');
    const view = await base.view('a');
    const readers = await Promise.all(Array.from({ length: 11 }, (_, at) => stage.open({ [view]: 100 + at })));
    const { checks, answers } = await startTogether(readers);
    expect(checks).toHaveLength(11);
    expect(answers.map(({ error }) => error)).toEqual(readers.map(() => 1));
  });

  it("don't fall back because the login may not read another's base", async () => {
    const bases = [stage.base(), stage.base(), stage.base()];
    stage.broker.unreadable.add(`service ${bases[1]!.name}`);
    const positions: Record<string, number> = {};
    for (const base of bases) {
      base.write('a');
      positions[await base.view('a')] = 0;
    }
    await (await stage.open(positions)).read(3);
    expect(bases.map((base) => base.bytesSent('client') > 0)).toEqual([false, true, false]);
  });
});

describe('a reader that asks for offsets without pause', () => {
  it('waits alone, and gets every answer', async () => {
    const base = stage.base();
    base.write('aa');
    const view = await base.view('a');
    const [flooder, other] = [await stage.open({ [view]: 0 }), await stage.open({ [view]: 0 })];
    const waits = watchWaits();
    for (let count = 0; count < 82; count++) expect(await offsetOf(flooder, LOG_END)).toBe(2);
    expect([await offsetOf(other, LOG_END), await other.read(2)]).toEqual([2, [0, 1]]);
    expect(waits()).toHaveLength(2);
  });

  it("holds up nobody who asks for the end of a private view, while the broker searches for the reader's time", async () => {
    const base = stage.base();
    base.write('aa');
    const view = await base.view('a', only('a'), true);
    const [searcher, other] = [await stage.open({ [view]: 0 }), await stage.open({ [view]: 0 })];
    const searches = hold((name) => name === 'ListOffsets' && searches.sessions.length === 0);
    const found = offsetOf(searcher, 1000n);
    await until(() => expect(searches.sessions).toHaveLength(1));
    expect(await offsetOf(other, LOG_END)).toBe(2);
    searches.release();
    await found;
  });
});
