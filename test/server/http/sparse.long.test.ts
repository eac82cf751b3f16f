/** A sparse reply says all that a full reply says about matches, progress and records that were left out. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Unpackr } from 'msgpackr';
import * as Value from 'typebox/value';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { Seeded } from '../../support/random/seeded.js';
import { ScanFrameSchema } from '../../../src/api/reply-frames.js';
import { FUZZ_SUITE, fuzzSeed, testSize } from '../../support/fuzz-mode.js';
import { ask, framesOfText, serviceWith, stat, stopServices } from '../../support/http-service.js';

const folder = mkdtempSync(join(tmpdir(), 'winnow-sparse-'));
/** A JSON body can't hold a payload that is over the default limit. */
const SMALL_PAYLOADS = { WINNOW_LIMITS_MAX_PAYLOAD_BYTES: '1 MiB' };
const SETTINGS = { WINNOW_STORES_DATA: folder, WINNOW_CATALOG_FILE: join(folder, 'catalog.db') };
let service;
/** Its slices end after three records, so open pages and refusals have to travel between workers. */
let sliced;

beforeAll(async () => {
  service = await serviceWith({ ...SETTINGS, ...SMALL_PAYLOADS });
  sliced = await serviceWith({
    ...SMALL_PAYLOADS,
    WINNOW_POOL_WORKERS: '2',
    WINNOW_SLICE_RECORDS_MAX: '3',
    WINNOW_SLICE_TIME_MAX: '1ms',
  });
});
afterAll(async () => {
  await stopServices();
  rmSync(folder, { recursive: true });
});

const times = (count, make) => Array.from({ length: count }, (_, at) => make(at));
const cel = (id, filter_text, more = {}) => ({ id, dialect: 'cel', filter_text, fault_policy: 'drop', ...more });
const tenants = (count) => times(count, (at) => cel(`f${at}`, `tenant == "t${at}"`));
const listOf = (...payloads) => [
  {
    records: payloads.map((payload, offset) => ({
      offset,
      payload_text: typeof payload === 'string' ? payload : JSON.stringify(payload),
    })),
  },
];
const bodyOf = (more) => ({ v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, reply: 'offsets', ...more });

async function scan(to, more) {
  const reply = await ask(to, { headers: { accept: 'application/x-ndjson' }, body: JSON.stringify(bodyOf(more)) });
  const frames = framesOfText(reply.text);
  return { ...reply, frames, last: frames.at(-1), of: (kind) => frames.filter(({ frame }) => frame === kind) };
}

describe('on random filters, faults, budgets and stops', () => {
  const CONDITIONS = ['n == #', 'n != #', 'n > #', 'tag == "t#"', 'tag.matches("^t#")', 'record.offset > #', 'true'];
  const PAYLOADS = ['', '{"n":', '{"n":"3"}', '{"tag":5}', '[1]'];

  function randomRequest(random: Seeded) {
    const below = (count) => random.below(count);
    const pick = (items) => items[below(items.length)];
    const sometimes = (oneIn, members) => (below(oneIn) === 0 ? members : {});
    const [faultsOneIn, first] = [pick([3, 15, 1000]), below(3) * 4];
    let offset = first;
    const recordOf = () => ({
      offset: (offset += 1 + below(2)),
      timestamp: 1e15 + offset,
      payload_text: below(faultsOneIn) === 0 ? pick(PAYLOADS) : JSON.stringify({ n: below(9), tag: `t${below(9)}` }),
    });
    const segments = times(1 + below(2), () => ({ records: times(below(20), recordOf) }));
    const start = () => ({ start: pick(['last', { offset: below(50) }, { offset: 0 }]) });
    const filters = times(pick([1, 3, 12, 40]), (at) =>
      cel(`f${at}`, pick(CONDITIONS).replace('#', String(below(12))), {
        ...sometimes(6, { fault_policy: pick(['stop', 'pass']) }),
        ...sometimes(9, { mismatch_policy: 'pass' }),
        ...sometimes(9, start()),
      }),
    );
    if (below(6) === 0) Object.assign(segments[0], { log_start: first });
    return {
      segments,
      filters,
      reply: pick(['offsets', 'offsets', 'count', 'records', 'headers']),
      ...sometimes(5, start()),
      ...sometimes(3, { count: 1 + below(8), pages: below(3) }),
      ...sometimes(6, { max_examined: 1 + below(30) }),
      ...sometimes(9, { max_examined_bytes: 1 + below(2000) }),
      ...(segments.every(({ records }) => records.length > 0) &&
        sometimes(9, { until: { timestamp: 1e15 + below(40) } })),
    };
  }

  /** Returns what a caller learns about each filter. Where pages are flushed early is no part of that. */
  function outcomes({ of, last }, ids) {
    const found = new Map();
    for (const { id, stop, budget, fault, next_scan_offset, frontier, totals } of last.filters) {
      const pages = of('page').filter((page) => page.id === id);
      const offsets = pages.flatMap((page) => page.offsets ?? page.records?.map((record) => record.offset) ?? []);
      const unevaluated = pages.flatMap((page) => page.unevaluated);
      const skipped = pages.reduce((sum, page) => sum + (page.skipped_offsets ?? 0), 0);
      const { matched } = totals;
      // A stop before the end knows only the offsets that its slices have read.
      const end = stop === 'end_of_visible' && { frontier };
      found.set(id, { stop, budget, fault, next_scan_offset, ...end, matched, offsets, unevaluated, skipped });
    }
    const refused = last.refused?.map(({ id }) => id) ?? [];
    const others = ids.filter((id) => !found.has(id) && !refused.includes(id));
    expect(others).toHaveLength(last.others?.count ?? 0);
    expect(of('page').filter(({ id }) => !found.has(id))).toEqual([]);
    for (const id of others) {
      const { next_scan_offset, frontier, matches } = last.others;
      const { matched = 0, offsets = [] } = matches.find((one) => one.id === id) ?? {};
      found.set(id, {
        stop: 'end_of_visible',
        next_scan_offset,
        frontier,
        matched,
        offsets,
        unevaluated: [],
        skipped: 0,
      });
    }
    return Object.fromEntries(found);
  }

  function sumByReason(pairs) {
    const sums = {};
    for (const [reason, count] of pairs) sums[reason] = (sums[reason] ?? 0) + count;
    return sums;
  }

  it('a sparse reply tells the same as a full one, also beside refused filters', FUZZ_SUITE, async () => {
    const random = new Seeded(fuzzSeed(116));
    const seen = new Set();
    for (let round = 0; round < (testSize === 'quick' ? 200 : 10_000); round += 1) {
      const request = randomRequest(random);
      const ids = request.filters.map(({ id }) => id);
      const filters = [...request.filters];
      const bad = [
        cel('syntax', 'n =='),
        cel('dialect', 'n', { dialect: 'x' }),
        cel('token', 'true', { start: { continue: 'x' } }),
      ];
      const added = bad.slice(0, random.below(4));
      for (const entry of added) filters.splice(random.below(filters.length + 1), 0, entry);
      const full = await scan(service, request);
      const sparse = await scan(round % 2 ? sliced : service, { ...request, filters, sparse: true });
      const place = JSON.stringify(request);
      expect([full.status, sparse.status], sparse.text).toEqual([200, 200]);
      for (const frame of sparse.frames) expect(Value.Check(ScanFrameSchema, frame), JSON.stringify(frame)).toBe(true);
      expect(sparse.last.refused.map(({ id }) => id).toSorted()).toEqual(added.map(({ id }) => id).toSorted());
      const leftOut = sparse.of('left_out').flatMap(({ records }) => records);
      for (const { stop } of sparse.last.filters) seen.add(stop);
      for (const { reason } of leftOut) seen.add(reason);
      if (sparse.last.others.matches.length > 0) seen.add('others');
      // A full reply flushes a page at the first match of a long scan, which moves the ends of its later pages.
      if (full.of('page').some(({ stop }) => stop === 'flushed') && request.count !== undefined) continue;
      expect(outcomes(sparse, ids), place).toEqual(outcomes(full, ids));
      expect(sumByReason(leftOut.map((one) => [one.reason, one.filter_count])), place).toEqual(
        sumByReason(full.last.filters.flatMap(({ totals }) => Object.entries(totals.left_out ?? {}))),
      );
    }
    const situations = ['others', 'fault', 'budget', 'until', 'end_of_visible', 'malformed', 'type_mismatch'];
    expect([...seen]).toEqual(expect.arrayContaining(situations));
  });
});

it('the reply for 1,000 filters has under a kilobyte, also with a record that every filter leaves out', async () => {
  const segments = listOf({ tenant: 't70' }, '', { tenant: 'nobody' });
  const { frames, bytes } = await scan(service, { segments, filters: tenants(1000), sparse: true });
  expect(frames).toMatchObject([
    { frame: 'begin', filters: [] },
    { frame: 'left_out', records: [{ offset: 1, reason: 'malformed', filter_count: 1000 }] },
    { frame: 'end', filters: [], refused: [] },
  ]);
  const matches = [{ id: 'f70', matched: 1, offsets: [0] }];
  expect(frames[2].others).toEqual({ count: 1000, next_scan_offset: 3, frontier: 2, matches });
  expect(bytes.length).toBeLessThan(1000);
});

it('a record that few filters leave out names those filters', async () => {
  const filters = [...tenants(20), cel('numeric', 'n > 1')];
  const { of } = await scan(service, { segments: listOf({ tenant: 't1', n: 'x' }), filters, sparse: true });
  expect(of('left_out')[0].records).toEqual([
    { offset: 0, reason: 'type_mismatch', filter_count: 1, ids: ['numeric'] },
  ]);
});

it('one filter gets a stream too, in MessagePack as well', async () => {
  const body = JSON.stringify(bodyOf({ segments: listOf({ tenant: 't0' }), filters: tenants(1), sparse: true }));
  const reply = await ask(service, { headers: { accept: 'application/vnd.winnow.frames+msgpack' }, body });
  expect(new Unpackr({ useRecords: false }).unpackMultiple(reply.bytes).at(-1).others.matches).toEqual([
    { id: 'f0', matched: 1, offsets: [0] },
  ]);
  expect((await ask(service, { body })).headers['content-type']).toBe('application/x-ndjson');
  expect((await ask(service, { headers: { accept: 'application/json' }, body })).status).toBe(406);
});

it.each([
  ['a syntax error', cel('bad', 'n =='), 'invalid_request'],
  ['no filter', { id: 'bad', dialect: 'cel' }, 'invalid_request'],
  ['too long a text', cel('bad', `n == 1${' '.repeat(2 ** 21)}`), 'invalid_request'],
  ['another digest', cel('bad', 'true', { expect_digest: '0'.repeat(64) }), 'conflict'],
  ['an unknown revision', { id: 'bad', revision: { filter_id: 99, revision: 1 } }, 'not_found'],
  [
    'a start at a time, while the records have none',
    cel('bad', 'true', { start: { timestamp: 5 } }),
    'invalid_request',
  ],
  ['an unknown group', { id: 'bad', group: 'nobody' }, 'not_found'],
])('an entry with %s selects nothing and is listed, while the others run', async (_, entry, code) => {
  const { last, of } = await scan(service, {
    segments: listOf({ tenant: 't0' }),
    filters: [entry, ...tenants(1)],
    sparse: true,
  });
  expect(last).toMatchObject({
    refused: [{ id: 'bad', problem: { code } }],
    others: { count: 1, matches: [{ id: 'f0' }] },
  });
  expect(last.refused[0].problem.field).toMatch(/^\/filters\/0/);
  expect(of('page')).toEqual([]);
});

it('no filter is refused for the patterns of its neighbours', async () => {
  const filters = [...times(200, (at) => cel(`p${at}`, `tenant.matches("^t${at}x+$")`)), ...tenants(1)];
  const segments = listOf({ tenant: 't199x' }, { tenant: 't63x' }, { tenant: 't0' });
  const { last } = await scan(service, { segments, filters, sparse: true });
  expect([last.refused ?? [], last.others.matches.map(({ id }) => id)]).toEqual([[], ['p63', 'p199', 'f0']]);
});

it('a scan whose filters are all refused claims no progress', async () => {
  const { last } = await scan(service, { segments: listOf({}), filters: [cel('bad', '==')], sparse: true });
  expect(last).toMatchObject({ frame: 'end', filters: [], refused: [{ id: 'bad' }] });
  expect(last.others).toEqual({ count: 0, matches: [] });
});

it('a deadline before the first record is a retryable status', async () => {
  // Reading so many records takes longer than the deadline.
  const segments = listOf(...times(20_000, () => ({ tenant: 't0' })));
  const more = { segments, filters: tenants(3), start: 'last', sparse: true, pages: 0, deadline_ms: 1 };
  const { status, headers, last } = await scan(service, more);
  expect([status, headers['retry-after'], last.retryable]).toEqual([503, '1', true]);
});

it.each([
  ['a repeated id', { segments: listOf({}), filters: [...tenants(1), ...tenants(1)] }, '/filters/1/id'],
  ['a whole partition', { store: 'data', filters: tenants(1) }, '/sparse'],
  ['one filter too many', { segments: listOf({}), filters: tenants(4097) }, '/filters'],
])('%s refuses the whole request', async (_, request, field) => {
  expect((await scan(service, { ...request, sparse: true })).last).toMatchObject({ status: 400, field });
});

it('a stored file can be scanned sparsely, again and again', async () => {
  writeFileSync(join(folder, 'a.ndjson'), '{"tenant":"t1"}\n{"tenant":"t39"}\n');
  const segments = [{ store: 'data', path: 'a.ndjson', sealed: true }];
  for (let round = 0; round < 5; round += 1) {
    const { last } = await scan(service, { segments, filters: tenants(40), sparse: true });
    expect(last.others.matches.map(({ id, offsets }) => [id, offsets])).toEqual([
      ['f1', [0]],
      ['f39', [1]],
    ]);
  }
});

it('a list that is sent again follows the start, topic and form of each request', async () => {
  const segments = listOf({ tenant: 't1' }, { tenant: 't1' }, { tenant: 't2' }, { tenant: 't2' });
  const filters = tenants(40).with(2, cel('f2', 'tenant == "t2"', { start: { offset: 3 } }));
  const offsetsFrom = async (start) =>
    (await scan(service, { segments, filters, start, sparse: true })).last.others.matches.map((one) => one.offsets);
  expect(await offsetsFrom({ offset: 1 })).toEqual([[1], [3]]);
  expect(await offsetsFrom(undefined)).toEqual([[0, 1], [3]]);
  expect(await offsetsFrom('last')).toEqual([[3]]);
  const source = { stream: 's', topic: 'other' };
  const { continuation } = (await scan(service, { segments, filters, source })).last.filters[1];
  const continued = { segments, filters: [filters[1]], start: { continue: continuation } };
  expect([(await scan(service, { ...continued, source })).status, (await scan(service, continued)).status]).toEqual([
    200, 400,
  ]);
});

it('the log and the metrics count the filters without a page', async () => {
  const before = await stat(service, 'winnow_scan_records_left_out_total');
  const filters = [...tenants(10), cel('bad', '==')];
  const { frames } = await scan(service, { segments: listOf({ tenant: 't1' }, ''), filters, sparse: true });
  expect((await stat(service, 'winnow_scan_records_left_out_total')) - before).toBe(10);
  expect(service.lines.find(({ request_id }) => request_id === frames[0].request_id)).toMatchObject({
    examined: 20,
    delivered: 1,
    left_out: { malformed: 10 },
    refused_filters: 1,
  });
});

describe('a record that is dropped as too large', () => {
  const segments = listOf({ n: 1 }, { n: 1, photo: 'x'.repeat(2 ** 20) }, '', ...times(9, () => ({ n: 2 })));

  it.each(['offsets', 'count', 'records'])('is named on its page of %s, also after further slices', async (reply) => {
    const { of } = await scan(sliced, { segments, filters: [cel('f', 'n == 7')], reply });
    expect(of('page')).toMatchObject([{ too_large_offsets: [1], left_out: { too_large: 1, malformed: 1 } }]);
  });

  it('is named once in a sparse reply', async () => {
    const { of } = await scan(service, { segments, filters: times(20, (at) => cel(`f${at}`, 'n == 1')), sparse: true });
    expect(of('left_out').flatMap(({ records }) => records)).toContainEqual({
      offset: 1,
      reason: 'too_large',
      filter_count: 20,
    });
  });
});
