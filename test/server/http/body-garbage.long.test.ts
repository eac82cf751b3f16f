/** Shared memory doesn't make V8 collect garbage. Bodies that don't go back to the pool must not pile up all the same. */
import { afterAll, afterEach, beforeAll, expect, it, vi } from 'vitest';
import { POOLED_BODY_BYTES_MAX, WORKER_BODY_BYTES_MIN } from '../../../src/core/limits/service-limits.js';
import { ScanPool } from '../../../src/server/pool/scan-pool.js';
import { BodyMemory } from '../../../src/server/run/body-memory.js';
import { encodeMsgpack } from '../../../src/api/msgpack.js';
import { ask, scanBody, serviceWith, stopServices, type TestService } from '../../support/http-service.js';

const MIB = 1024 * 1024;
const SENT_MIB = 512;

let service: TestService;
beforeAll(async () => {
  service = await serviceWith({});
});
afterEach(() => void vi.restoreAllMocks());
afterAll(stopServices);

async function growthMibOf(request, status) {
  let [lowMib, growthMib] = [Infinity, 0];
  for (let sent = 0; sent < SENT_MIB * MIB; sent += request.body.length) {
    expect((await ask(service, request)).status).toBe(status);
    const usedMib = process.memoryUsage().arrayBuffers / MIB;
    lowMib = Math.min(lowMib, usedMib);
    growthMib = Math.max(growthMib, usedMib - lowMib);
  }
  return growthMib;
}

const garbage = (bytes) => Buffer.alloc(bytes, 0xc1);
const withUnknownMember = (bytes) =>
  Buffer.from(scanBody({ segments: [{ format: 'ndjson', bytes: 'A'.repeat(bytes) }], nope: 1 }));

it.each([
  ['that a worker refuses', '/v1/scan', 'json', 8 * MIB, garbage],
  ['that are refused after a worker has read them', '/v1/scan', 'json', 7 * MIB, withUnknownMember],
  ['that are too large for the pool', '/v1/scan', 'msgpack', POOLED_BODY_BYTES_MAX + 1, garbage],
  ['of a route without the pool', '/v1/filters/preview', 'msgpack', 16 * MIB, garbage],
])('bodies %s are freed in time', { timeout: 60_000 }, async (_, path, encoding, bytes, bodyOf) => {
  const request = { path, headers: { 'content-type': `application/${encoding}` }, body: bodyOf(bytes) };
  expect(await growthMibOf(request, 400)).toBeLessThan(SENT_MIB * 0.6);
});

it('scanned bodies that are too large for the pool are freed in time', { timeout: 60_000 }, async () => {
  const segments = [{ format: 'ndjson', bytes: Buffer.alloc(POOLED_BODY_BYTES_MAX, '{"b":1}\n') }];
  const body = Buffer.from(encodeMsgpack({ ...JSON.parse(scanBody({ max_examined: 1 })), segments }));
  const request = { headers: { 'content-type': 'application/msgpack' }, body };
  expect(await growthMibOf(request, 200)).toBeLessThan(SENT_MIB * 0.6);
});

it('JSON bodies that go back to the pool make no worker collect garbage', async () => {
  const postMessage = vi.spyOn(MessagePort.prototype, 'postMessage');
  const body = scanBody({
    segments: [{ format: 'ndjson', bytes: btoa('{"b":1}\n'.repeat(MIB / 2)) }],
    max_examined: 1,
  });
  for (let round = 0; round < 30; round += 1) expect((await ask(service, { body })).status).toBe(200);
  // The first bodies may get new memory.
  expect(postMessage.mock.calls.filter(([order]) => order === 'collect').length).toBeLessThanOrEqual(1);
});

it("a segment that is base64 in MessagePack isn't copied for each slice", async () => {
  const run = vi.spyOn(ScanPool.prototype, 'run');
  const segments = [{ format: 'ndjson', bytes: btoa('{"b":1}\n'.repeat(10_000)) }];
  const body = Buffer.from(encodeMsgpack(JSON.parse(scanBody({ segments }))));
  expect((await ask(service, { headers: { 'content-type': 'application/msgpack' }, body })).status).toBe(200);
  const [inline] = run.mock.calls.flatMap(([task]) => (task.kind === 'slice' ? task.inline : []));
  expect((ArrayBuffer.isView(inline) ? inline.buffer : inline) instanceof SharedArrayBuffer).toBe(true);
});

it("the main thread doesn't search a large JSON body", async () => {
  const includes = vi.spyOn(Buffer.prototype, 'includes');
  expect((await ask(service, { body: '"'.repeat(WORKER_BODY_BYTES_MIN) })).status).toBe(400);
  expect(includes.mock.contexts.some((bytes) => (bytes as Buffer).length >= WORKER_BODY_BYTES_MIN)).toBe(false);
});

it('a JSON body without segments keeps no room for them once it is parsed', async () => {
  const take = vi.spyOn(BodyMemory.prototype, 'take');
  const body = '{"type":"bytes"}'.padEnd(WORKER_BODY_BYTES_MIN);
  for (let round = 0; round < 4; round += 1) expect((await ask(service, { body })).status).toBe(400);
  expect(new Set(take.mock.results.map(({ value }) => value.buffer)).size).toBe(2);
});
