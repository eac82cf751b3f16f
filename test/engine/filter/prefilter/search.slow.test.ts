/** The kernel's search for probes finds all that the obvious one finds, and gives up before it gets slow. */
import { describe, expect, it } from 'vitest';
import { PROBES_MAX } from '../../../../src/engine/filter/compiled/prefilter/limits.js';
import { holdsSome, probeOf } from '../../../../src/engine/filter/compiled/prefilter/probes.js';
import { FUZZ_SUITE, fuzzSample, fuzzScale, fuzzSeed } from '../../../support/fuzz-mode.js';
import { Seeded } from '../../../support/random/seeded.js';
import { compareSearches, isRuledOut, seekProbes, wantedText } from '../../../support/prefilter/searches.js';

const probesFor = (...texts: string[]) => texts.map((text) => probeOf(wantedText(text), 'json')!);

describe('the search in the kernel', FUZZ_SUITE, () => {
  it.each([
    [['x']],
    [['safe']],
    [['exactly thirty-two bytes of text']],
    [['safe', 'on']],
    [['one that is longer than the kernel compares', 'other']],
  ])('finds the first of %j at every place of a payload', (texts) => {
    seekProbes(probesFor(...texts), 'json');
    for (const before of fuzzSample(Array(200).keys(), 7)) {
      for (const after of [0, 1, 63]) {
        const padded = (text: string): Buffer => Buffer.from('.'.repeat(before) + text + '.'.repeat(after));
        expect([isRuledOut(padded(texts[0]!)), isRuledOut(padded(`?${texts[0]!.slice(1)}`))]).toEqual([false, true]);
      }
    }
  });

  it('never rules out a random payload in which the obvious search finds a probe', () => {
    const { found, ruledOut } = compareSearches(new Seeded(fuzzSeed(5)), fuzzScale(3000, 100_000));
    expect(Math.min(found, ruledOut)).toBeGreaterThan(fuzzScale(15_000));
  });

  it('gives up on 1 MiB of one letter with which all its probes begin, and so does the obvious search', () => {
    const probes = probesFor(...Array.from({ length: PROBES_MAX }, (_, index) => `${'a'.repeat(20)}${index}`));
    // After this sample, the letter seems to be the rarest part of each probe.
    seekProbes(probes, 'json', Buffer.concat(probes.map(({ bytes }) => bytes.subarray(18))));
    expect(isRuledOut(Buffer.alloc(2 ** 20, 'z'))).toBe(true);
    expect(isRuledOut(Buffer.alloc(2 ** 20, 'a'))).toBe(false);
    const afterLength = probeOf(wantedText('aaaa', { isStart: true, isEnd: true }), 'avro')!;
    expect(holdsSome([afterLength], 'avro', Buffer.alloc(2 ** 20, 'a'))).toBe(true);
  });
});
