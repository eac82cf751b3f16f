/** When a search reads a chunk again that it has kept. */
import { expect, it } from 'vitest';
import type { Log } from '../../src/server/run/logs/log.js';
import { WindowChunks } from '../../src/search/chunks/window-chunks.js';
import { Cursor } from '../../src/search/cursor/cursor.js';
import { SearchedTopic } from '../../src/search/searched-topic.js';
import type { Window } from '../../src/search/windows/window.js';

const { signal } = new AbortController();

it.each([
  [{ mayOverlap: true }, [10, 5]],
  [{}, [10, 5, 12]],
])('goes on in the middle of a kept chunk only if that may overlap: %o', async (more, fetched) => {
  const asked: number[] = [];
  const bytes = new Uint8Array(new SharedArrayBuffer(7));
  const read = (from: number) => {
    asked.push(from);
    return Promise.resolve({
      bytes,
      firstOffset: from,
      nextOffset: from + 7,
      logStart: 0,
      end: 20,
      aborted: [],
      ...more,
    });
  };
  const log = { openChunks: () => Promise.resolve({ read, stateFor: () => Promise.resolve({}) }) };
  const chunks = new WindowChunks();
  const cursor = new Cursor(new SearchedTopic({ source: { stream: 's', topic: 't' } }, log as unknown as Log), 0, {});
  const scan = async (from: number, to: number): Promise<void> => {
    const { reading } = await chunks.logOf(
      { cursor, from, to, offsets: to - from, roomBytes: Infinity } as Window,
      signal,
    );
    for (let offset = from; offset < to;)
      offset = (await reading.next({ offset, bytesMax: Infinity }, signal)).nextOffset;
  };
  await scan(10, 17);
  await scan(5, 14);
  expect(asked).toEqual(fetched);
});
