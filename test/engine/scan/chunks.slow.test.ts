/**
 * Scans of a broker's log, which comes chunk after chunk: what they deliver and where they go on doesn't depend on how the log
 * is cut, and they ask for no more than they use.
 */
import { describe, expect, it } from 'vitest';
import { BROKER_FIRST_CHUNK_BYTES } from '../../../src/core/limits/broker-limits.js';
import { ScanProgress } from '../../../src/engine/scan/progress.js';
import { CONTROL_CELLS, type ScanState } from '../../../src/engine/scan/task.js';
import { inlineSource } from '../../../src/engine/source/inline.js';
import type { LogChunk } from '../../../src/engine/source/log-chunk.js';
import { LogReading } from '../../../src/connectors/remote/log-reading.js';
import { packedForThread } from '../../../src/api/msgpack.js';
import { FakeLog } from '../../support/scan/fake-log.js';
import { newRunner, planOf, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { Seeded } from '../../support/random/seeded.js';

const runner = newRunner({
  openSegment: (_segment, _index, { chunk }) => inlineSource(chunk?.bytes ?? new Uint8Array(0)),
});
const { signal } = new AbortController();
const EVERYTHING = '{"v":1,"evaluator_version":1,"expr":{"not":{"present":"none"}},"codec":"json"}';
let scans = 0;

/** Runs a request for offsets over a log, and returns what each filter got. */
async function read(log: FakeLog, request: object, recordsMax = WIDE_BOUNDS.recordsMax) {
  const plan = planOf(
    {
      v: 1,
      source: { stream: 'main', topic: 't' },
      partition_id: 0,
      broker: 'main',
      reply: 'offsets',
      count: 1_000,
      filters: [{ id: 'f', filter_text: EVERYTHING }],
      ...request,
    },
    { encoding: 'json', framed: true },
  );
  const spec = packedForThread(plan.spec);
  const shared = new SharedArrayBuffer(spec.length);
  new Uint8Array(shared).set(spec);
  const reading = new LogReading(log);
  const progress = new ScanProgress(plan.spec.filters.map(({ id }) => id));
  const offsets: Record<string, number[]> = {};
  let state: ScanState | null = null;
  let chunk: LogChunk | undefined;
  scans += 1;
  for (;;) {
    const reply = runner.run({
      kind: 'slice',
      scanKey: `chunks-${scans}`,
      spec: shared,
      control: new SharedArrayBuffer(4 * CONTROL_CELLS),
      inline: [],
      chunk,
      state,
      bounds: { ...WIDE_BOUNDS, recordsMax },
      deadlineAtMs: Infinity,
    });
    if ('problem' in reply) throw new Error(reply.problem.detail);
    const { pages, wanted, done } = reply.ok;
    for (const { bytes } of pages) {
      const page = JSON.parse(Buffer.from(bytes).toString()) as { id: string; offsets: number[] };
      (offsets[page.id] ??= []).push(...page.offsets);
    }
    state = reply.ok.state;
    progress.apply(state);
    if (done) return { offsets, filters: progress.all() };
    if (wanted !== undefined) chunk = await reading.next(wanted, signal);
  }
}

describe('a log in chunks', () => {
  it('is read whole and once, from any start, however it is cut', async () => {
    const random = new Seeded(20_261_225);
    for (let round = 0; round < 60; round += 1) {
      const log = new FakeLog();
      log.grow(random, 1 + random.below(30));
      const end = await log.end();
      const from = random.below(end + 1);
      const visible = log.visible.map(({ offset }) => offset).sort((a, b) => a - b);
      const small = { read: (at: number) => log.read(at, 1 + random.below(400)) };
      const cut = Object.assign(Object.create(log) as FakeLog, small);
      const { offsets, filters } = await read(cut, { start: { offset: from } }, 1 + random.below(50));
      expect(offsets['f']).toEqual(visible.filter((offset) => offset >= from));
      expect(filters[0]).toMatchObject({ stop: 'end_of_visible', frontier: end - 1 });
      if (from < end) expect(filters[0]!.next_scan_offset).toBe(end);
    }
  });

  it('serves filters that start at the last record, at a time and at an offset in one pass', async () => {
    const random = new Seeded(7);
    for (let round = 0; round < 40; round += 1) {
      const log = new FakeLog();
      log.grow(random, 1 + random.below(20));
      const visible = log.visible.toSorted((a, b) => a.offset - b.offset);
      const end = await log.end();
      const [from, time] = [random.below(end), 1_000 + random.below(end + 2)];
      const starts = { last: 'last', time: { timestamp: time * 1_000 - 999 }, from: { offset: from }, first: 'first' };
      const ids = Object.keys(starts).filter(() => random.chance(0.6)) as (keyof typeof starts)[];
      if (ids.length === 0) continue;
      const filters = ids.map((id) => ({ id, filter_text: EVERYTHING, start: starts[id] }));
      const { offsets } = await read(log, { filters }, 1 + random.below(50));
      const expected = {
        last: visible.slice(-1),
        time: visible.slice(visible.findIndex(({ timestamp }) => timestamp >= time)),
        from: visible.filter(({ offset }) => offset >= from),
        first: visible,
      };
      if (!visible.some(({ timestamp }) => timestamp >= time)) expected.time = [];
      for (const id of ids) expect(offsets[id]).toEqual(expected[id].map(({ offset }) => offset));
    }
  });

  it('asks for no more than its filters may examine, and for nothing behind the last page', async () => {
    const log = new FakeLog();
    for (let batch = 0; batch < 400; batch += 1) log.append([`{"a":"${'x'.repeat(10_000)}"}`], batch);
    await read(log, { count: 1 });
    expect(log.asked).toEqual([{ from: 0, bytesMax: BROKER_FIRST_CHUNK_BYTES }]);
    log.asked.length = 0;
    await read(log, { max_examined: 40, count: 100 });
    const most = log.asked.reduce((sum, { bytesMax }) => sum + bytesMax, 0);
    expect(most).toBeLessThan(500_000);
    expect(log.asked.at(-1)!.from).toBeLessThanOrEqual(40);
  });

  it('asks a log for nothing whose end was reached', async () => {
    const log = new FakeLog();
    log.append(['{}', '{}'], 1);
    const { filters } = await read(log, { start: { offset: 2 } });
    expect(filters[0]).toMatchObject({ stop: 'end_of_visible', frontier: 1 });
    expect(log.asked).toHaveLength(1);
  });
});
