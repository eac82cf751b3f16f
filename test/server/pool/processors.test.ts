/** The default number of workers follows the CPU and memory limits of the container. */
import { expect, it } from 'vitest';
import { defaultWorkers, usableCores, usableProcessors } from '../../../src/server/pool/processors.js';

const VERSION_1 = '6:memory:/docker/a\n5:cpuset:/other\n4:cpu,cpuacct:/docker/a\n0::/';
const PERIOD = { 'cpu/cpu.cfs_period_us': '100000' };
const MIB = 2 ** 20;

/** Stands in for a machine's files. A relative name in `files` is below the mount of the control groups. */
function machine(groups: string, files: Record<string, string>): (path: string) => string {
  return (path) => {
    const text = path === '/proc/self/cgroup' ? groups : files[path.replace('/sys/fs/cgroup/', '')];
    return text === undefined ? '' : `${text}\n`;
  };
}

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
  expect(usableProcessors(64, machine(groups, files))).toBe(usable);
});

it.each<[string, number, number, string, string]>([
  ['Node ignores the limit', 4.5, 64, '0-63', '0-63'],
  ['Node rounds the limit down', 4.5, 4, '0-63', '0-63'],
  ["Node multiplies the limit by the group's weight", 4.5, 1, '0-63', '0-63'],
  ['the process is pinned to four processors', 4, 4, '0-1,8,10', '0-63'],
  ['only two of the allowed processors are online', 2, 2, '0-239', '0-1'],
  ['the online processors are unknown', 4.5, 4, '0-63', ''],
])('if %s, a limit of 4.5 gives %d cores', (_what, cores, nodeCount, allowed, online) => {
  const read = machine('0::/', {
    'cpu.max': '450000 100000',
    '/proc/self/status': `Cpus_allowed:\tff\nCpus_allowed_list:\t${allowed}\nMems_allowed_list:\t0-7`,
    '/sys/devices/system/cpu/online': online,
  });
  expect(usableCores(nodeCount, read)).toBe(cores);
  expect(defaultWorkers(nodeCount, read)).toBe(Math.ceil(cores));
});

it.each<[string, number, string, Record<string, string>]>([
  ['no memory limit', 64, '0::/', { 'memory.max': 'max' }],
  ['128 MiB', 1, '0::/', { 'memory.max': `${128 * MIB}` }],
  ['512 MiB', 1, '0::/', { 'memory.max': `${512 * MIB}` }],
  ['1 GiB', 3, '0::/', { 'memory.max': `${1024 * MIB}` }],
  ['1 GiB and two cores', 2, '0::/', { 'memory.max': `${1024 * MIB}`, 'cpu.max': '200000 100000' }],
  ['2 GiB for a parent', 7, '0::/a/b', { 'a/b/memory.max': 'max', 'a/memory.max': `${2048 * MIB}` }],
  ['1 GiB in version 1', 3, VERSION_1, { 'memory/memory.limit_in_bytes': `${1024 * MIB}` }],
  ['no memory limit in version 1', 64, VERSION_1, { 'memory/memory.limit_in_bytes': '9223372036854771712' }],
])('with %s, the default is %i workers on 64 processors', (_what, workers, groups, files) => {
  expect(defaultWorkers(64, machine(groups, files))).toBe(workers);
});
