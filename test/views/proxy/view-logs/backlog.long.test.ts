/** Backlogs that are larger than the memory for their batches or results. */
import { describe, expect, it, vi } from 'vitest';
import { cel } from '../../../../src/client/client.js';
import { PROCESS_CLOCK } from '../../../../src/core/clock.js';
import { RESULTS_STALLED_MS } from '../../../../src/core/limits/fetch-filter-limits.js';
import { everyFifth, fill, FillingStage, isForBacklog, readToEnd } from './filling-stage.js';

const stage = new FillingStage();

it('an aborted transaction that spans several fetches stays hidden, but not the next one of its producer', async () => {
  const base = stage.base();
  fill(base, 30, 1);
  base.log().endTransaction(1, 'abort');
  fill(base, 1, 1);
  base.log().endTransaction(1, 'commit');
  const reader = await stage.open({ [await base.view('a')]: 0 }, { isCommitted: true });
  expect(await readToEnd(base, reader)).toEqual([151]);
});

describe('readers that are behind', () => {
  it('have each batch fetched and filtered about once, although their results are four times their memory', async () => {
    // Results that have waited for 2 s make way for new ones, and on a slow machine these readers could take that long.
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(PROCESS_CLOCK.nowMs());
    // So do results of which none is taken for a while, and a timer measures that.
    const startTimer = setTimeout;
    vi.spyOn(globalThis, 'setTimeout').mockImplementation((run, ms, ...given) =>
      startTimer(run, ms === RESULTS_STALLED_MS ? 10_000 : ms, ...given),
    );
    const [base, starts] = [stage.base(2), {} as Record<string, number>];
    fill(base, 25);
    for (let at = 0; at < 8; at++) starts[await base.view(`${at}`, cel`kind in ["e", ${`${at}`}]`)] = 0;
    const got = await Promise.all((await stage.behind(base, starts)).map((reader) => readToEnd(base, reader)));
    expect(got).toEqual(Array(8).fill(everyFifth(4, 125)));
    expect(base.bytesSent() / base.log().bytes).toBeLessThanOrEqual(1.5);
    const runs = new Map<number, number>();
    for (const { from, filters } of stage.passesAt(base)) runs.set(from, (runs.get(from) ?? 0) + filters.length);
    expect(Math.max(...runs.values()), 'the most filters that began at one offset').toBe(8);
  });

  it('meet if one has started a little earlier, although the batches between them exceed their memory', async () => {
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockReturnValue(PROCESS_CLOCK.nowMs());
    const base = stage.base(2);
    fill(base, 400);
    const readers = await stage.behind(base, { [await base.view('a')]: 0, [await base.view('b')]: 500 });
    const got = await Promise.all(readers.map((reader) => readToEnd(base, reader)));
    expect(got).toEqual([everyFifth(0, 2000), everyFifth(501, 2000)]);
    expect(base.bytesSent() / base.log().bytes).toBeLessThan(1.4);
  });

  it('get a fetch twice a second while they wait for one that catches up', async () => {
    let nowMs = PROCESS_CLOCK.nowMs();
    vi.spyOn(PROCESS_CLOCK, 'nowMs').mockImplementation(() => nowMs);
    const base = stage.base(2);
    fill(base, 350);
    const [late, early] = await stage.behind(base, { [await base.view('a')]: 0, [await base.view('b')]: 1500 });
    stage.broker.beforeFetch = (fetch) => void (nowMs += isForBacklog(fetch) ? 250 : 0);
    const catchingUp = readToEnd(base, late!);
    await readToEnd(base, early!);
    expect(late!.place.offset).toBeLessThan(1500);
    expect(await catchingUp).toEqual(everyFifth(0, 1750));
  });

  it('go on beside others that take nothing, and those lose nothing', async () => {
    const [base, starts] = [stage.base(2), {} as Record<string, number>];
    fill(base, 25);
    for (let at = 0; at < 5; at++) starts[await base.view(`${at}`, cel`kind in ["e", ${`${at}`}]`)] = 0;
    const [busy, idle] = await stage.behind(base, starts);
    expect(await readToEnd(base, busy!)).toEqual(everyFifth(4, 125));
    stage.skipTime(120_000);
    expect(await readToEnd(base, idle!)).toEqual(busy!.got);
  });
});
