/** What columns save and cost, in CPU time of the built service. One process builds them, and another loads them. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { FILE_SETTLED_MS } from '../../../src/engine/scan/columns/limits.js';
import { type FilterDocument, ORBIT_GROUPS, selectivityFilter } from '../../../test/support/datasets/orbit-filters.js';
import { ORBIT_SLOTS, orbitDataset } from '../../../test/support/datasets/orbit.js';
import { writeSegmentFile } from '../../../test/support/datasets/write.js';
import { type CaseResult, Checksum, measure, type Side, type Sides } from '../../support/harness.js';
import type { Part, RunOptions } from '../micro/parts.js';
import { processNanoseconds } from '../../../test/support/process-usage.js';
import { ENGINES } from '../programs.js';
import { type ServiceProcess, startService } from '../../../test/support/service-process.js';
import { filterEntry, LOG, STORED_SEGMENTS } from './loads.js';
import { framesToEnd, scanBody, ScanClient } from './scan-client.js';

const groupFilter = (name: string): FilterDocument => ORBIT_GROUPS.find((group) => group.name === name)!.filter;

const FILTERS = [
  { name: 'payload field, 0.1 %', filter: selectivityFilter(0.1) },
  { name: 'payload field, 5 %', filter: selectivityFilter(5) },
  { name: 'five conditions, 0.2 %', filter: groupFilter('safe-mode-entered') },
  { name: 'headers only, 0.9 %', filter: groupFilter('thruster-alarms') },
];

/** Ranges of one field, spread over its values, that together select about 5 %. Each has two comparisons. */
function ranges(count: number): FilterDocument[] {
  const slot = (op: string, value: number) => ({ pred: { field: 'source.slot', op, value: { kind: 'int', value } } });
  return Array.from({ length: count }, (_, at) => {
    const first = at * Math.floor(ORBIT_SLOTS / count);
    const end = first + Math.round((0.05 * ORBIT_SLOTS) / count);
    return { ...selectivityFilter(5), expr: { all: [slot('gte', first), slot('lt', end)] } };
  });
}

const CASES = [
  ...FILTERS.map(({ name, filter }) => ({
    name: `columns from disk: ${name}`,
    documents: [filter],
    ratio: 'speedup' as const,
  })),
  ...FILTERS.map(({ name, filter }) => ({
    name: `columns missing: ${name}`,
    documents: [filter],
    ratio: 'cost' as const,
  })),
  ...[1, 16, 100, 160].map((count) => ({
    name: `columns for ranges: ${count} of one field, 5 %`,
    documents: ranges(count),
    ratio: 'speedup' as const,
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
        return { results: await measured(on, off, { records, bytes }, options) };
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
  for (const { documents, ...one } of CASES.filter(({ name }) => name.includes(only))) {
    const filters = documents.map((filter, at) => filterEntry(filter, `filter-${at}`));
    const without = side('columns off', off, () => ({ filters }));
    // Blocks belong to a partition, and a worker keeps the candidates of a filter's exact text.
    const newPartition = (): object => ({ filters, partition_id: ++serial });
    const newText = (): object => ({
      filters: filters.with(0, { ...filters[0]!, filter_text: filters[0]!.filter_text + ' '.repeat(++serial) }),
    });
    const sides: Sides =
      one.ratio === 'cost'
        ? [side('first scan', on, newPartition), without]
        : [side('with columns', on, () => ({ filters })), without, side('with columns, a new filter', on, newText)];
    if (one.ratio === 'speedup' && warmups > 0)
      for (let scan = 0; scan < WARMUP_SCANS / Math.sqrt(filters.length); scan++)
        await sides[scan % 2 === 0 ? 0 : 2]!.run();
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
      return () => {
        // The pages of different filters may come in any order.
        const offsets = framesToEnd(reply).flatMap(({ records }) => records?.offsets ?? []);
        const checksum = new Checksum();
        for (const offset of offsets.sort((a, b) => a - b)) checksum.add(offset);
        return checksum.value;
      };
    },
  };
}
