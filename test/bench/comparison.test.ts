/**
 * A comparison calls a difference what it is only where it leaves the noise.
 */
import { describe, expect, it } from 'vitest';
import { comparedMarkdown, compareTurns } from '../../bench/engine/comparison.js';
import type { CaseResult, Spread } from '../../bench/support/harness.js';

const BAND = 0.05;

function steady(value: number): Spread {
  return { median: value, min: value, max: value };
}

function caseOf(name: string, ratio: Spread, kind: CaseResult['kind'], nsPerRecord = 100): CaseResult {
  const sides = ['judged', 'other'].map((side) => ({ name: side, nsPerRecord: steady(nsPerRecord), mbPerSecond: 1 }));
  return { name, engine: 'walker', ratio, kind, checksum: null, sides };
}

describe('two builds in turn', () => {
  const turn = (a: number, b: number) => ({
    a: { results: [caseOf('one', steady(1), 'cost', a)] },
    b: { results: [caseOf('one', steady(1), 'cost', b)] },
  });

  it('differ where B takes other times than A in the same turns', () => {
    expect(compareTurns([turn(100, 80), turn(101, 81), turn(100, 80)], BAND)[0]!.verdict).toBe('better');
    expect(compareTurns([turn(80, 100), turn(81, 101), turn(80, 100)], BAND)[0]!.verdict).toBe('worse');
  });

  it('are the same where a build differs as much from itself', () => {
    const [compared] = compareTurns([turn(100, 120), turn(125, 150), turn(100, 120)], BAND);
    expect(compared).toMatchObject({ verdict: 'same', noise: 0.25 });
    expect(compared!.change).toBeCloseTo(1.2);
  });
});

it('shows what differs before what does not', () => {
  const compared = [
    { key: 'same', change: 1, noise: BAND, verdict: 'same' },
    { key: 'other', change: 2, noise: BAND, verdict: 'worse' },
  ] as const;
  const rows = comparedMarkdown(compared, 'time').split('\n').slice(2);
  expect(rows).toEqual(['| other | +100.0 % | ±5.0 % | worse |', '| same | +0.0 % | ±5.0 % | same |']);
});
