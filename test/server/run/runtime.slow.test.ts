/**
 * The composition root runs tasks on whichever pool its caller starts, and loads none of the service's libraries.
 */
import { expect, test, vi } from 'vitest';
import { loadConfig } from '../../../src/config/load.js';
import { PROCESS_CLOCK } from '../../../src/core/clock.js';
import type { TaskPool } from '../../../src/server/pool/scan-pool.js';
import { NO_METRICS } from '../../../src/server/run/run-metrics.js';
import { type RuntimeOptions, startRuntime } from '../../../src/app/runtime.js';

const { loaded, noteLoad } = vi.hoisted(() => {
  const names: string[] = [];
  return { loaded: names, noteLoad: (name: string) => ({ position: names.push(name) }) };
});
vi.mock('prom-client', () => noteLoad('prom-client'));
vi.mock('fastify', () => noteLoad('fastify'));
vi.mock('pino', () => noteLoad('pino'));
vi.mock('piscina', () => noteLoad('piscina'));
vi.mock('../../../src/server/catalog/open-catalog.js', () => noteLoad('catalog'));

const EMPTY_MODULE = new WebAssembly.Module(Buffer.from('0061736d01000000', 'hex'));

/** Starts a runtime on a pool that refuses every task and notes its calls in `calls`. */
function start(calls: string[], schemas: RuntimeOptions['schemas'] = []) {
  const pool: TaskPool = {
    run: async ({ kind }) => {
      calls.push(kind);
      return { problem: { code: 'invalid_request', detail: 'Refused by the pool.' } };
    },
    close: async () => void calls.push('close'),
  };
  return startRuntime({
    config: loadConfig('', {}),
    workers: 1,
    modules: { regex: EMPTY_MODULE, kernel: null },
    schemas,
    continuationKeys: [new Uint8Array(32)],
    metrics: NO_METRICS,
    startPool: async () => pool,
  });
}

test("tasks run on the caller's pool, without loading metrics, HTTP, logging, threads or the catalog", async () => {
  const calls: string[] = [];
  const { runner, close } = await start(calls);
  const reply = runner.validate(
    { filter_text: '{}' },
    { shard: 'default', arrivedAtMs: PROCESS_CLOCK.nowMs() },
    new AbortController().signal,
  );
  await expect(reply).rejects.toThrow('Refused by the pool.');
  await close();
  expect(calls).toEqual(['validate', 'close']);
  expect(loaded).toEqual([]);
});

test('a registry schema that does not compile stops the start and closes the pool', async () => {
  const calls: string[] = [];
  const schema = { id: 7, hash: '', source: { kind: 'avro', schema: '{' }, file: '7.avsc', bytes: 1 } as const;
  await expect(start(calls, [schema])).rejects.toThrow('7.avsc: Refused by the pool.');
  expect(calls).toEqual(['schema', 'close']);
});
