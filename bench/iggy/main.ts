/**
 * `npm run bench:iggy`: scans one Iggy partition over the network, and from its files.
 *
 * Both sides use one service with one worker and no columns. They verify checksums, return offsets, and take turns in
 * every round. Times are the CPU time of the service's process, without the server's.
 */
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { figure } from '../../src/cli/terminal-text.js';
import { type CaseResult, Checksum, measure, type Side, type Sides, toMarkdown } from '../support/harness.js';
import { processNanoseconds } from '../engine/macro/process-usage.js';
import { type ReplyFrame, scanBody, ScanClient } from '../engine/macro/scan-client.js';
import { PATIENT_SETTINGS, startService } from '../../test/support/service-process.js';

const { values: options } = parseArgs({
  options: {
    records: { type: 'string', default: '200000' },
    batch: { type: 'string', default: '100' },
    rounds: { type: 'string', default: '7' },
    where: { type: 'string', default: 'source.slot < 500' },
    url: { type: 'string' },
    folder: { type: 'string' },
    ids: { type: 'string', default: '0/0' },
  },
});
if ((options.url === undefined) !== (options.folder === undefined)) throw new Error('Give both --url and --folder.');

const WARMUPS = 3;

const results: CaseResult[] = [];
if (options.url !== undefined) results.push(...(await compare('Iggy server', options.url, options.folder!)));
else for (const version of ['0.9', '0.8']) results.push(...(await compareOnStandIn(version)));

console.log(`${toMarkdown(results)}\n\nRecords per CPU second:`);
for (const { name, sides } of results) {
  const rates = sides.map((side) => `${side.name} ${figure(Math.round(1e6 / side.nsPerRecord.median) * 1000)}`);
  console.log(`${name}: ${rates.join(', ')}`);
}

async function compareOnStandIn(version: string): Promise<CaseResult[]> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-iggy-'));
  const server = fork(join(import.meta.dirname, 'stand-in.js'), [version, options.records, options.batch, folder]);
  const exited = once(server, 'exit');
  try {
    const [url] = await Promise.race([once(server, 'message'), exited]);
    if (typeof url !== 'string') throw new Error('The stand-in did not start.');
    return await compare(`Stand-in for Iggy ${version}`, url, folder);
  } finally {
    server.kill();
    await exited;
    rmSync(folder, { recursive: true });
  }
}

async function compare(title: string, url: string, folder: string): Promise<CaseResult[]> {
  const broker = new URL(url);
  const [stream, topic, partition] = broker.pathname.split('/').slice(1).map(decodeURIComponent);
  if (partition === undefined) throw new Error('--url must end in /STREAM/TOPIC/PARTITION.');
  broker.pathname = '';
  const [streamId, topicId] = options.ids.split('/');
  const service = await startService({
    ...PATIENT_SETTINGS,
    WINNOW_BROKERS_IGGY: broker.href,
    WINNOW_STORES_DISK: folder,
    WINNOW_POOL_WORKERS: '1',
    WINNOW_COLUMNS_ENABLED: 'false',
  });
  const client = new ScanClient(service.address);
  const scan = (place: object, validate: string): Promise<readonly ReplyFrame[]> => {
    const filters = [{ id: 'f', dialect: 'cel', filter_text: options.where, validate }];
    return client.scanToEnd(scanBody({ ...place, partition_id: Number(partition), filters, reply: 'offsets' }));
  };
  const network = { broker: 'iggy', source: { stream, topic } };
  const files = { store: 'disk', source: { stream: streamId, topic: topicId } };
  try {
    const size = sizeOf(await scan(network, 'all'));
    const { records } = sizeOf(await scan(files, 'all'));
    if (records !== size.records)
      throw new Error(`The server has ${size.records} records and its files ${records}. Flush the partition first.`);
    const measured: CaseResult[] = [];
    for (const validate of ['all', 'candidates']) {
      const sideOf = (name: string, place: object): Side => ({
        name,
        now: () => processNanoseconds(service.pid),
        run: async () => checksumOf(await scan(place, validate)),
      });
      const sides = (): Sides => [sideOf('network', network), sideOf('files', files)];
      const one = {
        name: `${title}, ${validate}`,
        engine: 'kernel',
        ratio: 'speedup',
        size: () => size,
        sides,
      } as const;
      measured.push(await measure(one, Number(options.rounds), WARMUPS));
    }
    return measured;
  } finally {
    client.close();
    await service.stop();
  }
}

function sizeOf(frames: readonly ReplyFrame[]): { records: number; bytes: number } {
  const pages = frames.filter(({ frame }) => frame === 'page');
  return {
    records: pages.reduce((sum, page) => sum + page.examined!, 0),
    bytes: pages.reduce((sum, page) => sum + page.examined_bytes!, 0),
  };
}

/** It covers the number of examined records too, so that a side that stops early can't pass. */
function checksumOf(frames: readonly ReplyFrame[]): number {
  const checksum = new Checksum();
  for (const { offsets = [] } of frames) for (const offset of offsets) checksum.add(offset);
  checksum.add(sizeOf(frames).records);
  return checksum.value;
}
