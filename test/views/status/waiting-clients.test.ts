/** The list of clients that wait for their group. */
import { expect, it } from 'vitest';
import type { Clock } from '../../../src/core/clock.js';
import { WaitingClients } from '../../../src/views/status/waiting-clients.js';

it('names a client once, and forgets it when it no longer waits', () => {
  let nowMs = 0;
  const readers = new WaitingClients({ nowMs: () => nowMs } as Clock);
  for (const id of ['stays', 'leaves']) readers.note(id, 't');
  nowMs = 4000;
  readers.note('stays', 't');
  nowMs = 6000;
  expect(readers.list()).toEqual([{ client_id: 'stays', topic: 't' }]);
});

it('keeps only the last 64, with their ids cut', () => {
  const readers = new WaitingClients({ nowMs: () => 0 } as Clock);
  for (let id = 0; id < 100; id += 1) readers.note(String(id).padEnd(30_000), 't');
  expect(readers.list().map(({ client_id }) => client_id)).toEqual(
    Array.from({ length: 64 }, (_, at) => String(36 + at).padEnd(256)),
  );
});
