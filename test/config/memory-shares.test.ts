/** `memory.max`, and the defaults that follow from it. */
import { expect, it } from 'vitest';
import { loadConfig } from '../../src/config/load.js';
import { defaultMemoryBytes } from '../../src/config/memory-shares.js';

const MIB = 2 ** 20;
const PROXY = '[kafka]\nlisten = "127.0.0.1:9192"\nbroker = "127.0.0.1:9092"';

function sharesInMib(env: Record<string, string>): number[] {
  const { admission, kafka, columns } = loadConfig(PROXY, env);
  return [admission.inline_bytes_max, kafka!.buffer_max, kafka!.cache_max, columns.memory_max].map((one) => one / MIB);
}

it.each([
  ["the container's limit", 1024 * MIB, 1024],
  ['half of the machine without a limit', Infinity, 4096],
  ['half of the machine if the limit is above what it has', 9_223_372_036_854_771_712, 4096],
])('the default is %s', (_what, containerBytes, mib) => {
  expect(defaultMemoryBytes(containerBytes, 8192 * MIB)).toBe(mib * MIB);
});

it.each([{}, { WINNOW_MEMORY_MAX: 'auto' }])('%j gives the default', (env) => {
  expect(loadConfig('', env).memory.max).toBe(defaultMemoryBytes());
});

it.each([
  ['256 MiB', [65, 16, 16, 16]],
  ['1 GiB', [96, 64, 64, 64]],
  ['64 GiB', [256, 128, 64, 64]],
])('bodies, the proxy and columns take their shares of %s', (max, shares) => {
  expect(sharesInMib({ WINNOW_MEMORY_MAX: max })).toEqual(shares);
});

it('a part with a setting of its own gets that size, whether it is above or below its share', () => {
  const env = {
    WINNOW_MEMORY_MAX: '512 MiB',
    WINNOW_ADMISSION_INLINE_BYTES_MAX: '1 MiB',
    WINNOW_KAFKA_BUFFER_MAX: '1 GiB',
    WINNOW_KAFKA_CACHE_MAX: '2 MiB',
    WINNOW_COLUMNS_MEMORY_MAX: '300 MiB',
  };
  expect(sharesInMib(env)).toEqual([1, 1024, 2, 300]);
});

it.each(['0', '255 MiB', '1 GB', 'none'])('refuses %s', (max) => {
  expect(() => loadConfig('', { WINNOW_MEMORY_MAX: max })).toThrow(/memory\.max: .*may also be "auto"/);
});
