/** How long a scan waits for a broker's next chunk. */
import { getEventListeners } from 'node:events';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { nextChunk } from '../../../src/server/run/slice-driver.js';
import { LogReading } from '../../../src/connectors/remote/log-reading.js';
import { unlessAborted } from '../../../src/connectors/remote/retries.js';

const WANTED = { offset: 0, bytesMax: 1 };
const silent = () => new LogReading({ read: (_from, _bytes, signal) => unlessAborted(signal, new Promise(() => {})) });

it('gives up at the deadline, also if garbage is collected meanwhile', async () => {
  const chunk = nextChunk(silent(), WANTED, 100, new AbortController().signal);
  await nextTurn();
  globalThis.gc!();
  expect(await chunk).toBeUndefined();
});

it('gives up when the scan is stopped, or was stopped before', async () => {
  const stop = new AbortController();
  const log = new LogReading({ read: async (_from, _bytes, signal) => (await nextTurn(), signal.throwIfAborted()) });
  const chunk = nextChunk(log, WANTED, 3_600_000, stop.signal);
  stop.abort();
  expect([await chunk, await nextChunk(log, WANTED, 3_600_000, stop.signal)]).toEqual([undefined, undefined]);
});

it('leaves no listener on the signal of the scan', async () => {
  const { signal } = new AbortController();
  const log = new LogReading({ read: async () => ({ bytes: new Uint8Array(1), end: 1 }) });
  expect(await nextChunk(log, WANTED, 3_600_000, signal)).toMatchObject({ end: 1 });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
});
