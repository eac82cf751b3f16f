/** Which group a connection reads for, while programs come and go. */
import { beforeEach, describe, expect, it } from 'vitest';
import { clientEntry } from '../../../../src/config/name-patterns.js';
import { Link, type ClientProgram, Readers } from '../../../../src/views/proxy/readers.js';

const SETTLE_MS = 6_000;
const UNKNOWN = { is: 'unknown' };
const A = { is: 'group', group: 'a' };
const BOTH = { is: 'unclear', groups: ['a', 'b'] };
let nowMs: number;
let readers: Readers;

function connect(
  groups: string[] = [],
  { isStart = true, clientId = 'app', address = 'here', program = {} as ClientProgram } = {},
): Link {
  const link = new Link(address, clientId, program);
  readers.note(link, groups, isStart);
  return link;
}

beforeEach(() => {
  nowMs = 0;
  readers = new Readers(
    {
      settle_time: SETTLE_MS,
      clients: new Map([
        ['audit', 'cards'],
        ['backup', null],
        ['karafka', 'cards'],
        ['flink-*', 'cards'],
      ]),
    },
    { nowMs: () => nowMs },
  );
});

describe('just after the start', () => {
  it("doesn't give a program the group of another that came back first", () => {
    const fetcher = connect();
    connect(['a']);
    expect(readers.readerOf(fetcher)).toEqual(UNKNOWN);
    connect(['b']);
    expect(readers.readerOf(fetcher)).toEqual(BOTH);
  });

  it('serves at once a connection or client id that shows its group', () => {
    expect(readers.readerOf(connect(['a']))).toEqual(A);
    for (const [clientId, reader] of [
      ['consumer-a-1', A],
      ['consumer-a-2-1', UNKNOWN],
    ] as const) {
      connect(['a'], { clientId });
      expect(readers.readerOf(connect([], { clientId }))).toEqual(reader);
    }
  });

  it('takes a configured client id at its word', () => {
    expect(readers.readerOf(connect(['a'], { clientId: 'audit' }))).toEqual({ is: 'named', filter: 'cards' });
  });

  it("never lets an entry for all records replace a group's filter", () => {
    const fetcher = connect([], { clientId: 'backup' });
    expect(readers.readerOf(fetcher)).toEqual({ is: 'unknown', otherwise: null });
    nowMs += SETTLE_MS;
    expect(readers.readerOf(fetcher)).toEqual({ is: 'named', filter: null });
    connect(['a'], { clientId: 'backup' });
    expect(readers.readerOf(fetcher)).toEqual({ ...A, otherwise: null });
  });
});

describe('later', () => {
  beforeEach(() => void (nowMs = 60_000));

  it('serves a new consumer at once, and no other address or client id', () => {
    connect(['a']);
    const links = [connect(), connect([], { address: 'there' }), connect([], { clientId: 'other' })];
    expect(links.map((link) => readers.readerOf(link))).toEqual([A, UNKNOWN, UNKNOWN]);
  });

  it.each([false, true])('lets a returning consumer wait for its namesakes (after an outage: %s)', (isOutage) => {
    if (isOutage) readers.noteOutage();
    connect(['a'], { isStart: isOutage });
    nowMs += SETTLE_MS - 1;
    expect(readers.readerOf(connect())).toEqual(UNKNOWN);
    nowMs += 1;
    expect(readers.readerOf(connect())).toEqual(A);
  });

  it('ends a conflict when one program has stayed away', () => {
    connect(['a']);
    readers.forget(connect(['b']));
    expect(readers.readerOf(connect())).toEqual(UNKNOWN);
    nowMs += SETTLE_MS;
    expect(readers.readerOf(connect())).toEqual(A);
  });

  it('keeps the group of a consumer that only fetches, and never gives it another', () => {
    const fetcher = connect();
    readers.forget(connect(['a']));
    nowMs += 10 * SETTLE_MS;
    expect(readers.readerOf(fetcher)).toEqual(A);
    connect(['b']);
    expect(readers.readerOf(fetcher)).toEqual(BOTH);
  });

  it('forgets a client with its last connection', () => {
    readers.forget(connect(['b']));
    expect(readers.readerOf(connect())).toEqual(UNKNOWN);
    connect(['a']);
    expect(readers.readerOf(connect())).toEqual(A);
  });
});

describe('programs that share a client id', () => {
  const [OLD, NEW] = ['1.9', '2.16'].map((version) => ({ program: { software: { name: 'librdkafka', version } } }));
  beforeEach(() => void (nowMs = 60_000));

  it("a reader with another library version doesn't get its neighbour's group", () => {
    connect(['a'], NEW);
    expect([OLD, NEW].map((one) => readers.readerOf(connect([], one)))).toEqual([UNKNOWN, A]);
  });

  it('a connection that names no library may belong to any program', () => {
    connect(['a'], NEW);
    expect(readers.readerOf(connect())).toEqual(A);
    connect(['a']);
    expect(readers.readerOf(connect([], OLD))).toEqual(A);
  });

  it('each user has a group of its own, or none', () => {
    connect(['a'], { program: { user: 'ann' } });
    connect(['b'], { program: { user: 'bob' } });
    const seen = ['ann', 'bob', 'cy'].map((user) => readers.readerOf(connect([], { program: { user } })));
    expect(seen).toEqual([A, { is: 'group', group: 'b' }, UNKNOWN]);
  });
});

describe("a library's default client id", () => {
  const KCAT = { clientId: 'rdkafka' };
  beforeEach(() => void (nowMs = 60_000));

  function readerOnceSettled(link: Link) {
    readers.readerOf(link, true);
    nowMs += SETTLE_MS;
    return readers.readerOf(link, true);
  }

  it.each(['rdkafka', 'sarama', 'kgo', 'kafkajs', 'kafka-python-2.0.3', 'console-consumer', 'consumer-1', ''])(
    '%j proves no group',
    (clientId) => {
      const member = connect(['a'], { clientId });
      expect(readers.readerOf(member, true)).toEqual(A);
      expect(readerOnceSettled(connect([], { clientId }))).toEqual({ ...A, candidates: ['a'] });
    },
  );

  it.each(['consumer-a-1', 'rdkafka-billing', 'my-sarama'])('%j is no such id', (clientId) => {
    connect(['a'], { clientId });
    expect(readers.readerOf(connect([], { clientId }), true)).toEqual(A);
  });

  it('makes a new connection wait for other groups to show, but only on a topic with a filter', () => {
    connect(['a'], KCAT);
    const fetcher = connect([], KCAT);
    expect([true, false].map((needsGroup) => readers.readerOf(fetcher, needsGroup).is)).toEqual(['unknown', 'group']);
    connect(['b'], KCAT);
    expect(readers.readerOf(fetcher, true)).toEqual(UNKNOWN);
    expect(readerOnceSettled(fetcher)).toEqual({ ...BOTH, candidates: ['a', 'b'] });
  });

  it('ends that wait for a connection that sends nothing but Fetches, also for a listed client', () => {
    connect(['a'], KCAT);
    expect(readerOnceSettled(new Link('here', 'rdkafka'))).toEqual({ ...A, candidates: ['a'] });
    expect(readerOnceSettled(new Link('here', 'backup'))).toEqual({ is: 'named', filter: null });
  });

  it("doesn't give a consumer that only fetches its neighbour's group", () => {
    connect(['a'], KCAT);
    const [coordinator, fetcher] = [connect(['b'], KCAT), connect([], KCAT)];
    readers.readerOf(fetcher, true);
    readers.forget(coordinator);
    expect(readerOnceSettled(fetcher)).toEqual({ ...A, candidates: ['a', 'b'] });
  });

  it('lets a consumer go on once a later neighbour has left', () => {
    connect(['a'], KCAT);
    const fetcher = connect([], KCAT);
    readerOnceSettled(fetcher);
    const neighbour = connect(['b'], KCAT);
    expect(readers.readerOf(fetcher, true)).toMatchObject(BOTH);
    readers.forget(neighbour);
    expect(readerOnceSettled(fetcher)).toEqual({ ...A, candidates: ['a'] });
  });

  it('has no candidates if it has named more groups than are remembered', () => {
    connect(['a', 'b', 'c'], KCAT);
    expect(readerOnceSettled(connect([], KCAT))).toEqual(BOTH);
  });

  it("doesn't replace a group's filter by its entry in kafka.clients", () => {
    expect(readers.readerOf(connect(['a'], { clientId: 'karafka' }), true)).toEqual({ ...A, otherwise: 'cards' });
  });
});

describe('a pattern in kafka.clients', () => {
  const FLINK = { clientId: 'flink-0' };
  const [WAITING, NAMED] = [
    { is: 'unknown', otherwise: 'cards' },
    { is: 'named', filter: 'cards' },
  ];
  beforeEach(() => void (nowMs = 60_000));

  it.each([
    ['flink-eu-1', 'flink-eu-1'],
    ['flink-eu-2', 'flink-eu-*'],
    ['flink-us-restore', '*-restore'],
    ['flink-', 'flink-*'],
    ['flink-x-spare', 'flink-*'],
    ['a.b.a', 'a.*.a'],
    ['a.a', undefined],
    ['axb.a', undefined],
    ['my-flink-1', undefined],
    ['x1y2y', 'x*y*y'],
    ['xy', undefined],
  ])('%s gets the entry %s', (id, key) => {
    const keys = ['flink-*', '*-spare', 'flink-eu-1*', 'flink-eu-*', 'flink-eu-1', '*-restore', 'a.*.a', 'x*y*y'];
    expect(clientEntry(new Map(keys.map((one) => [one, null])), id)?.[0]).toBe(key);
  });

  it('applies to every topic only once a group would have shown itself, and then through any outage', () => {
    const link = connect([], FLINK);
    nowMs += SETTLE_MS - 1;
    expect(readers.readerOf(link)).toEqual(WAITING);
    nowMs += 1;
    expect(readers.readerOf(link)).toEqual(NAMED);
    readers.noteOutage();
    expect(readers.readerOf(link)).toEqual(NAMED);
  });

  it('gives way to a group as soon as it is named, and stays for the topics without its filter', () => {
    const link = connect([], FLINK);
    nowMs += SETTLE_MS;
    connect(['a'], { ...FLINK, isStart: false });
    expect(readers.readerOf(link)).toEqual(WAITING);
    nowMs += SETTLE_MS;
    expect(readers.readerOf(link)).toEqual({ ...A, otherwise: 'cards' });
    connect(['b'], FLINK);
    expect(readers.readerOf(link)).toEqual({ ...BOTH, otherwise: 'cards' });
  });

  it('is no exact id for a client that has the pattern as its id', () => {
    expect(readers.readerOf(connect(['a'], { clientId: 'flink-*' }))).toEqual({ ...A, otherwise: 'cards' });
  });
});
