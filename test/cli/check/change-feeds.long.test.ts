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
  expect(texts, texts.join('\n')).toEqual(expected.map((pattern) => expect.stringMatching(pattern)));
}

describe('a view that does not state as_table', () => {
  const UNSTATED = /^mistake as_table_missing .*--as-table none/;

  it('is offered debezium, and upsert once an update has no old row', async () => {
    write(HISTORY);
    await expectFindings({}, /^mistake as_table_missing .*--as-table debezium/);
    write([event('u', null, ACME)]);
    await expectFindings({}, /^mistake as_table_missing .*--as-table upsert.*REPLICA IDENTITY FULL/);
  });

  it.each([
    ['a tombstone', () => write([null, ...Array.from({ length: 500 }, () => ACME)])],
    ["Debezium's headers", () => write([ACME], [['__debezium.context.taskId', '0']])],
  ])('is offered upsert for rows with %s', async (_, add) => {
    write([ACME]);
    await expectFindings({ filter: 'org == "acme"' });
    add();
    await expectFindings({ filter: 'org == "acme"' }, /^mistake as_table_missing .*--as-table upsert/);
  });

  it.each(['true', 'record.key.id == 1', 'record.key != null'])('may have the filter %s', async (filter) => {
    write(HISTORY);
    await expectFindings({ filter });
  });

  it.each(['op != "d"', 'source.table == "orders"'])('must state it for %s', async (filter) => {
    write(HISTORY);
    await expectFindings({ filter }, UNSTATED);
    await expectFindings({ filter, as_table: 'none' });
  });

  it.each([FILTER, `payload.payload.${FILTER}`])(
    'must state it for %s on a topic that is still empty',
    async (filter) => {
      const EMPTY = /^note no_records/;
      await expectFindings({ filter }, UNSTATED, EMPTY);
      await expectFindings(
        { filter, private: true, as_table: 'none' },
        /^mistake before_shows/,
        /^mistake key_headers/,
        EMPTY,
      );
    },
  );

  it('need not state it if the records show that its `after` is no row', async () => {
    write([{ after: ACME }]);
    await expectFindings({});
  });

  it('differs from a group, which is sent to a view', async () => {
    write(HISTORY);
    const group = { view: undefined, stream: 'kafka', group: 'billing' };
    await expectFindings(group, /^mistake stale_rows .*a view with as_table/);
    await expectFindings({ ...group, filter: 'record.key.id == 1' });
  });
});

describe('a view with as_table = "none"', () => {
  const as_table = 'none';

  it("may test for tombstones beside Connect's envelope", async () => {
    write(HISTORY.map((payload) => payload && { schema: null, payload }));
    await expectFindings({ as_table, filter: 'payload.payload.op == "d" || payload == null' });
  });

  it('is told to hide the old row and the key headers, with or without a key change in the sample', async () => {
    write(HISTORY, [['trace', '1']]);
    await expectFindings(
      { as_table, private: true },
      /^mistake before_shows_rejected .*`before\.\*`/,
      /^mistake key_headers/,
    );
    const view = {
      as_table,
      private: true,
      keep: ['*', 'record.key', 'headers.*'],
      hide: ['before.*', ...KEY_HEADERS],
    };
    await expectFindings(view);
    write([event('c', null, ACME)], [['__debezium.oldkey', '{"org":"acme","id":2}']]);
    await expectFindings(view);
  });

  it.each([
    ['true', []],
    ['source.table == "orders"', []],
    [`op == "r" && ${FILTER}`, []],
    [`op == "u" && before.org == "acme" && ${FILTER}`, []],
    [`op == "c" && ${FILTER}`, ['key_headers']],
    ['record.key.id == 1', ['key_headers']],
    [`op == "u" && ${FILTER}`, ['before_shows_rejected']],
    ['op == "u" && before.org == "acme"', ['after_shows_rejected']],
  ])('shows a rejected row with %s only as %j', async (filter_text, reasons) => {
    write([...HISTORY, event('r', null, ACME), event('u', ACME, ACME)]);
    const { findings } = await check({ as_table, private: true, filter_text });
    expect(findings.filter(({ level }) => level === 'mistake').map(({ reason }) => reason)).toEqual(reasons);
  });

  it('shows no other key of a table without keys', async () => {
    broker.log(topic, 0).append([JSON.stringify(HISTORY[0])]);
    await expectFindings({ as_table, private: true, filter: `op == "c" && ${FILTER}` }, /^note key_headers/);
  });

  it('is still told of a column that is hidden in one row only', async () => {
    write(HISTORY);
    await expectFindings({ as_table, hide: ['before.*', 'before.email'] }, /^mistake still_visible .*after.email/);
  });

  it('is told what sinks need', async () => {
    write(HISTORY);
    await expectFindings({ as_table, hide: ['before'] }, /^note event_incomplete .*take `before` out of `hide`/);
    const keep = ['after', 'record.key'];
    await expectFindings({ as_table, keep }, /add `op` to `keep`/, /add `before` to `keep`/);
    await expectFindings({ as_table, keep: [...keep, 'op', 'before'], hide: ['before.*'] });
  });

  it("is told that a leaving row shows its new owner's values", async () => {
    write(HISTORY, [['trace', '1']]);
    const view = {
      as_table,
      private: true,
      keep: ['*', 'record.key', 'headers.*'],
      hide: ['before.*', ...KEY_HEADERS],
    };
    await expectFindings({ ...view, filter: `${FILTER} || before.org == "acme"` }, /^mistake after_shows_rejected/);
    await expectFindings({ ...view, filter: `${FILTER} || (op == "d" && before.org == "acme")` });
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
    await expectFindings({ private: true, as_table: 'upsert', filter: SCOPED }, /^mistake before_shows_rejected/);
    await expectFindings({
      private: true,
      as_table: 'upsert',
      filter: SCOPED,
      keep: ['*', 'record.key'],
      hide: ['before.*'],
    });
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
