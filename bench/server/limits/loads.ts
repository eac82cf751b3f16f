/** The loads of `bench:limits`. Each says in plain JavaScript which records its filters match. */
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { FILTERS_PER_SCAN_MAX } from '../../../src/core/limits/limits.js';
import { scanRequest } from '../../engine/macro/scan-client.js';
import { CEL_CASES } from '../../engine/worst/cel.js';
import { JSON_CASES } from '../../engine/worst/json.js';
import type { WorstCase } from '../../engine/worst/worst-case.js';

export interface Scan {
  readonly body: Uint8Array;
  readonly type: string;
  /** The offsets that each filter matches. A filter's id is its index. */
  readonly matches: readonly (readonly number[])[];
  /** By offset, if the reply has records. */
  readonly payloads?: readonly string[];
}

export interface Load {
  readonly name: string;
  readonly callers: number;
  readonly shards: number;
  /** How long a caller waits before it reads a reply. */
  readonly stallMs?: number;
  /** Returns the function that makes a caller's next scan. */
  prepare(): (caller: number, sequence: number) => Scan;
}

interface Filter<Message> {
  readonly text: string;
  matches(message: Message): boolean;
}

type Form = 'JSON list' | 'MessagePack list' | 'MessagePack bytes';

const MIB = 2 ** 20;

/** Together, the callers take all 64 slots. */
export const LIMIT_LOADS: readonly Load[] = [
  { name: 'large bodies', callers: 12, shards: 2, prepare: () => inRotation(largeBodies()) },
  // The readers wait past the scans' deadline, so each scan holds its pages for as long as it can.
  { name: 'stalled readers', callers: 32, shards: 2, stallMs: 15_000, prepare: () => inRotation(largeReplies()) },
  { name: '4,096 regexes', callers: 8, shards: 1, prepare: () => inRotation([regexScan()]) },
  { name: 'changing lists', callers: 12, shards: 2, prepare: () => changingList },
];

export const WORST_LOAD: Load = {
  name: 'costliest filters',
  callers: 8,
  shards: 1,
  prepare: () => inRotation([...CEL_CASES, ...JSON_CASES].map(worstScan)),
};

function inRotation(scans: readonly Scan[]): ReturnType<Load['prepare']> {
  return (caller, sequence) => scans[(7 * caller + sequence) % scans.length]!;
}

/** Just under `http.msgpack_body_max` and `http.json_body_max`. */
function largeBodies(): Scan[] {
  const filters = [{ text: 'n == 3', matches: ({ n }: { n: number }) => n === 3 }];
  const messages = (count: number) => times(count, (at) => ({ n: at % 100, note: 'x'.repeat(1000) }));
  return [
    createScan(messages(63_000), filters, 'MessagePack list'),
    createScan(messages(63_000), filters, 'MessagePack bytes'),
    createScan(messages(7800), filters, 'JSON list'),
  ];
}

/** Many filters that each get a copy of every record, and one filter with pages of the largest size. */
function largeReplies(): Scan[] {
  const filter = { text: 'region == "eu"', matches: ({ region }: { region: string }) => region === 'eu' };
  const text = 'x'.repeat(20_000);
  const messages = (count: number) => times(count, (n) => ({ n, region: n % 9 ? 'eu' : 'us', text }));
  const records = { reply: 'records', deadline_ms: 10_000 };
  const many = createScan(
    messages(50),
    times(100, () => filter),
    'JSON list',
    { ...records, max_reply_bytes: MIB },
  );
  return [many, many, createScan(messages(500), [filter], 'MessagePack list', records)];
}

function regexScan(): Scan {
  const filters = times(FILTERS_PER_SCAN_MAX, (site) => {
    const pattern = `^site/${site}/[a-z]+/(temp|load)$`;
    const regex = new RegExp(pattern);
    return { text: `path.matches("${pattern}")`, matches: ({ path }: { path: string }) => regex.test(path) };
  });
  const messages = times(20, (at) => ({ path: `site/${at * 199}/hall/${at % 3 ? 'temp' : 'door'}` }));
  return createScan(messages, filters, 'JSON list');
}

/** Three lists, in each of which 64 filters leave and 64 join with every scan. One has 50 ids in each filter. */
function changingList(caller: number, sequence: number): Scan {
  const list = caller % 3;
  const [count, idsEach] = list === 0 ? [1000, 50] : [FILTERS_PER_SCAN_MAX, 1];
  const first = list * 1e7 + 64 * sequence;
  const filters = times(count, (at) => {
    const ids = times(idsEach, (id) => (first + at) * idsEach + id);
    return { text: `user in [${ids}]`, matches: ({ user }: { user: number }) => ids.includes(user) };
  });
  const messages = times(20, (at) => ({ user: (first + at * 61) * idsEach }));
  return createScan(messages, filters, 'JSON list');
}

/** No filter of `bench:worst` matches its payload. */
function worstScan({ filters, payload }: WorstCase): Scan {
  const entries = filters.map(({ dialect, document }, at) => ({
    id: String(at),
    dialect,
    filter_text: dialect === 'cel' ? document : JSON.stringify(document),
  }));
  const segments = [{ records: [{ offset: 0, payload: payload(MIB) }] }];
  const body = encodeMsgpack(scanRequest({ sparse: true, reply: 'offsets', filters: entries, segments }));
  return { body, type: 'application/msgpack', matches: filters.map(() => []) };
}

function createScan<Message>(
  messages: readonly Message[],
  filters: readonly Filter<Message>[],
  form: Form,
  more: { readonly reply?: string; readonly [budget: string]: unknown } = {},
): Scan {
  const payloads = messages.map((message) => JSON.stringify(message));
  const segment =
    form === 'MessagePack bytes'
      ? { format: 'ndjson', bytes: Buffer.from(`${payloads.join('\n')}\n`) }
      : { records: payloads.map((text, offset) => ({ offset, payload_text: text })) };
  const entries = filters.map(({ text }, at) => ({ id: String(at), dialect: 'cel', filter_text: text }));
  const request = scanRequest({
    sparse: true,
    reply: 'offsets',
    pages: 0,
    ...more,
    segments: [segment],
    filters: entries,
  });
  return {
    body: form === 'JSON list' ? Buffer.from(JSON.stringify(request)) : encodeMsgpack(request),
    type: form === 'JSON list' ? 'application/json' : 'application/msgpack',
    matches: filters.map((filter) => messages.flatMap((message, offset) => (filter.matches(message) ? offset : []))),
    ...(more.reply === 'records' && { payloads }),
  };
}

function times<Item>(count: number, make: (at: number) => Item): Item[] {
  return Array.from({ length: count }, (_, at) => make(at));
}
