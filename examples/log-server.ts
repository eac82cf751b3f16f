/**
 * A small log server that lets Winnow filter its reads (docs/guides/call-from-a-broker.md). It keeps one partition in
 * memory, and hands it over as a list of records.
 *
 *     POST /records                        appends the body as one record
 *     GET  /records?where=CEL&from=OFFSET  returns a page of matches, and the offset to read next
 *
 * Only the reader keeps a position, and only a page moves it. So a read that fails can always be repeated.
 */
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** What a page doesn't reach is sent again, so a segment is small. Any record then fits a page of 1 MiB, too. */
const SEGMENT_BYTES_MAX = 64 * 1024;
const SEGMENT_RECORDS_MAX = 1000;
/** Enough to outlast a burst or a quick restart. A longer failure is passed on to the reader, so that reads don't pile up here. */
const ATTEMPTS_MAX = 4;

export interface LogServerOptions {
  /** Winnow's address, such as `http://127.0.0.1:7373`. */
  readonly address: string;
  /** This server's name. Winnow limits each shard's scans, and lets the shards take turns. */
  readonly shard: string;
  /** A key with the scope `scan`, if Winnow requires one. */
  readonly token?: string;
  /** Waits before a retry. The default is a timer. */
  readonly wait?: (delayMs: number, signal: AbortSignal) => Promise<void>;
}

/** A record as Winnow takes and returns it. The payload is in base64. */
interface ListedRecord {
  readonly offset: number;
  readonly payload: string;
}

/** The members of Winnow's page that this server uses. */
interface ScanPage {
  readonly records: readonly ListedRecord[];
  readonly next_scan_offset?: number;
  readonly left_out?: Readonly<Record<string, number>>;
  readonly fault?: { readonly reason: string };
  readonly warnings?: readonly object[];
}

/** The payloads, by offset. */
type Log = Buffer[];

/** Returns the server. Start it with `listen`. */
export function logServer(options: LogServerOptions): Server {
  const log: Log = [];
  const answer = async (request: IncomingMessage, signal: AbortSignal): Promise<Response> => {
    const { pathname, searchParams } = new URL(request.url!, 'http://localhost');
    if (pathname === '/records' && request.method === 'POST') return append(log, request);
    if (pathname === '/records' && request.method === 'GET') return read(log, searchParams, options, signal);
    return refusal(404, 'Use GET or POST on /records.');
  };
  return createServer(async (request, response) => {
    // A reader that leaves cancels its scan, which frees the shard's slot.
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    const reply = await answer(request, gone.signal).catch((error: unknown) => refusal(502, String(error)));
    response.writeHead(reply.status, Object.fromEntries(reply.headers)).end(await reply.text());
  });
}

async function append(log: Log, request: IncomingMessage): Promise<Response> {
  if (Number(request.headers['content-length'] ?? Infinity) >= SEGMENT_BYTES_MAX)
    return refusal(413, `A record needs a Content-Length below ${SEGMENT_BYTES_MAX}.`);
  return Response.json({ offset: log.push(await buffer(request)) - 1 });
}

function segmentAt(log: Log, from: number): ListedRecord[] {
  const records: ListedRecord[] = [];
  let bytes = 0;
  for (const payload of log.slice(from, from + SEGMENT_RECORDS_MAX)) {
    bytes += payload.length;
    if (bytes > SEGMENT_BYTES_MAX) break;
    records.push({ offset: from + records.length, payload: payload.toString('base64') });
  }
  return records;
}

async function read(
  log: Log,
  query: URLSearchParams,
  options: LogServerOptions,
  signal: AbortSignal,
): Promise<Response> {
  const where = query.get('where');
  const from = Number(query.get('from') ?? 0);
  if (where === null) return refusal(400, 'Give a filter in `where`. To read every record, give `true`.');
  if (!Number.isInteger(from) || from < 0 || from > log.length)
    return refusal(400, `\`from\` must be an offset from 0 to ${log.length}.`);

  const request = {
    v: 1,
    source: { stream: 'logs', topic: 'events' },
    partition_id: 0,
    segments: [{ records: segmentAt(log, from) }],
    filters: [{ id: 'reader', dialect: 'cel', codec: 'json', filter_text: where }],
  };
  const reply = await scan(JSON.stringify(request), options, signal);
  if (!reply.ok) return reply;

  const page = (await reply.json()) as ScanPage;
  const next = page.next_scan_offset ?? from;
  // The records before a fault are served first. The read that starts at the fault then fails.
  if (page.fault !== undefined && next === from)
    return refusal(
      422,
      `The filter can't evaluate record ${from} (${page.fault.reason}). To skip it, read from ${from + 1}.`,
    );
  return Response.json({
    // Payloads stay text, because parsing them would round large integers.
    records: page.records.map(({ offset, payload }) => ({ offset, text: Buffer.from(payload, 'base64').toString() })),
    left_out: page.left_out,
    warnings: page.warnings,
    next,
    // Winnow's `end_of_visible` is only the end of the segment that it was sent.
    is_at_end: next === log.length,
  });
}

/** Sends a scan, and repeats it while it may succeed later. Returns the last reply. */
async function scan(body: string, options: LogServerOptions, signal: AbortSignal): Promise<Response> {
  const { wait = sleep } = options;
  for (let attempt = 1; ; attempt++) {
    const reply = await send(body, options, signal);
    if (reply.ok || attempt === ATTEMPTS_MAX) return reply;
    const { retryable } = (await reply.clone().json()) as { retryable?: boolean };
    if (retryable !== true) return reply;
    // Up to half as long again, so that refused scans don't all come back at once.
    const seconds = Number(reply.headers.get('retry-after')) || 1;
    await wait(seconds * 1000 * (1 + Math.random() / 2), signal);
  }
}

/** Makes one attempt, and reads its whole reply. A lost connection and a balancer's error become problems too. */
async function send(body: string, { address, shard, token }: LogServerOptions, signal: AbortSignal): Promise<Response> {
  const headers = new Headers({ 'content-type': 'application/json', 'winnow-shard': shard });
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`);
  try {
    const reply = await fetch(new URL('/v1/scan', address), { method: 'POST', headers, body, signal });
    const retryAfter = reply.headers.get('retry-after');
    const passedOn: Record<string, string> = retryAfter === null ? {} : { 'retry-after': retryAfter };
    return Response.json(await reply.json(), { status: reply.status, headers: passedOn });
  } catch (error) {
    const detail = `Winnow didn't answer: ${String((error as Error).cause ?? error)}`;
    return Response.json({ detail, retryable: true }, { status: 502 });
  }
}

function sleep(delayMs: number, signal: AbortSignal): Promise<void> {
  return setTimeout(delayMs, undefined, { signal });
}

function refusal(status: number, detail: string): Response {
  return Response.json({ detail }, { status });
}
