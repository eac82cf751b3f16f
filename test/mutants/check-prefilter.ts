/**
 * What a mutant of the prefilter has to survive, in one process without a test runner: the known traps, the kernel's search
 * against the obvious one, and random scans and fetches against the oracle. Prints `agree` or fails.
 */
import { Seeded } from '../support/random/seeded.js';
import { compareSearches } from '../support/prefilter/searches.js';
import { formatsOf, TRAPS, verdictOn } from '../support/prefilter/traps.js';
import { runPrefilterTrials } from '../support/prefilter/trial.js';

for (const trap of TRAPS) {
  const verdict = verdictOn(trap, formatsOf(trap)[0]!);
  if (verdict !== trap.verdict) throw new Error(`${trap.codec} with ${trap.name}: ${verdict}, not ${trap.verdict}`);
}
compareSearches(new Seeded(1), 300);
runPrefilterTrials('auto', 1, ({ examined }) => examined > 10_000);
console.log('agree');
