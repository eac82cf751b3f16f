/** A search or a command waits for a transaction that hides records. If it stays open, the result is incomplete. */
import { beforeAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { cel } from '../../src/client/client.js';
import { winnow } from '../support/command.js';
import { CLUSTER, SearchStage, START_MS } from './http/search-stage.js';

const stage = new SearchStage({});
let topics = 0;

beforeAll(() => void (stage.broker.findsTimes = true));

/** Makes a topic with a visible record, the record of an open transaction, and a committed record behind that. */
function hidingTopic(): string {
  const topic = `hiding-${(topics += 1)}`;
  stage.broker.add(topic);
  for (const n of [0, 1, 2]) {
    const each = { key: 'k', timestamp: START_MS + n };
    stage.broker.log(topic).append([`{"n":${n}}`], { each, ...(n === 1 && { producer: 1 }) });
  }
  return topic;
}

/** Ends the transaction once the reader has seen it open. A busy producer opens the next one at once. */
function endAfterFirstLook(topic: string, outcome: 'commit' | 'abort', look: string, looks: number): void {
  const { broker } = stage;
  onTestFinished(() => void (broker.beforeAnswer = () => undefined));
  broker.beforeAnswer = (name) => {
    if (name !== look || (looks -= 1) !== -1) return;
    broker.log(topic).endTransaction(1, outcome);
    broker.log(topic).append(['{"n":9}'], { producer: 2, each: { key: 'k', timestamp: START_MS + 9 } });
  };
}

describe('a transaction that ends in time', () => {
  it.each([
    [{}, 'commit', [0, 1, 2]],
    [{}, 'abort', [0, 2]],
    [{ order: 'newest' }, 'commit', [2, 1, 0]],
    [{ order: 'newest', until: { timestamp: (START_MS + 2) * 1000 } }, 'commit', [1, 0]],
    [{ until: { timestamp: (START_MS + 2) * 1000 } }, 'commit', [0, 1]],
    [{ since: { timestamp: (START_MS + 2) * 1000 } }, 'commit', [2]],
    [{ offsets: { start: 2 } }, 'commit', [2]],
    [{ offsets: { end: 2 } }, 'commit', [0, 1]],
    [{ filter_text: 'record.offset == 2', order: 'newest' }, 'commit', [2]],
    [{ latest: true }, 'abort', [2]],
    [{ latest: true, key: 'k' }, 'commit', [2]],
  ] as const)('hides nothing from a search with %j: %s', async (members, outcome, offsets) => {
    const topic = hidingTopic();
    endAfterFirstLook(topic, outcome, 'ListOffsets', 4);
    const { records, problems, end } = await stage.search({ source: { stream: 'kafka', topic }, ...members });
    expect([records.map(({ offset }) => offset), problems, end.is_complete, end.held_back]).toEqual([
      offsets,
      [],
      true,
      undefined,
    ]);
  });

  it('hides nothing from `winnow scan`', async () => {
    const topic = hidingTopic();
    endAfterFirstLook(topic, 'commit', 'Fetch', 1);
    const address = `kafka://${stage.broker.address}/${topic}/0`;
    expect(await winnow(['scan', '--count', '--where', 'true', address])).toMatchObject({ code: 0, out: '3\n' });
  });
});

describe.concurrent('a transaction that stays open', () => {
  const HIDES = /an open transaction hides/i;

  it("makes the client's loop throw after the visible matches", async () => {
    const search = stage.winnow.search({ ...CLUSTER, topics: [hidingTopic()], filter: cel`true` });
    const offsets: number[] = [];
    const read = async () => {
      for await (const { offset } of search) offsets.push(offset);
    };
    await expect(read()).rejects.toThrow(HIDES);
    expect([offsets, search.summary]).toMatchObject([[0], { is_complete: false, topics: [{ held_back: [0] }] }]);
  });

  it("doesn't matter to a search whose offsets end before it", async () => {
    const { end } = await stage.search({ source: { stream: 'kafka', topic: hidingTopic() }, offsets: { end: 1 } });
    expect(end.is_complete).toBe(true);
  });

  it.each([
    ['grep n==2', 2, ''],
    ['grep -q n==2', 2, ''],
    ['grep true --newest -m 1', 2, '{"n":0}\n'],
    ['grep -q true --latest', 2, ''],
    ['grep true -m 1', 0, '{"n":0}\n'],
    ['scan --count --where true', 2, '1\n'],
    ['scan --count --where true --limit 1', 0, '1\n'],
  ])('makes `%s` exit with %i', async (words, code, out) => {
    const ended = await winnow([...words.split(' '), `kafka://${stage.broker.address}/${hidingTopic()}`]);
    expect(ended).toMatchObject({ code, out });
    if (code === 2 && !words.includes('--latest')) expect(ended.error).toMatch(HIDES);
  });
});

it('makes grep exit with 2 through a service too, if the transaction stays open', async () => {
  vi.stubEnv('WINNOW_TOKEN', 'owner');
  expect(await winnow(['grep', 'n == 2', `kafka/${hidingTopic()}`, '--address', stage.service.address])).toMatchObject({
    code: 2,
    error: expect.stringContaining('an open transaction hides'),
  });
});
