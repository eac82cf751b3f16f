/** `winnow view why` on each kind of record and view, and who may ask it, against a mock cluster. */
import { afterAll, beforeAll, beforeEach, expect, it, onTestFinished } from 'vitest';
import { askWhy } from '../../../src/cli/admin/why-records.js';
import { VIEW_WHY } from '../../../src/cli/mcp/view-why-tool.js';
import { cel, Winnow } from '../../../src/client/client.js';
import { AuditStage, keyOf, PERIOD_MS, reading } from '../../server/audit/stage.js';
import { runHere } from '../../cli/run-here.js';
import type { ModelLog } from '../../support/kafka/model-log.js';
import { ANY_MISTAKE } from '../../support/overrule.js';

const [EU, US] = ['{"id":1,"region":"eu"}', '{"id":2,"region":"us"}'];
const IN_EU = cel`id > 0 && region == "eu"`;

const stage = new AuditStage({
  partner: reading('view-*'),
  operator: 'operator:kafka/view-*',
  searcher: reading('base-*'),
});
const audited: object[] = [];
let [name, base, tests] = ['', '', 0];
let log: ModelLog;

const clientOf = (caller = 'owner') =>
  new Winnow({ address: stage.service.address, token: keyOf(caller), onWarning: () => {} });
const view = () => clientOf().view(name);
const why = (offset: number) => view().why({ partition_id: 0, offset });
const answerAt = async (offset: number) => (await why(offset)).groups[0]!;
const command = (words: string[], caller = 'owner') =>
  runHere(['view', 'why', name, ...words, '--address', stage.service.address, '--token', keyOf(caller)]);

function commit(offset: number): void {
  stage.broker.commits.set('billing', name);
  stage.broker.offsets.set('billing', [offset]);
}

beforeAll(() => {
  const ignore = (): void => undefined;
  const audit = (line: object): void => void audited.push(line);
  return stage.start({ debug: ignore, info: ignore, warn: ignore, error: ignore, audit });
});
afterAll(() => stage.stop());
beforeEach(() => {
  [name, base] = [`view-${++tests}`, `base-${tests}`];
  stage.broker.add(base, { partitions: 1 });
  log = stage.broker.log(base);
});

it('names the condition of the change that ran, and follows the group through a reset', async () => {
  log.append([US, EU]);
  await view().create(base, IN_EU);
  commit(2);
  await view().change(cel`id > 0`);
  const { code, out, error } = await command(['--where', 'id == 2']);
  expect(code).toBe(0);
  expect(out.trimEnd().split('\n')).toEqual([
    `${base}, partition 0, offset 0: It is in the log.`,
    '',
    'billing (commit 2): rejected',
    '  Change 1 needs region == "eu", but region is "us".',
    '  The group gets it if it goes back.',
    '',
    'Now: Change 2 lets it through.',
  ]);
  expect(error).toBe('');
  commit(0);
  await view().pause();
  expect(await answerAt(0)).toMatchObject({
    answer: 'not_read',
    commit: 0,
    detail: expect.stringContaining('is paused'),
  });
  commit(2);
  expect(await answerAt(0)).toMatchObject({ answer: 'selected', verdicts: [{ revision: 2 }] });
});

it('tells deleted, compacted, aborted, open and unwritten offsets apart', async () => {
  log.append([EU]);
  log.append([EU]);
  log.append([EU], { gap: 1, producer: 1 });
  log.endTransaction(1, 'abort');
  log.append([EU], { producer: 2 });
  log.start = 1;
  await view().create(base, IN_EU);
  commit(5);
  const replies = await Promise.all([0, 1, 2, 3, 4, 5, 6].map(why));
  expect(replies.map(({ record, groups }) => `${record} ${groups[0]!.answer}`)).toEqual([
    'deleted no_record',
    'stored selected',
    'absent no_record',
    'aborted aborted',
    'absent no_record',
    'held_back not_read',
    'unwritten no_record',
  ]);
  expect((await command(['--where', 'id == 1'])).out).toContain('offset 3: Its transaction was aborted.');
  await expect(view().why({ partition_id: 1, offset: 0 })).rejects.toMatchObject({ code: 'not_found' });
  await expect(view().why({ partition_id: 0, offset: 1, group: 'biling' })).rejects.toThrow('the group billing');
});

it('gives the reason for a record that is left out, which a view of faults selects', async () => {
  log.append(['{"id":1,"region":"eu",', '{"id":"1","region":"eu"}', EU]);
  await view().create(base, { ...IN_EU, fault_policy: 'drop' });
  commit(3);
  expect(await answerAt(0)).toMatchObject({ answer: 'left_out', verdicts: [{ reason: 'malformed' }] });
  expect(await answerAt(1)).toMatchObject({ answer: 'left_out', verdicts: [{ reason: 'type_mismatch' }] });
  const [followed, faults_of] = [view(), name];
  name += '-faults';
  await view().create(base, { faults_of });
  commit(3);
  expect([(await answerAt(0)).answer, (await answerAt(2)).answer]).toEqual(['selected', 'rejected']);
  for (const one of [followed, view()]) await one.setByteRate(2 ** 20);
  expect((await answerAt(0)).answer).toBe('selected');
  await followed.change(cel`id > 0`);
  expect((await answerAt(0)).answer).toBe('uncertain');
});

it('a damaged batch stops the view, and is not taken for a missing record', async () => {
  log.append([EU], { damage: (bytes) => bytes.fill(7, bytes.length - 3) });
  await view().create(base, IN_EU);
  expect(await why(0)).toMatchObject({ record: 'stored', now: { verdict: 'stops', reason: 'source_corrupt' } });
});

it.each([
  ['upsert', IN_EU, [EU, US]],
  ['debezium', cel`after.region == "eu"`, [`{"op":"c","after":${EU}}`, `{"op":"u","before":${EU},"after":${US}}`]],
] as const)('a row that leaves a table of the form %s is delivered as a delete', async (as_table, filter, values) => {
  log.append(values, { each: { key: 'k' } });
  await view().create(base, { ...filter, as_table });
  commit(2);
  expect((await why(0)).now!.detail).toBe('Change 1 lets it through.');
  expect(await answerAt(1)).toMatchObject({ answer: 'selected', verdicts: [{ as_delete: true }] });
});

it('takes no row of a table for a delete because its time is infinite', async () => {
  log.append(['{"until":"infinity"}', '{"until":"-infinity"}'], { each: { key: 'k' } });
  await view().create(base, { ...cel`timestamp(until) > timestamp(0)`, as_table: 'upsert' }, ANY_MISTAKE);
  expect((await why(0)).now!.detail).toBe('Change 1 lets it through.');
  expect((await why(1)).now).toMatchObject({ verdict: 'selected', as_delete: true });
});

it('says a reason once for all groups that share it', async () => {
  log.append([US]);
  await view().create(base, IN_EU);
  commit(1);
  stage.broker.commits.set('shipping', name);
  stage.broker.offsets.set('shipping', [1]);
  onTestFinished(() => void stage.broker.commits.delete('shipping'));
  const { out } = await command(['--partition', '0', '--offset', '0']);
  expect(out).toContain('billing (commit 1): rejected\nshipping (commit 1): rejected\n  Change 1 needs');
  expect(out.match(/Change 1/g)).toHaveLength(1);
});

it('numbers a filter by the change that set it, also after a rewind', async () => {
  log.append([US]);
  await view().create(base, IN_EU);
  commit(1);
  await view().change(cel`id > 5`);
  const rewind = { groups: ['billing'], to_change: 1 };
  const { status, text } = await stage.send('owner', `/v1/views/${name}/rewind`, rewind);
  expect(status, text).toBe(200);
  expect((await why(0)).now).toMatchObject({ change: 2, revision: 2 });
  await view().change(cel`id > 6`);
  expect((await why(0)).now).toMatchObject({ change: 4, revision: 3, detail: expect.stringMatching(/^Change 4 /) });
});

it.each([
  ['id > 0 && totl > 5', 'totl > 5, but totl is missing'],
  ['id == 1 || region == "eu"', 'id == 1 || region == "eu", but id is 2 and region is "us"'],
  ['id > 0 && !(region == "us")', '!(region == "us"), but region is "us"'],
  ['region != "us"', 'region != "us", but region is "us"'],
  ['!has(note)', '!has(note), but note is null'],
  ['"c" in tags', '"c" in tags, but tags is ["a", "b"]'],
  ['items.exists(i, i.n > 1)', 'items.exists(i, i.n > 1), but items is [an object]'],
  ['record.key == "x"', 'record.key == "x", but record.key is "k"'],
  ['headers.tenant == "x"', 'headers.tenant == "x", but headers.tenant is missing'],
  ['long == ""', `long == "", but long is "${'é'.repeat(79)}…`],
  ['search("absent")', `search("absent"), which the record doesn't meet`],
])('gives the failing condition of %s, with its values', async (filter, needs) => {
  const more = { note: null, tags: ['a', 'b'], items: [{ n: 1 }], long: 'é'.repeat(500) };
  log.append([JSON.stringify({ id: 2, region: 'us', ...more })], { each: { key: 'k' } });
  await view().create(base, { dialect: 'cel', filter }, ANY_MISTAKE);
  expect((await why(0)).now!.detail).toBe(`Change 1 needs ${needs}.`);
});

it('gives the value for a filter in another language', async () => {
  log.append([US]);
  await view().create(base, { dialect: 'net', filter: { path: 'region', value: 'eu' } });
  expect((await why(0)).now!.fields).toEqual([{ field: 'region', value: '"us"' }]);
});

it('audits an answer with a value as a record, and gives none once the view hides a field', async () => {
  const auditedAt = async (offset: number) => {
    stage.pass(PERIOD_MS);
    audited.length = 0;
    const reply = await why(offset);
    stage.pass(PERIOD_MS);
    return [reply, audited.find((line) => 'view' in line && line.view === name)] as const;
  };
  log.append([US, '{"id":3}']);
  await view().create(base, IN_EU);
  commit(2);
  expect((await auditedAt(0))[1]).toMatchObject({ records: 1 });
  await view().change({ ...IN_EU, hide: ['region'] });
  const [reply, line] = await auditedAt(0);
  expect(reply.groups[0]!.verdicts).toMatchObject([{ change: 1, condition: 'region == "eu"', fields: [] }]);
  expect(JSON.stringify(reply)).not.toMatch(/\bus\b/);
  expect(line).toMatchObject({ records: 0, counted: 1 });
  expect((await why(1)).now!.detail).toContain('region is missing');
});

it('explains each kind of change event by the row that the view tests', async () => {
  const [small, large] = [30, 80].map((total) => ({ region: 'eu', total }));
  const events = [
    { op: 'd', before: small, after: null, source: { table: 'orders' } },
    { op: 'd', before: large, after: null, source: { table: 'orders' } },
    { op: 'u', before: large, after: small, source: { table: 'orders' } },
    { op: 't', source: { table: 'orders' } },
    { op: 't', source: { table: 'users' } },
  ];
  log.appendRecords([...events.map((event) => JSON.stringify(event)), null].map((value) => ({ key: 'k', value })));
  const filter = cel`after.region == "eu" && after.total > 50 && source.table == "orders"`;
  await view().create(base, { ...filter, as_table: 'debezium' });
  const replies = await Promise.all([0, 1, 2, 3, 4, 5].map(why));
  expect(replies.map(({ now }) => [now!.verdict, now!.as_delete, now!.condition, now!.fields])).toEqual([
    ['rejected', undefined, 'after.total > 50', [{ field: 'before.total', value: '30' }]],
    ['selected', true, undefined, undefined],
    ['selected', true, 'after.total > 50', [{ field: 'after.total', value: '30' }]],
    ['selected', true, undefined, undefined],
    ['rejected', undefined, 'source.table == "orders"', [{ field: 'source.table', value: '"users"' }]],
    ['rejected', undefined, undefined, undefined],
  ]);
});

it('blames the key if an upsert view sends no tombstone', async () => {
  log.append([US], { each: { key: 'k' } });
  await view().create(base, { ...cel`region == "eu" && record.key == "x"`, as_table: 'upsert' });
  expect((await why(0)).now).toMatchObject({ verdict: 'rejected', condition: 'record.key == "x"' });
});

it('only a whole search says that no record matches', async () => {
  log.append(Array.from({ length: 12 }, () => EU));
  await view().create(base, IN_EU);
  const session = { clientFor: () => clientOf(), visits: [], codec: undefined, replyBytesMax: 30_000 };
  const tool = (filter: string) => VIEW_WHY.run({ view: name, filter }, session, new AbortController().signal);
  expect((await command(['--where', 'id == 9'])).code).toBe(1);
  expect(await tool('id == 9')).toMatchObject({ items: [], isComplete: true });
  const many = await tool('id == 1');
  expect([many.items.length, many.isComplete]).toEqual([10, false]);
  log.append(['{"id":9,']);
  const { code, error } = await command(['--where', 'id == 9']);
  expect([code, error]).toEqual([2, expect.stringMatching(/may exist.*partition 0, offset 12/)]);
  expect(await tool('id == 9')).toMatchObject({ items: [], isComplete: false });
  for (let batch = 0; batch < 50; batch++) log.append(Array.from({ length: 500 }, () => EU.padEnd(200)));
  const late = await askWhy(clientOf(), { view: name, filter: 'id == 9', deadlineMs: 1 });
  expect(late.doubts.join()).toContain('ran out of time');
});

it.each(['partner', 'operator', 'searcher'])(
  'the %s gets one refusal for any record of a private view',
  async (caller) => {
    log.append([EU, US]);
    await view().create(base, IN_EU, { ...ANY_MISTAKE, private: true });
    commit(2);
    const refusals = new Set<string>();
    for (const asked of [{}, { offset: 1 }, { offset: 99 }, { partition_id: 7 }, { group: 'nobody' }]) {
      const { status, text } = await stage.send(caller, `/v1/views/${name}/why`, {
        partition_id: 0,
        offset: 0,
        ...asked,
      });
      expect(status).toBe(403);
      expect(text).not.toMatch(/region|billing/);
      refusals.add(JSON.parse(text).detail);
    }
    expect(refusals.size).toBe(1);
    const hidden = await command(['--where', 'id == 2'], caller);
    expect(hidden).toEqual({ ...(await command(['--where', 'id == 9'], caller)), code: 2, out: '' });
    // An operator sees the base's name in the view's status.
    if (caller !== 'operator') expect([...refusals, hidden.error].join()).not.toContain(base);
    stage.pass(PERIOD_MS);
    expect(audited).toContainEqual(expect.objectContaining({ caller, view: name, outcome: 'forbidden' }));
  },
);
