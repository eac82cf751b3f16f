/** The answers that go with a series of tasks stay bounded, and "unknown" doesn't last. */
import { expect, it, onTestFinished, vi } from 'vitest';
import type { SchemaName } from '../../../src/engine/codec/schema-source.js';
import { FetchedSchemas, MetSchemas } from '../../../src/server/run/fetched-schemas.js';

const PATIENCE = { deadlineAtMs: Infinity, signals: [] };

/** The registry has the even ids. */
function metWith(bytes: number, isFlooded = false): MetSchemas {
  const answerTo = (name: SchemaName) => ({ name, schema: Number(name) % 2 === 0 ? { source: null, bytes } : null });
  return new MetSchemas(async (names) => ({ answers: names.map(answerTo), isFlooded }));
}

const namesIn = ({ answers }: MetSchemas) => answers!.answers.map(({ name }) => name);

it('keeps only the newest answers', async () => {
  const met = metWith(10);
  for (let id = 1; id <= 2000; id++) await met.fetch([id], PATIENCE);
  expect(namesIn(met)).toEqual(Array.from({ length: 256 }, (_, age) => 2000 - age));
});

it("keeps a value's and a key's schema, however large", async () => {
  const met = metWith(2 ** 21);
  for (const id of [2, 4, 6]) await met.fetch([id], PATIENCE);
  expect(namesIn(met)).toEqual([6, 4]);
});

it('forgets unknown names and a flood after a task that wanted nothing', async () => {
  const met = metWith(10, true);
  await met.fetch([1, 2], PATIENCE);
  expect([namesIn(met), met.answers!.isFlooded]).toEqual([[1, 2], true]);
  await met.fetch(undefined, PATIENCE);
  expect([namesIn(met), met.answers!.isFlooded]).toEqual([[2], false]);
});

it('gives up on a slow registry only when the deadline has surely passed', async () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const silent = { answer: () => new Promise(() => undefined) };
  const met = new FetchedSchemas(silent as never, [], { nowMs: () => 0 } as never).metIn('t');
  const gaveUp = vi.fn<(thrown: unknown) => void>();
  met.fetch([1], { deadlineAtMs: 100.5, signals: [] }).catch(gaveUp);
  await vi.advanceTimersByTimeAsync(101);
  expect(gaveUp).not.toHaveBeenCalled();
  await vi.advanceTimersByTimeAsync(1);
  expect(gaveUp).toHaveBeenCalledWith(expect.objectContaining({ code: 'unavailable' }));
});
