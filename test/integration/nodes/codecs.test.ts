/** gzip and zstd run on reused handles, and agree with their fallbacks. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it } from 'vitest';
import { fuzzSeed } from '../../support/fuzz-mode.js';

const TRIAL = new URL('../../../dist/test/support/kafka/codec-trial.js', import.meta.url);
const ROUNDS = 1000;

describe("with Node's own codecs", () => {
  it.each(['gzip', 'zstd'])('%s agrees with its fallback on sound and damaged batches', async (codec) => {
    const script = `import { runCodecTrial } from '${TRIAL}';
      console.log(JSON.stringify(runCodecTrial('${codec}', ${fuzzSeed(1)}, ${ROUNDS})));`;
    const { stdout, stderr } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
    const counts = JSON.parse(stdout);
    expect(Object.keys(counts).toSorted()).toEqual(['compressed', 'direct', 'fallback', 'unpacked_size']);
    expect(counts.direct).toBeGreaterThan(ROUNDS / 2);
    expect(stderr).toBe('');
  });
});
