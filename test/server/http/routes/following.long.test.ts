/** Scans, previews, diffs, tests and groups fetch the schemas that records name (docs/guides/schema-registry.md). */
import { EventEmitter, once } from 'node:events';
import type { ServerResponse } from 'node:http';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { decodeMsgpack } from '../../../../src/api/msgpack.js';
import { ask, stat } from '../../../support/http-service.js';
import { newFolder, removeFolders, writeUnder } from '../../../support/scan/column-store.js';
import {
  BIG,
  openRegistryStage,
  order,
  orderSchema,
  type RegistryStage,
  segmentsOf,
} from '../../../support/scan/registry-stage.js';
import { encodeIggySegment } from '../../../support/segment/iggy-frames.js';
import { ANY_MISTAKE } from '../../../support/overrule.js';

let stage: RegistryStage;
let root: string;
let lastId = 0;

/** Returns the id of a schema that neither the worker nor the service has seen. */
function newId(): number {
  stage.register(++lastId);
  return lastId;
}

const cel = (filter_text: string, more = {}) => ({ dialect: 'cel', filter_text, ...more });
const offsetsOf = (frames: any[], id: string) =>
  frames.flatMap((frame) => (frame.frame === 'page' && frame.id === id ? frame.offsets : []));

beforeAll(async () => {
  root = newFolder();
  stage = await openRegistryStage({ WINNOW_POOL_WORKERS: '1', WINNOW_STORES_DATA: root });
});

afterAll(async () => {
  await stage.close();
  removeFolders();
});

describe('a scan', () => {
  it('asks once for each schema, and every filter judges each record once', async () => {
    const ids = Array.from({ length: 20 }, newId);
    const records = Array.from({ length: 60 }, (_, qty) => order(ids[qty % 20]!, qty));
    const filters = [
      { id: 'before', ...cel('record.offset % 20 == 0') },
      { id: 'high', ...cel('qty > 56') },
      { id: 'indexed', ...cel('qty == 7') },
      { id: 'after', ...cel('record.offset < 2') },
    ];
    const asked = stage.registry.requests.length;
    const frames = await stage.frames(records, { filters });

    expect(filters.map(({ id }) => offsetsOf(frames, id))).toEqual([[0, 20, 40], [57, 58, 59], [7], [0, 1]]);
    expect(frames.at(-1).filters).toMatchObject(
      [3, 3, 1, 2].map((matched) => ({ stop: 'end_of_visible', totals: { examined: 60, rejected: 60 - matched } })),
    );
    expect(stage.registry.requests.length - asked).toBe(20);
  });

  it('leaves the only worker to others while it waits for the registry', async () => {
    const id = newId();
    const held = new EventEmitter();
    stage.registry.mishaps.push((reply) => held.emit('request', reply));
    const waiting = stage.page([order(id, 9)]);
    const [reply] = (await once(held, 'request')) as [ServerResponse];

    expect(await stage.page(['{"qty":9}'])).toMatchObject({ offsets: [0] });
    reply.end(JSON.stringify({ schema: orderSchema(id) }));
    expect(await waiting).toMatchObject({ offsets: [0], examined: 1, stop: 'end_of_visible' });
  });

  it('names the schema that the registry lacks, and does not drop its record', async () => {
    const filters = [{ id: 'f', ...BIG, fault_policy: 'drop' }];
    expect(await stage.page(['{"qty":9}', order(9000, 9)], { filters })).toMatchObject({
      offsets: [0],
      dropped: 0,
      stop: 'fault',
      fault: { offset: 1, reason: 'unknown_schema', schema_id: 9000 },
    });
  });

  it('takes listed ids in any order, also that of a JSON Schema', async () => {
    const [first, second, json] = [newId(), newId(), ++lastId];
    stage.registry.add(json, '{"type":"object"}', [], 'JSON');
    const records = [order(first, 9), Buffer.concat([order(json, 0).subarray(0, 5), Buffer.from('{"qty":9}')])];
    const listing = (schema_refs: number[]) => [{ id: 'f', ...BIG, schema_refs }];
    const { continuation } = await stage.page(records, { count: 1, filters: listing([json, second, first]) });
    const rest = { start: { continue: continuation }, filters: listing([first, second, json]) };
    expect(await stage.page(records, rest)).toMatchObject({ offsets: [1] });
  });

  it('goes on with auto at a continuation of json', async () => {
    const records = ['{"qty":9}', order(newId(), 9)];
    const { continuation } = await stage.page(records, { count: 1, filters: [{ id: 'f', ...BIG, codec: 'json' }] });
    expect(await stage.page(records, { start: { continue: continuation } })).toMatchObject({ offsets: [1] });
  });
});

describe('while the registry is down', () => {
  const foundFirst = () => ['{"qty":9}', '{"qty":1}', '{"qty":8}', order(newId(), 9)];

  it('a page has what was found, and the next request is unavailable', async () => {
    const records = foundFirst();
    stage.failOnce();
    const page = await stage.page(records);
    expect(page).toMatchObject({
      offsets: [0, 2],
      examined: 3,
      stop: 'flushed',
      next_scan_offset: 3,
      safe_ack_offset: 2,
    });

    stage.failOnce();
    const next = await stage.page([...records.slice(0, 3), order(newId(), 9)], {
      start: { continue: page.continuation },
    });
    expect(next).toMatchObject({ status: 503, code: 'unavailable', retryable: true });
  });

  it('a stream sends what was found, then an error from which it can go on', async () => {
    stage.failOnce();
    const frames = await stage.frames(foundFirst());
    const last = frames.at(-1);
    expect(offsetsOf(frames, 'f')).toEqual([0, 2]);
    expect(last).toMatchObject({
      frame: 'error',
      problem: { code: 'unavailable' },
      filters: [{ next_scan_offset: 3 }],
    });
    const start = { continue: last.filters[0].continuation };
    expect(await stage.page(foundFirst(), { start })).toMatchObject({ offsets: [3], examined: 1 });
  });

  it('a stream that has found nothing gets a status', async () => {
    stage.failOnce();
    expect(await stage.frames([order(newId(), 9)])).toMatchObject([{ status: 503 }]);
  });

  it.each(['preview', 'diff', 'test'])('a %s is unavailable', async (route) => {
    const payload = order(newId(), 9);
    const segments = segmentsOf(['{"qty":9}', payload]);
    const bodies: Record<string, object> = {
      preview: { ...BIG, segments },
      diff: { a: cel('record.offset > 0'), b: BIG, segments },
      test: { ...BIG, record: { payload: payload.toString('base64') } },
    };
    stage.failOnce();
    expect(await stage.send('POST', `/v1/filters/${route}`, bodies[route]!)).toMatchObject({ code: 'unavailable' });
  });

  it('a record whose schema is awaited is not skipped', async () => {
    const records = [Buffer.from('{"qty":1}'), order(newId(), 9)].map((payload, offset) => ({ offset, payload }));
    const path = '/v1/groups/shop/orders/skipping';
    await stage.send('PUT', path, {});
    await stage.send('PUT', `${path}/filter`, { ...BIG, ...ANY_MISTAKE });
    writeUnder(root, `shop/orders/0/${'0'.repeat(20)}.log`, encodeIggySegment(records));
    stage.failOnce();
    stage.failOnce();
    const skip = { partition_id: 0, offset: 1, store: 'data' };
    expect(await stage.send('POST', `${path}/offsets/skip`, skip)).toMatchObject({ code: 'unavailable' });
    stage.registry.mishaps.length = 0;
  });
});

describe('a record that waited for its schema', () => {
  const orders = () => segmentsOf([order(newId(), 9), order(newId(), 1), order(newId(), 7)]);

  it('is shown and counted once in a preview', async () => {
    expect(await stage.send('POST', '/v1/filters/preview', { ...BIG, segments: orders() })).toMatchObject({
      examined: 3,
      matched: 2,
      records: [{ offset: 0 }, { offset: 2 }, { offset: 1 }],
      funnel: { unjudged: [], root: { match: 2, no_match: 1, unjudged: 0 } },
    });
  });

  it('is counted once in a diff, and does not stop it', async () => {
    const diff = await stage.send('POST', '/v1/filters/diff', {
      a: cel('record.offset > 0'),
      b: BIG,
      segments: orders(),
    });
    expect(diff).toMatchObject({
      examined: 3,
      only_a: { examples: [1] },
      only_b: { examples: [0] },
      both: { examples: [2] },
    });
    expect(diff).not.toHaveProperty('stopped_by');
  });

  it('gets its verdict in a test', async () => {
    const record = { payload: order(newId(), 9).toString('base64') };
    expect((await stage.send('POST', '/v1/filters/test', { ...BIG, record })).explanation.verdict).toBe('selected');
  });
});

it('a preview, a diff and a test name the schema of a fault', async () => {
  const payload = order(9001, 9);
  const segments = segmentsOf([payload]);
  const fault = { reason: 'unknown_schema', schema_id: 9001 };
  const shown = { fault: 'unknown_schema', schema_id: 9001 };
  const record = { payload: payload.toString('base64') };
  expect(await stage.send('POST', '/v1/filters/preview', { ...BIG, segments })).toMatchObject({
    fault,
    records: [shown],
  });
  expect(await stage.send('POST', '/v1/filters/diff', { a: cel('record.offset > 0'), b: BIG, segments })).toMatchObject(
    { fault, stopped_by: 'b' },
  );
  expect(await stage.send('POST', '/v1/filters/test', { ...BIG, record })).toMatchObject({ explanation: shown });
});

it('a filter sees the partition in a scan, a preview and a test', async () => {
  const third = cel('record.partition == 3');
  for (const [partition_id, matched] of [
    [3, 1],
    [4, 0],
  ]) {
    expect(await stage.page(['{}'], { partition_id, filters: [{ id: 'f', ...third }] })).toMatchObject({ matched });
    const range = { partition_id, segments: segmentsOf(['{}']) };
    expect(await stage.send('POST', '/v1/filters/preview', { ...third, ...range })).toMatchObject({ matched });
    const { explanation } = await stage.send('POST', '/v1/filters/test', {
      ...third,
      record: { partition: partition_id },
    });
    expect(explanation.verdict).toBe(matched === 1 ? 'selected' : 'rejected');
  }
});

it.each([
  ['orders', 1],
  ['payments', 0],
])('a filter sees the topic %s in a scan, a preview and a test', async (topic, matched) => {
  const filter = cel('record.topic == "orders"');
  const source = { stream: 'shop', topic };
  expect(await stage.page(['{}'], { source, filters: [{ id: 'f', ...filter }] })).toMatchObject({ matched });
  const range = { source, segments: segmentsOf(['{}']) };
  expect(await stage.send('POST', '/v1/filters/preview', { ...filter, ...range })).toMatchObject({ matched });
  const { explanation } = await stage.send('POST', '/v1/filters/test', { ...filter, record: { topic } });
  expect(explanation.verdict).toBe(matched === 1 ? 'selected' : 'rejected');
});

describe('records that are left out', () => {
  const RECORDS = ['{"qty":"9"}', '{"qty":9}', '{"qty":1}', '{', '{"qty":"8"}', '{"qty":8}', '{"qty":2}'];
  const DROPPING = { ...BIG, fault_policy: 'drop' };
  const ALL = { type_mismatch: 2, malformed: 1 };
  const filters = [{ id: 'f', ...DROPPING }];

  it('are counted on their page, in the totals and in the metrics', async () => {
    const before = await stat(stage.service, 'winnow_records_left_out_total');
    const frames = await stage.frames(RECORDS, { filters, count: 1 });
    const pages = frames.filter(({ frame }) => frame === 'page');
    expect(pages.map((page) => page.left_out)).toEqual([
      { type_mismatch: 1 },
      { type_mismatch: 1, malformed: 1 },
      undefined,
    ]);
    expect(frames.at(-1).filters[0].totals).toMatchObject({ examined: 7, rejected: 4, dropped: 1, left_out: ALL });
    expect((await stat(stage.service, 'winnow_records_left_out_total')) - before).toBe(3);
  });

  it('are counted on a page in MessagePack', async () => {
    const body = JSON.stringify(stage.scanOf(RECORDS, { filters, reply: 'records' }));
    const { bytes } = await ask(stage.service, { body, headers: { accept: 'application/msgpack' } });
    expect(decodeMsgpack(bytes)).toMatchObject({ matched: 2, left_out: ALL });
  });

  it('are counted in a preview, and for each side of a diff', async () => {
    const segments = segmentsOf(RECORDS);
    expect((await stage.send('POST', '/v1/filters/preview', { ...DROPPING, segments })).left_out).toEqual(ALL);
    const b = { ...DROPPING, mismatch_policy: 'pass' };
    const diff = await stage.send('POST', '/v1/filters/diff', { a: DROPPING, b, segments });
    expect(diff.left_out).toEqual({ a: ALL, b: { malformed: 1 } });
  });
});

describe('a group', () => {
  async function groupWith(group: string, filter: object) {
    const path = `/v1/groups/shop/orders/${group}`;
    await stage.send('PUT', path, {});
    const configure = (wanted: object) => stage.send('PUT', `${path}/filter`, { ...wanted, ...ANY_MISTAKE });
    await configure(filter);
    const read = (records: Buffer[]) => stage.page(records, { start: 'next', filters: [{ id: 'f', group }] });
    return { path, configure, read };
  }

  it('keeps its offset when its filter gets more ids, or none', async () => {
    const ids = [newId(), newId(), newId()];
    const records = ids.map((id) => order(id, 9));
    const { path, configure, read } = await groupWith('growing', { ...BIG, codec: 'avro', schema_refs: [ids[0]] });
    const { policy, offsets } = await read(records);
    expect(offsets).toEqual([0]);
    const { group_id, policy_generation, mode } = policy;
    await stage.send('POST', `${path}/acks`, { partition_id: 0, offset: 0, group_id, policy_generation, mode });

    await configure({ ...BIG, codec: 'avro', schema_refs: [ids[1], ids[0]] });
    expect(await read(records)).toMatchObject({ offsets: [1], stop: 'fault' });
    await configure(BIG);
    expect(await read(records)).toMatchObject({ offsets: [1, 2], stop: 'end_of_visible' });
    expect(await configure({ ...BIG, codec: 'avro', schema_refs: ids })).toMatchObject({ code: 'conflict' });
  });

  it('keeps the codec json until a request names auto', async () => {
    const records = [order(newId(), 9)];
    const { configure, read } = await groupWith('older', { ...BIG, codec: 'json' });
    expect((await configure(BIG)).result).toMatchObject({ binding: { revision: 1 }, policy_generation: 2 });
    expect(await read(records)).toMatchObject({ stop: 'fault' });

    await configure({ ...BIG, codec: 'auto' });
    expect((await configure({ ...BIG, codec: 'auto' })).result).toMatchObject({ binding: { revision: 2 } });
    expect(await read(records)).toMatchObject({ offsets: [0] });

    expect((await configure({ ...BIG, codec: 'json' })).result).toMatchObject({ binding: { revision: 1 } });
    expect(await read(records)).toMatchObject({ stop: 'fault' });
  });

  it('takes an operation that was stored with the codec json for the same one without a codec', async () => {
    const { configure } = await groupWith('retried', { ...BIG, codec: 'json', operation_id: '77' });
    expect(await configure({ ...BIG, operation_id: '77' })).toMatchObject({ status: 'applied' });
  });
});
