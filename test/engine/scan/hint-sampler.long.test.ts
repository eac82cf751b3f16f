/** What the hints of a scan cost, counted in sampled records, and that they change nothing else. */
import { expect, it } from 'vitest';
import type { SliceRunner } from '../../../src/engine/scan/slice.js';
import { newRunner, planOf, runPlan, type ScanResult, SteppingClock } from '../../support/scan/scan-harness.js';
import { requestOf, segmentOf } from '../../support/scan/scan-requests.js';

const PAYLOADS = Array.from({ length: 300 }, (_, n) => JSON.stringify({ tenant: `t${n % 7}`, status: '200' }));
const SEGMENT = segmentOf(PAYLOADS);

function scan(runner: SliceRunner, texts: readonly string[], wantsHints = true, segment = SEGMENT): ScanResult {
  const filters = texts.map((filter_text, at) => ({ id: `f${at}`, dialect: 'cel', filter_text }));
  const plan = planOf(requestOf([segment], { filters, reply: 'offsets', pages: 0 }), {
    framed: true,
    arrivedAtMs: runner.deps.clock.nowMs(),
  });
  const spec = { ...plan.spec, ...(wantsHints && { warns: true, hintsFor: { caller: 'a', readableGroups: [] } }) };
  const result = runPlan([runner], { ...plan, spec });
  if ('problem' in result) throw new Error(result.problem.detail);
  return result;
}

it('samples a sound filter once, and a filter with a hint once a minute', () => {
  const clock = new SteppingClock(0);
  const runner = newRunner({ clock });
  const sampledBy = (text: string): number => {
    const before = runner.sampler.recordsSampled;
    scan(runner, [text]);
    return runner.sampler.recordsSampled - before;
  };
  const texts = ['tenant == "t1"', 'status == 200'];
  expect([...texts, ...texts].map(sampledBy)).toEqual([100, 300, 0, 0]);
  clock.ms += 60_000;
  expect(texts.map(sampledBy)).toEqual([0, 300]);
});

it('samples about 30 records a second for a long list whose filters are all new in each scan', () => {
  const clock = new SteppingClock(0);
  const runner = newRunner({ clock });
  const scanAt = (round: number): void => {
    clock.ms = 100 * round;
    scan(
      runner,
      Array.from({ length: 40 }, (_, n) => `tenant == "t1" && status != "${round} ${n}"`),
    );
  };
  scanAt(0);
  const atStart = runner.sampler.recordsSampled;
  for (let round = 1; round <= 20; round++) scanAt(round);
  expect([atStart, runner.sampler.recordsSampled - atStart]).toEqual([512, 64]);
});

it.each([
  ['a whole segment', SEGMENT],
  ['a broken record', segmentOf([...PAYLOADS.slice(0, 20), '{', ...PAYLOADS])],
  ['a segment that is cut off', SEGMENT.subarray(0, -5)],
])('leaves pages and counters as they are, for %s', (_name, segment) => {
  const texts = ['status != 200', 'tenat == "t1"', 'tenant == "t1"'];
  const [hinted, plain] = [true, false].map((wantsHints) => scan(newRunner(), texts, wantsHints, segment));
  const reasons = hinted!.begin.map(({ hints = [] }) => hints.some(({ reason }) => reason === 'no_record_fits'));
  expect(reasons).toEqual([true, true, false]);
  expect({ ...hinted, begin: [] }).toEqual({ ...plain, begin: [] });
});
