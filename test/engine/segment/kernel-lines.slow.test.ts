/** The kernel finds the same lines as the `ndjson` reader does alone. */
import { describe, expect, it } from 'vitest';
import { OFFSET_MAX, READ_BUFFER_BYTES } from '../../../src/core/limits/limits.js';
import { FUZZ_SUITE, fuzzScale, fuzzSeed } from '../../support/fuzz-mode.js';
import { newKernel } from '../../support/kernel.js';
import { linesFilter, randomLines } from '../../support/random/random-lines.js';
import { newRunner, scanned } from '../../support/scan/scan-harness.js';
import { Seeded } from '../../support/random/seeded.js';
import { drain, type DrainOptions } from '../../support/segment/segment-drain.js';

const kernel = newKernel();

function linesOf(bytes: Uint8Array, options: DrainOptions) {
  const { frames, payloads, headers, ...places } = drain('ndjson', bytes, options);
  const texts = [frames, payloads, headers].map((parts) => parts.map((part) => Buffer.from(part)).join('\n'));
  return { ...places, texts };
}

describe('lines in the kernel', FUZZ_SUITE, () => {
  it('come in one batch across line ends and blank lines, up to the unfinished one', () => {
    const bytes = Buffer.from('1\n22\r\n\n \t\r\n 3\n4\n');
    kernel.readBuffer.set(bytes);
    expect(kernel.exports.readLines(0, bytes.length - 1, 256, 70)).toBe(3);
    const { offsets, frameStarts, frameEnds } = kernel.frames;
    expect([offsets, frameStarts, frameEnds].map((column) => column.subarray(0, 3).join())).toEqual([
      '70,71,72',
      '0,2,11',
      '1,4,13',
    ]);
  });

  it('have the same bytes, offsets, positions and ending in random files', () => {
    const random = new Seeded(fuzzSeed(1));
    for (let round = 0; round < fuzzScale(600); round += 1) {
      const bytes = randomLines(random, random.pick([0, 3, 40, 400]));
      const options = {
        sealed: random.chance(0.5),
        baseOffset: random.pick([0, 0, 2 ** 40, OFFSET_MAX - random.below(50)]),
        lastOffset: random.chance(0.2) ? random.below(50) : Infinity,
        readBufferBytes: random.pick([64, 1000, 65_536]),
      };
      expect(linesOf(bytes, { ...options, kernel }), `round ${round}`).toEqual(linesOf(bytes, options));
    }
  });

  it.each([-2, -1, 0, 1])('are the same around a line of the size of the read buffer %i', (more) => {
    const bytes = Buffer.from(`1\n2\n${'3'.repeat(READ_BUFFER_BYTES + more)}\r\n4\n5\n`);
    expect(linesOf(bytes, { readBufferBytes: READ_BUFFER_BYTES, kernel })).toEqual(linesOf(bytes, {}));
  });

  it('give the same pages, whose counts and budgets leave out line ends', () => {
    const random = new Seeded(fuzzSeed(2));
    const runners = [newRunner({ kernel }), newRunner({ kernel: undefined })];
    for (let round = 0; round < fuzzScale(300); round += 1) {
      const request = {
        v: 1,
        source: { stream: 's', topic: 't' },
        partition_id: 0,
        segments: [
          { format: 'ndjson', sealed: random.chance(0.5), bytes: randomLines(random, 300).toString('base64') },
        ],
        filters: Array.from({ length: random.pick([1, 12]) }, (_, i) => ({
          id: `f${i}`,
          filter: linesFilter(random.pick(['stop', 'pass', 'drop'])),
        })),
        start: { offset: random.below(30) },
        reply: 'offsets',
        max_examined: 1 + random.below(900),
        max_examined_bytes: 1 + random.below(60_000),
        pages: 0,
      };
      const [given, wanted] = runners.map((runner) =>
        scanned([runner], request, { framed: true, wantsWholePages: true }).pages.toSorted((a, b) =>
          a.id.localeCompare(b.id),
        ),
      );
      expect(given, `round ${round}`).toEqual(wanted);
    }
  });
});
