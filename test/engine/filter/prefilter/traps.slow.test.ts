/** Each way in which a payload can hide a wanted value from a search of its bytes, and what the prefilter still rules out. */
import { expect, it } from 'vitest';
import { fuzzSample } from '../../../support/fuzz-mode.js';
import { formatsOf, TRAPS, verdictOn } from '../../../support/prefilter/traps.js';

it.each(TRAPS.map((trap) => [trap.codec, trap.name, trap.verdict, trap] as const))(
  '%s with %s: %s',
  (_codec, _name, verdict, trap) => {
    for (const format of fuzzSample(formatsOf(trap))) expect(verdictOn(trap, format), format).toBe(verdict);
  },
);
