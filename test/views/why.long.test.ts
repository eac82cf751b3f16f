/** `winnow view why` on each kind of record and view, and who may ask it, against a mock cluster. */
import { afterAll, beforeAll, beforeEach, expect, it } from 'vitest';
import { askWhy } from '../../src/cli/admin/why-records.js';
import { VIEW_WHY } from '../../src/cli/mcp/view-why-tool.js';
import { cel, Winnow } from '../../src/client/client.js';
import { AuditStage, keyOf, PERIOD_MS, reading } from '../audit/stage.js';
import { runHere } from '../cli/run-here.js';
import type { ModelLog } from '../support/kafka/model-log.js';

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

it('names the condition of the revision that ran, and follows the group through a reset', async () => {
  log.append([US, EU]);
  await view().create(base, IN_EU);
  commit(2);
  await view().change(cel`id > 0`);
  const { code, out } = await command(['--where', 'id == 2']);
  expect(code).toBe(0);
  expect(out).toContain(`${base}, partition 0, offset 0: It is in the log.\nNow: Revision 2 selects it.\n`);
  expect(out).toContain('billing (commit 2): rejected\n  Revision 1 rejects it, by the condition: region == "eu"\n');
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
  expect((await why(0)).now!.detail).toBe('Revision 1 selects it.');
  expect(await answerAt(1)).toMatchObject({ answer: 'selected', verdicts: [{ as_delete: true }] });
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
    await view().create(base, IN_EU, { private: true });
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
