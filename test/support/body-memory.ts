/** Measures the peak memory of a service that gets many large bodies at once. */
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';
import { encodeMsgpack } from '../../src/api/msgpack.js';
import type { ServiceProcess } from './service-process.js';

const MIB = 2 ** 20;
/** The default of `admission.scans_per_shard`. */
const REQUESTS_PER_SHARD = 16;
/** The chart's pod requests two cores. */
const POD_SETTINGS = { WINNOW_POOL_WORKERS: '2' };

/** Equal requests that are sent at the same time. One record in a hundred matches. */
interface Burst {
  readonly requests: number;
  readonly records: number;
  /** Added to each payload. With 1,000, a list of 60,000 records has 59 MiB. */
  readonly paddingBytes: number;
  readonly form: 'list' | 'bytes' | 'JSON list';
  readonly isChunked?: boolean;
  readonly isPreview?: boolean;
}

interface MeasuredServer {
  readonly apiKey?: string | undefined;
  start(settings: Record<string, string>): Promise<ServiceProcess>;
}

export interface MemoryLoad {
  readonly name: string;
  readonly bursts: readonly Burst[];
}

export interface MemoryResult {
  readonly peakMiB: number;
  /** The requests that got their matches. All others got 429, or passed their deadline. */
  readonly served: number;
}

const LARGE = { records: 60_000, paddingBytes: 1000 };
const MEDIUM = { records: 7000, paddingBytes: 1000 };
/** Their frames are twice as large as the list. */
const TINY_RECORDS = { records: 100_000, paddingBytes: 0 };

export const MEMORY_LOADS: readonly MemoryLoad[] = [
  ...(['list', 'bytes'] as const).flatMap((form) => [
    ...[1, 6, 16].map((requests) => ({
      name: `${requests} × 59 MiB, ${form}`,
      bursts: [{ ...LARGE, requests, form }],
    })),
    { name: `64 × 7 MiB, ${form}`, bursts: [{ ...MEDIUM, requests: 64, form }] },
  ]),
  { name: '64 × 7 MiB, JSON list', bursts: [{ ...MEDIUM, requests: 64, form: 'JSON list' }] },
  { name: '64 × 100,000 tiny records', bursts: [{ ...TINY_RECORDS, requests: 64, form: 'list' }] },
  { name: '16 × 59 MiB, chunked list', bursts: [{ ...LARGE, requests: 16, form: 'list', isChunked: true }] },
  { name: '16 × 59 MiB, preview of a list', bursts: [{ ...LARGE, requests: 16, form: 'list', isPreview: true }] },
  {
    name: 'a mix of all forms',
    bursts: [
      { ...LARGE, requests: 8, form: 'list' },
      { ...LARGE, requests: 8, form: 'bytes', isChunked: true },
      { ...LARGE, requests: 8, form: 'list', isPreview: true },
      { ...MEDIUM, requests: 16, form: 'JSON list' },
      { ...TINY_RECORDS, requests: 16, form: 'list' },
      { ...TINY_RECORDS, requests: 4, form: 'JSON list' },
    ],
  },
];

/** Sends the load to a new service. Throws if a reply has other matches than it should. */
export async function measureMemory(server: MeasuredServer, { bursts }: MemoryLoad): Promise<MemoryResult> {
  const bodies = bursts.map(encodeBody);
  const service = await server.start(POD_SETTINGS);
  try {
    const calls = bursts.flatMap((burst, at) =>
      Array.from({ length: burst.requests }, (_, index) =>
        send(
          service.address,
          burst,
          bodies[at]!,
          `shard-${at}-${Math.floor(index / REQUESTS_PER_SHARD)}`,
          server.apiKey,
        ),
      ),
    );
    const served = (await Promise.all(calls)).filter(Boolean).length;
    const [, peakKiB] = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${service.pid}/status`, 'utf8'))!;
    return { peakMiB: Number(peakKiB) / (MIB / 1024), served };
  } finally {
    await service.stop();
  }
}

function encodeBody({ records, paddingBytes, form, isPreview }: Burst): Uint8Array {
  const padding = paddingBytes > 0 ? `,"note":"${'x'.repeat(paddingBytes)}"` : '';
  const payloads = Array.from({ length: records }, (_, offset) => `{"n":${offset % 100}${padding}}`);
  const segment =
    form === 'bytes'
      ? { format: 'ndjson', bytes: Buffer.from(`${payloads.join('\n')}\n`) }
      : { records: payloads.map((payload, offset) => ({ offset, payload_text: payload })) };
  const filter = { dialect: 'cel', filter_text: 'n == 3' };
  const scan = { v: 1, source: { stream: 'shop', topic: 'orders' }, partition_id: 0, reply: 'count', count: 1000 };
  const body = isPreview
    ? { ...filter, segments: [segment], max_examined: 1000 }
    : { ...scan, segments: [segment], filters: [{ id: 'f', ...filter }], deadline_ms: 60_000 };
  return form === 'JSON list' ? Buffer.from(JSON.stringify(body)) : encodeMsgpack(body);
}

/** Resolves with false if the request got 429, or passed its deadline. */
async function send(address: string, burst: Burst, body: Uint8Array, shard: string, apiKey?: string): Promise<boolean> {
  const headers = {
    'content-type': burst.form === 'JSON list' ? 'application/json' : 'application/msgpack',
    'winnow-shard': shard,
    accept: 'application/json',
    ...(apiKey && { authorization: `Bearer ${apiKey}` }),
    ...(burst.isChunked && { 'transfer-encoding': 'chunked' }),
  };
  const url = `${address}/v1/${burst.isPreview ? 'filters/preview' : 'scan'}`;
  const [status, reply] = await new Promise<[number | undefined, string]>((resolve, reject) => {
    const call = request(url, { method: 'POST', headers, agent: false }, (response) => {
      text(response).then((all) => resolve([response.statusCode, all]), reject);
    });
    call.on('error', reject).end(body);
  });
  const { matched, stop } = JSON.parse(reply) as { matched?: number; stop?: string };
  if (status === 429 || stop === 'deadline') return false;
  const expected = burst.isPreview ? 10 : burst.records / 100;
  if (status !== 200 || matched !== expected)
    throw new Error(`Expected ${expected} matches, but got ${status}: ${reply.slice(0, 400)}`);
  return true;
}
