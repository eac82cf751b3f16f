/** Random lives of a view, on a mock broker. `lives.ts` says how to run more of them, or a single one. */
import { describe } from 'vitest';
import { fuzzScale, testSize } from '../../support/fuzz-mode.js';
import { testLives } from './lives.js';
import { mockCluster } from './mock-cluster.js';

// The seeds from 26 on run without `kafka.fetch_once`, so CI needs more than 25.
describe('a view', () => testLives(mockCluster, testSize === 'quick' ? 36 : fuzzScale(1200, 2000)));
