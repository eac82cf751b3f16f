/** `bench:pool --memory`: the resident memory that each further worker takes, while idle and while it scans. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { usageOf } from '../../../test/support/process-usage.js';
import { PATIENT_SETTINGS, startService } from '../../../test/support/service-process.js';
import { temporaryFolder } from '../../support/temporary-folder.js';
import { printHead, printRow } from '../../views/table.js';

const FURTHER_WORKERS = 4;
const SCANS_PER_WORKER = 3;

/** An item takes about 58 bytes. The idle service gets no scan. */
const LOADS = [
  { name: 'Is idle', records: 0, items: 0 },
  { name: 'Scans records of 500 bytes', records: 60_000, items: 9 },
  { name: 'Scans records of 16 MiB', records: 4, items: 280_000 },
];

export async function printWorkerMemory(): Promise<void> {
  const folder = temporaryFolder('winnow-memory-');
  console.log(`Node ${process.version}\n`);
  printHead(['The worker', 'A service with one worker, MiB', 'Each further worker, MiB']);
  for (const load of LOADS) {
    const items = Array.from({ length: load.items }, (_, n) => ({ sku: `sku${n}`, count: n, note: 'x'.repeat(14) }));
    const lines = Array.from({ length: load.records }, (_, id) => `${JSON.stringify({ id, items })}\n`);
    writeFileSync(join(folder, 'orders.ndjson'), lines.join(''));
    const scans = load.records === 0 ? 0 : SCANS_PER_WORKER;
    const one = await measurePeakMiB(folder, 1, scans);
    const many = await measurePeakMiB(folder, 1 + FURTHER_WORKERS, scans);
    printRow([load.name, one.toFixed(0), ((many - one) / FURTHER_WORKERS).toFixed(0)]);
  }
}

async function measurePeakMiB(folder: string, workers: number, scansPerWorker: number): Promise<number> {
  const service = await startService({
    ...PATIENT_SETTINGS,
    WINNOW_POOL_WORKERS: String(workers),
    WINNOW_STORES_DATA: folder,
  });
  try {
    const call = async (): Promise<void> => {
      for (let done = 0; done < scansPerWorker; done += 1) await scanForOneRecord(service.address);
    };
    await Promise.all(Array.from({ length: workers }, call));
    return usageOf(service.pid)!.peakRssBytes / 2 ** 20;
  } finally {
    await service.stop();
  }
}

async function scanForOneRecord(address: string): Promise<void> {
  const body = JSON.stringify({
    v: 1,
    source: { stream: 'shop', topic: 'orders' },
    partition_id: 0,
    reply: 'offsets',
    deadline_ms: 60_000,
    segments: [{ store: 'data', path: 'orders.ndjson', format: 'ndjson', base_offset: 0 }],
    filters: [{ id: 'f', dialect: 'cel', filter_text: 'id == 3' }],
  });
  const headers = { 'content-type': 'application/json' };
  const page = await (await fetch(`${address}/v1/scan`, { method: 'POST', headers, body })).text();
  if (!page.includes('"offsets":[3]')) throw new Error(`The scan didn't find its record: ${page}`);
}
