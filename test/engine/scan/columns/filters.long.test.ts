/** Columns with many filters, with values at and around their literals, and with the prefilter. */
import { mkdtempSync, realpathSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, it } from 'vitest';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { ColumnStage, replyOf } from '../../../support/scan/column-stage.js';
import { filterText, requestOf, segmentOf } from '../../../support/scan/scan-requests.js';

const folder = realpathSync(mkdtempSync(join(tmpdir(), 'winnow-columns-')));
afterAll(() => rmSync(folder, { recursive: true }));
const stage = new ColumnStage(folder, 16 * 1024);

const cel = (filter_text: string) => ({ dialect: 'cel', filter_text });
const laser = (op: string, kind: string, value: unknown) => ({
  filter: filterText({ expr: { pred: { field: 'v', op, value: { kind, value } } } }),
});

function write(bytes: Uint8Array): void {
  writeFileSync(join(folder, 'a.log'), bytes);
  stage.forget();
}

/** Scans without columns, and with them once they are built. The kernel's worker does the latter. */
function bothWays(entries: readonly object[]) {
  const request = requestOf([{ store: 'data', path: 'a.log', sealed: true }], {
    reply: 'offsets',
    max_examined: 10_000,
    filters: entries.map((entry, at) => ({ id: `f${at}`, ...entry })),
  });
  const options = { framed: true, wantsWholePages: true, pickRunner: () => 0 };
  stage.with(request, options);
  stage.build(Infinity);
  stage.totals.skipped = 0;
  const [without, withColumns] = [stage.without(request, options), stage.with(request, options)].map(replyOf);
  expect(without).toHaveProperty('pages');
  return { without, withColumns, skipped: stage.totals.skipped };
}

describe('many filters', () => {
  const ranges = Array.from({ length: 160 }, (_, at) => cel(`v >= ${at * 10} && v < ${at * 10 + 1}`));

  it('skip what all of them reject, also with over 256 comparisons', () => {
    write(segmentOf(Array.from({ length: 1600 }, (_, v) => JSON.stringify({ v }))));
    const { without, withColumns, skipped } = bothWays(ranges);
    expect(withColumns).toEqual(without);
    expect(skipped).toBe(1600 - 160);
  });

  it('each get a record that several select, or that one selects and another cannot judge', () => {
    write(segmentOf(['{"v":3}', '{"v":10}', '{"v":20,"w":"text"}', '{"v":30,"w":0}', '{"v":4}']));
    const { without, withColumns } = bothWays([...ranges.slice(0, 4), cel('v == 10'), cel('w > 0')]);
    expect(withColumns).toEqual(without);
  });
});

it('gives values at, between and beyond the literals the verdicts that their records get', () => {
  const numbers = '-6 -0.0 0 4 4.5 5 5.0 5.5 6 9 9.0 10 9007199254740992.0 9007199254740993 1e300'.split(' ');
  const texts = ['', 'a', 'ab', 'ab\0', 'abÿ', 'ab😀', 'ac', 'é', '\uffff', '😀', '5'].map((text) =>
    JSON.stringify(text),
  );
  write(segmentOf([...numbers, ...texts, 'null', 'true', '[5]'].map((value) => `{"v":${value}}`)));
  const entries = [
    ...['==', '!=', '<', '<=', '>', '>='].flatMap((op) =>
      ['0', '5', '5.5', '9007199254740993', '"ab"', '"\uffff"'].map((literal) => cel(`v ${op} ${literal}`)),
    ),
    ...['v in [5, 9.0, "ab"]', 'v.startsWith("ab")', '!v.startsWith("")', 'v > 4 && v < 9 || v == "é"'].map(cel),
    laser('prefix', 'string', 'ab'),
    laser('lte', 'int', 5),
  ];
  for (const entry of entries) {
    const { without, withColumns } = bothWays([entry]);
    expect(withColumns, JSON.stringify(entry)).toEqual(without);
  }
});

describe.each([
  ['frames', segmentOf],
  [
    'batches',
    (payloads: string[]) =>
      Buffer.concat(
        Array.from({ length: payloads.length / 20 }, (_, at) =>
          kafkaBatch({
            baseOffset: at * 20,
            records: payloads.slice(at * 20, at * 20 + 20).map((value) => ({ value })),
          }),
        ),
      ),
  ],
])('with the prefilter, in %s', (_name, logOf) => {
  /** Every 250th record has the wanted mode. Record 901 is broken, and lacks it. */
  const payloads = (otherMode: (id: number) => string) =>
    Array.from({ length: 1000 }, (_, id) => JSON.stringify({ id, mode: id % 250 === 0 ? 'safe' : otherMode(id) })).with(
      901,
      '{"id":',
    );
  const safe = (validate: string) => [
    {
      filter: filterText({ expr: { pred: { field: 'mode', op: 'eq', value: { kind: 'string', value: 'safe' } } } }),
      validate,
    },
  ];
  const FOUND = { pages: [{ offsets: [0, 250, 500, 750], stop: 'end_of_visible' }] };

  it('a block that was built for `candidates` knows the broken record, which stops only `all`', () => {
    write(logOf(payloads(() => 'idle')));
    const fast = bothWays(safe('candidates'));
    expect(fast.withColumns).toMatchObject(FOUND);
    expect(fast.skipped).toBe(995);
    const { without, withColumns } = bothWays(safe('all'));
    expect(withColumns).toEqual(without);
    expect(withColumns).toMatchObject({ pages: [{ stop: 'fault', fault: { offset: 901 } }] });
  });

  it('`candidates` searches a block with many values that are too long to keep, and `all` uses its columns', () => {
    write(logOf(payloads((id) => 'idle'.repeat(id % 3 === 0 ? 100 : 1))));
    expect(bothWays(safe('candidates'))).toMatchObject({ skipped: 0, withColumns: FOUND });
    expect(bothWays(safe('all')).skipped).toBeGreaterThan(500);
  });
});
