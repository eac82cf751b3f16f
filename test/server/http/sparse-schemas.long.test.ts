/** What a record with an unknown schema does to a sparse scan, and to other scans, when there is a schema registry. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { REGISTRY_MISSES_PER_TOPIC } from '../../../src/core/limits/registry-limits.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { ask, framesOfText, serviceWith, stopServices, type TestService } from '../../support/http-service.js';
import { MockRegistry } from '../../support/mock-registry.js';

const registry = new MockRegistry();
const { catalog, remove } = await newCatalog();
const SOURCE = { stream: 's', topic: 't' };
const DROPS = { id: 'drops', dialect: 'cel', filter_text: 'n > 0', fault_policy: 'drop' };
let service: TestService;

beforeAll(async () => {
  service = await serviceWith({ WINNOW_SCHEMAS_REGISTRY_URL: (await registry.start()).url }, { catalog });
});
afterAll(async () => {
  await stopServices();
  await Promise.all([registry.stop(), remove()]);
});

/** Scans a binary message that seems to name the schema `id`, between two matches. */
async function scan(id: number, more: object, first = 0) {
  const payloads = [Buffer.from('{"n":1}'), Buffer.from([0, 0, 0, 0, id, 0, 1, 7]), Buffer.from('{"n":2}')];
  const records = payloads.map((payload, offset) => ({ offset, payload: payload.toString('base64') })).slice(first);
  const request = { v: 1, source: SOURCE, partition_id: 0, reply: 'offsets', pages: 0, segments: [{ records }] };
  const body = JSON.stringify({ ...request, sparse: true, filters: [DROPS], ...more });
  const { status, text } = await ask(service, { headers: { accept: 'application/x-ndjson' }, body });
  const frames = framesOfText(text);
  return { status, last: frames.at(-1), leftOut: frames.filter(({ frame }) => frame === 'left_out') };
}

const STOPPED = { stop: 'fault', next_scan_offset: 1, fault: { reason: 'unknown_schema' } };

it('a sparse scan names the record, and goes on for the filters with `drop`', async () => {
  const { last, leftOut } = await scan(1, { filters: [DROPS, { id: 'stops', dialect: 'cel', filter_text: 'n > 0' }] });
  expect(leftOut).toMatchObject([{ records: [{ offset: 1, reason: 'unknown_schema', ids: ['drops'] }] }]);
  expect(last).toMatchObject({
    others: { matches: [{ id: 'drops', offsets: [0, 2] }] },
    filters: [{ id: 'stops', ...STOPPED }],
  });
});

it('another scan of the same filter stops at the record', async () => {
  await scan(2, {});
  expect((await scan(2, { sparse: false })).last).toMatchObject({ filters: [STOPPED] });
});

it('a group stops at the record, also in a sparse scan', async () => {
  const { id: _id, ...filter } = DROPS;
  const path = '/v1/groups/s/t/readers';
  await ask(service, { method: 'PUT', path, body: '{}' });
  const bound = await ask(service, { method: 'PUT', path: `${path}/filter`, body: JSON.stringify(filter) });
  expect(bound).toMatchObject({ status: 200 });
  const { last } = await scan(3, { filters: [{ id: 'group', group: 'readers' }, DROPS] });
  expect(last).toMatchObject({ filters: [{ id: 'group', ...STOPPED }], others: { count: 1 } });
});

it('a flood of invalid ids keeps no valid id from being looked up', async () => {
  const floodCount = 3 * REGISTRY_MISSES_PER_TOPIC.burst;
  registry.add(1_000_000 + floodCount, '{"type":"record","name":"R","fields":[{"name":"n","type":"int"}]}');
  const records = Array.from({ length: floodCount + 1 }, (_, offset) => {
    const payload = Buffer.from([0, 0, 0, 0, 0, 2]);
    payload.writeUInt32BE(1_000_000 + offset, 1);
    return { offset, payload: payload.toString('base64') };
  });
  const { last, leftOut } = await scan(0, { source: { ...SOURCE, topic: 'flooded' }, segments: [{ records }] });
  expect(last).toMatchObject({ others: { matches: [{ id: 'drops', offsets: [floodCount] }] } });
  expect(leftOut.flatMap((frame) => frame['records'])).toHaveLength(floodCount);
});

it('nothing is left out while the registry is down', async () => {
  registry.isDown = true;
  const [later, atOnce] = await Promise.all([scan(4, {}), scan(4, {}, 1)]);
  expect(later).toMatchObject({ leftOut: [], last: { frame: 'error', problem: { retryable: true } } });
  expect(atOnce.status).toBe(503);
});
