/** Shared page buffers are used again only when sockets and workers are done with them, and none is lost. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { connect } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { PageMemory } from '../../../src/core/page-memory.js';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import {
  ask,
  eventually,
  FAULTY_WORKER,
  framesOfText,
  open,
  scanBody,
  script,
  serviceWith,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { decodeMsgpackFrames } from '../../support/msgpack-frames.js';

const SINGLE = 'application/msgpack';
const FRAMES = 'application/vnd.winnow.frames+msgpack';
/** More than a socket takes while nobody reads. */
const RECORDS = 800;

let service: TestService;
let memory: PageMemory;

const line = (letter: string): string => `{"a":"${letter.repeat(10_000)}"}`;
const headersFor = (accept: string): Record<string, string> => ({ accept, 'content-type': SINGLE });

function bodyOf(letter: string, records: number, more: object = {}): Uint8Array {
  const segments = [{ format: 'ndjson', bytes: Buffer.from(`${line(letter)}\n`.repeat(records)) }];
  return encodeMsgpack({ ...JSON.parse(scanBody()), segments, count: 1000, max_reply_bytes: 8 << 20, ...more });
}

function expectOnly(letter: string, records: number, reply: Uint8Array): void {
  const frames = decodeMsgpackFrames(reply) as { records?: { bytes: Uint8Array } }[];
  const text = Buffer.concat(frames.flatMap((frame) => frame.records?.bytes ?? [])).toString('latin1');
  expect(text.replaceAll('\n', '') === line(letter).repeat(records)).toBe(true);
}

async function scanOther(records: number): Promise<void> {
  expectOnly('b', records, (await ask(service, { headers: headersFor(SINGLE), body: bodyOf('b', records) })).bytes);
}

/** Runs `send`, and waits until that many scans have ended. */
async function scansEnd<T>(count: number, send: () => T): Promise<T> {
  const ends = vi.spyOn(memory, 'freeAll');
  const sent = send();
  await eventually(() => ends.mock.calls.length === count);
  ends.mockRestore();
  return sent;
}

async function unread(accept: string): Promise<IncomingMessage> {
  const request = open(service, { headers: headersFor(accept) });
  const [response] = await scansEnd(1, () => once(request.end(bodyOf('a', RECORDS)), 'response'));
  expect(memory.heldCount).toBeGreaterThan(0);
  return response as IncomingMessage;
}

beforeAll(async () => {
  const holders = vi.spyOn(PageMemory.prototype, 'newHolder');
  const env = { WINNOW_SLICE_KILL_AFTER: '3s', WINNOW_SLICE_RECORDS_MAX: '10' };
  service = await serviceWith(env, { workerUrl: FAULTY_WORKER });
  await scanOther(10);
  memory = holders.mock.contexts[0] as PageMemory;
  holders.mockRestore();
});
afterEach(() => eventually(() => memory.heldCount === 0));
afterAll(stopServices);

describe.each([SINGLE, FRAMES])('with %s', (accept) => {
  it('a slow client gets its own records, although another scan ran meanwhile', async () => {
    const response = await unread(accept);
    await scanOther(RECORDS);
    expectOnly('a', RECORDS, await buffer(response));
  });

  it('a client that vanishes gives its buffer back', async () => {
    (await unread(accept)).destroy();
    await scanOther(10);
  });

  it('so does a pipelined reply that never got its turn', async () => {
    const socket = connect(service.port, '127.0.0.1');
    const requests = [bodyOf('a', RECORDS), bodyOf('c', 1)].flatMap((body) => {
      const head = `POST /v1/scan HTTP/1.1\r\nhost: localhost\r\naccept: ${accept}\r\ncontent-type: ${SINGLE}\r\n`;
      return [Buffer.from(`${head}content-length: ${body.length}\r\n\r\n`), body];
    });
    await scansEnd(2, () => socket.write(Buffer.concat(requests)));
    expect(memory.heldCount).toBe(2);
    socket.destroy();
  });
});

it.each(['application/json', 'application/x-ndjson'])('a shared page is sent unchanged as %s', async (accept) => {
  const { text, headers } = await ask(service, { headers: headersFor(accept), body: bodyOf('é', 30) });
  const records = framesOfText(text).flatMap((frame) => (frame['records'] ?? []) as { payload: string }[]);
  expect(headers['content-type']).toBe(accept);
  expect(records.map(({ payload }) => Buffer.from(payload, 'base64').toString())).toEqual(Array(30).fill(line('é')));
});

it.each(['dies', 'hangs'])('the pages of a worker that %s are freed', async (topic) => {
  const body = bodyOf('a', 100, { ...script(topic), count: 7, pages: 0 });
  const reply = await ask(service, { headers: headersFor(FRAMES), body });
  expect(reply.text).toContain('backend');
  await scanOther(100);
});
