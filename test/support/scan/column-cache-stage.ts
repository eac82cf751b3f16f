/** A column cache without workers, and made-up blocks of real files to give it. */
import { existsSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '../../../src/config/load.js';
import { ColumnCache } from '../../../src/server/column-cache/column-cache.js';
import { columnDepsOf } from '../../../src/server/column-cache/worker-view.js';
import { Metrics } from '../../../src/server/metrics/metrics.js';
import type { ScanSpec } from '../../../src/engine/scan/plan/spec.js';
import { fileStateOf } from '../../../src/engine/source/files/stored-file.js';
import { blockName, newFolder, writeUnder } from './column-store.js';

export const metrics = new Metrics('0', 1, [], () => ({ queueDepth: 0, workersBusy: 0, workersIdle: 0 }));

/** The members of a plan that the column cache reads. */
export function specOf(path: string, store = 'data'): ScanSpec {
  return {
    stream: 's',
    topic: 't',
    segments: [{ place: { store, path } }],
    filters: [{ text: '{}' }],
    schemas: [],
  } as unknown as ScanSpec;
}

export function cacheWith(env: Record<string, string> = {}, root: string = newFolder()) {
  const config = loadConfig('', { WINNOW_STORES_DATA: root, ...env });
  const warnings: string[] = [];
  const cache = new ColumnCache({ config, metrics, warn: (_, message) => warnings.push(message) });
  const view = () => columnDepsOf(cache.setup!, config.stores);
  return {
    cache,
    root,
    warnings,
    view,
    has: (path: string, index = 0): boolean => view().blocks.read(blockName(path, index)) !== undefined,
    keep(path: string, index = 0, length = 3000) {
      if (!existsSync(join(root, path))) writeUnder(root, path, 'records');
      const fileVersion = fileStateOf(statSync(join(root, path), { bigint: true })).version;
      const made = { ...blockName(path, index), segment: 0, records: 1, bytes: new Uint8Array(length), fileVersion };
      return cache.keep(made, { stream: 's', topic: 't', store: 'data', path }, 'request', Infinity);
    },
  };
}
