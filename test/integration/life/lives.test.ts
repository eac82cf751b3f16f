/** Random lives of a view, with a real broker and kcat. `test/views/life/lives.ts` says how to run more of them. */
import { describe } from 'vitest';
import { testLives, testSituations } from '../../views/life/lives.js';
import { realCluster } from '../../views/life/real-cluster.js';
import { fuzzScale } from '../../support/fuzz-mode.js';
import { sharedBroker } from '../../support/kafka/shared-broker.js';

describe('a view on a real broker', () => {
  const startCluster = () => realCluster(sharedBroker().address);
  testSituations(startCluster, false);
  testLives(startCluster, fuzzScale(160));
});
