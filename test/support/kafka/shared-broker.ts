/** One broker serves all test files that need no settings of their own. `test/setup/shared-broker.ts` starts it. */
import { inject } from 'vitest';
import type { KafkaBroker } from './kafka-broker.js';

/**
 * Other files use this broker at the same time. So take names of your own for topics, views and groups, and change
 * nothing that holds for the whole broker. Call this in the test file itself, where vitest.config.ts looks for it.
 */
export function sharedBroker(): KafkaBroker {
  const refuse = () => Promise.reject(new Error('Other tests need this broker. Start your own with startKafkaBroker.'));
  return { ...inject('sharedBroker'), kill: refuse, restart: refuse, stop: () => Promise.resolve() };
}
