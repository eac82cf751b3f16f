/** Every record of a search gets a frame, whatever happens to the tasks that write them. */
import { expect, it } from 'vitest';
import { refuse } from '../../../src/core/error-codes.js';
import { type RecordForm, RecordDescriber, type Described } from '../../../src/server/run/record-describer.js';
import type { FoundRecord } from '../../../src/engine/scan/task.js';

/** `describe` returns how many of a task's records its worker gets to. */
async function written(payloads: readonly string[], describe: (records: readonly FoundRecord[]) => number) {
  const { signal } = new AbortController();
  const frames = new RecordDescriber({} as RecordForm, {
    run: async ({ records }) => {
      const done = records.slice(0, describe(records));
      return { ok: { count: done.length, text: done.map(({ offset }) => offset).join() } };
    },
    topic: 'orders',
    metIn: () => undefined,
    clock: { nowMs: () => 0 },
    timeMaxMs: 10,
    disconnected: signal,
    stopped: signal,
  });
  const all: Described[] = [];
  const records = payloads.map((payload, offset) => ({
    partition: 3,
    offset,
    format: 'ndjson' as const,
    hasPayload: true,
    frame: Buffer.from(payload),
  }));
  for await (const part of frames.of(records)) all.push(part);
  return all;
}

it('the records that a task has no time for go into the next', async () => {
  expect(await written(['', '', '', '', ''], () => 2)).toEqual(['0,1', '2,3', '4']);
});

it('a large record gets a task to itself', async () => {
  const large = 'A'.repeat(2 ** 21);
  expect(await written(['', '', large, '', ''], ({ length }) => length)).toEqual(['0,1', '2', '3,4']);
});

it('a record on which workers fail is named, and costs only itself', async () => {
  const parts = await written(['', 'bad', ''], (records) =>
    records.some(({ frame }) => String(frame) === 'bad') ? refuse('backend', 'The worker was lost.') : records.length,
  );
  expect(parts).toMatchObject(['0', { partition: 3, offset: 1, problem: { code: 'backend' } }, '2']);
});
