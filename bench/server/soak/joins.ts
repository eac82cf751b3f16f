/**
 * `npm run soak:joins`: a broker sends its subscribers' filters in one sparse scan, and before each scan one subscriber
 * joins and the oldest leaves. The service's memory must level off.
 *
 * `--joins N` (at least 8), `--filters N`, `--workers N`, `--growth MIB` (allowed). It prints one paragraph, and exits
 * with 1 if memory grew or a worker was lost. It fails if a scan selects anything but the new subscriber's message.
 */
import { parseArgs } from 'node:util';
import { PATIENT_SETTINGS, startService } from '../../../test/support/service-process.js';
import { judged, type Sample, sampleOf, statsOf, total } from './memory.js';

const MIB = 1024 * 1024;

const { values: options } = parseArgs({
  options: {
    joins: { type: 'string', default: '1000' },
    filters: { type: 'string', default: '4000' },
    workers: { type: 'string', default: '1' },
    /** In MiB, between medians. One program of 4,000 filters that is kept by mistake every 100 joins makes as much. */
    growth: { type: 'string', default: '48' },
  },
});
const joins = Number(options.joins);
const filterCount = Number(options.filters);
const growthMibMax = Number(options.growth);

interface Match {
  readonly id: string;
  readonly offsets: readonly number[];
}

interface ReplyFrame extends Partial<Match> {
  readonly frame: string;
  readonly others?: { readonly matches: readonly Match[] };
}

/** Scans one message for the newest of the subscribers that begin with number `oldest`. */
async function scanAndCheck(address: string, oldest: number): Promise<void> {
  const newest = oldest + filterCount - 1;
  const filters = Array.from({ length: filterCount }, (_, n) => ({
    id: `s${oldest + n}`,
    dialect: 'cel',
    filter_text: `tenant == "t${oldest + n}" && score < 50`,
  }));
  const records = [{ offset: oldest, payload_text: JSON.stringify({ tenant: `t${newest}`, score: 7 }) }];
  const source = { stream: 'mqtt', topic: 'orders' };
  const request = {
    v: 1,
    source,
    partition_id: 0,
    segments: [{ records }],
    filters,
    reply: 'offsets',
    sparse: true,
    deadline_ms: 60_000,
  };
  const response = await fetch(`${address}/v1/scan`, {
    method: 'POST',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify(request),
  });
  const text = await response.text();
  const frames = text
    .trim()
    .split('\n')
    .map((line) => JSON.parse(line) as ReplyFrame);
  const matches = frames
    .flatMap((frame): readonly Partial<Match>[] => (frame.frame === 'page' ? [frame] : (frame.others?.matches ?? [])))
    .flatMap(({ id, offsets = [] }) => offsets.map((offset) => `${id} ${offset}`));
  if (frames.at(-1)!.frame !== 'end' || matches.join() !== `s${newest} ${oldest}`)
    throw new Error(`Join ${oldest} got a wrong reply, with status ${response.status}: ${text.slice(0, 500)}`);
}

// By default the caches and the heap grow with the machine's memory, and so would the time that they take to fill.
const settings = { WINNOW_POOL_WORKERS: options.workers, WINNOW_MEMORY_MAX: '1GiB' };
const service = await startService({ ...PATIENT_SETTINGS, ...settings });
try {
  const { address } = service;
  const samples: Sample[] = [];
  const from = performance.now();
  for (let join = 0; join <= joins; join++) {
    await scanAndCheck(address, join);
    samples.push(sampleOf(await statsOf(address), performance.now() - from));
  }
  const restarts = total(await statsOf(address), 'winnow_worker_restarts_total');
  const memory = judged(samples);
  const isFlat = memory.growth <= growthMibMax * MIB && restarts === 0;
  const mib = (value: number): string => `${(value / MIB).toFixed(0)} MiB`;
  console.log(
    `${joins} joins among ${filterCount} filters in ${Math.round(samples.at(-1)!.atMs / 1000)} s: peak ${mib(memory.peak)} resident, ` +
      `median ${mib(memory.second)} in the second quarter, ${mib(memory.last)} in the last, ` +
      `grown by ${mib(memory.growth)} (at most ${growthMibMax}), ${restarts} workers lost: ${isFlat ? 'flat' : 'NOT FLAT'}.`,
  );
  if (!isFlat) process.exitCode = 1;
} finally {
  await service.stop();
}
