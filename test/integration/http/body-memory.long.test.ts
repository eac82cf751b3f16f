/** With the default limits, large request bodies must not outgrow the memory that the chart gives a pod. */
import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { parse } from 'yaml';
import { measureMemory, MEMORY_LOADS } from '../../support/body-memory.js';
import { PATIENT_SETTINGS, startService } from '../../support/service-process.js';

const server = {
  start: (more) => startService({ ...PATIENT_SETTINGS, ...more }, [], 'dist/src/cli/main.js'),
};

it.each(['16 × 59 MiB, list', 'a mix of all forms'])('%s fits into the pod', { timeout: 300_000 }, async (name) => {
  const { resources } = parse(readFileSync('config/deploy/helm/values.yaml', 'utf8'));
  expect(resources.limits.memory).toBe('1Gi');
  const load = MEMORY_LOADS.find((one) => one.name === name)!;
  const { peakMiB, served } = await measureMemory(server, load);
  expect(served).toBeGreaterThan(3);
  expect(peakMiB).toBeLessThan(1024);
});
