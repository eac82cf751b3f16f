/**
 * Tasks share one iterator, and mix ordinary, abandoned and postponed reads while values trickle in. Each value reaches
 * one task once, and a consumer stores no record that has reached none. A consumer that stores by itself may repeat a
 * record among several tasks, with a warning.
 */
import * as fc from 'fast-check';
import { afterEach, describe, expect, it, vi } from 'vitest';
import { Winnow } from '../../src/client/winnow.js';
import { logOf, type StagedGroup, stagedGroup } from '../support/client/simulated-group.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../support/fuzz-mode.js';

const ALL = Array.from({ length: 12 }, (_, offset) => offset);
const source = { stream: 's', topic: 't' };
const page = { frame: 'page', partition_id: 0, generation: '', unevaluated: [], examined: 0 };
const counts = { matched: 0, rejected: 0, unevaluated_count: 0, dropped: 0 };

/** Gets a promise for each offset, which resolves when that is written. */
type Open = (staged: StagedGroup, written: Promise<void>[]) => AsyncIterable<object>;

function streaming({ timer }: StagedGroup, written: Promise<void>[], frameAt: (offset: number) => object): Winnow {
  const body = new ReadableStream({
    start(stream) {
      for (const at of ALL)
        void written[at]!.then(() => stream.enqueue(Buffer.from(`${JSON.stringify(frameAt(at))}\n`)));
    },
  });
  return new Winnow({ address: 'http://simulated', timer, fetch: async () => new Response(body) });
}

function listing({ timer }: StagedGroup, written: Promise<void>[], name: string): Winnow {
  let asked = 0;
  const fetch = async (): Promise<Response> => {
    const offset = asked++;
    await written[offset];
    const more = asked < ALL.length && { next_after: 'more', next_before_id: 1 };
    return Response.json({ [name]: [{ offset }], ...more });
  };
  return new Winnow({ address: 'http://simulated', timer, fetch });
}

const KINDS: Record<string, Open> = {
  consumer: ({ group }) => group.consumer({ partitions: [0], commit: 'each' }),
  'consumer without commits': ({ group }) => group.consumer({ commit: 'disabled' }),
  member: ({ group }) => group.consumer({ batchLength: 3 }),
  reader: ({ reading }) => reading().count(3).build(),
  search: (...stage) =>
    streaming(...stage, (offset) => ({ frame: 'record', offset })).search({ source, filter: { group: 'g' } }),
  scan: (...stage) =>
    streaming(...stage, (offset) => ({ ...page, ...counts, continuation: String(offset) })).scan({
      v: 1,
      source,
      partition_id: 0,
      filters: [],
    }),
  'list of topics': (...stage) => listing(...stage, 'topics').topics('s'),
  'list of groups': (...stage) => listing(...stage, 'groups').groups(),
  'list of views': (...stage) => listing(...stage, 'views').views(),
};

const pause = fc.constantFrom(0, 0, 30, 300);
const move = fc.record({ pauseMs: pause, how: fc.constantFrom('await', 'race', 'race', 'postpone', 'drop') });
const tasks = fc.array(fc.array(move, { maxLength: 8 }), { minLength: 1, maxLength: 4 });
const gaps = fc.array(pause, { minLength: ALL.length, maxLength: ALL.length });

afterEach(() => void vi.restoreAllMocks());

describe.each(Object.entries(KINDS))('the iterator of a %s', (kind, open) => {
  it('gives each value once, however the reads are mixed', FUZZ_SUITE, async () => {
    const warn = vi.spyOn(console, 'warn').mockReturnValue();
    const stores = ['consumer', 'member'].includes(kind);
    const property = fc.property(tasks, gaps, async (plans, gapsMs) => {
      warn.mockClear();
      const staged = stagedGroup('');
      const { timer, service } = staged;
      let atMs = 0;
      const written = gapsMs.map((ms, at) =>
        timer.sleep((atMs += ms)).then(() => void service.logs.set(0, logOf('m'.repeat(at + 1)))),
      );
      const values = open(staged, written)[Symbol.asyncIterator]();
      const got: number[] = [];
      const note = (result: IteratorResult<{ offset?: number; continuation?: string }> | void): void => {
        expect(got).toEqual(expect.arrayContaining(ALL.slice(0, (service.stored.get(0) ?? -1) + 1)));
        if (result?.done === false) got.push(result.value.offset ?? Number(result.value.continuation));
      };
      const working = plans.map(async (moves) => {
        for (const { pauseMs, how } of moves) {
          if (pauseMs > 0) await timer.sleep(pauseMs);
          const read = values.next();
          if (how === 'postpone') await timer.sleep(100);
          if (how !== 'drop') note(await (how === 'race' ? Promise.race([read, timer.sleep(20)]) : read));
        }
        for (let result = await values.next(); result.done !== true; result = await values.next()) note(result);
      });
      await timer.until(Promise.race([Promise.all(working), timer.sleep(atMs + 5000)]));
      const counted = stores && warn.mock.calls.length > 0 ? [...new Set(got)] : got;
      expect(plans.length === 1 ? got : counted.toSorted((a, b) => a - b)).toEqual(ALL);
      expect(service.stored.get(0)).toBe(stores ? ALL.at(-1) : undefined);
    });
    await fc.assert(property, { numRuns: fuzzScale(200), seed: fuzzSeed(1) });
  });

  it('gives results that can be changed and copied', async () => {
    const staged = stagedGroup('m');
    const values = open(
      staged,
      ALL.map(() => Promise.resolve()),
    )[Symbol.asyncIterator]();
    const changed = { value: 'mine', done: true };
    expect(structuredClone(Object.assign(await staged.timer.until(values.next()), changed))).toEqual(changed);
  });
});
