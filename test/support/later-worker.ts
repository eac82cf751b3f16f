/** The real worker with its wall clock an hour ahead, so that files that a test has just written get columns. */
import { WALL_CLOCK } from '../../src/core/clock.js';

export { default } from '../../workers/scan-worker.js';

WALL_CLOCK.unixMs = () => Date.now() + 3_600_000;
