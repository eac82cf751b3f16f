/** What the check says of views on change feeds, and that its advice can be followed. */
import { afterAll, beforeAll, beforeEach, describe, expect, it } from 'vitest';
import type { FilterCheck } from '../../../src/api/filter-request.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';

const ACME = { id: 1, org: 'acme', email: 'ann@example.com' };
const BIRCH = { ...ACME, org: 'birch' };
const FILTER = 'after.org == "acme"';
const SCOPED = `record.key != null && ${FILTER}`;
const KEY_HEADERS = ['headers["__debezium.newkey"]', 'headers["__debezium.oldkey"]'];

const event = (op: string, before: object | null, after: object | null): object => ({
  before,
  after,
  source: { connector: 'postgresql', table: 'orders' },
  op,
});
const HISTORY = [
  event('c', null, ACME),
  event('u', ACME, BIRCH),
  event('u', BIRCH, ACME),
  event('d', ACME, null),
  null,
];

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let url: string;
let [topic, tests] = ['', 0];

beforeAll(async () => {
  broker = await LogBroker.start();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  url = (await serviceWith(broker.env, { catalog })).address;
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});
beforeEach(() => {
  topic = `base${++tests}`;
  broker.add(topic, { partitions: 1 });
});

function write(values: readonly (object | null)[], headers: [string, string][] = []): void {
  for (const value of values) {
    const each = { key: '{"id":1}', headers, ...(value === null && { value }) };
    broker.log(topic, 0).append([JSON.stringify(value)], { each });
  }
}

async function check(view: object): Promise<FilterCheck> {
  const body = JSON.stringify({ view: 'view', topic, dialect: 'cel', ...view });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${url}/v1/filters/check`, { method: 'POST', headers, body });
  const answer = await reply.json();
  expect(reply.status, answer.detail).toBe(200);
  return answer;
}

/** Expects exactly these findings, each as level, reason and hint. */
async function expectFindings(
  { filter = FILTER, ...view }: Record<string, unknown>,
  ...expected: RegExp[]
): Promise<void> {
  const { findings } = await check({ filter_text: filter, ...view });
  const texts = findings
    .filter(({ reason }) => reason !== 'not_private')
    .map((one) => `${one.level} ${one.reason} ${one.hint}`);
  expect(texts).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
}

describe('a view without as_table', () => {
  const STALE = /^note stale_rows/;

  it('is offered debezium, and upsert once an update has no old row', async () => {
    write(HISTORY);
    await expectFindings({}, /^note stale_rows .*--as-table debezium/);
    write([event('u', null, ACME)]);
    await expectFindings({}, /^note stale_rows .*--as-table upsert.*REPLICA IDENTITY FULL/);
  });

  it.each([
    ['a tombstone', () => write([null])],
    ["Debezium's headers", () => write([ACME], [['__debezium.context.taskId', '0']])],
  ])('is offered upsert for rows with %s', async (_, add) => {
    write([ACME]);
    await expectFindings({ filter: 'org == "acme"' });
    add();
    await expectFindings({ filter: 'org == "acme"' }, /^note stale_rows .*--as-table upsert/);
  });

  it.each(['true', 'record.key.id == 1', 'record.key != null', 'op == "d"', 'source.table == "orders"'])(
    'is offered nothing for %s',
    async (filter) => {
      write(HISTORY);
      await expectFindings({ filter });
    },
  );

  it("may test for tombstones beside Connect's envelope", async () => {
    write(HISTORY.map((payload) => payload && { schema: null, payload }));
    await expectFindings({ filter: 'payload.payload.op == "d" || payload == null' });
  });

  it('is told to hide the old row and the key headers, with or without a key change in the sample', async () => {
    write(HISTORY);
    await expectFindings({ private: true }, /^note before_shows_rejected .*`before\.\*`/, STALE, /^note key_headers/);
    await expectFindings({ private: true, hide: ['before.*', ...KEY_HEADERS] }, STALE);
    write([event('c', null, ACME)], [['__debezium.oldkey', '{"org":"acme","id":2}']]);
    await expectFindings({ private: true, hide: ['before.*', ...KEY_HEADERS] }, STALE);
  });

  it('is still told of a column that is hidden in one row only', async () => {
    write(HISTORY);
    await expectFindings({ hide: ['before.*', 'before.email'] }, /^mistake still_visible .*after.email/, STALE);
  });

  it('is told what sinks need', async () => {
    write(HISTORY);
    await expectFindings({ hide: ['before'] }, STALE, /^note event_incomplete .*take `before` out of `hide`/);
    const keep = ['after', 'record.key'];
    await expectFindings({ keep }, STALE, /add `op` to `keep`/, /add `before` to `keep`/);
    await expectFindings({ keep: [...keep, 'op', 'before'], hide: ['before.*'] }, STALE);
  });

  it("is told that a leaving row shows its new owner's values", async () => {
    write(HISTORY);
    const view = { private: true, hide: ['before.*', ...KEY_HEADERS] };
    await expectFindings({ ...view, filter: `${FILTER} || before.org == "acme"` }, /^note after_shows_rejected/, STALE);
    await expectFindings({ ...view, filter: `${FILTER} || (op == "d" && before.org == "acme")` }, STALE);
  });

  it('is told how many strings ** empties', async () => {
    write([
      { pin: 1, text: 'Hi {name}, your pin: 1' },
      { pin: 2, text: 'Hi' },
    ]);
    await expectFindings({ filter: 'true', hide: ['**.pin'] }, /^note strings_emptied .* 1 of the strings in 2 /);
    expect(await (await fetch(`${url}/metrics`)).text()).toMatch(/^winnow_strings_emptied_total 1$/m);
  });
});

describe('a view with as_table', () => {
  const FULL = /^note replica_identity .*REPLICA IDENTITY FULL/;

  it('has no mistake if it is right', async () => {
    write(HISTORY);
    await expectFindings({ private: true, as_table: 'debezium' }, FULL);
    await expectFindings({ private: true, as_table: 'upsert', filter: SCOPED }, /^note before_shows_rejected/);
    await expectFindings({ private: true, as_table: 'upsert', filter: SCOPED, hide: ['before.*'] });
  });

  it.each([
    [event('u', null, ACME), /^mistake no_old_row .* 1 of/],
    [ACME, /^mistake not_change_event .* 1 of/],
  ])('needs upsert for %j', async (value, finding) => {
    write([...HISTORY, value]);
    await expectFindings({ as_table: 'debezium' }, FULL, finding);
    await expectFindings({ as_table: 'upsert' });
  });

  it('shows the creates and deletes that it makes in a sample', async () => {
    write(HISTORY);
    const { records } = await check({ filter_text: FILTER, as_table: 'debezium', sample: { max_records: 9 } });
    const delivered = records!.map(({ after }) => JSON.stringify(after));
    expect(delivered.map((text) => /"op\W+(\w)/.exec(text)![1])).toEqual(['c', 'd', 'c', 'd']);
    expect(delivered.join()).not.toContain('birch');
  });

  it('is told of a placeholder, which is a mistake in a column that it tests', async () => {
    write([...HISTORY, event('u', null, { ...ACME, email: '__debezium_unavailable_value' })]);
    await expectFindings({ as_table: 'upsert' }, /^note placeholders/);
    const { findings } = await check({ as_table: 'upsert', filter_text: 'after.email.endsWith(".com")' });
    expect(findings).toContainEqual(expect.objectContaining({ level: 'mistake', reason: 'unavailable_value' }));
  });

  it('needs debezium for a truncate', async () => {
    write([...HISTORY, event('t', null, null)]);
    await expectFindings({ as_table: 'upsert' }, /^mistake truncates_lost/);
    await expectFindings({ as_table: 'debezium' }, FULL);
  });

  it('is told of records that it leaves out', async () => {
    broker.log(topic, 0).append([JSON.stringify(HISTORY[0])]);
    await expectFindings({ as_table: 'upsert', fault_policy: 'drop' }, /^note keys_missing/, /^note stale_rows .*skip/);
  });
});
