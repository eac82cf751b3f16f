/** A handle is used only if Node's private API is as we know it, and then changes no result. */
import { randomBytes } from 'node:crypto';
import { constants, createGunzip, gunzipSync, gzipSync } from 'node:zlib';
import { expect, it } from 'vitest';
import { decompressionPaths } from '../../../../src/engine/segment/kafka/codecs.js';
import { packGzip } from '../../../../src/engine/segment/kafka/gzip.js';
import { DECLINED, ZlibHandle } from '../../../../src/engine/segment/kafka/zlib-handle.js';
import { fuzzSeed } from '../../../support/fuzz-mode.js';
import { runCodecTrial } from '../../../support/kafka/codec-trial.js';

const sample = gzipSync('sample');

/** `change` makes each stream look like that of another Node. */
function handleWith(change: (stream: any) => unknown): ZlibHandle {
  const open = () => {
    const stream = createGunzip();
    change(stream);
    return stream;
  };
  return new ZlibHandle(() => ({ open, finish: constants.Z_FINISH, needsReset: true, sample }));
}

function runSample(handle: ZlibHandle, end = sample.length, room = 100): number {
  return handle.run(sample, 0, end, new Uint8Array(room));
}

it('each codec that this Node has passes its self-test', () => {
  expect(decompressionPaths()).toEqual({ gzip: 'direct', zstd: 'zstd' in process.versions ? 'direct' : 'fallback' });
});

it.each(['gzip', 'zstd'] as const)('%s agrees with its fallback on sound and damaged batches', (codec) => {
  expect(runCodecTrial(codec, fuzzSeed(1), 60)[decompressionPaths()[codec]]).toBeGreaterThan(20);
});

it('one context serves all inputs, until one is declined', () => {
  let opened = 0;
  const handle = handleWith(() => (opened += 1));
  expect(handle.isUsable).toBe(true);
  opened = 0;
  expect([runSample(handle), runSample(handle), opened]).toEqual([6, 6, 0]);
  expect([runSample(handle, 15), runSample(handle), opened]).toEqual([DECLINED, 6, 1]);
  expect([runSample(handle, sample.length, 3), runSample(handle), opened]).toEqual([DECLINED, 6, 2]);
});

it('a range outside the input never reaches native code', () => {
  expect(
    runSample(
      handleWith(() => {}),
      sample.length + 1,
    ),
  ).toBe(DECLINED);
});

it.each<[string, (stream: any) => unknown]>([
  ['the handle is gone', (stream) => delete stream['_handle']],
  ['the synchronous call is gone', (stream) => (stream['_processChunk'] = undefined)],
  ['an error leaves the stream open', (stream) => (stream.destroy = () => {})],
])('the self-test fails if %s', (_change, change) => {
  const handle = handleWith(change);
  expect([handle.isUsable, runSample(handle)]).toEqual([false, DECLINED]);
});

it('a native call whose arguments have changed is never made with ours', () => {
  const argumentCounts = new Set<number>();
  const handle = handleWith((stream) => {
    stream['_handle'].writeSync = (...given: unknown[]) => argumentCounts.add(given.length);
    stream['_processChunk'] = (input: Buffer, flush: number) => {
      stream['_handle'].writeSync(flush, input, stream['_outBuffer']);
      return gunzipSync(input);
    };
  });
  expect([runSample(handle), [...argumentCounts]]).toEqual([DECLINED, [3]]);
});

it('input that is larger than the kept buffer is packed whole', () => {
  const bytes = randomBytes(1_500_000);
  expect(gunzipSync(packGzip(bytes, 1)).equals(bytes)).toBe(true);
});
