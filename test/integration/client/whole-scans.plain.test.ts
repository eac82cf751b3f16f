/** A loop over the client's `scan` gets every match, or throws (docs/contract/clients.md §7). */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { cel, type ScanOptions, type ScanPage, Winnow } from '../../../src/client/client.js';
import { serviceWith, stopServices } from '../../support/http-service.js';

const ALL = { id: 'all', ...cel`n >= 0` };
let winnow: Winnow;

beforeAll(async () => {
  winnow = new Winnow({ address: (await serviceWith()).address });
});
afterAll(stopServices);

const upTo = (length: number): number[] => Array.from({ length }, (_, n) => n);
const numbered = (length: number): string[] => upTo(length).map((n) => `{"n":${n}}`);

/** Returns what a loop gets: the offsets by filter id, its last page, and the error that ends it. */
async function loop(payloads: readonly string[], options: Partial<ScanOptions> = {}) {
  const records = payloads.map((payload_text, offset) => ({ offset, payload_text, timestamp: 1.7e15 + offset }));
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, deadline_ms: 60_000 };
  const offsets: Record<string, number[]> = {};
  let last: ScanPage | undefined;
  try {
    for await (last of winnow.scan({ ...request, segments: [{ records }], filters: [ALL], ...options }))
      (offsets[last.filterId] ??= []).push(...last.offsets);
    return { offsets, last, error: undefined };
  } catch (error) {
    return { offsets, last, error };
  }
}

it('gives more matches than one page holds', async () => {
  expect(await loop(numbered(250))).toMatchObject({ offsets: { all: upTo(250) }, error: undefined });
});

it('ends at `until` without an error', async () => {
  const found = await loop(numbered(250), { until: { timestamp: 1.7e15 + 120 } });
  expect(found).toMatchObject({ offsets: { all: upTo(120) }, error: undefined });
});

it.each([{ max_examined: 70 }, { max_examined_bytes: 5000 }, { pages: 1, count: 30 }])(
  'throws at the budget %o, and with `partial` lets a program read on to the end',
  async (budget) => {
    const { offsets, error } = await loop(numbered(250), budget);
    const filters = [{ id: 'all', next_scan_offset: offsets['all']!.length }];
    expect(error).toMatchObject({ name: 'ScanIncompleteError', code: 'too_large', retryable: false, filters });
    expect(String(error)).toContain('partial: true');

    const all: number[] = [];
    let last: ScanPage | undefined;
    do {
      const start = last ? { continue: last.continuation } : 'first';
      const part = await loop(numbered(250), { ...budget, start, partial: true });
      expect(part.error).toBeUndefined();
      all.push(...part.offsets['all']!);
      last = part.last;
    } while (last!.stop !== 'end_of_visible');
    expect(all).toEqual(upTo(250));
  },
);

it.each([false, true])("throws at a fault after the other filters' pages, with partial: %s", async (partial) => {
  const filters = [{ ...ALL, id: 'dropping', fault_policy: 'drop' as const }, ALL];
  const { offsets, error } = await loop(numbered(250).with(10, ''), { filters, partial });
  expect(offsets).toEqual({ all: upTo(10), dropping: upTo(250).toSpliced(10, 1) });
  expect(error).toMatchObject({
    name: 'ScanIncompleteError',
    code: 'conflict',
    message: expect.stringContaining(`Filter "all" can't evaluate record 10`),
    filters: [{ stop: 'end_of_visible' }, { stop: 'fault', fault: { offset: 10 } }],
  });
});

it("doesn't let `partial` and one filter's budget hide another filter's fault", async () => {
  const filters = [{ ...ALL, id: 'dropping', fault_policy: 'drop' as const }, ALL];
  const { error } = await loop(numbered(250).with(10, ''), { filters, partial: true, max_examined: 70 });
  expect(error).toMatchObject({ code: 'conflict', filters: [{ stop: 'budget' }, { stop: 'fault' }] });
});

it('throws at a match that no page holds', async () => {
  const payloads = numbered(5).with(3, `{"n":3,"note":"${'x'.repeat(5000)}"}`);
  expect(await loop(payloads, { max_reply_bytes: 2000, large_records: false, partial: true })).toMatchObject({
    offsets: { all: [0, 1, 2] },
    error: { name: 'ScanIncompleteError', code: 'too_large', message: expect.stringContaining('matches record 3') },
  });
});
