/** Each well-known mistake in each way of changing a view, on a mock broker. */
import { describe } from 'vitest';
import { testMistakes } from './mistakes.js';
import { mockCluster } from './mock-cluster.js';

describe('a private view that is changed', () => testMistakes(mockCluster));
