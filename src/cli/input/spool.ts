/** Keeps a log from a pipe or a compressed file in a temporary file, because readers of logs seek. */
import { mkdtempSync, rmSync, statfsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { refuse } from '../../core/error-codes.js';
import type { ByteChunks } from './bytes.js';

const MIB = 1024 * 1024;

/** Twice the largest segment that Kafka can write. Iggy's are smaller. */
const SPOOL_BYTES_MAX = 4096 * MIB;

const SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** The file takes at most half of the free space, because other programs need the folder too. It is always removed. */
export async function withSpooled(source: ByteChunks, use: (file: string) => Promise<void>): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), 'winnow-'));
  const remove = (): void => rmSync(folder, { recursive: true, force: true });
  const die = (signal: NodeJS.Signals): void => {
    remove();
    process.kill(process.pid, signal);
  };
  process.once('exit', remove);
  for (const signal of SIGNALS) process.once(signal, die);
  try {
    const file = join(folder, 'segment');
    await writeFile(file, bounded(source, freeBytesIn(folder)));
    await use(file);
  } finally {
    process.off('exit', remove);
    for (const signal of SIGNALS) process.off(signal, die);
    remove();
  }
}

export function freeBytesIn(folder: string): number {
  const { bavail, bsize, blocks } = statfsSync(folder);
  // A file system without a size reports no blocks.
  return blocks === 0 ? Infinity : bavail * bsize;
}

export async function* bounded(source: ByteChunks, freeBytes: number): ByteChunks {
  let written = 0;
  for await (const bytes of source) {
    checkSpoolSize((written += bytes.length), freeBytes);
    yield bytes;
  }
}

/** Refuses a temporary file of this length if it is too large. */
export function checkSpoolSize(length: number, freeBytes: number): void {
  const bytesMax = Math.min(SPOOL_BYTES_MAX, freeBytes / 2);
  if (length <= bytesMax) return;
  const limit = bytesMax < SPOOL_BYTES_MAX ? `half of the free space in ${tmpdir()}` : 'the most that it may have';
  refuse(
    'too_large',
    `This log needs a temporary file of over ${Math.floor(bytesMax / MIB)} MiB, which is ${limit}. ` +
      'Save it as an uncompressed file, and name that file instead.',
  );
}
