/** Scans' bodies lie in memory that other callers have used, and will use. Nobody may see another's bytes. */
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as textOf } from 'node:stream/consumers';
import tls from 'node:tls';
import {
  afterAll,
  afterEach,
  beforeAll,
  beforeEach,
  describe,
  expect,
  it,
  type MockInstance,
  onTestFinished,
  vi,
} from 'vitest';
import { SMALL_BODY_BYTES_MAX } from '../../../src/core/limits/service-limits.js';
import { ScanPool } from '../../../src/server/pool/scan-pool.js';
import { BodyMemory } from '../../../src/server/run/body-memory.js';
import { planSchemas } from '../../../src/engine/scan/plan/plan-schemas.js';
import { replyMemory, reuseReplyMemory } from '../../../src/connectors/remote/reply-memory.js';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { makeIdentity } from '../../support/certificates.js';
import {
  ask,
  eventually,
  FAULTY_WORKER,
  framesOfText,
  open,
  replyTo,
  scanBody,
  script,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../support/http-service.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';

const BODY_WORKER = new URL('../../../dist/test/support/body-worker.js', import.meta.url);
const SETTINGS = { WINNOW_SLICE_RECORDS_MAX: '16' };
/** With so much beside its segments, a JSON body of the usual size here is decoded by a worker. */
const PADDING = ' '.repeat(SMALL_BODY_BYTES_MAX);

let take: MockInstance<BodyMemory['take']>;
beforeEach(() => {
  // More than the pool keeps empties it, so that earlier tests don't decide which memory a body gets.
  reuseReplyMemory(replyMemory(2 ** 26));
  take = vi.spyOn(BodyMemory.prototype, 'take');
});
afterEach(() => void vi.restoreAllMocks());
afterAll(stopServices);

/** Returns the memory that bodies got since the last call. */
function taken(): ArrayBufferLike[] {
  const buffers = take.mock.results.map(({ value }) => value.buffer);
  take.mockClear();
  return buffers;
}

const isReused = (earlier: ArrayBufferLike[]): boolean => taken().some((buffer) => earlier.includes(buffer));
const linesOf = (owner: string, bytes = 3000): string[] =>
  Array.from({ length: 100 }, (_, at) => JSON.stringify({ a: `${at}`.padEnd(bytes, owner) }));
const payloadsOf = (text: string): string[] =>
  framesOfText(text).flatMap(({ records = [] }) =>
    (records as { payload: string }[]).map(({ payload }) => atob(payload)),
  );

describe.each([
  ['msgpack', 'the main thread', 'kernel'],
  ['msgpack', 'the main thread', 'walker'],
  ['json', 'the main thread', 'kernel'],
  ['json', 'a worker', 'kernel'],
])('a body in %s, decoded by %s, with the %s,', (encoding, decoder, engine) => {
  const padding = decoder === 'a worker' ? PADDING : '';
  const headers = { 'content-type': `application/${encoding}`, accept: 'application/x-ndjson' };
  let service: TestService;
  beforeAll(async () => {
    service = await serviceWith({ ...SETTINGS, WINNOW_POOL_ENGINE: engine }, { workerUrl: FAULTY_WORKER });
  });

  /** The segment comes last, so that old bytes follow it directly. */
  function bodyWith(format: string, bytes: Buffer, more: object = {}): Buffer {
    const head = JSON.parse(scanBody({ count: 1000, max_reply_bytes: 2 ** 23, ...more, segments: undefined }));
    return encoding === 'json'
      ? Buffer.from(padding + JSON.stringify({ ...head, segments: [{ format, bytes: bytes.toString('base64') }] }))
      : Buffer.from(encodeMsgpack({ ...head, segments: [{ format, bytes }] }));
  }
  const bodyOf = (lines: string[], more?: object): Buffer => bodyWith('ndjson', Buffer.from(lines.join('\n')), more);
  const send = (body: Buffer) => ask(service, { headers, body });
  const idle = () => eventually(async () => (await stat(service, 'winnow_scans_running')) === 0);

  async function expectOwnRecords(lines: string[]): Promise<void> {
    expect(payloadsOf((await send(bodyOf(lines))).text)).toEqual(lines);
  }

  it('gets the memory of a longer one, and none of its records', async () => {
    await expectOwnRecords(linesOf('x'));
    const first = taken();
    await expectOwnRecords(linesOf('y').slice(0, 95));
    expect(isReused(first)).toBe(true);
  });

  it('shows nothing of an aborted upload', async () => {
    const body = bodyOf(linesOf('x'));
    const upload = open(service, { headers: { ...headers, 'content-length': `${body.length}` } });
    upload.write(body.subarray(0, -1));
    await eventually(() => take.mock.calls.length > 0);
    const aborted = taken();
    upload.destroy();
    await idle();
    await expectOwnRecords(linesOf('y').slice(0, 95));
    expect(isReused(aborted)).toBe(true);
  });

  it('is not completed by old bytes if it ends inside its segment', async () => {
    const body = bodyOf(linesOf('x'));
    await send(body);
    const first = taken();
    expect((await send(body.subarray(0, -100))).status).toBe(400);
    expect(isReused(first)).toBe(true);
  });

  it("is not completed by old bytes if a batch's length points beyond it", async () => {
    const batch = Buffer.from(kafkaBatch({ records: linesOf('x').map((value) => ({ value })) }));
    expect(payloadsOf((await send(bodyWith('kafka', batch))).text)).toHaveLength(100);
    const first = taken();
    expect((await send(bodyWith('kafka', batch.subarray(0, -100)))).status).toBe(422);
    expect(isReused(first)).toBe(true);
  });

  it('keeps its memory after a cancel, while a worker has it', async () => {
    const { run } = ScanPool.prototype;
    let goOn: (() => void) | undefined;
    const tasks = vi.spyOn(ScanPool.prototype, 'run');
    tasks.mockImplementationOnce(async function (this: ScanPool, ...given) {
      await new Promise<void>((resolve) => (goOn = resolve));
      return run.apply(this, given);
    });
    const cancelled = open(service, { headers }).end(bodyOf(linesOf('x')));
    await eventually(() => goOn !== undefined);
    const isDecoding = tasks.mock.calls[0]![0].kind === 'body';
    expect(isDecoding).toBe(decoder === 'a worker');
    const held = taken();
    service.lines.length = 0;
    cancelled.destroy();
    await eventually(() => service.lines.some(({ outcome }) => outcome === 'client_gone'));
    const next = expectOwnRecords(linesOf('y'));
    await eventually(() => take.mock.calls.length >= held.length);
    goOn!();
    await next;
    // JSON text goes back once it is decoded. The segments lie in what was taken last.
    expect(isReused(isDecoding ? held : held.slice(-1))).toBe(false);
  });

  it('never passes on the segments of a lost worker', async () => {
    const { text } = await send(bodyOf(linesOf('x'), { ...script('dies'), count: 1, pages: 100 }));
    expect(framesOfText(text).at(-1)).toMatchObject({ problem: { code: 'backend' } });
    const lost = taken().slice(-1);
    await expectOwnRecords(linesOf('y'));
    expect(isReused(lost)).toBe(false);
  });

  it('may be overwritten while its pages wait for a slow reader', async () => {
    const lines = linesOf('x', 55_000);
    const slow = open(service, { headers: { ...headers, accept: 'application/json' } }).end(bodyOf(lines));
    const [reply] = await once(slow, 'response');
    await idle();
    const first = taken();
    await expectOwnRecords(linesOf('y', 55_000));
    expect(isReused(first)).toBe(true);
    expect(payloadsOf(await textOf(reply))).toEqual(lines);
  });

  it('stays whole while it grows in chunks beside others', async () => {
    const all = [...'wxyz'].map((owner) => linesOf(owner));
    const replies = all.map(async (lines) => {
      const chunked = open(service, { headers: { ...headers, 'transfer-encoding': 'chunked' } });
      return payloadsOf((await replyTo(chunked.end(bodyOf(lines)))).text);
    });
    expect(await Promise.all(replies)).toEqual(all);
  });

  it.each(['TCP', 'TLS'])('stays whole in a pipeline over %s', async (transport) => {
    const socket = transport === 'TLS' ? await connectWithTls(service) : connect(service.port, '127.0.0.1');
    const all = [linesOf('x'), linesOf('y', 100), linesOf('z')];
    const requests = all.flatMap((lines, at) => {
      const body = bodyOf(lines);
      const head =
        `POST /v1/scan HTTP/1.1\r\nhost: localhost\r\naccept: application/json\r\ncontent-length: ${body.length}\r\n` +
        `content-type: application/${encoding}\r\nconnection: ${at === 2 ? 'close' : 'keep-alive'}\r\n\r\n`;
      return [Buffer.from(head), body];
    });
    socket.write(Buffer.concat(requests));
    const pages = (await textOf(socket)).split(/HTTP\/1\.1 .*?\r\n\r\n/s).slice(1);
    expect(pages.map(payloadsOf)).toEqual(all);
  });

  it('leaves the buffer of an injected request to its owner', async () => {
    const payload = bodyOf(linesOf('x'));
    const reply = await service.app.inject({
      method: 'POST',
      url: '/v1/scan',
      headers: { ...headers, accept: 'application/json' },
      payload,
    });
    expect(payloadsOf(reply.body)).toEqual(linesOf('x'));
    expect(payload.equals(bodyOf(linesOf('x')))).toBe(true);
  });

  it('leaves its chunks to another listener', async () => {
    const chunks: Buffer[] = [];
    service.app.server.prependOnceListener('request', (request: IncomingMessage) => {
      request.pause().on('data', (chunk) => chunks.push(chunk));
    });
    await expectOwnRecords(linesOf('x'));
    expect(Buffer.concat(chunks).equals(bodyOf(linesOf('x')))).toBe(true);
  });

  it('is admitted if its segment fills the whole budget of inline bytes', async () => {
    const small = await serviceWith({ WINNOW_ADMISSION_INLINE_BYTES_MAX: '1 MiB' });
    const body = bodyWith('ndjson', Buffer.alloc(2 ** 20, `${'{}'.padEnd(1023)}\n`));
    expect((await ask(small, { headers, body })).status).toBe(200);
  });
});

it('the memory of a JSON body is never passed on if its worker is lost while it decodes', async () => {
  const service = await serviceWith({}, { workerUrl: BODY_WORKER });
  const { run } = ScanPool.prototype;
  vi.spyOn(ScanPool.prototype, 'run').mockImplementationOnce(function (this: ScanPool) {
    return run.call(this, { kind: 'body', bytes: new TextEncoder().encode('dies') });
  });
  const body = PADDING + scanBody({ segments: [{ format: 'ndjson', bytes: btoa(linesOf('x').join('\n')) }] });
  expect(JSON.parse((await ask(service, { body })).text)).toMatchObject({ code: 'backend' });
  const lost = taken();
  expect(lost.length).toBe(2);
  expect(payloadsOf((await ask(service, { body })).text)).toEqual(linesOf('x'));
  expect(isReused(lost)).toBe(false);
});

it('a schema, which workers cache, is no view of the body', () => {
  const body = Buffer.from(new SharedArrayBuffer(3)).fill(1);
  const planned = planSchemas([{ id: 1, source: { kind: 'protobuf', descriptor_set: body, message_type: 'a.B' } }]);
  body.fill(2);
  expect(planned).toMatchObject([{ source: { descriptorSet: Uint8Array.of(1, 1, 1) } }]);
});

/** The service has no TLS of its own, so its server is handed the decrypted socket. */
async function connectWithTls({ app }: TestService): Promise<Socket> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-bodies-'));
  const pem = readFileSync(makeIdentity(folder, 'localhost').both);
  rmSync(folder, { recursive: true });
  const front = tls.createServer({ key: pem, cert: pem }, (socket) => app.server.emit('connection', socket));
  onTestFinished(() => void front.close());
  await once(front.listen(0, '127.0.0.1'), 'listening');
  const { port } = front.address() as AddressInfo;
  return tls.connect({ host: '127.0.0.1', port, servername: 'localhost', ca: pem });
}
