/** Which group a connection reads for, while programs come and go. */
import { beforeEach, describe, expect, it } from 'vitest';
import { Link, Readers } from '../../../src/listener/readers.js';

const SETTLE_MS = 6_000;
const UNKNOWN = { is: 'unknown' };
const A = { is: 'group', group: 'a' };
const BOTH = { is: 'unclear', groups: ['a', 'b'] };
let nowMs: number;
let readers: Readers;

function connect(groups: string[] = [], { isStart = true, clientId = 'app', address = 'here' } = {}): Link {
  const link = new Link(address, clientId);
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
    expect(readers.readerOf(connect([], { clientId: 'backup' }))).toEqual({ is: 'named', filter: null });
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
