/**
 * A small log server that lets Winnow filter its reads (docs/guides/call-from-a-broker.md). It keeps one partition of
 * JSON lines in memory.
 *
 *     POST /records                        appends the body as one record
 *     GET  /records?where=CEL&from=OFFSET  returns a page of matches, and the offset to read next
 *
 * Only the reader keeps a position, and only a page moves it. So a read that fails can always be repeated.
 */
import { isUtf8 } from 'node:buffer';
import { createServer, type IncomingMessage, type Server } from 'node:http';
import { buffer } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';

/** A segment is sent again for each of its pages, so it is small. Any record then fits a page of 1 MiB, too. */
const SEGMENT_BYTES_MAX = 64 * 1024;
/** Enough to outlast a burst. A longer overload is passed on to the reader, so that reads don't pile up here. */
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

interface Segment {
  readonly baseOffset: number;
  bytes: Buffer;
}

/** The members of Winnow's page that this server uses. */
interface ScanPage {
  readonly records: readonly { readonly offset: number; readonly payload: string }[];
  readonly next_scan_offset?: number;
  readonly left_out?: Readonly<Record<string, number>>;
  readonly fault?: { readonly reason: string };
  readonly warnings?: readonly object[];
}

class Log {
  readonly segments: Segment[] = [{ baseOffset: 0, bytes: Buffer.alloc(0) }];
  endOffset = 0;

  append(line: Buffer): number {
    const last = this.segments.at(-1)!;
    if (last.bytes.length + line.length <= SEGMENT_BYTES_MAX) last.bytes = Buffer.concat([last.bytes, line]);
    else this.segments.push({ baseOffset: this.endOffset, bytes: line });
    return this.endOffset++;
  }
}

/** Returns the server. Start it with `listen`. */
export function logServer(options: LogServerOptions): Server {
  const log = new Log();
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
  const bytes = await buffer(request);
  const line = bytes.toString().trim();
  // Winnow numbers the lines that aren't blank. Any other record would shift the offsets after it.
  if (!isUtf8(bytes) || line === '' || line.includes('\n')) return refusal(400, 'A record must be one line of UTF-8.');
  return Response.json({ offset: log.append(Buffer.from(`${line}\n`)) });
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
  if (!Number.isInteger(from) || from < 0 || from > log.endOffset)
    return refusal(400, `\`from\` must be an offset from 0 to ${log.endOffset}.`);

  const segment = log.segments.findLast(({ baseOffset }) => baseOffset <= from)!;
  const request = {
    v: 1,
    source: { stream: 'logs', topic: 'events' },
    partition_id: 0,
    segments: [{ format: 'ndjson', base_offset: segment.baseOffset, bytes: segment.bytes.toString('base64') }],
    filters: [{ id: 'reader', dialect: 'cel', codec: 'json', filter_text: where }],
    start: { offset: from },
  };
  const reply = await scan(JSON.stringify(request), options, signal);
  if (!reply.ok) {
    const retryAfter = reply.headers.get('retry-after');
    const headers = retryAfter === null ? {} : { 'retry-after': retryAfter };
    return Response.json(await reply.json(), { status: reply.status, headers });
  }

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
    is_at_end: next === log.endOffset,
  });
}

/** Sends a scan, and repeats it while Winnow asks for that. Returns the last reply. */
async function scan(body: string, options: LogServerOptions, signal: AbortSignal): Promise<Response> {
  const { address, shard, token, wait = sleep } = options;
  const headers = new Headers({ 'content-type': 'application/json', 'winnow-shard': shard });
  if (token !== undefined) headers.set('authorization', `Bearer ${token}`);
  for (let attempt = 1; ; attempt++) {
    const reply = await fetch(new URL('/v1/scan', address), { method: 'POST', headers, body, signal });
    if ((reply.status !== 429 && reply.status !== 503) || attempt === ATTEMPTS_MAX) return reply;
    await reply.body?.cancel();
    // Up to half as long again, so that refused scans don't all come back at once.
    const seconds = Number(reply.headers.get('retry-after') ?? 1);
    await wait(seconds * 1000 * (1 + Math.random() / 2), signal);
  }
}

function sleep(delayMs: number, signal: AbortSignal): Promise<void> {
  return setTimeout(delayMs, undefined, { signal });
}

function refusal(status: number, detail: string): Response {
  return Response.json({ detail }, { status });
}
