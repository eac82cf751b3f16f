/** The demo's calls of `POST /v1/scan`. They use plain HTTP, as a broker would, so that nothing retries a 429. */
import { type IncomingMessage, request } from 'node:http';
import { createInterface } from 'node:readline';
import { text } from 'node:stream/consumers';
import type { EndFrame } from '../../src/api/reply-frames.js';
import { FILTER, TOPIC, type TopicRecord } from './topic.js';

export const STREAM_TYPE = 'application/x-ndjson';

/** The members that ask for all pages in one reply. */
export const ALL_PAGES = { count: 80, pages: 0 };

export interface Page {
  readonly examined: number;
  readonly next_scan_offset?: number;
  readonly stop: string;
  readonly records: readonly TopicRecord[];
}

/** A scan whose headers the service has answered. If it was admitted, it holds a slot and waits for its body. */
export interface OpenScan {
  readonly isAdmitted: boolean;
  /** Sends the body if the service wants it, and returns the reply. */
  send(members?: object): Promise<IncomingMessage>;
}

/** The lines of a request's body, with further `members` on the last. */
export function bodyLines(members: object): string[] {
  const lines = [
    { v: 1, store: 'kafka', source: { stream: 'kafka', topic: TOPIC }, partition_id: 0 },
    { filters: [{ id: 'safe', dialect: 'cel', filter_text: FILTER }] },
    members,
  ].map((line) => JSON.stringify(line).slice(1, -1));
  return `{${lines.join(',\n ')}}`.split('\n');
}

/**
 * Sends only a scan's headers. The service says "100 Continue" once the scan has its slot. So the caller decides how
 * long a shard is busy, however fast the machine is.
 */
export function openScan(address: string, shard: string, accept = 'application/json'): Promise<OpenScan> {
  const headers = { 'content-type': 'application/json', 'winnow-shard': shard, accept, expect: '100-continue' };
  const call = request(`${address}/v1/scan`, { method: 'POST', headers, agent: false });
  const reply = new Promise<IncomingMessage>((resolve, reject) => call.on('response', resolve).on('error', reject));
  const send = (members: object = { count: 10 }): Promise<IncomingMessage> => {
    call.end(bodyLines(members).join('\n'));
    return reply;
  };
  return Promise.race([
    new Promise<OpenScan>((resolve) => call.on('continue', () => resolve({ isAdmitted: true, send }))),
    reply.then(() => ({ isAdmitted: false, send: () => reply })),
  ]);
}

/** Yields the pages of the whole partition as they arrive. A large one takes several requests. */
export async function* streamPages(address: string, shard: string, start?: object): AsyncGenerator<Page> {
  const scan = await openScan(address, shard, STREAM_TYPE);
  const reply = await scan.send({ ...ALL_PAGES, start });
  if (reply.statusCode !== 200) throw new Error(`The scan was refused: ${await text(reply)}`);
  let end: EndFrame | undefined;
  for await (const line of createInterface({ input: reply })) {
    const frame = JSON.parse(line);
    if (frame.frame === 'error') throw new Error(`The scan failed: ${frame.problem.detail}`);
    if (frame.frame === 'page') yield { ...frame, records: frame.records.map(decoded) };
    if (frame.frame === 'end') end = frame;
  }
  if (end === undefined) throw new Error('The reply was cut off.');
  const { stop, continuation } = end.filters[0]!;
  if (stop === 'budget' || stop === 'deadline') yield* streamPages(address, shard, { continue: continuation });
  else if (stop !== 'end_of_visible') throw new Error(`The scan stopped early, with "${stop}".`);
}

function decoded({ offset, payload }: { offset: number; payload: string }): TopicRecord {
  return { offset, payload: Buffer.from(payload, 'base64') };
}
