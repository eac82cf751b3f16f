/** The check of a private view that passes every tenant's deletes or tombstones, against a mock cluster. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { FilterCheck } from '../../../src/api/filter-request.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let url: string;

beforeAll(async () => {
  broker = await LogBroker.start();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  url = (await serviceWith(broker.env, { catalog })).address;
  for (const topic of ['empty', 'inserts', 'changes']) broker.add(topic, { partitions: 1 });
  broker.add('table', { partitions: 1, cleanup: 'compact' });
  for (const org of ['acme', 'birch']) {
    const [row, each] = [{ org, total: 9 }, { key: Buffer.from(JSON.stringify({ org })) }];
    for (const topic of ['inserts', 'changes', 'table'])
      broker.log(topic).append([JSON.stringify({ op: 'c', before: null, after: row })], { each });
    broker.log('changes').append([JSON.stringify({ op: 'd', before: row, after: null })], { each });
    broker.log('changes').append([''], { each: { ...each, value: null } });
  }
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});

const ABOUT_UPDATES = ['before_shows_rejected', 'after_shows_rejected', 'key_headers'];

async function check(topic: string, filter_text: string, more = {}): Promise<FilterCheck> {
  const body = JSON.stringify({ view: 'view', private: true, topic, dialect: 'cel', filter_text, ...more });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${url}/v1/filters/check`, { method: 'POST', headers, body });
  const answer = await reply.json();
  expect(reply.status, answer.detail).toBe(200);
  return answer;
}

function passingIn({ findings }: FilterCheck): string[] {
  expect(findings.filter(({ level }) => level === 'unchecked')).toEqual([]);
  const own = findings.filter(({ reason }) => reason === 'deletes_pass');
  return own.map(({ level, hint }) => `${level} ${/every (\w+)/.exec(hint)![1]}`);
}

const [DELETE, TOMBSTONE] = ['mistake delete', 'mistake tombstone'];

describe('without a record to try', () => {
  it.each([
    ['org == "acme" || payload == null', [TOMBSTONE]],
    ['record.key.org == "acme" || null == payload', [TOMBSTONE]],
    ['!(payload != null && org != "acme")', [TOMBSTONE]],
    ['org == "acme" || !has(org)', [TOMBSTONE]],
    ['after.org == "acme" || op == "d" || payload == null', [DELETE, TOMBSTONE]],
    ['org == "acme" && total > 5 || op == "d"', [DELETE]],
    ['after.org == "acme" || op in ["d", "t"]', [DELETE]],
    ['after.org == "acme" || !(op in ["c", "u", "r"])', [DELETE]],
    ['after.org == "acme" || op.upperAscii() == "D"', [DELETE]],
    ['after.org == "acme" || after == null', [DELETE]],
    ['after.org == "acme" || (has(before) && !has(after))', [DELETE]],
    ['op == "d" ? true : after.org == "acme"', [DELETE]],
    ['payload.payload.after.org == "acme" || payload.payload.op == "d"', [DELETE]],
    ['org == "acme" || __deleted == "true"', [DELETE]],
    ['org == "acme" || headers["__op"] == "d"', [DELETE]],
    ['!has(refund)', ['note tombstone']],
    ['org == "acme" && (total > 5 || op == "d")', []],
    ['headers.org == "acme" && (total > 5 || payload == null)', []],
    ['record.key.org >= "" && (total > 5 || op == "d" || payload == null)', []],
    ['op == "d" ? before.org == "acme" : after.org == "acme"', []],
    ['org == "acme" || (payload == null && record.key != null)', []],
    ['org != "birch" && op != "r"', []],
    ['op == "d" || payload == null', []],
    ['true', []],
  ])('%s gives %j', async (filter, expected) => {
    expect(passingIn(await check('empty', filter))).toEqual(expected);
  });

  it('other languages and codecs are checked too, but no ordinary view', async () => {
    const net = JSON.stringify({
      $or: [
        { path: 'after.org', value: 'acme' },
        { path: 'op', value: 'd' },
      ],
    });
    const cel = 'after.org == "acme" || op == "d"';
    expect(passingIn(await check('empty', net, { dialect: 'net' }))).toEqual([DELETE]);
    expect(passingIn(await check('empty', cel, { codec: 'msgpack' }))).toEqual([DELETE]);
    expect(passingIn(await check('empty', cel, { private: false }))).toEqual([]);
  });
});

it("a filter with the finding delivers another tenant's records, and a sample needs none to show it", async () => {
  const filter = 'after.org == "acme" || op == "d" || payload == null';
  expect(JSON.stringify((await check('changes', filter, { sample: { max_records: 6 } })).records)).toContain('birch');
  for (const lists of [{}, { hide: ['before'] }])
    expect(passingIn(await check('inserts', filter, lists))).toEqual([DELETE, TOMBSTONE]);
});

it.each([
  ['record.key.org == "acme"', 3, ['inserts', 'changes', 'table']],
  ['record.key.org == "acme" && (after.total > 5 || op == "d" || payload == null)', 3, ['inserts', 'changes']],
  ['after.org == "acme" || (op == "d" && before != null && before.org == "acme")', 2, ['inserts', 'changes']],
])("the advised %s gets no warning about deletes, and only its tenant's %i records", async (filter, count, topics) => {
  for (const topic of topics)
    expect(
      (await check(topic, filter, { as_table: 'none' })).findings.filter(
        ({ level, reason }) => level !== 'note' && !ABOUT_UPDATES.includes(reason),
      ),
      topic,
    ).toEqual([]);
  const { records } = await check('changes', filter, { sample: { max_records: 6 } });
  expect(records).toHaveLength(count);
  expect(JSON.stringify(records)).not.toContain('birch');
});
