/**
 * `npm run soak`: 64 scans at once over a stored segment of 1 GiB for ten minutes, against the built service as a process
 * of its own; its memory must stay under 480 MiB and must not grow.
 *
 * `--seconds N`, `--mib N` (size of the segment), `--scans N`, `--engine NAME`, `--workers N`, `--growth MIB` (allowed),
 * `--json FILE`. It prints one paragraph, and exits with 1 if memory is over a bound, a worker was lost, or a page
 * doesn't add up. It also fails if a client completed no pass, because only a whole pass shows that no record was lost.
 */
import { setMaxListeners } from 'node:events';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { cpus, tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as after } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { ORBIT_BLOCK, orbitDataset } from '../../../test/support/datasets/orbit.js';
import { segmentBytes, writeSegmentFile } from '../../../test/support/datasets/write.js';
import { PATIENT_SETTINGS, startService } from '../../../test/support/service-process.js';
import { EndlessScan, type SoakCounts } from './endless-scan.js';
import { judged, type Sample, sampleOf, statsOf, total } from './memory.js';

const MIB = 1024 * 1024;
/** On Node 26, memory levels off near 400 MiB, with peaks of up to 440. */
const PEAK_MIB_MAX = 480;
const SAMPLES = 300;
/** On a slow machine the soak goes on until every client has completed a pass, for up to three times as long. */
const SAMPLES_MAX = 3 * SAMPLES;
/** Longest time until the last scan has ended after its client went. */
const DRAIN_MS_MAX = 10_000;
const LOG = 'orbit.log';

const { values: options } = parseArgs({
  options: {
    seconds: { type: 'string', default: '600' },
    mib: { type: 'string', default: '1024' },
    scans: { type: 'string', default: '64' },
    engine: { type: 'string', default: 'auto' },
    workers: { type: 'string', default: '0' },
    /** In MiB, between medians; garbage that waits for its collection makes as much. */
    growth: { type: 'string', default: '24' },
    json: { type: 'string' },
  },
});
const seconds = Number(options.seconds);
const scans = Number(options.scans);
const growthMibMax = Number(options.growth);

const folder = mkdtempSync(join(tmpdir(), 'winnow-soak-'));
try {
  await soak();
} finally {
  rmSync(folder, { recursive: true });
}

async function soak(): Promise<void> {
  const dataset = orbitDataset();
  const blockBytes = segmentBytes(dataset, 'iggy', ORBIT_BLOCK).length;
  const records = ORBIT_BLOCK * Math.ceil((Number(options.mib) * MIB) / blockBytes);
  const bytes = writeSegmentFile(dataset, 'iggy', records, join(folder, LOG));
  const service = await startService({
    ...PATIENT_SETTINGS,
    WINNOW_STORES_DATA: folder,
    WINNOW_POOL_ENGINE: options.engine,
    WINNOW_POOL_WORKERS: options.workers,
  });
  const { address } = service;
  const samples: Sample[] = [];
  const counts: SoakCounts = { requests: 0, pages: 0, examined: 0, matched: 0, hangUps: 0, refused: 0 };
  const from = performance.now();
  const stop = new AbortController();
  // Each client waits on it, several times.
  setMaxListeners(0, stop.signal);
  try {
    const target = { address, records, path: LOG, stop: stop.signal };
    const clients = Array.from({ length: scans }, (_, index) => new EndlessScan(target, counts, index));
    const running = Promise.all(clients.map((client) => client.run()));
    await Promise.race([running, takeSamples(address, from, samples, clients)]);
    stop.abort();
    await running;
    const passes = clients.map((client) => client.passes);
    const { engine } = (await (await fetch(`${address}/v1/capabilities`)).json()) as { engine: string };
    const rest = await drained(address, from);
    report({ records, bytes, engine, counts, passes, samples, ...rest });
  } finally {
    stop.abort();
    await service.stop();
  }
}

async function takeSamples(
  address: string,
  from: number,
  samples: Sample[],
  clients: readonly EndlessScan[],
): Promise<void> {
  for (let sample = 1; sample <= SAMPLES_MAX; sample += 1) {
    if (sample > SAMPLES && clients.every(({ passes }) => passes > 0)) return;
    await after(Math.max(0, from + (seconds * 1000 * sample) / SAMPLES - performance.now()));
    samples.push(sampleOf(await statsOf(address), performance.now() - from));
  }
}

/** The service at rest again: nothing of the scans may be left. */
async function drained(address: string, from: number): Promise<{ idle: Sample; restarts: number; scanned: number }> {
  const endAt = performance.now() + DRAIN_MS_MAX;
  for (;;) {
    const stats = await statsOf(address);
    const running = total(stats, 'winnow_scans_running');
    if (running === 0) {
      return {
        idle: sampleOf(stats, performance.now() - from),
        restarts: total(stats, 'winnow_worker_restarts_total'),
        scanned: total(stats, 'winnow_bytes_scanned_total'),
      };
    }
    if (performance.now() > endAt) throw new Error(`${running} scans still run although nobody reads them`);
    await after(50);
  }
}

interface Outcome {
  readonly records: number;
  readonly bytes: number;
  readonly engine: string;
  readonly counts: SoakCounts;
  /** The complete passes of each client. */
  readonly passes: readonly number[];
  readonly samples: readonly Sample[];
  readonly idle: Sample;
  readonly restarts: number;
  /** Stored bytes passed over. */
  readonly scanned: number;
}

function report(outcome: Outcome): void {
  const { bytes, engine, counts, passes, samples, idle, restarts, scanned } = outcome;
  const memory = judged(samples);
  const isFlat = memory.peak <= PEAK_MIB_MAX * MIB && memory.growth <= growthMibMax * MIB && restarts === 0;
  const mib = (value: number): string => `${(value / MIB).toFixed(0)} MiB`;
  const figure = (value: number): string => value.toLocaleString('en');
  console.log(
    `${scans} scans at once over a segment of ${mib(bytes)} for ${Math.round(samples.at(-1)!.atMs / 1000)} s, engine ${engine}: ` +
      `peak ${mib(memory.peak)} resident (at most ${PEAK_MIB_MAX}), median ${mib(memory.second)} in the second quarter, ` +
      `${mib(memory.last)} in the last, grown by ${mib(memory.growth)} (at most ${growthMibMax}), ` +
      `${mib(idle.resident)} at rest; ${mib(scanned)} passed over, ${figure(counts.examined)} pairs examined, ` +
      `${figure(counts.matched)} delivered on ${figure(counts.pages)} pages of ${figure(counts.requests)} requests, ` +
      `${passes.reduce((sum, count) => sum + count)} passes complete, ${figure(counts.hangUps)} hang-ups, ${counts.refused} refused, ` +
      `${restarts} workers lost: ${isFlat ? 'flat' : 'NOT FLAT'}.`,
  );
  if (options.json !== undefined) {
    const versions = { node: process.version, processor: cpus()[0]?.model, seconds, scans };
    writeFileSync(options.json, `${JSON.stringify({ ...versions, ...outcome, memory, isFlat }, null, 1)}\n`);
  }
  const unfinished = passes.filter((count) => count === 0).length;
  if (unfinished > 0) {
    console.error(
      `This result doesn't count: ${unfinished} of ${scans} clients completed no pass. Raise --seconds or lower --mib.`,
    );
  }
  if (!isFlat || unfinished > 0) process.exitCode = 1;
}
