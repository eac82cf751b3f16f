/** Small files are opened and judged ahead of their turn. All that is printed still comes in the order of the inputs. */
import { execFileSync } from 'node:child_process';
import { gzipSync } from 'node:zlib';
import { afterAll, expect, it } from 'vitest';
import { MAIN, winnow } from '../support/command.js';
import { kafkaBatch } from '../support/kafka/kafka-writer.js';
import { newFolder, removeFolders, writeUnder } from '../support/scan/column-store.js';

afterAll(removeFolders);

const folder = newFolder();
const linesOf = (file: number, count: number) =>
  Array.from({ length: count }, (_, n) => `{"file":${file},"n":${n}}\n`).join('');
const whole = gzipSync(linesOf(0, 3));

/** The first fills the sample for hints, so that the others may be judged early. Large ones finish after their successors. */
const FILES: Record<string, Uint8Array> = {
  'a.gz': gzipSync(linesOf(1, 40_000)),
  'b.gz': gzipSync(linesOf(2, 2)),
  'c-cut.gz': whole.subarray(0, -6),
  'd.ndjson': Buffer.from(`${linesOf(3, 2)}{\n`),
  'e-trailing.gz': Buffer.concat([whole, Buffer.of(0), whole]),
  'f-members.gz': Buffer.concat([gzipSync(linesOf(4, 30_000)), gzipSync(linesOf(5, 2))]),
  'g-segment.gz': gzipSync(kafkaBatch({ records: [{ value: '{"file":6,"n":1}' }] })),
  'h-zeros.gz': gzipSync(Buffer.concat([Buffer.alloc(300), Buffer.from(linesOf(7, 2))])),
  'i-bomb.gz': gzipSync(`${' '.repeat(999)}\n`.repeat(20_000) + linesOf(8, 2)),
  'j-empty.gz': gzipSync(''),
  'k.gz': gzipSync(linesOf(9, 2)),
};
for (const [name, bytes] of Object.entries(FILES)) writeUnder(folder, name, bytes);
const names = Object.keys(FILES);

/** Both streams in one, as a terminal shows them. */
function shown(words: string, files: readonly string[]): string {
  const script = `"$@" 2>&1; true`;
  return execFileSync('sh', ['-c', script, 'sh', process.execPath, MAIN, 'grep', ...words.split(' '), ...files], {
    cwd: folder,
    encoding: 'utf8',
  });
}

it.each(['-Hn n==1', '-Hc n==1', '-l n==1', '-H -m1 n>0'])(
  '%s prints what each file gives alone, in order',
  (words) => {
    // The last files keep the hints of an empty result away.
    const ofLast = shown(words, ['k.gz']);
    const alone = names.map((name) => shown(words, [name, 'k.gz']).slice(0, -ofLast.length));
    expect(shown(words, names)).toBe(alone.join(''));
  },
);

it('reports the damaged files, after their matches', async () => {
  const { code, out, error } = await winnow(['grep', 'n==1', '--select', 'file', ...names], '', folder);
  expect(out.match(/\d/g)!.join('')).toBe('12030456789');
  expect(error).toMatch(/c-cut.gz: The gzip data is cut off[^]*e-trailing.gz: The gzip data is damaged/);
  expect(code).toBe(2);
});

it('says nothing of the files after the one at which it stops', () => {
  expect(shown('-q n==1', names)).toBe('');
  expect(shown('--strict -Hc n==1', names)).not.toMatch(/^[d-k]|: [d-k]/m);
});
