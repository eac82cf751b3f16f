/**
 * `node dist/bench/kafka-files/main.js OTHER` times scans of Kafka's files in this build and in the built checkout OTHER.
 *
 * Each side is a service with one worker and no columns. Both verify checksums, return offsets, and take turns in every
 * round. A ratio is the CPU time of OTHER's process divided by this build's.
 */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { gzipSync } from 'node:zlib';
import { compressFrameSync } from 'lz4-napi';
import { compressSync } from 'snappy';
import { packZstd } from '../../src/engine/segment/kafka/zstd.js';
import { kafkaBatch, type KafkaBatchInput } from '../../test/support/kafka/kafka-writer.js';
import { type FilterDocument, selectivityFilter } from '../../test/support/datasets/orbit-filters.js';
import { orbitDataset } from '../../test/support/datasets/orbit.js';
import { type CaseResult, Checksum, measure, type Side, type Sides, toMarkdown } from '../support/harness.js';
import { processNanoseconds } from '../engine/macro/process-usage.js';
import { scanBody, ScanClient } from '../engine/macro/scan-client.js';
import { PATIENT_SETTINGS, type ServiceProcess, startService } from '../../test/support/service-process.js';

const { values: options, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    records: { type: 'string', default: '100000' },
    batch: { type: 'string', default: '25' },
    rounds: { type: 'string', default: '7' },
    only: { type: 'string', default: '' },
  },
});
if (positionals.length !== 1) throw new Error('give the folder of another built checkout');

const CODECS = {
  none: [0, (bytes) => bytes],
  gzip: [1, (bytes) => gzipSync(bytes)],
  snappy: [2, (bytes) => compressSync(bytes)],
  lz4: [3, (bytes) => compressFrameSync(Buffer.from(bytes))],
  zstd: [4, (bytes) => packZstd(bytes, 3)!],
} satisfies Record<string, KafkaBatchInput['codec']>;

interface Scan {
  readonly codec: keyof typeof CODECS;
  readonly hasHeaders?: true;
  readonly title: string;
  readonly filter: FilterDocument;
  readonly validations: readonly string[];
}

const FEW = { title: '5 %', filter: selectivityFilter(5) };
const NEGATION = { ...FEW.filter, expr: { not: selectivityFilter(95).expr } };
const BY_HEADER = {
  ...FEW.filter,
  codec: 'headers_only',
  expr: { header: { key: 'unit', op: 'eq', value: { kind: 'string', value: 'unit-7' } } },
};
const BOTH = ['candidates', 'all'];
const SCANS: readonly Scan[] = [
  { ...FEW, codec: 'none', validations: BOTH },
  { ...FEW, codec: 'lz4', validations: BOTH },
  { ...FEW, codec: 'snappy', validations: BOTH },
  { ...FEW, codec: 'zstd', validations: BOTH },
  { ...FEW, codec: 'gzip', validations: BOTH },
  { ...FEW, codec: 'none', hasHeaders: true, validations: BOTH },
  { codec: 'none', title: '100 %', filter: selectivityFilter(100), validations: ['candidates'] },
  { codec: 'none', title: 'a negation', filter: NEGATION, validations: ['candidates'] },
  { codec: 'none', hasHeaders: true, title: 'a header filter', filter: BY_HEADER, validations: ['candidates'] },
];
const WARMUPS = 3;

const dataset = orbitDataset();
const values = Array.from({ length: Number(options.records) }, (_, index) => dataset.record(index).payload);
const folder = mkdtempSync(join(tmpdir(), 'winnow-bench-kafka-files-'));
const logs = new Map<string, string>();
const services: ServiceProcess[] = [];
try {
  const settings = {
    ...PATIENT_SETTINGS,
    WINNOW_STORES_DATA: folder,
    WINNOW_POOL_WORKERS: '1',
    WINNOW_COLUMNS_ENABLED: 'false',
  };
  services.push(await startService(settings));
  services.push(await startService(settings, [], join(positionals[0]!, 'dist/src/cli/main.js')));
  console.log(toMarkdown(await compareAll(services[0]!, services[1]!)));
} finally {
  await Promise.all(services.map((service) => service.stop()));
  rmSync(folder, { recursive: true });
}

async function compareAll(ours: ServiceProcess, theirs: ServiceProcess): Promise<CaseResult[]> {
  const results: CaseResult[] = [];
  const size = () => ({ records: values.length, bytes: values.reduce((sum, { length }) => sum + length, 0) });
  for (const scan of SCANS) {
    for (const validate of scan.validations) {
      const name = `Kafka file (${logName(scan)}), ${scan.title}, ${validate}`;
      if (!name.includes(options.only)) continue;
      const sides = (): Sides => [
        sideOf('this', ours, scan, { validate }),
        sideOf('other', theirs, scan, { validate }),
      ];
      const one = { name, engine: 'kernel', ratio: 'speedup', size, sides } as const;
      results.push(await measure(one, Number(options.rounds), WARMUPS));
    }
  }
  return results;
}

function sideOf(name: string, { address, pid }: ServiceProcess, scan: Scan, beside: object): Side {
  const client = new ScanClient(address);
  const body = scanBody({
    segments: [{ store: 'data', path: logOf(scan), format: 'kafka', sealed: true, verify_checksums: true }],
    filters: [{ id: 'f', filter_text: JSON.stringify(scan.filter), ...beside }],
    reply: 'offsets',
  });
  return {
    name,
    now: () => processNanoseconds(pid),
    async run() {
      const checksum = new Checksum();
      for (const { offsets = [] } of await client.scanToEnd(body)) for (const offset of offsets) checksum.add(offset);
      return checksum.value;
    },
  };
}

function logName({ codec, hasHeaders }: Scan): string {
  return hasHeaders ? `${codec}, with a key and three headers` : codec;
}

/** Writes the scan's log, unless an earlier scan has, and returns its path in the store. */
function logOf(scan: Scan): string {
  const name = logName(scan);
  if (logs.has(name)) return logs.get(name)!;
  const records = values.map((value, index) => ({ value, ...(scan.hasHeaders && keyAndHeaders(index)) }));
  const batches: Uint8Array[] = [];
  for (let first = 0; first < records.length; first += Number(options.batch)) {
    const batch = records.slice(first, first + Number(options.batch));
    batches.push(kafkaBatch({ baseOffset: first, records: batch, codec: CODECS[scan.codec] }));
  }
  const path = `${logs.size}.log`;
  writeFileSync(join(folder, path), Buffer.concat(batches));
  logs.set(name, path);
  return path;
}

function keyAndHeaders(index: number) {
  const headers = [
    ['event.type', 'satellite.changed'],
    ['unit', `unit-${index % 20}`],
    ['trace', index.toString(16).padStart(32, '0')],
  ] as const;
  return { key: `satellite-${index % 5000}`, headers };
}
