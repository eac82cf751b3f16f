/** How the load of connections adds up, ages and stays bounded. */
import { expect, it } from 'vitest';
import { LOAD_ROWS_MAX } from '../../../../src/api/load-orders.js';
import { RecentLoad } from '../../../../src/views/proxy/load/recent-load.js';
import type { ResolvedEntry } from '../../../../src/engine/scan/plan/plan-resolved.js';

function stage() {
  let nowMs = 0;
  const filter = { spentMs: 0 };
  const load = new RecentLoad({ nowMs: () => nowMs }, () => filter);
  const read = (caller: string, name: string, bytesExamined: number) => {
    const socket = { bytesRead: 5, bytesWritten: 70, destroyed: false };
    const connection = load.open(socket, { reader: { caller, login: 'sasl', address: '127.0.0.1' } });
    const source = { reader: { is: 'view', view: { name } }, topic: 'orders' } as const;
    connection.noteRequest('app');
    connection.noteFetch(source);
    connection.noteFetch({ reader: { is: 'group' }, topic: 'never-served' });
    connection.noteFilter(source, {} as ResolvedEntry);
    connection.noteFiltered(source, { records: new Uint8Array(9), counts: { examined: 2, matched: 1, bytesExamined } });
    return socket;
  };
  const pass = (seconds: number): void => {
    for (const endMs = nowMs + seconds * 1000; nowMs < endMs; nowMs += 1000) load.advance();
  };
  return { load, filter, read, pass };
}

it("shares a filter's time by the bytes examined, also with a reader that has left, and counts nothing twice", () => {
  const { load, filter, read, pass } = stage();
  read('ann', 'eu', 300).destroyed = true;
  read('bob', 'eu', 100);
  filter.spentMs = 80;
  pass(40);
  expect(load.report()).toMatchObject({
    window_ms: 40_000,
    views: [{ view: 'eu', worker_ms: 80, requests: 2, bytes_sent: 18, connections: 1 }],
    principals: [
      { principal: 'ann', worker_ms: 60, connections: 0 },
      { principal: 'bob', worker_ms: 20, requests: 1, bytes_received: 5, bytes_sent: 70, connections: 1 },
    ],
    readers: [{ view: 'eu', principal: 'ann', client_id: 'app' }, { principal: 'bob' }],
  });
});

it('charges a filter that gets nowhere', () => {
  const { load, filter, read } = stage();
  read('ann', 'eu', 0);
  filter.spentMs = 2000;
  expect(load.report().views).toMatchObject([{ worker_ms: 2000 }]);
});

it('forgets old load, but not an idle connection', () => {
  const { load, read, pass } = stage();
  read('ann', 'eu', 300);
  pass(160);
  expect(load.report()).toMatchObject({ window_ms: 70_000, views: [], principals: [{ requests: 0, connections: 1 }] });
});

it('bounds the names, and says so', () => {
  const { load, read } = stage();
  for (let user = 0; user <= LOAD_ROWS_MAX; user++) read(`user-${user}`, 'eu', 1).destroyed = true;
  const { complete, principals, views } = load.report();
  expect([complete, principals.length, views[0]!.requests]).toEqual([false, LOAD_ROWS_MAX, LOAD_ROWS_MAX + 1]);
});
