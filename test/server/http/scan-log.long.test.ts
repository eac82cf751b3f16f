/** What the log and the metrics say about a broker's scan, and how its caller finds the line. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  ask,
  eventually,
  open,
  scanBody,
  serviceWith,
  stat,
  stopServices,
  type TestService,
} from '../../support/http-service.js';

const TRACE = '7d1c52e09ab34f6688c0d2e4a1b95f37';
const SPAN = '51c2a7e90b3d4f68';
let service: TestService;

beforeAll(async () => {
  service = await serviceWith();
});
afterAll(stopServices);

async function lineOf(body: string, headers: Record<string, string> = {}) {
  const reply = await ask(service, { body, headers });
  const find = () => service.lines.find(({ request_id }) => request_id === reply.headers['x-request-id']);
  await eventually(() => find() !== undefined);
  return find();
}

it.each([
  ['a page', scanBody(), 200],
  ['a stream', scanBody({ pages: 0 }), 200],
  ['a refusal', '{', 400],
])('%s has the id of its line in a header, and that line has the trace', async (_name, body, status) => {
  const line = await lineOf(body, { traceparent: `00-${TRACE}-${SPAN}-01` });
  expect(line).toMatchObject({ status, trace_id: TRACE, shard: 'default' });
});

it('a caller that gave up before any reply finds its trace', async () => {
  const trace = TRACE.replace('7', '8');
  const request = open(service, { headers: { traceparent: `00-${trace}-${SPAN}-00` } });
  request.write('{');
  await eventually(async () => (await stat(service, 'winnow_scans_running')) === 1);
  request.destroy();
  await eventually(() => service.lines.some((line) => line.trace_id === trace && line.outcome === 'client_gone'));
});

it('reads the trace of a later version with more fields', async () => {
  expect(await lineOf(scanBody(), { traceparent: `01-${TRACE}-${SPAN}-01-more` })).toHaveProperty('trace_id', TRACE);
});

it.each([
  `ff-${TRACE}-${SPAN}-01`,
  `00-${TRACE}-${SPAN}-01-more`,
  `00-${'0'.repeat(32)}-${SPAN}-01`,
  `00-${TRACE}-${'0'.repeat(16)}-01`,
  `00-${TRACE.toUpperCase()}-${SPAN}-01`,
  'a password',
])('serves a scan with the traceparent %j, and logs nothing of it', async (traceparent) => {
  const line = await lineOf(scanBody(), { traceparent });
  expect(line).toMatchObject({ status: 200 });
  expect(line).not.toHaveProperty('trace_id');
});

it('names the reader that is stuck, even if another filter goes on, and counts what was left out', async () => {
  const records = ['{"n":1}', '{"n":"secret"}', '{"n":', '{"n":2}'].map((payload_text, at) => ({
    offset: 10 + at,
    payload_text,
  }));
  const filters = ['stop', 'drop'].map((id) => ({ id, dialect: 'cel', filter_text: 'n > 0', fault_policy: id }));
  const source = { stream: 'shop', topic: 'orders' };
  const body = scanBody({ source, partition_id: 7, segments: [{ records }], filters });
  const line = await lineOf(body, { 'winnow-shard': 'node-1' });
  expect(line).toMatchObject({ shard: 'node-1', ...source, partition: 7, examined: 6, delivered: 3, stop: 'fault' });
  expect(line).toMatchObject({
    fault: { reason: 'malformed', offset: 12 },
    left_out: { type_mismatch: 2, malformed: 1 },
  });
  expect(JSON.stringify(service.lines)).not.toContain('secret');
  expect(await stat(service, 'winnow_scan_pages_stuck_total', { stop: 'fault' })).toBe(1);
  expect(await stat(service, 'winnow_scan_records_left_out_total')).toBe(3);
  expect(await stat(service, 'winnow_shard_records_left_out_total', { shard: 'node-1', reason: 'malformed' })).toBe(1);
});

it('logs the field of a refusal, and counts the scan as invalid for its shard', async () => {
  const filters = [{ id: 'a', dialect: 'cel', filter_text: 'secret ==' }];
  const line = await lineOf(scanBody({ filters }), { 'winnow-shard': 'node-2' });
  expect(line).toMatchObject({ status: 400, shard: 'node-2', field: '/filters/0/filter_text' });
  expect(JSON.stringify(line)).not.toContain('secret');
  expect(await stat(service, 'winnow_shard_scans_total', { shard: 'node-2', result: 'invalid' })).toBe(1);
  expect(await stat(service, 'winnow_shard_scans_total', { shard: 'node-2', result: 'ok' })).toBe(0);
});

it.each([
  ['a page', {}],
  ['a stream', { pages: 0 }],
  ['a sparse reply', { pages: 0, sparse: true }],
])('counts %s that runs into its deadline as one late scan, and times it', async (name, more) => {
  const shard = name.replaceAll(' ', '-');
  const countTimed = () => stat(service, 'winnow_request_seconds', { route: 'scan' });
  await lineOf(scanBody(more), { 'winnow-shard': shard });
  const timed = await countTimed();
  // No machine receives and scans this many records within a millisecond.
  const segments = [{ format: 'ndjson', bytes: btoa('{"b":1}\n'.repeat(100_000)) }];
  await lineOf(scanBody({ ...more, segments, deadline_ms: 1 }), { 'winnow-shard': shard });
  expect(await stat(service, 'winnow_shard_scans_late_total', { shard })).toBe(1);
  expect(await countTimed()).toBe(timed + 1);
});

it('counts the bytes of each request and reply once', async () => {
  const labels = { shard: 'node-3' };
  const body = scanBody({ pages: 0 }) + ' '.repeat(10_000);
  for (let sent = 0; sent < 3; sent += 1) await lineOf(body, { 'winnow-shard': labels.shard });
  const headerBytes = (await stat(service, 'winnow_shard_request_bytes_total', labels)) / 3 - body.length;
  expect(headerBytes).toBeGreaterThan(0);
  expect(headerBytes).toBeLessThan(500);
  const replyBytes = (await stat(service, 'winnow_shard_reply_bytes_total', labels)) / 3;
  const { text } = await ask(service, { body });
  expect(replyBytes).toBeGreaterThan(text.length);
  expect(replyBytes).toBeLessThan(text.length + 500);
});
