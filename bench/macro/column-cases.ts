/** What columns save and cost, in CPU time of the built service. One process builds them, and another loads them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { FILE_SETTLED_MS } from '../../src/scan/columns/limits.js';
import { type FilterDocument, ORBIT_GROUPS, selectivityFilter } from '../datasets/orbit-filters.js';
import { orbitDataset } from '../datasets/orbit.js';
import { writeSegmentFile } from '../datasets/write.js';
import { type CaseResult, measure, type Side, type Sides } from '../harness.js';
import type { Part, RunOptions } from '../micro/parts.js';
import { processNanoseconds } from './process-usage.js';
import { ENGINES } from '../programs.js';
import { type ServiceProcess, startService } from '../service-process.js';
import { filterEntry, STORED_SEGMENTS } from './loads.js';
import { checksumOf, scanBody, ScanClient } from './scan-client.js';
import { LOG } from './services.js';

const groupFilter = (name: string): FilterDocument => ORBIT_GROUPS.find((group) => group.name === name)!.filter;

/** `gain` is the goal for a scan with columns. */
const FILTERS = [
  { name: 'payload field, 0.1 %', filter: selectivityFilter(0.1), gain: 11.2 },
  { name: 'payload field, 5 %', filter: selectivityFilter(5), gain: 4.6 },
  { name: 'five conditions, 0.2 %', filter: groupFilter('safe-mode-entered'), gain: 20.8 },
  { name: 'headers only, 0.9 %', filter: groupFilter('thruster-alarms'), gain: 3.8 },
];
const CASES = [
  ...FILTERS.map(({ name, filter, gain }) => ({
    name: `columns from disk: ${name}`,
    filter,
    ratio: 'speedup' as const,
    bar: gain,
  })),
  ...FILTERS.map(({ name, filter }) => ({
    name: `columns missing: ${name}`,
    filter,
    ratio: 'cost' as const,
    bar: 1.05,
  })),
];

/** A scan with columns runs so little code that it takes many to get it compiled, and compiling counts as CPU time. */
const WARMUP_SCANS = 100;

export function columnsPart(scale: number): Part {
  return {
    key: `${ENGINES[0]}: columns`,
    names: CASES.map(({ name }) => name),
    async run(options) {
      const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-columns-'));
      const services: ServiceProcess[] = [];
      const start = async (settings: Record<string, string>): Promise<ServiceProcess> => {
        services.push(await startService({ WINNOW_STORES_DATA: folder, WINNOW_POOL_WORKERS: '1', ...settings }));
        return services.at(-1)!;
      };
      try {
        const records = Math.max(2000, Math.round(100_000 * scale));
        const bytes = writeSegmentFile(orbitDataset(), 'iggy', records, join(folder, LOG));
        await setTimeout(FILE_SETTLED_MS);
        await buildAndStop(await start({ WINNOW_COLUMNS_FOLDER: folder }));
        const on = await start({ WINNOW_COLUMNS_FOLDER: folder });
        const off = await start({ WINNOW_COLUMNS_ENABLED: 'false' });
        return { results: await measured(on, off, { records, bytes }, options), figures: [] };
      } finally {
        await Promise.all(services.map((service) => service.stop()));
        rmSync(folder, { recursive: true });
      }
    },
  };
}

async function buildAndStop(service: ServiceProcess): Promise<void> {
  const filters = FILTERS.map(({ name, filter }) => filterEntry(filter, name));
  const request = {
    v: 1,
    source: { stream: 'bench', topic: 'orbit' },
    partition_id: 0,
    segments: STORED_SEGMENTS,
    filters,
  };
  const reply = await fetch(`${service.address}/v1/index/build`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  const built = (await reply.json()) as { blocks?: number };
  if (!built.blocks) throw new Error(`no columns were built: ${JSON.stringify(built)}`);
  await service.stop();
}

async function measured(
  on: ServiceProcess,
  off: ServiceProcess,
  size: { records: number; bytes: number },
  { rounds, warmups, only }: RunOptions,
): Promise<CaseResult[]> {
  const results: CaseResult[] = [];
  let serial = 0;
  for (const { filter, ...one } of CASES.filter(({ name }) => name.includes(only))) {
    const filters = [filterEntry(filter)];
    const without = side('columns off', off, () => ({ filters }));
    // Blocks belong to a partition, and a worker keeps the candidates of a filter's exact text.
    const newPartition = (): object => ({ filters, partition_id: ++serial });
    const newText = (): object => ({
      filters: [{ id: 'new', filter_text: JSON.stringify(filter) + ' '.repeat(++serial) }],
    });
    const sides: Sides =
      one.ratio === 'cost'
        ? [side('first scan', on, newPartition), without]
        : [side('with columns', on, () => ({ filters })), without, side('with columns, a new filter', on, newText)];
    if (one.ratio === 'speedup' && warmups > 0)
      for (let scan = 0; scan < WARMUP_SCANS; scan++) await sides[scan % 2 === 0 ? 0 : 2]!.run();
    results.push(
      await measure({ ...one, engine: ENGINES[0]!, size: () => size, sides: () => sides }, rounds, 2 * warmups),
    );
  }
  return results;
}

function side(name: string, { address, pid }: ServiceProcess, members: () => object): Side {
  const client = new ScanClient(address);
  return {
    name,
    now: () => processNanoseconds(pid),
    async run() {
      const reply = await client.postForFrames(scanBody({ segments: STORED_SEGMENTS, ...members() }));
      return () => checksumOf(reply);
    },
  };
}
