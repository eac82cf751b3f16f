/** Programs that race a timer and programs with several tasks make the same calls, so they say which kind they are. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { cel, Winnow, type WinnowOptions } from '../../src/client/client.js';
import type { SearchRecord } from '../../src/client/search.js';
import { VirtualTimer } from '../support/client/virtual-timer.js';

const ALL = [...Array(12).keys()];
const END = -1;

type Records = AsyncIterator<SearchRecord>;
type Program = (records: Records, timer: VirtualTimer, got: number[]) => Promise<unknown>;

/** The matches come in four bursts. */
async function run(program: Program, options: Pick<WinnowOptions, 'overlappingReads'> = {}) {
  const timer = new VirtualTimer();
  const warn = vi.spyOn(console, 'warn').mockClear().mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  async function* frames() {
    for (const offset of ALL) {
      if (offset % 3 === 0) await timer.sleep(900);
      yield Buffer.from(`${JSON.stringify({ frame: 'record', offset })}\n`);
    }
    await timer.sleep(900);
    const totals = { matched: 12, examined: 12 };
    yield Buffer.from(
      `${JSON.stringify({ frame: 'end', stop: 'end_of_range', is_complete: true, partitions: [], totals })}\n`,
    );
  }
  const fetch = async () => new Response(ReadableStream.from(frames()));
  const winnow = new Winnow({ address: 'http://127.0.0.1', fetch, timer, ...options });
  const search = winnow.search({ source: { stream: 's', topic: 't' }, filter: cel`true` });
  const got: number[] = [];
  await timer.until(program(search[Symbol.asyncIterator](), timer, got));
  return { got: got.toSorted((a, b) => a - b), warnings: warn.mock.calls.length };
}

const offsetOf = ({ done, value }: IteratorResult<SearchRecord>) => (done === true ? END : Number(value.offset));

function racing<T>(read: (records: Records) => Promise<T>, unwrap: (result: T) => number): Program {
  return async (records, timer, got) => {
    for (;;) {
      const result = await Promise.race([read(records), timer.sleep(200)]);
      if (result === undefined) continue;
      if (unwrap(result) === END) return;
      got.push(unwrap(result));
      await timer.sleep(5);
    }
  };
}

function tasks(count: number, apartMs: number, workMs = 20): Program {
  return (records, timer, got) =>
    Promise.all(
      ALL.slice(0, count).map(async (task) => {
        if (apartMs > 0) await timer.sleep(task * apartMs);
        for await (const record of { [Symbol.asyncIterator]: () => records }) {
          await timer.sleep(workMs);
          got.push(Number(record.offset));
        }
      }),
    );
}

const plainRace = racing((records) => records.next(), offsetOf);
const wrappedRace = racing(async (records) => offsetOf(await records.next()), Number);

it.each([
  ['one loop', tasks(1, 0), 'timeouts', 0],
  ['a race with next()', plainRace, 'timeouts', 0],
  ['tasks that begin together', tasks(3, 0), 'tasks', 0],
  ['tasks that begin one by one', tasks(3, 200), 'tasks', 1],
  ['slow tasks that begin one by one', tasks(4, 1, 700), 'tasks', 1],
] as const)('%s: each record comes once, whether or not it says its kind', async (_, program, kind, warnings) => {
  expect(await run(program)).toEqual({ got: ALL, warnings });
  expect(await run(program, { overlappingReads: kind })).toEqual({ got: ALL, warnings: 0 });
});

it('warns once of a race with a wrapper, which loses nothing when it follows the advice', async () => {
  expect((await run(wrappedRace)).warnings).toBe(1);
  expect(await run(wrappedRace, { overlappingReads: 'timeouts' })).toEqual({ got: ALL, warnings: 0 });
});

it('refuses another kind', () => {
  const options = { address: 'http://127.0.0.1', overlappingReads: 'timeout' as 'timeouts' };
  expect(() => new Winnow(options)).toThrow("must be 'tasks' or 'timeouts'");
});
