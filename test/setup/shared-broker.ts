/** Vitest's global set-up for the files that call `sharedBroker`. A run without such a file starts no broker. */
import type { TestProject } from 'vitest/node';
import { GROUP_SETTINGS, type KafkaBroker, startKafkaBroker } from '../support/kafka/kafka-broker.js';

declare module 'vitest' {
  interface ProvidedContext {
    sharedBroker: Pick<KafkaBroker, 'address' | 'controller' | 'dataFolder'>;
  }
}

/** Returns the function that stops the broker after the last test. */
export async function setup(project: TestProject): Promise<() => Promise<void>> {
  const { address, controller, dataFolder, stop } = await startKafkaBroker({ settings: GROUP_SETTINGS });
  project.provide('sharedBroker', { address, controller, dataFolder });
  return stop;
}
