/**
 * What a mutant of the code that rejects rows in the kernel has to survive, in one process without a test runner. Prints
 * `agree` or fails.
 */
import { runLiteralDifferential } from '../support/filter/literal-differential.js';
import { runSkipDifferential } from '../support/filter/skip-differential.js';

runSkipDifferential(1, 400);
runLiteralDifferential(2, 3_000);
console.log('agree');
