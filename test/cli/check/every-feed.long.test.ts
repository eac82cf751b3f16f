/** The checks for leaks and stale rows on each change feed. Every piece of advice is followed, and the view is then run. */
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { CHANGE_FEEDS, CONNECTORS } from '../../../src/core/record/change-feeds.js';
import type { Finding } from '../../../src/api/filter-request.js';
import { newCatalog } from '../../support/catalog/catalog.js';
import { serviceWith, stopServices } from '../../support/http-service.js';
import { LogBroker } from '../../support/kafka/log-broker.js';
import { recordOf, type TestView, viewOutput } from '../../support/rewrite/view-outputs.js';

type Row = Record<string, unknown>;
type Kind = 'insert' | 'update' | 'delete';

interface Feed {
  readonly change: (kind: Kind, row: Row, old?: Row, statement?: string) => object;
  /** Passes the rows of acme. */
  readonly where: string;
  readonly isDelete: string;
  readonly row?: string;
  readonly statement?: string;
}

const ACME = { id: 1, org: 'acme', email: 'ann@acme.example' };
const BIRCH = { id: 1, org: 'birch', email: 'bob@birch.example' };
const PLACEHOLDER = '__debezium_unavailable_value';

const changedIn = (old: Row, row: Row): Row =>
  Object.fromEntries(Object.entries(old).filter(([name, value]) => row[name] !== value));

const debezium =
  (connector: string, member = 'query'): Feed['change'] =>
  (kind, row, old, statement) => ({
    before: kind === 'delete' ? row : (old ?? null),
    after: kind === 'delete' ? null : row,
    source: { connector, table: 'users', [member]: statement ?? null },
    op: kind === 'insert' ? 'c' : kind[0],
  });

const canal = (type: string, data: Row[], old: Row[] | null = null, sql = ''): object => ({
  data,
  database: 'shop',
  isDdl: false,
  old,
  sql,
  table: 'users',
  ts: 5,
  type,
});

const FEEDS: Record<string, Feed> = {
  Debezium: {
    change: debezium('oracle', 'redo_sql'),
    where: 'after.org == "acme"',
    isDelete: 'op == "d"',
    row: 'after',
    statement: 'source.redo_sql',
  },
  'Debezium, flattened': {
    change: (kind, row) => ({ ...row, __deleted: String(kind === 'delete') }),
    where: 'org == "acme"',
    isDelete: '__deleted == "true"',
  },
  Canal: {
    change: (kind, row, old, sql) => canal(kind.toUpperCase(), [row], old && [changedIn(old, row)], sql),
    where: 'data.all(r, r.org == "acme")',
    isDelete: 'payload.type == "DELETE"',
    row: 'data',
    statement: 'sql',
  },
  Maxwell: {
    change: (type, data, old, query) => ({
      database: 'shop',
      table: 'users',
      query,
      type,
      ts: 5,
      data,
      old: old && changedIn(old, data),
    }),
    where: 'data.org == "acme"',
    isDelete: 'payload.type == "delete"',
    row: 'data',
    statement: 'query',
  },
  'AWS DMS': {
    change: (operation, data, old) => ({ data, 'before-image': old, metadata: { 'record-type': 'data', operation } }),
    where: 'data.org == "acme"',
    isDelete: 'metadata.operation == "delete"',
    row: 'data',
  },
};

let broker: LogBroker;
let removeCatalog: () => Promise<void>;
let url: string;
let topics = 0;

beforeAll(async () => {
  broker = await LogBroker.start();
  const { catalog, remove } = await newCatalog();
  removeCatalog = remove;
  url = (await serviceWith({ ...broker.env, WINNOW_VIEWS_HASH_SECRET: 's'.repeat(32) }, { catalog })).address;
});
afterAll(async () => {
  await stopServices();
  await removeCatalog();
  broker.stop();
});

/** The mistakes of any private view of a feed that has only a filter and `hide`. Tests ask for them by their reasons. */
const OF_EVERY_PLAIN_VIEW = ['as_table_missing', 'before_shows_rejected', 'key_headers', 'keep_missing'];

/** Returns the finding with this reason, for a view of these records. `more` is added to the request. */
async function findingOf(
  reason: string,
  values: readonly (object | string | null)[],
  { where, ...options }: TestView,
  more: object = { private: true },
): Promise<Finding | undefined> {
  const topic = `base${++topics}`;
  broker.add(topic, { partitions: 1 });
  for (const value of values)
    broker
      .log(topic, 0)
      .append([JSON.stringify(value)], { each: { key: '{"id":1}', ...(value === null && { value }) } });
  const body = JSON.stringify({ view: 'view', topic, dialect: 'cel', filter_text: where, ...options, ...more });
  const headers = { 'content-type': 'application/json' };
  const reply = await fetch(`${url}/v1/filters/check`, { method: 'POST', headers, body });
  const { detail, findings } = (await reply.json()) as { detail?: string; findings: Finding[] };
  expect(reply.status, detail).toBe(200);
  expect(findings.filter(({ level }) => level === 'unchecked')).toEqual([]);
  const isOtherMistake = (one: Finding): boolean =>
    one.level === 'mistake' && !OF_EVERY_PLAIN_VIEW.includes(one.reason);
  return findings.find((one) => (reason === 'any mistake' ? isOtherMistake(one) : one.reason === reason));
}

function delivered(view: TestView, value: object): string {
  const result = viewOutput(view)(recordOf(value));
  return typeof result === 'string' ? result : (result.value?.toString() ?? 'tombstone');
}

const withCondition = (view: TestView, { hint }: Finding): TestView => ({
  ...view,
  where: `(${view.where}) ${/add `(&& .*?)` to the whole filter/.exec(hint)![1]}`,
});
const withHidden = (view: TestView, { hint }: Finding): TestView => ({
  ...view,
  hide: [/list `([^`]*)` in `hide`/.exec(hint)![1]!],
});

it.each([
  ['Canal', 'data[0].org == "acme" && payload.type != "DELETE"'],
  ['AWS DMS', 'has(data.org) && data.org == "acme" && metadata.operation != "delete"'],
])("takes no member of %s's events for a column", async (name, where) => {
  const values = [FEEDS[name]!.change('insert', ACME)];
  expect(await findingOf('unmarked_rows', values, { where, as_table: 'upsert' }, {})).toBeUndefined();
});

it('tries every feed of the table', () => {
  expect(Object.keys(FEEDS)).toEqual(CHANGE_FEEDS.map(({ name }) => name));
});

describe.each(Object.entries(FEEDS))('on %s', (name, { change, where, isDelete, row, statement }) => {
  const inserts = [change('insert', ACME), change('insert', BIRCH)];

  it('a private view must not pass all deletes, even if the topic is empty', async () => {
    const view = { where: `${where} || ${isDelete}` };
    expect(delivered(view, change('delete', BIRCH))).toContain('birch');
    expect(await findingOf('deletes_pass', inserts, view)).toHaveProperty('level', 'mistake');
    // Other events have `data` and `type` too.
    expect(await findingOf('deletes_pass', [], view)).toHaveProperty('level', row === 'data' ? 'note' : 'mistake');
    expect(await findingOf('any mistake', inserts, { where })).toBeUndefined();
    expect(delivered({ where }, change('delete', BIRCH))).toBe('rejected');
  });

  if (name !== 'Debezium') {
    it('upsert is told how to make tombstones of deletes', async () => {
      const view: TestView = { where, as_table: 'upsert' };
      const deleted = change('delete', ACME);
      expect(delivered(view, deleted)).toContain('acme');
      expect(await findingOf('deletes_kept', inserts, view, {})).toHaveProperty('level', 'note');
      expect(await findingOf('deletes_kept', [deleted, null], view, {})).toHaveProperty('level', 'note');
      const finding = await findingOf('deletes_kept', [...inserts, deleted], view, {});
      expect(finding).toHaveProperty('level', 'mistake');
      const advised = withCondition(view, finding!);
      expect(await findingOf('deletes_kept', [...inserts, deleted], advised, {})).toBeUndefined();
      expect(await findingOf('any mistake', [...inserts, deleted], advised, {})).toBeUndefined();
      expect(delivered(advised, deleted)).toBe('tombstone');
      expect(delivered(advised, inserts[0]!)).toContain('acme');
    });

    it('a view without as_table is offered only a form that works', async () => {
      const finding = (await findingOf('as_table_missing', inserts, { where }, {}))!;
      if (name === 'Canal') return expect(finding.hint).toContain('No form helps');
      expect(finding.hint).toContain('--as-table upsert');
      const advised = withCondition({ where, as_table: 'upsert' }, finding);
      expect(delivered(advised, change('delete', ACME))).toBe('tombstone');
    });
  }

  if (row !== undefined) {
    it('a hidden column is found in the old row, though no change in the sample has it', async () => {
      const view = { where, hide: [`${row}.email`] };
      const later = change('update', ACME, { ...ACME, email: 'first@acme.example' });
      expect(delivered(view, later)).toContain('first@');
      const finding = (await findingOf('still_visible', inserts, view))!;
      // Its tasks write no old rows by default.
      expect(finding.level).toBe(name === 'AWS DMS' ? 'note' : 'mistake');
      const advised = { where, hide: [...view.hide, /consumers get `([^`]*)`/.exec(finding.hint)![1]!] };
      expect(await findingOf('any mistake', inserts, advised)).toBeUndefined();
      expect(delivered(advised, later)).toMatch(/^[^@]*acme[^@]*$/);
    });

    it('keep may not list columns of the row, and the old row whole', async () => {
      const { oldRow } = CHANGE_FEEDS.find((feed) => feed.name === name)!;
      const finding = await findingOf('still_visible', inserts, {
        where,
        keep: [`${row}.org`, `payload["${oldRow}"]`],
      });
      expect(finding).toHaveProperty('level', 'mistake');
      const advised = { where, keep: JSON.parse(/give keep = (.*?) \(--/.exec(finding!.hint)![1]!) };
      expect(await findingOf('still_visible', inserts, advised)).toBeUndefined();
      const later = change('update', ACME, { ...ACME, email: 'first@acme.example' });
      expect(delivered(advised, later)).toMatch(/^[^@]*acme[^@]*$/);
    });

    it('a hashed column is found in the old row too', async () => {
      const view = { where, hash: [`${row}.email`] };
      const finding = (await findingOf('still_visible', inserts, view))!;
      const advised = { where, hash: [...view.hash, /consumers get `([^`]*)`/.exec(finding.hint)![1]!] };
      expect(await findingOf('any mistake', inserts, advised)).toBeUndefined();
    });

    it("a row that changes hands doesn't show its last owner, once the old row is hidden", async () => {
      const moved = change('update', ACME, BIRCH);
      expect(delivered({ where }, moved)).toContain('birch');
      const finding = await findingOf('before_shows_rejected', inserts, { where });
      expect(finding).toHaveProperty('level', 'mistake');
      const advised = withHidden({ where }, finding!);
      expect(await findingOf('before_shows_rejected', inserts, advised)).toBeUndefined();
      expect(await findingOf('any mistake', [...inserts, moved], advised)).toBeUndefined();
      expect(delivered(advised, moved)).not.toContain('birch');
      expect(delivered(advised, moved)).toContain('acme');
    });
  }

  if (statement !== undefined) {
    it('a statement is found, though it shows nothing secret so far', async () => {
      const sample = [change('insert', ACME, undefined, 'call add_user()')];
      expect(await findingOf('statement_visible', inserts, { where })).toBeUndefined();
      expect(await findingOf('statement_visible', sample, { where }, {})).toBeUndefined();
      const advised = withHidden({ where }, (await findingOf('statement_visible', sample, { where }))!);
      expect(advised.hide).toEqual([statement]);
      expect(await findingOf('statement_visible', sample, advised)).toBeUndefined();
      expect(delivered(advised, change('insert', ACME, undefined, "values ('birch')"))).not.toContain('birch');
    });
  }
});

describe('what only looks like a feed', () => {
  it.each(['Maxwell', 'Canal'])('%s: a change of another column implies the hidden one too', async (name) => {
    const { change, where } = FEEDS[name]!;
    const sample = [change('update', ACME, { ...ACME, id: 2 })];
    const finding = await findingOf('still_visible', sample, { where, hide: ['data.email'] });
    expect(finding).toMatchObject({ level: 'mistake', hint: expect.stringContaining('`old.email`') });
  });

  it("Canal's types of columns are no copies of them", async () => {
    const sample = [{ ...canal('INSERT', [ACME]), mysqlType: { email: 'text' }, sqlType: { email: 12 } }];
    const view = { where: 'true', hide: ['data.email', 'old.email'] };
    expect(await findingOf('any mistake', sample, view)).toBeUndefined();
  });

  it('other records may have data and a type', async () => {
    const view = { where: 'data.org == "acme" || payload.type == "delete"', hide: ['data.email'] };
    expect(await findingOf('any mistake', [{ type: 'delete', data: ACME }], view)).toBeUndefined();
  });

  it("a column may have the name of its feed's mark", async () => {
    const sample = [FEEDS['Maxwell']!.change('insert', { type: 'a' })];
    const view = { where: 'data.type == "a" || payload.type == "delete"' };
    expect(await findingOf('deletes_pass', sample, view)).toBeDefined();
  });

  it('a flag that is a boolean is tested as one', async () => {
    const view: TestView = { where: 'org == "acme"', as_table: 'upsert' };
    const advised = withCondition(view, (await findingOf('deletes_kept', [{ ...ACME, __deleted: false }], view, {}))!);
    expect(delivered(advised, { ...ACME, __deleted: true })).toBe('tombstone');
  });

  it('rows that only name their operation have no deletes to keep', async () => {
    const view: TestView = { where: 'org == "acme"', as_table: 'upsert' };
    expect(await findingOf('deletes_kept', [{ ...ACME, __op: 'c' }, null], view, {})).toBeUndefined();
  });

  it('a filter of the whole payload is offered no form that would refuse it', async () => {
    const finding = await findingOf('as_table_missing', [ACME, null], { where: 'search("acme")' }, {});
    expect(finding!.hint).not.toMatch(/--as-table (upsert|debezium)/);
  });

  it("nor is one whose hint says to read the JSON in an outbox's text", async () => {
    const sample = [JSON.stringify(ACME), null];
    expect((await findingOf('no_record_fits', sample, { where: 'org == "acme"' }))!.hint).toContain('json(payload)');
    expect((await findingOf('as_table_missing', sample, { where: 'org == "acme"' }))!.hint).not.toMatch(
      /--as-table (upsert|debezium)/,
    );
  });
});

describe('a private view that tests some elements of a list', () => {
  const levelOf = async (where: string, ...sample: object[]) =>
    (await findingOf('other_elements', sample, { where }))?.level;

  it.each(['data.exists(r, r.org == "acme")', 'data[0].org == "acme"', '!data.all(r, r.org != "acme")'])(
    'is a mistake on Canal, and otherwise a note: %s',
    async (where) => {
      const [own, mixed] = [canal('INSERT', [ACME, ACME]), canal('INSERT', [ACME, BIRCH])];
      expect(await levelOf(where, { data: [ACME, BIRCH] })).toBe('note');
      const finding = await findingOf('other_elements', [own], { where });
      expect(finding).toHaveProperty('level', 'mistake');
      const advised = withCondition({ where }, finding!);
      expect(await levelOf(advised.where, own, mixed)).toBeUndefined();
      expect(delivered(advised, mixed)).toBe('rejected');
      expect(delivered(advised, own)).toContain('acme');
    },
  );

  it.each([
    ['data.all(r, r.org == "acme")', undefined],
    ['!data.exists(r, r.org != "acme")', undefined],
    ['"id" in pkNames', undefined],
    ['size(data) == 1 && data[0].org == "acme"', 'note'],
    ['data.all(r, r.org == "acme") && data.exists(r, r.id > 0)', 'note'],
    ['database == "shop" && data.exists(r, r.id > 0)', 'note'],
    ['record.key.id == 1 && data.exists(r, r.id > 0)', 'note'],
    ['table == "users_acme" && data.exists(r, r.id > 0)', 'note'],
    ['size(data) > 0 && type == "INSERT" && data[0].org == "acme"', 'mistake'],
    ['"acme" in data.map(r, r.org)', 'mistake'],
    ['data[0].org == "acme" || data.all(r, r.org == "acme")', 'mistake'],
  ])('on Canal, %s gives %s', async (where, level) => {
    expect(await levelOf(where, canal('INSERT', [ACME]))).toBe(level);
  });

  it.each(['org == "acme"', 'org.startsWith("ac")', '(org == "acme" || org == "ash")', 'true'])(
    'is a note for an order with other items: %s',
    async (owner) => {
      const order = { org: 'acme', items: [{ sku: 'a' }, { sku: 'b' }] };
      expect(await levelOf(`${owner} && items.exists(i, i.sku == "a")`, order)).toBe('note');
    },
  );

  it('is found in other languages too', async () => {
    const where = '{"input.rows": {"$any": {"@.org": {"$eq": "acme"}}}}';
    const sample = [{ input: { rows: [ACME] } }];
    expect(await findingOf('other_elements', sample, { where }, { private: true, dialect: 'iii' })).toBeDefined();
  });

  it('takes no map for a list', async () => {
    const record = { prices: { eu: { net: 1 }, us: { net: 2 } } };
    expect(await levelOf('prices.exists(k, prices[k].net == 1)', record)).toBeUndefined();
  });

  it('gets no finding if the list is hidden, or the view is not private', async () => {
    const [sample, where] = [[canal('INSERT', [ACME, BIRCH])], 'data[0].org == "acme"'];
    expect(await findingOf('other_elements', sample, { where, hide: ['data'] })).toBeUndefined();
    expect(await findingOf('other_elements', sample, { where }, {})).toBeUndefined();
  });
});

describe('the advice on a missing field, when followed,', () => {
  async function hintsOf(filter_text: string): Promise<string[]> {
    const [body, headers] = [JSON.stringify({ dialect: 'cel', filter_text }), { 'content-type': 'application/json' }];
    const reply = await fetch(`${url}/v1/filters/validate`, { method: 'POST', headers, body });
    return ((await reply.json()) as { warnings: Finding[] }).warnings.map(({ hint }) => hint);
  }

  async function advised(others: string, test: string): Promise<TestView> {
    const [hint = ''] = await hintsOf(others + test);
    return { where: others + /`([^`]*…[^`]*)`/.exec(hint)![1]!.replace('…', test) };
  }

  it.each(['after.org', 'after.owner.org', 'payload.payload.after.org'])('passes no delete: %s', async (field) => {
    const change = (kind: Kind, row: Row): object => {
      const event = debezium('mysql')(kind, row);
      return field.startsWith('payload') ? { schema: null, payload: event } : event;
    };
    const own = change('insert', { ...ACME, owner: ACME });
    const view = await advised('', `${field} != "birch"`);
    expect(delivered(view, change('insert', { id: 7 }))).toContain('"id":7');
    expect(delivered(view, change('delete', BIRCH))).toBe('rejected');
    expect(await findingOf('any mistake', [own], view)).toBeUndefined();
    expect(await hintsOf(view.where)).toEqual([]);
  });

  it("leaves the filter's other conditions in force", async () => {
    const view = await advised('org == "acme" && ', 'mode != "test"');
    expect(delivered(view, ACME)).toContain('acme');
    expect(delivered(view, { ...BIRCH, mode: 'live' })).toBe('rejected');
  });
});

describe("Debezium's connectors", () => {
  const TABLE: TestView = { where: 'after.org == "acme"', as_table: 'debezium' };

  it.each([
    ['postgresql', /REPLICA IDENTITY FULL.* each of its partitions/],
    ['mysql', /binlog_row_image=FULL/],
    ['mariadb', /binlog_row_image=FULL/],
    ['oracle', /SUPPLEMENTAL LOG DATA \(ALL\) COLUMNS/],
    ['sqlserver', /\(max\) column/],
  ])('%s gets its own note on old rows, and no mistake', async (connector, advice) => {
    const sample = [debezium(connector)('insert', ACME)];
    const { hint } = (await findingOf('replica_identity', sample, TABLE))!;
    expect(hint).toMatch(advice);
    expect(hint.includes('REPLICA')).toBe(connector === 'postgresql');
    expect(hint).toContain('delete.tombstone.handling.mode=tombstone');
    for (const reason of ['any mistake', 'unverified_feed'])
      expect(await findingOf(reason, sample, TABLE)).toBeUndefined();
  });

  it('any other is unverified', async () => {
    const sample = [debezium('TiCDC')('insert', ACME)];
    expect(await findingOf('unverified_feed', sample, TABLE, {})).toHaveProperty('level', 'note');
    expect(await findingOf('unverified_feed', sample, { where: TABLE.where })).toBeDefined();
  });

  it.each(['debezium', 'upsert'] as const)('%s is told of a placeholder in a new row', async (as_table) => {
    const lacking = { ...ACME, email: PLACEHOLDER };
    const hintFor = async (connector: string, row: Row, old: Row) =>
      (await findingOf('placeholders', [debezium(connector)('update', row, old)], { ...TABLE, as_table }, {}))?.hint;
    expect(await hintFor('mysql', lacking, lacking)).toContain('binlog_row_image=FULL');
    expect(await hintFor('oracle', lacking, lacking)).toContain('ReselectColumnsPostProcessor');
    expect(await hintFor('sqlserver', ACME, lacking)).toBeUndefined();
  });

  it.each([...CONNECTORS].filter(([, { statement }]) => statement))(
    "%s: a row that moves loses the statement with its other owner's values",
    (connector, { statement }) => {
      const change = debezium(connector, statement);
      for (const moved of [change('update', ACME, BIRCH, 'birch'), change('update', BIRCH, ACME, 'birch')])
        expect(delivered(TABLE, moved)).toMatch(/^(?!.*birch).*acme/);
    },
  );
});

it("a tombstone keeps the headers that name its key's class, and no others", () => {
  const ofKey = { __Key_TypeId__: 'example.Key', 'apicurio.key.msgType': 'example.Key' };
  const view = viewOutput({ where: 'org == "acme"', as_table: 'upsert' });
  for (const value of [BIRCH, null]) {
    const stored = recordOf(value, { headers: { ...ofKey, __TypeId__: 'example.User' } });
    expect(view(stored)).toEqual(recordOf(null, { headers: ofKey }));
  }
});
