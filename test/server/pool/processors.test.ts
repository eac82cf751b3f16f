/** The default number of workers follows the CPU limit of the container. */
import { expect, it } from 'vitest';
import { usableCores, usableProcessors } from '../../../src/server/pool/processors.js';

const VERSION_1 = '5:cpuset:/other\n4:cpu,cpuacct:/docker/a\n0::/';
const PERIOD = { 'cpu/cpu.cfs_period_us': '100000' };

it.each<[string, number, string, Record<string, string>]>([
  ['no control groups', 64, '', {}],
  ['no limit', 64, '0::/', { 'cpu.max': 'max 100000' }],
  ['a limit of 2.5', 3, '0::/', { 'cpu.max': '125000 50000' }],
  ['a limit of 0.1', 1, '0::/', { 'cpu.max': '10000 100000' }],
  ['a limit of 100', 64, '0::/', { 'cpu.max': '10000000 100000' }],
  ['a lower limit on a parent', 2, '0::/a/b', { 'a/b/cpu.max': '800000 100000', 'a/cpu.max': '200000 100000' }],
  ['a limit in version 1', 4, VERSION_1, { ...PERIOD, 'cpu/cpu.cfs_quota_us': '400000' }],
  ['no limit in version 1', 64, VERSION_1, { ...PERIOD, 'cpu/cpu.cfs_quota_us': '-1' }],
])('with %s, %i of 64 processors are usable', (_what, usable, groups, files) => {
  const read = (path: string): string => {
    const text = path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')];
    return text === undefined ? '' : `${text}\n`;
  };
  expect(usableProcessors(64, read)).toBe(usable);
});

it('keeps the fraction of a limit in the number of cores', () => {
  expect(usableCores(64, (path) => (path === '/proc/self/cgroup' ? '0::/' : '125000 50000'))).toBe(2.5);
});
