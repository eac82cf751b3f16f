/** Random lives of a view, on a mock broker. `lives.ts` says how to run more of them, or a single one. */
import { describe } from 'vitest';
import { fuzzScale } from '../../support/fuzz-mode.js';
import { testLives } from './lives.js';
import { mockCluster } from './mock-cluster.js';

describe('a view', () => testLives(mockCluster, fuzzScale(1200, 2000)));
