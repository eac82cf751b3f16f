/** A new Node may cut a stream's bytes differently. A search pauses after a small part, so parts must be large. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, it } from 'vitest';
import { CHUNK_BYTES } from '../../../src/cli/input/limits.js';

const GATHER = new URL('../../../dist/src/cli/input/gather.js', import.meta.url);
const PIPE_BYTES = 65_536;
const PIECES = 256;

/** The source never waits, so all that fits has arrived whenever the consumer comes back from its turn. */
const SCRIPT = `import { setImmediate } from 'node:timers/promises';
  import { gathered } from '${GATHER}';
  async function* pipe() {
    for (let at = 0; at < ${PIECES}; at++) yield Buffer.alloc(${PIPE_BYTES}, at);
  }
  const parts = [];
  for await (const part of gathered(pipe())) await setImmediate(parts.push(Buffer.from(part)));
  const pieces = [];
  for await (const piece of pipe()) pieces.push(piece);
  const isWhole = Buffer.concat(parts).equals(Buffer.concat(pieces));
  console.log(JSON.stringify({ isWhole, sizes: parts.map(({ length }) => length) }));`;

it('joins the pieces of a pipe into large, bounded parts', async () => {
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', SCRIPT]);
  const { isWhole, sizes } = JSON.parse(stdout);
  expect(isWhole).toBe(true);
  expect(Math.min(...sizes.slice(1, -1))).toBeGreaterThanOrEqual(CHUNK_BYTES / 2);
  expect(Math.max(...sizes)).toBeLessThanOrEqual(CHUNK_BYTES + PIPE_BYTES);
});
