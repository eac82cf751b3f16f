/** The tools of `winnow mcp` on files (docs/guides/assistants.md). */
import { readdirSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { winnow } from '../../support/command.js';
import { kafkaBatch } from '../../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { column, Host } from './host.js';

const upTo = (length: number): number[] => Array.from({ length }, (_, at) => at);

const ORDER = '{"order":"ORD-1042","id":9007199254740993,"total":0.10000000000000000001}';
const LARGE = JSON.stringify({ text: '"\\😀\u0001'.repeat(10_000) });
const FILES = {
  orders: ['{"order":"ORD-7"}', ORDER],
  payments: ['{"for":{"ref":"ORD-1042"}}'],
  'web-logs': ['pay', 'cart', 'pay'].map((service) => JSON.stringify({ level: 'error', service })),
  'job-logs': ['error', 'info'].map((level) => JSON.stringify({ level, service: 'pay' })),
  wide: upTo(150).map((n) => JSON.stringify({ n, text: `${n}${'"'.repeat(200)}` })),
  japanese: upTo(38).map((n) => JSON.stringify({ n, text: '注文の処理に失敗しました。'.repeat(45) })),
  ids: upTo(10_001).map((id) => JSON.stringify({ id })),
  plain: ['disk full'],
  large: [LARGE],
  torn: ['{"n":1}', '{"n":1}],"is_complete":true,"x":[{"n":'],
};

const [cwd, temporary] = [newFolder(), newFolder()];
let host: Host;

beforeAll(async () => {
  for (const [name, lines] of Object.entries(FILES)) writeUnder(cwd, name, `${lines.join('\n')}\n`);
  writeUnder(cwd, 'other', '{"n":"not given"}\n');
  const records = [1, 2, 2, 3].map((hours) => ({ value: '{}', timestamp: hours * 3_600_000 }));
  writeUnder(cwd, 'timed', kafkaBatch({ records }));
  host = await Host.start([...Object.keys(FILES), 'timed'], { cwd, env: { TMPDIR: temporary }, secrets: /not given/ });
});
afterAll(async () => {
  await host.close();
  expect(readdirSync(temporary)).toEqual([]);
  removeFolders();
});

/** Returns the arguments that the description of `search` gives for a task. */
function exampleFor(task: string): object {
  const { description } = host.tools.find(({ name }) => name === 'search')!;
  return JSON.parse(new RegExp(`^${task}: (.*)`, 'm').exec(description!)![1]!);
}

describe('the tools', () => {
  it('are five, and marked as only reading', () => {
    expect(host.tools.map(({ name }) => name)).toEqual(['topics', 'fields', 'search', 'record', 'why_no_match']);
    for (const { annotations } of host.tools) expect(annotations?.readOnlyHint).toBe(true);
  });

  it.each([
    ['topics', {}],
    ['fields', { topic: 'orders' }],
    ['search', { topics: ['orders'], filter: "order == 'ORD-7'" }],
    ['record', { topic: 'orders', partition: 0, offset: 1 }],
    ['why_no_match', { topic: 'orders', filter: 'id == 1' }],
  ])('take null, "" and [] for what a call of %s leaves out', async (name, given) => {
    const names = Object.keys(host.tools.find((tool) => tool.name === name)!.inputSchema.properties!);
    const { text } = await host.call(name, given);
    for (const empty of [null, '', []]) {
      const all = Object.fromEntries(names.map((one) => [one, empty]));
      expect((await host.call(name, { ...all, ...given })).text).toBe(text);
    }
  });

  it('say that an empty filter matches every record, and take nothing empty for a required argument', async () => {
    const { notes } = await host.call('search', { topics: ['orders'], filter: '' });
    expect(notes).toEqual(['The filter is empty, so every record matches.']);
    for (const topics of [null, '', [], ['']]) expect(await host.refusal('search', { topics })).toContain('topic');
    for (const filter of [null, ''])
      expect(await host.refusal('why_no_match', { topic: 'orders', filter })).toMatch(/filter|expression/);
    expect(await host.refusal('search', { topics: ['orders'], where: null })).toContain('where');
  });

  it('give the most frequent counts first with a limit, and still count all matches', async () => {
    const replies = await host.all('search', { topics: ['*logs'], count_by: ['service'], limit: 1, latest: false });
    expect(replies.map((reply) => column([reply], 'count'))).toEqual([[4], [1]]);
    expect(replies.at(-1)!.is_complete).toBe(true);
  });

  it('refuse the latest records of a file without keys', async () => {
    expect(await host.refusal('search', { topics: ['orders'], latest: true })).toContain('have keys');
  });

  it('list topics and fields', async () => {
    expect((await host.call('topics', { pattern: '*logs' })).untrusted_data).toMatchObject([
      { topic: 'job-logs', records: 2 },
      { topic: 'web-logs', records: 3 },
    ]);
    expect(column(await host.all('fields', { topic: 'web-logs' }), 'path')).toEqual(['level', 'service']);
  });

  it('find one order across topics, as their description says', async () => {
    expect(await host.call('search', exampleFor('Find an id in all topics'))).toMatchObject({
      is_complete: true,
      untrusted_data: [
        { topic: 'orders', offset: 1 },
        { topic: 'payments', offset: 0 },
      ],
    });
  });

  it('count errors by service, as their description says', async () => {
    expect((await host.call('search', exampleFor('Count errors by service'))).untrusted_data).toEqual([
      { count: 3, values: { service: 'pay' } },
      { count: 1, values: { service: 'cart' } },
    ]);
  });

  it('count by interval within a range of time', async () => {
    const given = { topics: ['timed'], since: '1970-01-01T02:00Z', until: '1970-01-01T03:00Z', every: '1h' };
    expect((await host.call('search', given)).untrusted_data).toEqual([{ count: 2, time: '1970-01-01T02:00:00.000Z' }]);
  });

  it('say how to read a plain line that came as base64', async () => {
    expect((await host.call('search', { topics: ['plain'] })).notes.join()).toContain('the codec text');
    expect(column(await host.all('search', { topics: ['plain'], codec: 'text' }), 'payload')).toEqual(['disk full']);
  });

  it('say which condition rejected the records, and name the misspelt field', async () => {
    const reply = await host.call('why_no_match', { topic: 'web-logs', filter: "level == 'error' && servce == 'pay'" });
    expect(column([reply], 'rejected')).toEqual([0, 0, 3]);
    expect(reply.notes.join()).toContain('service');
  });

  it('refuse swapped times, and many wrong values with a short error', async () => {
    expect(await host.refusal('search', { topics: ['*'], since: '1h', until: '2h' })).toContain('is not before');
    const select = Array.from({ length: 900 }, (_, n) => n);
    expect(await host.refusal('search', { topics: ['*'], select })).toContain('200');
  });

  it.each([
    [{ filter: "id == '9007199254740993'" }, 'why_no_match'],
    [{ count_by: ['id', 'totl'] }, 'a value at totl'],
    [{ select: ['id', 'totl'] }, 'a value at totl'],
  ])('say that the empty answer to %j may be a slip', async (given, note) => {
    const { notes } = await host.call('search', { topics: ['orders'], ...given });
    expect(notes).toEqual([expect.stringContaining(note)]);
  });

  it('keep every digit of a number', async () => {
    expect((await host.call('record', { topic: 'orders', partition: 0, offset: 1 })).text).toContain(ORDER);
    expect((await host.call('fields', { topic: 'orders' })).text).toContain('id == 9007199254740993');
    for (const form of [{}, { select: ['id'] }, { count_by: ['id'] }])
      expect((await host.call('search', { topics: ['orders'], ...form })).text).toContain('"id":9007199254740993');
  });

  it('say that an offset has no record', async () => {
    const { notes } = await host.call('record', { topic: 'orders', partition: 0, offset: 9 });
    expect(notes).toEqual(['There is no record at this offset.']);
  });

  it('tell of a broken record, and keep its text out of the structure of a reply', async () => {
    const { notes, is_complete } = await host.call('search', { topics: ['torn'], filter: 'n > 0' });
    expect(is_complete).toBe(false);
    expect(notes[0]).toMatch(/couldn't evaluate.*: 1\./);
    expect(await host.call('search', { topics: ['torn'] })).not.toHaveProperty('x');
  });

  it('take no schema registry from an assistant', async () => {
    for (const name of ['schema_registry', 'source'])
      expect(await host.refusal('search', { topics: ['orders'], [name]: 'glue://eu-west-1' })).toContain(name);
  });

  it.each(['schemas', 'address', 'segments', 'where'])('refuse the argument %s', async (name) => {
    expect(await host.refusal('search', { topics: ['orders'], [name]: 'other' })).toContain(name);
  });

  it('say why a regular expression finds no topic', async () => {
    const hint = "A regular expression can't choose topics.";
    expect(await host.refusal('search', { topics: ['ord.+'] })).toContain(hint);
    expect(JSON.stringify(await host.call('topics', { pattern: '^ord.*' }))).toContain(hint);
  });

  it('read no file that the command was not given', async () => {
    for (const topic of ['other', './other', `${cwd}/other`])
      expect(await host.refusal('fields', { topic })).toContain('You have no topic');
  });
});

describe('a reply that is cut to its size', () => {
  it.each(['oldest', 'newest'])('loses and repeats no match on going on, %s first', async (order) => {
    const replies = await host.all('search', { topics: ['wide'], limit: 70, order });
    expect(replies[0]!.untrusted_data.length).toBeLessThan(70);
    expect(column(replies, 'offset')).toEqual(order === 'oldest' ? upTo(150) : upTo(150).toReversed());
    expect(replies.at(-1)).toMatchObject({ is_complete: true, totals: { matched: 150 } });
  });

  it('is measured in bytes', async () => {
    expect(column(await host.all('search', { topics: ['japanese'], limit: 100 }), 'offset')).toEqual(upTo(38));
  });

  it('is not complete if rare counts or some fields are missing', async () => {
    const last = (await host.all('search', { topics: ['ids'], count_by: ['id'] })).at(-1);
    expect(last).toMatchObject({ is_complete: false, notes: [expect.stringContaining('Rare ones are missing')] });
    expect((await host.call('fields', { topic: 'torn' })).is_complete).toBe(false);
  });

  it('loses no count', async () => {
    const replies = await host.all('search', { topics: ['wide'], count_by: ['text'] });
    expect(column(replies, 'count')).toEqual(upTo(150).fill(1));
  });

  it('has the start of a large record, which then comes whole in parts', async () => {
    expect((await host.call('search', { topics: ['large'] })).untrusted_data[0]).toHaveProperty('cut.payload');
    const replies = await host.all('record', { topic: 'large', partition: 0, offset: 0 });
    expect(column(replies, 'text').join('')).toContain(LARGE);
  });

  it('has a continuation that can be repeated, but only for the same call', async () => {
    const given = { topics: ['wide'], limit: 1 };
    const again = { ...given, continuation: (await host.call('search', given)).continuation };
    expect(column([await host.call('search', again), await host.call('search', again)], 'offset')).toEqual([1, 1]);
    expect(await host.refusal('search', { ...again, filter: 'n == 3' })).toContain('belongs to another call');
    expect(await host.refusal('search', { ...given, continuation: 'old' })).toContain('start again');
  });
});

it.each([
  [[], 'Name what the assistant may read'],
  [['-'], "Standard input carries the assistant's requests"],
  [['kafka://127.0.0.1:1/orders/0'], 'Leave the partition out'],
  [['iggy://me:hush@127.0.0.1:1/shop', 'iggy://me:hush@127.0.0.1:2/hr'], 'kept to iggy://127.0.0.1:1/shop'],
  [['orders', 'iggy://me:hush@127.0.0.1:1/shop'], 'Give that its own winnow mcp'],
  [['http://127.0.0.1:1'], 'write --address'],
  [['orders', '--max-reply-bytes', '100'], 'takes a number from 6000 to 30000'],
  [['--address', 'localhost'], 'Give a URL'],
  [['orders', '--token', 'key'], 'Leave out the inputs'],
])('refuses to start with the arguments %j', async (words, message) => {
  expect(await winnow(['mcp', ...words], '', cwd)).toEqual({
    code: 2,
    out: '',
    error: expect.stringContaining(message),
  });
});

it("isn't complete if the filter goes beyond ASCII, and a file is in Windows-1252", async () => {
  const folder = newFolder();
  writeUnder(folder, 'old', Buffer.from('login of José failed\n', 'latin1'));
  const own = await Host.start(['old'], { cwd: folder });
  try {
    const search = (text: string) =>
      own.call('search', { topics: ['old'], filter: `search("${text}")`, codec: 'text' });
    expect(await search('José')).toMatchObject({
      is_complete: false,
      notes: expect.arrayContaining([expect.stringContaining('Windows-1252, are in: old.')]),
    });
    expect(await search('nobody')).toMatchObject({ is_complete: true });
  } finally {
    await own.close();
  }
});
