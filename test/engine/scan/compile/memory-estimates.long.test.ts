/** The caches of compiled filters are bounded by estimates, so those must follow the real heap. */
import { expect, it } from 'vitest';
import { NEW_PROGRAMS_SHARE, PROGRAMS_BYTES_MAX } from '../../../../src/core/limits/compiled-limits.js';
import { sharedCopyOf } from '../../../../src/core/copy-bytes.js';
import { filterMemory, programBytes } from '../../../../src/engine/scan/compile/compiled-memory.js';
import { noCounters } from '../../../../src/engine/scan/counters.js';
import { planFilterText } from '../../../../src/engine/scan/plan/plan-filter.js';
import type { FilterSpec } from '../../../../src/engine/scan/plan/spec.js';
import { packedForThread } from '../../../../src/api/msgpack.js';
import { newRunner } from '../../../support/scan/scan-harness.js';

const RECORD = Buffer.from('{"a":1,"tenant":"t1","score":3,"s":"xx1","l":[1]}');
const times = <Item>(count: number, make: (n: number) => Item): Item[] =>
  Array.from({ length: count }, (_, n) => make(n));
const cel = (filter_text: string, more = {}): FilterSpec => ({
  ...planFilterText({ dialect: 'cel', filter_text }, ''),
  ...more,
});
const packed = (value: unknown): SharedArrayBuffer => sharedCopyOf(packedForThread(value));

function usedBytes(): number {
  gc!();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return heapUsed + arrayBuffers;
}

/** Each count gives some megabytes, so that code which V8 compiles meanwhile doesn't matter. */
const KINDS: [string, number, (n: number) => FilterSpec][] = [
  ['an equality and a range', 1000, (n) => cel(`tenant == "t${n}" && score < 50`)],
  ['ranges, which the kernel judges', 1000, (n) => cel(`score < ${n} && score > -3`)],
  ['a regex', 1000, (n) => cel(`tenant == "t${n}" && s.matches("x+${n % 4}")`)],
  ['a long list', 80, (n) => cel(`s in [${times(200, (i) => `"k${n * 200 + i}"`).join()}]`)],
  ['a long text', 500, (n) => cel(`s == "${n}${'-'.repeat(1000)}"`)],
  ['an expression', 500, (n) => cel(`a + score * 2 > ${n} && l.exists(x, x + 1 > a)`)],
  ['a prefix', 2000, (n) => cel(`s.startsWith("/v1/east/${n}/")`)],
  ['a tag', 1000, (n) => cel(`"x${n}" in l`)],
  ['an IPv6 range', 1000, (n) => cel(`cidr("2001:db8:${n}::/64").containsIP(s)`)],
  ['alternatives in a loop', 500, (n) => cel(`l.exists(x, ${times(8, (i) => `x.k${i} == "v${n}"`).join(' || ')})`)],
  [
    'a list below a list of headers',
    300,
    (n) => cel(`headers.a in [${times(8, (i) => i).join()}] && s in [${times(8, (i) => `"${n} ${i}"`).join()}]`),
  ],
  ['a hidden field', 500, (n) => cel(`a == ${n}`, { hide: ['s'] })],
  ['a table', 500, (n) => cel(`after.a == ${n}`, { asTable: 'debezium' })],
];

it.each(KINDS)('the estimate for filters with %s is near their memory', { timeout: 60_000 }, (_, count, filterOf) => {
  const { compiler } = newRunner();
  function estimateAfterRun(key: string, filters: FilterSpec[]): number {
    const spec = { filters, schemas: [] };
    const { program, filters: compiled } = compiler.prepareFilters(key, packed(spec), () => false)!;
    filters.forEach((_filter, i) => program.setActive(i, true));
    program.begin(RECORD, 0, RECORD.length, 0, 0);
    program.select();
    filters.forEach((_filter, i) => program.evaluate(i));
    return programBytes(
      spec,
      filters.map((filter, i) => ({ memory: filterMemory(filter, compiled[i]!) })),
    );
  }
  estimateAfterRun(
    'warm-up',
    times(count / 10, (n) => filterOf(count + n)),
  );
  const before = usedBytes();
  const estimate = estimateAfterRun('measured', times(count, filterOf));
  const ratio = (usedBytes() - before) / estimate;
  // This also keeps the compiler alive until here.
  expect(compiler.prepareFilters('measured', new SharedArrayBuffer(0), () => false)!.filters).toHaveLength(count);
  expect(ratio).toBeGreaterThan(0.5);
  expect(ratio).toBeLessThan(1.5);
});

it("a running scan doesn't keep an evicted program alive, and links it again", { timeout: 60_000 }, async () => {
  const { compiler } = newRunner();
  const list = cel(`a in [${times(200, (n) => n).join()}]`);
  const specOf = (n: number) => ({ schemas: [], filters: [cel(`a == ${n}`), ...times(100, () => list)] });
  const programOf = (n: number) => compiler.compiled(`scan ${n}`, packed(specOf(n)), noCounters()).program;
  const first = new WeakRef(programOf(0));
  // Each program counts as more than 10 MB.
  for (let n = 1; n <= (NEW_PROGRAMS_SHARE * PROGRAMS_BYTES_MAX) / 10e6 + 1; n++) programOf(n);
  await new Promise((resolve) => setImmediate(resolve));
  gc!();
  expect(first.deref() === undefined).toBe(true);
  const counters = noCounters();
  expect(compiler.compiled('scan 0', new SharedArrayBuffer(0), counters).program.count).toBe(101);
  expect(counters).toMatchObject({ filterCacheMisses: 0, programsLinked: 1 });
});
