/** Cuts bytes into records as the commands do, without a process. */
import type { ByteChunks } from '../../src/cli/input/bytes.js';
import { chunksOf } from '../../src/cli/input/open.js';
import { troubleText } from '../../src/cli/input/trouble.js';

export interface Reading {
  /** How many bytes arrive at a time. */
  readonly size?: number;
  readonly options?: Parameters<typeof chunksOf>[1];
  readonly reader?: Parameters<typeof chunksOf>[2];
  readonly encoding?: BufferEncoding;
}

/** Each part comes in a turn of its own, as from a pipe, so that parts are not gathered. */
async function* arriving(bytes: Buffer, size: number): ByteChunks {
  for (let at = 0; at < bytes.length; at += size) {
    await new Promise(setImmediate);
    yield bytes.subarray(at, at + size);
  }
}

/** Returns each record as `LINE:TEXT`, and then `!MESSAGE` if the reading failed. */
export async function recordsIn(input: string | Buffer, reading: Reading = {}): Promise<string[]> {
  const { size = Infinity, options = {}, reader = {}, encoding } = reading;
  const records: string[] = [];
  try {
    for await (const chunk of chunksOf(arriving(Buffer.from(input), size), options, reader)) {
      if (chunk.firstOffset !== records.length) throw new Error('the offsets have a gap');
      for (const [at, line] of chunk.lines.entries()) records.push(`${line}:${chunk.text(at).toString(encoding)}`);
    }
  } catch (thrown) {
    records.push(`!${troubleText(thrown)}`);
  }
  return records;
}
