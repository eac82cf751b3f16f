/** What a mutant of the index has to survive, in one process without a test runner. Prints `agree` or fails. */
import { INDEX_CASES } from '../support/filter/index-cases.js';
import { compareIndexCase, INDEX_TRIALS, runIndexDifferential } from '../support/filter/index-differential.js';

for (const one of INDEX_CASES) compareIndexCase(one);
for (let seed = 1; seed <= 12; seed++) for (const trial of INDEX_TRIALS) runIndexDifferential(trial, seed, 10);
console.log('agree');
