/** Programs that are in use stay linked, and the earlier versions of a list don't fill the worker. */
import { expect, it } from 'vitest';
import { NEW_PROGRAMS_SHARE, PROGRAMS_BYTES_MAX } from '../../../../src/core/limits/compiled-limits.js';
import { finishSteps, type Steps } from '../../../../src/core/steps.js';
import { ProgramCache } from '../../../../src/engine/scan/compile/program-cache.js';

/** Two such programs exceed the share of new programs. */
const LARGE = 0.6 * NEW_PROGRAMS_SHARE * PROGRAMS_BYTES_MAX;

function* linking(program: string): Steps<string> {
  yield;
  return program;
}

function newCache() {
  const cache = new ProgramCache<string, string>();
  const linked: string[] = [];
  /** Each version of a broker's list has one more filter. */
  function scan(broker: string, version = 0, bytes = LARGE): void {
    const key = broker + version;
    const filters = Array.from({ length: 100 + version }, (_, n) => `${broker} ${n}`);
    if (cache.getScan(key) === undefined) linked.push(finishSteps(cache.addScan(key, filters, bytes, linking(key))));
  }
  return { cache, linked, scan, kept: () => [...new Set(linked)].filter((key) => cache.getScan(key) !== undefined) };
}

it('large programs that take turns are linked twice at most, and their next versions once', () => {
  const { scan, linked } = newCache();
  for (const version of [0, 1])
    for (let turn = 0; turn < 10; turn++) for (const broker of 'abcd') scan(broker, version);
  expect(linked.join(' ')).toBe('a0 b0 c0 d0 a0 b0 c0 a1 b1 c1 d1');
});

it('earlier versions of a list go before an older program of another list', () => {
  const { scan, kept } = newCache();
  scan('a', 0, LARGE / 2);
  for (let version = 0; version < 20; version++) scan('b', version, LARGE / 2);
  expect(kept()).toEqual(['a0', 'b18', 'b19']);
});

it('earlier versions of an established list stay within the share of new programs', () => {
  const { scan, kept } = newCache();
  for (const broker of 'aba') scan(broker);
  for (let version = 1; version < 20; version++) scan('a', version);
  expect(kept()).toEqual(['b0', 'a19']);
});

it('scans and the Kafka proxy share one total', () => {
  const { cache, scan, kept } = newCache();
  scan('a');
  finishSteps(cache.addFetch('fetch', PROGRAMS_BYTES_MAX - LARGE / 2, linking('fetch')));
  expect(kept()).toEqual([]);
  scan('a');
  expect(cache.getFetch('fetch')).toBeUndefined();
});
