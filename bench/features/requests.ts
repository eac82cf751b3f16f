/** Jobs that call a service over HTTP. Only the service's CPU time counts. */
import { basename, join, relative } from 'node:path';
import { crc32 } from 'node:zlib';
import { processNanoseconds } from '../../test/support/process-usage.js';
import type { ServiceProcess } from '../../test/support/service-process.js';
import { framesToEnd, scanRequest } from '../engine/macro/scan-client.js';
import type { Job, Run } from './feature.js';
import { type Input, LINES, SEGMENT_FILE, TOPICS } from './inputs.js';
import type { Stage } from './stage.js';

/** A frame of a scan or a search, in JSON. */
interface Frame {
  readonly frame: string;
  readonly stop?: string;
  readonly offset?: number;
  readonly offsets?: readonly number[];
  readonly records?: readonly { readonly offset: number }[];
  readonly filters?: readonly { readonly stop: string }[];
  readonly counts?: readonly { readonly count: number }[];
  readonly [member: string]: unknown;
}

const NDJSON = 'application/x-ndjson';
const MESSAGEPACK = 'application/vnd.winnow.frames+msgpack';

export const cel = (expression: string, options: object = {}): object => ({
  dialect: 'cel',
  filter_text: expression,
  ...options,
});

/** Rejects unless the service answers with success. `read` runs after the time is taken. */
export async function call(
  service: ServiceProcess,
  route: string,
  body: object,
  read: (reply: Buffer) => string,
  { accept = '*/*', method = 'POST' } = {},
): Promise<Run> {
  const request = { method, headers: { 'content-type': 'application/json', accept }, body: JSON.stringify(body) };
  const before = processNanoseconds(service.pid);
  const response = await fetch(`${service.address}/v1/${route}`, request);
  const reply = Buffer.from(await response.arrayBuffer());
  const cpuMs = (processNanoseconds(service.pid) - before) / 1e6;
  if (!response.ok) throw new Error(`${route} was answered with ${response.status}: ${reply}`);
  return { cpuMs, answer: read(reply) };
}

function parseFrames(reply: Buffer): Frame[] {
  return reply
    .toString()
    .trimEnd()
    .split('\n')
    .map((line) => JSON.parse(line));
}

/** A line for each match, which begins with its offset. */
function readJsonPages(reply: Buffer): string {
  const frames = parseFrames(reply);
  const last = frames.at(-1)!;
  if (!last.filters?.every(({ stop }) => stop === 'end_of_visible'))
    throw new Error(`A scan ended early: ${JSON.stringify(last)}`);
  const format = (record: { offset: number }): string => `${record.offset}\t${crc32(JSON.stringify(record))}`;
  return frames.flatMap<number | string>(({ offsets, records }) => offsets ?? records?.map(format) ?? []).join('\n');
}

function readMessagePackPages(reply: Buffer): string {
  return framesToEnd(reply)
    .flatMap(({ records }) => records?.offsets ?? [])
    .join('\n');
}

function scanBodyFor(stage: Stage, path: string, filter: object, fields: object): object {
  const file = relative(stage.options.data, path);
  const segment = file.endsWith('-0') ? { path: join(file, SEGMENT_FILE), format: 'kafka' } : { path: file };
  const segments = [{ store: 'files', sealed: true, ...segment }];
  return scanRequest({ segments, filters: [{ id: 'bench', ...filter }], reply: 'offsets', ...fields });
}

export interface ScanOptions {
  /** Fields of the request. By default, it asks for the offsets of the matches. */
  readonly fields?: object;
  readonly settings?: Record<string, string>;
  readonly isMessagePack?: boolean;
}

export function scan(name: string, input: Input, filter: object, options: ScanOptions = {}): Job {
  const [accept, read] = options.isMessagePack ? [MESSAGEPACK, readMessagePackPages] : [NDJSON, readJsonPages];
  return {
    name,
    isWarm: true,
    async run(stage, records) {
      const body = scanBodyFor(stage, input(stage.options.data, records), filter, options.fields ?? {});
      return call(await stage.service(options.settings), 'scan', body, read, { accept });
    },
  };
}

/** Starts a new service, and takes all its CPU time up to the end of its first scan. */
export function firstScan(filter: object): Job {
  return {
    name: 'a new service',
    async run(stage, records) {
      const body = scanBodyFor(stage, LINES(stage.options.data, records), filter, {});
      const service = await stage.startService();
      try {
        const { answer } = await call(service, 'scan', body, readJsonPages, { accept: NDJSON });
        return { cpuMs: processNanoseconds(service.pid) / 1e6, answer };
      } finally {
        await service.stop();
      }
    },
  };
}

/** A line for each match, which begins with its offset, and one for each row of counts, which begins with the count. */
function readSearch(reply: Buffer, member: string | undefined): string {
  const frames = parseFrames(reply);
  const last = frames.at(-1)!;
  const problem = frames.find(({ frame }) => frame === 'problem');
  if (problem !== undefined || (last.stop !== 'end_of_range' && last.stop !== 'limit'))
    throw new Error(`A search ended early: ${JSON.stringify(problem ?? last)}`);
  if (member !== undefined) return JSON.stringify(last[member]);
  const matches = frames
    .filter(({ frame }) => frame === 'record')
    .map(({ offset, payload, values }) => `${offset}\t${crc32(JSON.stringify([payload, values]))}`);
  return [...matches, ...(last.counts ?? []).map((row) => `${row.count}\t${JSON.stringify(row)}`)].join('\n');
}

/** With `member`, the answer is that member of the last frame. */
export function callSearch(service: ServiceProcess, body: object, member?: string): Promise<Run> {
  return call(service, 'search', { deadline_ms: 60_000, ...body }, (reply) => readSearch(reply, member));
}

function topicFields(stage: Stage, input: Input, records: number): object {
  const topic = basename(input(stage.options.data, records), '-0');
  return { store: 'topics', source: { stream: 'topics', topic } };
}

export function search(fields: object, { input = TOPICS.json, member }: { input?: Input; member?: string } = {}): Job {
  return {
    name: 'a plain search',
    isWarm: true,
    run: async (stage, records) =>
      callSearch(await stage.service(), { ...topicFields(stage, input, records), ...fields }, member),
  };
}

/** Calls a route that examines the whole topic as its sample. The answer has these members of the reply. */
export function sample(route: string, fields: object, members: readonly string[]): Job {
  function read(reply: Buffer): string {
    const parsed = JSON.parse(reply.toString());
    if (members.some((member) => !(member in parsed))) throw new Error(`${route} gave only ${Object.keys(parsed)}.`);
    return JSON.stringify(members.map((member) => parsed[member]));
  }
  return {
    name: route,
    isWarm: true,
    async run(stage, records) {
      const body = { ...topicFields(stage, TOPICS.json, records), max_examined: records, ...fields };
      return call(await stage.service(), route, body, read);
    },
  };
}
