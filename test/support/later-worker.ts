/**
 * The real worker with its wall clock an hour ahead, so that files that a test has just written get columns. Its other
 * clock stands still, because a pause on a busy machine would use up a block's time and leave the block short.
 */
import { PROCESS_CLOCK, WALL_CLOCK } from '../../src/core/clock.js';

export { default } from '../../workers/scan-worker.js';

WALL_CLOCK.unixMs = () => Date.now() + 3_600_000;
const startedAtMs = PROCESS_CLOCK.nowMs();
PROCESS_CLOCK.nowMs = () => startedAtMs;
