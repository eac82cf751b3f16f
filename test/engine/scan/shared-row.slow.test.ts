/** A slice of a sparse scan does no work for the filters that no record matches, however many there are. */
import { expect, test, vi } from 'vitest';
import { packedForThread } from '../../../src/api/msgpack.js';
import { runBodyTask } from '../../../src/engine/body/body.js';
import { CHECK_GO_ON, CHECK_SLICE_OVER, SliceControl } from '../../../src/engine/scan/control.js';
import { noCounters } from '../../../src/engine/scan/counters.js';
import { ProgressTable } from '../../../src/engine/scan/progress-table.js';
import { CONTROL_CELLS, type SliceReply, type SliceTask } from '../../../src/engine/scan/task.js';
import { newRunner, planOf, sharedBytes, SteppingClock, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';

const tenants = (count: number) =>
  Array.from({ length: count }, (_, at) => ({
    id: `f${at}`,
    dialect: 'cel',
    filter_text: `tenant == "t${at}"`,
    fault_policy: 'drop',
  }));

/** Ten records from offset 100 on. Two of them match a filter. */
const RECORDS = ['x', 't3', 'x', 'x', 'x', 'x', 'x', 't7', 'x', 'x'].map((tenant, at) => ({
  offset: 100 + at,
  payload_text: JSON.stringify({ tenant }),
}));

/** Runs a scan twice, and returns its slices and what they did the second time, when the filters are compiled. */
function measure(filters: readonly object[], recordsMax: number, more: object = {}) {
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments: [{ records: RECORDS }] };
  const body = JSON.stringify({ ...request, filters, sparse: true, reply: 'offsets', pages: 0, ...more });
  const plan = planOf(runBodyTask({ kind: 'body', bytes: Buffer.from(body) }) as object, { framed: true });
  const runner = newRunner();
  const task: SliceTask = {
    kind: 'slice',
    scanKey: 'scan',
    spec: sharedBytes(packedForThread(plan.spec)),
    control: new SharedArrayBuffer(4 * CONTROL_CELLS),
    inline: plan.inline.map(sharedBytes),
    bounds: { ...WIDE_BOUNDS, recordsMax },
    deadlineAtMs: plan.deadlineAtMs,
    state: null,
  };
  let reads = 0;
  const counted = <Item extends object>(list: Item): Item =>
    new Proxy(list, { get: (target, key) => ((reads += 1), Reflect.get(target, key)) });
  const compiled = runner.compiler.compiled(task.scanKey, task.spec, noCounters());
  const spec = { ...compiled.spec, filters: counted(compiled.spec.filters) };
  const scan = { ...compiled, spec, entries: counted(compiled.entries) };
  const runScan = (): SliceReply[] => {
    const slices: SliceReply[] = [];
    while (slices.at(-1)?.done !== true) {
      const reply = runner.run(
        { ...task, state: structuredClone(slices.at(-1)?.state ?? null) },
        undefined,
        () => scan,
      );
      if ('problem' in reply) throw new Error(reply.problem.detail);
      slices.push(reply.ok);
    }
    return slices;
  };
  runScan();
  reads = 0;
  using setActive = vi.spyOn(scan.program, 'setActive');
  using isRunning = vi.spyOn(ProgressTable.prototype, 'isRunning');
  const slices = runScan();
  const cost = {
    reads,
    activations: setActive.mock.calls.length,
    rowVisits: isRunning.mock.calls.length,
    tableBytes: slices.map(({ state }) => state.table.length * Float64Array.BYTES_PER_ELEMENT),
  };
  return { slices, cost };
}

test.each([
  ['one slice', 100, 'first'],
  ['several slices', 3, 'first'],
  ['a start that the filters wait for', 3, { offset: 101 }],
])('ten times as many filters cost no more, with %s', (_name, recordsMax, start) => {
  const [few, many] = [40, 400].map((count) =>
    measure([...tenants(count), { id: 'typo', dialect: 'cel', filter_text: 'tenant ==' }], recordsMax, { start }),
  );
  expect(many!.cost).toEqual(few!.cost);
  expect(many!.cost.activations).toBeLessThan(10);
  expect(many!.slices.at(-1)!.sparse!.others).toMatchObject({
    count: 400,
    next_scan_offset: 110,
    matches: [
      { filter: 3, matched: 1, offsets: [101] },
      { filter: 7, matched: 1, offsets: [107] },
    ],
  });
});

test('the counters include the filters that share a row', () => {
  const late = { ...tenants(1)[0], id: 'late', start: { offset: 106 } };
  const { slices } = measure([...tenants(50), late], 3);
  const sum = (count: (counters: SliceReply['counters']) => number): number =>
    slices.reduce((total, { counters }) => total + count(counters), 0);
  expect(sum(({ examined }) => Object.values(examined).reduce((a, b) => a + b, 0))).toBe(50 * 10 + 4);
  expect([sum(({ matched }) => matched), sum(({ rejected }) => rejected)]).toEqual([2, 50 * 10 + 4 - 2]);
  expect(slices.at(-1)!.sparse!.others).toMatchObject({ count: 51, counts: { examined: 50 * 10 + 4 } });
});

test('filters that all leave out a broken record go on sharing their row', () => {
  const segments = [{ records: RECORDS.with(4, { offset: 104, payload_text: '{' }) }];
  const unaffected = { id: 'offsets', dialect: 'cel', filter_text: 'record.offset < 0' };
  const [few, many] = [40, 400].map((count) => measure([...tenants(count), unaffected], 3, { segments }));
  expect(many!.cost.tableBytes).toEqual(few!.cost.tableBytes);
  const { slices } = many!;
  expect(slices.flatMap(({ sparse }) => sparse!.leftOut)).toEqual([
    { offset: 104, reason: 'malformed', filter_count: 400 },
  ]);
  expect(slices.reduce((sum, { counters }) => sum + counters.dropped, 0)).toBe(400);
  expect(slices.at(-1)!.sparse!.others).toMatchObject({
    count: 401,
    counts: { examined: 4010, leftOut: { malformed: 400 } },
  });
});

test.each([
  ['allowForRows', 4096, false, CHECK_SLICE_OVER],
  ['allowForRows', 100_000, true, CHECK_GO_ON],
  ['allowForCandidates', 4096, false, CHECK_SLICE_OVER],
  ['allowForCandidates', 100_000, true, CHECK_SLICE_OVER],
] as const)('after %s(%i), a slice past its time goes on with its record: %s', (allow, count, goesOn, afterRecord) => {
  const clock = new SteppingClock(0);
  const bounds = { ...WIDE_BOUNDS, timeMaxMs: 10 };
  const control = new SliceControl({ clock, bounds, control: new SharedArrayBuffer(16), deadlineAtMs: Infinity });
  control[allow](count);
  control.countFrames(1);
  clock.ms = 100;
  control.countEvaluations(1000);
  expect([!control.isEnded, control.check()]).toEqual([goesOn, afterRecord]);
  clock.ms = 300;
  control.countEvaluations(1000);
  expect(control.isEnded).toBe(true);
});
