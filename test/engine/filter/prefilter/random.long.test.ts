/** The prefilter loses no record and hides no fault that counts, on random filters and hostile logs in every codec. */
import { describe, expect, it } from 'vitest';
import { PAYLOAD_CODECS } from '../../../../src/core/codecs.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed, testSize } from '../../../support/fuzz-mode.js';
import { runPrefilterTrials, type Spread } from '../../../support/prefilter/trial.js';

const RULED_OUT = fuzzScale(15_000, 1_000_000);
/** Some random filters have no probes, and the prefilter first has to learn, so it rules out about a quarter. */
const EXAMINED_MAX = 10 * RULED_OUT + 10_000;

describe('scans and fetches with a prefilter', FUZZ_SUITE, () => {
  // `auto` has JSON, Avro and Protobuf in one log.
  it.each(testSize === 'quick' ? (['auto'] as const) : PAYLOAD_CODECS)('agree with the oracle in %s', (codec) => {
    const isEnough = ({ ruledOut, delivered, examined }: Spread): boolean =>
      (ruledOut > RULED_OUT && delivered > RULED_OUT / 100) || examined > EXAMINED_MAX;
    const { ruledOut, delivered } = runPrefilterTrials(codec, fuzzSeed(1), isEnough);
    expect(ruledOut).toBeGreaterThan(RULED_OUT);
    expect(delivered).toBeGreaterThan(RULED_OUT / 100);
  });

  it('agree with the oracle on a packed Any in a record that another condition rules out', () => {
    const { ruledOut } = runPrefilterTrials('protobuf', 1_490_329_891, ({ examined }) => examined > 0);
    expect(ruledOut).toBeGreaterThan(0);
  });
});
