/**
 * A write that a crash cut short, with the log going on behind it: no part of it becomes a record, and exactly one page
 * counts its bytes. This holds in the broker's folder and for a file that is read alone.
 */
import { realpathSync } from 'node:fs';
import { afterAll, describe, expect, it } from 'vitest';
import { openSegmentSource } from '../../../src/engine/scan/segment-place.js';
import { fileNameOf } from '../../../src/engine/source/files/segment-name.js';
import { Stores } from '../../../src/engine/source/files/store.js';
import { winnow } from '../../support/command.js';
import { newKernel } from '../../support/kernel.js';
import { fuzzSample } from '../../support/fuzz-mode.js';
import { ColumnStage } from '../../support/scan/column-stage.js';
import { newFolder, removeFolders, writeUnder } from '../../support/scan/column-store.js';
import { newRunner, scanned, WIDE_BOUNDS } from '../../support/scan/scan-harness.js';
import { requestOf } from '../../support/scan/scan-requests.js';
import { encodeIggySegment, type IggyRecord } from '../../support/segment/iggy-frames.js';
import { encodeBatch, encodeEarlySegment, join } from '../../support/segment/iggy-writer.js';
import { listed } from '../../support/segment/listed-partition.js';

const folder = realpathSync(newFolder());
const stores = new Stores({ data: { folder } });
afterAll(removeFolders);

const TIME = 1_767_225_600_000_000n;
const RESTARTED = TIME + 1_000_000n;
const OFFSETS = [0, 1, 2, 3, 4, 5];
const EVERY = { id: 'all', dialect: 'cel', filter_text: 'n >= 0' };

function record(offset: number, timestamp = TIME, text = 'kept'): IggyRecord {
  const payload = Buffer.from(JSON.stringify({ n: offset, text }));
  return { offset, payload, id: BigInt(offset) + 1n, timestamp, originTimestamp: timestamp, hasChecksum: true };
}

const RUNNERS = [newKernel(), undefined].map((kernel) =>
  newRunner({ kernel, recordsBetweenChecks: 1, openSegment: (...place) => openSegmentSource(stores, ...place) }),
);

describe.each<[string, (records: IggyRecord[]) => Uint8Array]>([
  ['early frames', encodeEarlySegment],
  ['frames', encodeIggySegment],
  ['batches', (records) => encodeBatch({ records })],
])('%s', (layout, encode) => {
  /** Longer than two of the writes that follow it, so that its length can point to the start of a later one. */
  const lost = (offset: number): Uint8Array => encode([record(offset, TIME, 'lost'.repeat(120))]);
  const logWith = (at: number, ...pieces: Uint8Array[]): Uint8Array => {
    const writes = OFFSETS.map((offset) => encode([record(offset, offset < at ? TIME : RESTARTED)]));
    return join(writes.toSpliced(at, 0, ...pieces));
  };
  const alone = (segment: object, runner = RUNNERS[0]!) =>
    scanned([runner], requestOf([segment], { filters: [EVERY], reply: 'offsets' }));

  it('skips the piece in a file that is read alone, wherever it was cut', () => {
    const whole = lost(0).length;
    const seams = [1, 14, 16, 32, 40, 64, whole - encode([record(0)]).length, whole - 1];
    const lengths = [
      ...seams,
      ...fuzzSample(
        Array.from({ length: whole - 1 }, (_, index) => index + 1),
        199,
      ),
    ];
    for (const [index, length] of lengths.entries()) {
      for (const at of [0, 2, 5]) {
        const bytes = logWith(at, lost(at).subarray(0, length));
        // The next write may happen to begin with the missing bytes, and then nothing was lost.
        if (Buffer.from(bytes).includes(Buffer.from(lost(at)))) continue;
        for (const runner of RUNNERS) {
          const result = alone({ bytes, sealed: index % 2 === 0, verify_checksums: index % 3 === 2 }, runner);
          expect(result, `${length} bytes before ${at}`).toMatchObject({
            pages: [{ offsets: OFFSETS, examined: 6, torn_bytes: length, stop: 'end_of_visible' }],
          });
        }
      }
    }
  });

  it('skips the pieces of two crashes, and waits for a second write that is unfinished', () => {
    const piece = lost(2).subarray(0, -20);
    const twice = alone({ bytes: logWith(2, piece, piece) });
    expect(twice).toMatchObject({ pages: [{ offsets: OFFSETS, torn_bytes: 2 * piece.length }] });
    const waiting = alone({ bytes: join([encode([record(1)]), piece, piece]), sealed: false });
    expect(waiting).toMatchObject({ pages: [{ offsets: [1], torn_bytes: 2 * piece.length }] });
  });

  it('reports damage if the record is not written again', () => {
    for (const length of [lost(1).length - 9, lost(1).length / 2 + 80]) {
      const bytes = join([encode([record(0)]), lost(1).subarray(0, length), encode([record(2, RESTARTED)])]);
      expect(alone({ bytes, sealed: false }), `${length}`).toMatchObject({
        pages: [{ offsets: [0], stop: 'corrupt' }],
      });
    }
  });

  it('reads a record whose payload was edited only if the request turns checksums off', () => {
    const bytes = Buffer.from(logWith(3));
    for (let at; (at = bytes.indexOf('kept')) >= 0;) bytes.write('****', at);
    expect(() => alone({ bytes })).toThrow('source_corrupt');
    const read = alone({ bytes, verify_checksums: false });
    expect(read).toMatchObject({ pages: [{ offsets: OFFSETS, stop: 'end_of_visible' }] });
  });

  it.each(
    fuzzSample<[object, number]>(
      [
        [{ count: 1 }, 3],
        [{ count: 2 }, 1],
        [{ count: 3 }, 1],
        [{ max_examined: 3 }, 1],
        [{ max_examined: 4 }, 0],
        [{ max_reply_bytes: 100, reply: 'records' }, 3],
      ],
      3,
    ),
  )('counts the piece once, on the page with the record behind it: %o', (budget, expected) => {
    const path = `streams/1/topics/1/partitions/0/${fileNameOf(0)}`;
    writeUnder(folder, path, logWith(3, lost(3).subarray(0, -9)));
    const { segments: _, ...ofFolder } = requestOf([], { store: 'data' });
    for (const place of [ofFolder, requestOf([{ store: 'data', path }])]) {
      for (const timeMaxMs of [0, WIDE_BOUNDS.timeMaxMs]) {
        const partition = 'segments' in place ? {} : { partition: listed(stores, '1/1/0') };
        const torn: [number, number][] = [];
        for (let start: unknown = 'first', index = 0; start !== undefined; index++) {
          const request = { ...place, filters: [EVERY], reply: 'offsets', start, ...budget };
          const page = scanned(RUNNERS, request, { ...partition, bounds: { ...WIDE_BOUNDS, timeMaxMs } }).pages[0]!;
          if (page.torn_bytes !== undefined) torn.push([index, page.torn_bytes]);
          start = page.stop === 'end_of_visible' ? undefined : { continue: page.continuation };
        }
        expect(torn).toEqual([[expected, lost(3).length - 9]]);
      }
    }
  });

  it('counts the piece only for the filters that start before it', () => {
    const filters = [0, 3, 4].map((offset) => ({ ...EVERY, id: `from ${offset}`, start: { offset } }));
    const request = requestOf([{ bytes: logWith(3, lost(3).subarray(0, 70)) }], { filters, reply: 'offsets' });
    expect(scanned(RUNNERS, request).pages.map((page) => page.torn_bytes)).toEqual([70, 70, undefined]);
  });

  it('counts the piece when columns reject the records around it', () => {
    writeUnder(folder, `${layout}.log`, logWith(3, lost(3).subarray(0, -9)));
    const stage = new ColumnStage(folder, 200);
    const filters = [{ ...EVERY, filter_text: 'n == 5' }];
    const request = requestOf([{ store: 'data', path: `${layout}.log`, sealed: true }], { filters, reply: 'offsets' });
    for (let round = 0; round < 3; round++) {
      const pages = [{ offsets: [5], examined: 6, torn_bytes: lost(3).length - 9 }];
      expect(stage.with(request)).toMatchObject({ pages });
      stage.build();
    }
  });
});

it('commands show only the whole records of such a file, and name the skipped bytes', async () => {
  const piece = encodeIggySegment([record(1, TIME, 'lost'.repeat(9))]).subarray(0, 100);
  const rest = encodeIggySegment([record(1, RESTARTED), record(2, RESTARTED)]);
  writeUnder(folder, 'crashed.log', join([encodeIggySegment([record(0)]), piece, rest]));
  const run = (...words: string[]) => winnow(words, '', folder);
  const note = expect.stringContaining('skipped 100 bytes of unfinished writes');
  const out = [0, 1, 2].map((n) => `{"n":${n},"text":"kept"}\n`).join('');
  expect(await run('grep', 'n >= 0', 'crashed.log')).toEqual({ code: 0, out, error: note });
  const scan = await run('scan', 'crashed.log', '--where', 'n >= 0', '--count');
  expect(scan).toMatchObject({ code: 0, out: '3\n', error: note });
  const preview = await run('preview', 'crashed.log', '--where', 'n >= 0', '--json');
  expect(JSON.parse(preview.out)).toMatchObject({ examined: 3, matched: 3, torn_bytes: 100 });
  expect((await run('fields', 'crashed.log', 'crashed.log')).out).toContain('skipped 200 bytes of unfinished writes');
  const inspect = await run('inspect', 'crashed.log', '--json');
  expect(JSON.parse(inspect.out)).toMatchObject({ frames: 3, skipped_bytes: 100 });
});

it("counts no torn bytes for a blank line, although the worker's last scan had some", () => {
  const whole = encodeIggySegment([record(0, RESTARTED), record(1, RESTARTED)]);
  const piece = encodeIggySegment([record(0, TIME, 'lost'.repeat(9))]).subarray(0, 100);
  for (const runner of RUNNERS) {
    const tornOf = (segment: object) =>
      scanned([runner], requestOf([segment], { filters: [EVERY] })).pages.map((page) => page.torn_bytes);
    expect(tornOf({ format: 'iggy', bytes: join([piece, whole]) })).toEqual([100]);
    const lines = Buffer.from(`{"n":1}\n${'\n'.repeat(2 ** 18)}{"n":2}\n`);
    expect(tornOf({ format: 'ndjson', bytes: lines })).toEqual([undefined]);
  }
});
