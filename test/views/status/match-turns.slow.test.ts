/** The match lag of more groups than one measurement has time for. */
import { expect, it, vi } from 'vitest';
import { viewKey } from '../../../src/core/view-key.js';
import { type FilteredTopic, MatchLag, type MatchLagOptions } from '../../../src/views/status/match-lag.js';

const VIEWS = 4097;

it('4,097 views all have a figure, take turns, and look their policy up once', async () => {
  let nowMs = 0;
  const policy = vi.fn(async () => ({ mode: 'filtered', identity: {}, revision: { enabled: true } }));
  const chunk = { bytes: new Uint8Array(1), firstOffset: 0, nextOffset: 10, logStart: 0, epochs: [] };
  const firstMatch = async () => {
    nowMs += 2;
    return { next: 10, isWaiting: false };
  };
  const lag = new MatchLag({
    catalog: { policy },
    gaps: { of: () => [] },
    bytesPerSecond: 1000,
    clock: { nowMs: () => nowMs },
    open: async () => ({ stateFor: async () => ({}), read: async () => chunk }),
    finderOf: async () => ({ firstMatch }),
    onFetch: () => undefined,
    warn: () => expect.unreachable(),
  } as unknown as MatchLagOptions);
  const shared = {
    generation: '',
    topic: 'orders',
    hasFaults: false,
    unread: new Map([['app', [{ start: 0, end: 10 }]]]),
  };
  const topics = Array.from({ length: VIEWS }, (_, at) => ({ ...shared, key: viewKey('kafka', `t${at}`), view: {} }));
  const measured = async (): Promise<number[]> => {
    const series = await lag.measure(topics as unknown as FilteredTopic[], new AbortController().signal);
    return [0, 10].map((figure) => series.filter(([, value]) => value === figure).length);
  };
  // 6 s are enough for 47 turns of 64 passes.
  expect(await measured()).toEqual([47 * 64, VIEWS - 47 * 64]);
  nowMs += 60_000;
  expect(await measured()).toEqual([VIEWS, 0]);
  expect(policy).toHaveBeenCalledTimes(VIEWS);
});
