/** A worker compiles each filter once, and nothing that it caches changes what another request gets. */
import { describe, expect, it } from 'vitest';
import { type Problem, Refusal } from '../../../../src/core/error-codes.js';
import { REJECTED, SELECTED, verdictOf } from '../../../../src/core/record/verdict.js';
import { sharedCopyOf } from '../../../../src/core/copy-bytes.js';
import type { CompiledScan } from '../../../../src/engine/scan/compile/compile.js';
import { ScanWarnings } from '../../../../src/engine/scan/compile/scan-warnings.js';
import { noCounters } from '../../../../src/engine/scan/counters.js';
import type { FilterEntrySpec, ScanSpec, SchemaSpec } from '../../../../src/engine/scan/plan/spec.js';
import { packedForThread } from '../../../../src/api/msgpack.js';
import { newRunner, planOf } from '../../../support/scan/scan-harness.js';

const packed = (value: unknown): SharedArrayBuffer => sharedCopyOf(packedForThread(value));
const WRONG_DIGEST = { expect_digest: '1'.repeat(64) };
const SPARSE = { isSparse: true } as const;

/** A string is a filter in CEL. An object has more members of the entry. */
function specOf(entries: readonly (string | object)[], more: Partial<ScanSpec> = {}): ScanSpec {
  const filters = entries.map((entry, n) => ({
    id: `f${n}`,
    dialect: 'cel',
    ...(typeof entry === 'string' ? { filter_text: entry } : entry),
  }));
  const segments = [{ format: 'ndjson', bytes: Buffer.from('{}\n') }];
  const request = { v: 1, source: { stream: 's', topic: 't' }, partition_id: 0, segments, filters };
  return { ...planOf(request, { framed: true }).spec, ...more };
}

function newWorker() {
  const { compiler } = newRunner();
  let scans = 0;
  function compile(spec: ScanSpec, packedFilters?: SharedArrayBuffer) {
    const counters = noCounters();
    const scan = compiler.compiled(String(scans++), packed(spec), counters, packedFilters);
    return { ...scan, compiled: counters.filterCacheMisses, found: counters.filterCacheHits };
  }
  function problemOf(spec: ScanSpec): Problem | undefined {
    try {
      compile(spec);
      return undefined;
    } catch (thrown) {
      if (thrown instanceof Refusal) return thrown.problem;
      throw thrown;
    }
  }
  return { compiler, compile, problemOf };
}

function verdictsOf({ program, entries }: CompiledScan, payload: string): number[] {
  const bytes = Buffer.from(payload);
  program.begin(bytes, 0, bytes.length, 0, 0);
  return entries.map((_, i) => verdictOf(program.evaluate(i)));
}

const refusedFields = ({ entries }: CompiledScan) => entries.map(({ refusal }) => refusal?.field);

describe('single filters', () => {
  it('a join compiles only the new filter, and a leave or a new order compiles none', () => {
    const { compile } = newWorker();
    expect(compile(specOf(['a == 1', 'a == 2']))).toMatchObject({ compiled: 2, found: 0 });
    expect(compile(specOf(['a == 3', 'a == 1', 'a == 2']))).toMatchObject({ compiled: 1, found: 2 });
    const left = compile(specOf(['a == 2', 'a == 3', 'a == 2']));
    expect(left).toMatchObject({ compiled: 0, found: 3 });
    expect(left.entries.map(({ policy }) => policy.id)).toEqual(['f0', 'f1', 'f2']);
    expect(verdictsOf(left, '{"a":2}')).toEqual([SELECTED, REJECTED, SELECTED]);
  });

  it('scans and the Kafka proxy share them', () => {
    const { compile, compiler } = newWorker();
    const spec = specOf(['a == 1']);
    compiler.prepareFilters('fetch', packed({ filters: spec.filters, schemas: [] }), () => false)!;
    expect(compile(spec).compiled).toBe(0);
  });

  it.each([{ fault_policy: 'pass' }, { codec: 'msgpack' }, { validate: 'candidates' }])(
    'the same text with %o is another filter',
    (option) => {
      const { compile } = newWorker();
      expect(compile(specOf(['a == 1', { filter_text: 'a == 1', ...option }])).compiled).toBe(2);
    },
  );

  it('a caller with other limits on schemas shares neither filters nor lists', () => {
    const { compile, compiler } = newWorker();
    const spec = specOf(['a == 1']);
    const send = () => compile({ ...spec, filters: [], filtersKey: 'list' }, packed(spec.filters));
    const first = send();
    compiler.schemaCache.learn({ answers: [], limit: { key: 'limited', folderIds: [] } });
    const second = send();
    expect(second.compiled).toBe(1);
    expect(second.program === first.program).toBe(false);
  });

  it.each(['a ==', { filter_text: 'a == 1', ...WRONG_DIGEST }])(
    'the refusal of %o is that of a new worker, wherever the entry moves',
    (bad) => {
      const { compile, problemOf } = newWorker();
      compile(specOf(['a == 1']));
      for (const entries of [[bad], ['b == 1', bad]]) {
        const problem = problemOf(specOf(entries));
        expect(problem?.field).toContain(`/filters/${entries.length - 1}/`);
        expect(problem).toEqual(newWorker().problemOf(specOf(entries)));
      }
    },
  );
});

describe('a sparse scan', () => {
  const entries = ['a ==', 'a == 1', { filter_text: 'a == 1', ...WRONG_DIGEST }];

  it('refuses only the bad entries, which select nothing and never fault', () => {
    const { compile, problemOf } = newWorker();
    const scan = compile(specOf(entries, SPARSE));
    expect(refusedFields(scan)).toEqual(['/filters/0/filter_text', undefined, '/filters/2/expect_digest']);
    expect(scan.entries[0]!.refusal).toEqual(problemOf(specOf(entries)));
    expect(verdictsOf(scan, '{"a":1}')).toEqual([REJECTED, SELECTED, REJECTED]);
    expect(verdictsOf(scan, '{"a":')).toMatchObject({ 0: REJECTED, 2: REJECTED });
  });

  it("doesn't compile a bad filter again", () => {
    const { compile } = newWorker();
    compile(specOf(entries, SPARSE));
    expect(compile(specOf(['b == 1', ...entries], SPARSE)).compiled).toBe(1);
  });

  it('runs an entry once its expected digest is corrected', () => {
    const { compile } = newWorker();
    compile(specOf([entries[2]!], SPARSE));
    expect(verdictsOf(compile(specOf(['a == 1'], SPARSE)), '{"a":1}')).toEqual([SELECTED]);
  });

  it('never takes an entry that the planner has refused for a group without a filter', () => {
    const { compile } = newWorker();
    const spec = specOf(['true'], SPARSE);
    const group = { group_id: 1, policy_generation: 1 };
    const unfiltered: FilterEntrySpec = { ...spec.filters[0]!, text: '', dialect: '', resolved: { group } };
    const refusal: Problem = { code: 'not_found', detail: 'No such group.', field: '/filters/0/group' };
    expect(verdictsOf(compile({ ...spec, filters: [unfiltered] }), '{}')).toEqual([SELECTED]);
    const scan = compile({ ...spec, filters: [{ ...unfiltered, refusal }] });
    expect(scan.entries[0]!.refusal).toEqual(refusal);
    expect(verdictsOf(scan, '{}')).toEqual([REJECTED]);
  });

  it.each([SPARSE, {}])('refuses no filter for the regex patterns of its neighbours: %j', (more) => {
    const filters = Array.from({ length: 200 }, (_, n) => `a.matches("^x+${n}$")`);
    const verdicts = verdictsOf(newWorker().compile(specOf(filters, more)), '{"a":"x199"}');
    expect(verdicts).toEqual([...Array(199).fill(REJECTED), SELECTED]);
  });
});

describe('a list with a `filtersKey`', () => {
  const { filters, ...rest } = specOf(['a == 1', 'a ==']);
  const spec = { ...rest, ...SPARSE, filters: [], filtersKey: 'list' };

  it('is unpacked once, whatever the source is', () => {
    const { compile } = newWorker();
    const first = compile(spec, packed(filters));
    const source = { topic: 'other', partitionId: 7, generation: 'next' };
    const second = compile({ ...spec, ...source }, new SharedArrayBuffer(0));
    expect(second.spec).toMatchObject({ ...source, filters });
    expect(second.entries).toBe(first.entries);
    expect(second).toMatchObject({ compiled: 0, found: 2 });
  });

  it('still refuses a whole scan that is not sparse', () => {
    const { compile } = newWorker();
    compile(spec, packed(filters));
    expect(() => compile({ ...rest, filters: [], filtersKey: 'list' }, packed(filters))).toThrow(Refusal);
  });
});

describe('the schemas of a scan', () => {
  const fetched = (id: number, type: string): SchemaSpec => {
    const schema = JSON.stringify({ type: 'record', name: 'R', fields: [{ name: 'a', type }] });
    return { id, source: { kind: 'avro', schema }, bytes: schema.length, isFetched: true };
  };
  const listing = (id: number) => ({ filter_text: 'a == 1', codec: 'avro', schema_refs: [id] });

  it('a join with a new schema compiles only its filter, and a changed schema only the filters that list it', () => {
    const { compile } = newWorker();
    const first = compile(specOf(['a == 1', listing(1)], { schemas: [fetched(1, 'int')] }));
    const entries = ['a == 1', listing(1), listing(2)];
    expect(compile(specOf(entries, { schemas: [fetched(1, 'int'), fetched(2, 'int')] })).compiled).toBe(1);
    const changed = compile(specOf(entries, { schemas: [fetched(1, 'long'), fetched(2, 'int')] }));
    expect(changed.compiled).toBe(1);
    expect(changed.entries[1]!.options).not.toBe(first.entries[1]!.options);
  });

  it.each([listing(1), { filter_text: 'a == 1', codec: 'avro' }])(
    '%o is refused whenever its schema is missing',
    (entry) => {
      const { problemOf } = newWorker();
      const codeWith = (...schemas: SchemaSpec[]) => problemOf(specOf([entry], { schemas }))?.code;
      const own = { ...fetched(1, 'int'), isFetched: false };
      expect([codeWith(), codeWith(own), codeWith()]).toEqual(['invalid_request', undefined, 'invalid_request']);
    },
  );

  it('a filter that hides fields is not shared with a scan that has other schemas', () => {
    const { compile } = newWorker();
    const spec = specOf(['a == 1']);
    const filters = [{ ...spec.filters[0]!, hide: ['b'] }];
    compile({ ...spec, filters, schemas: [fetched(1, 'int')] });
    expect(compile({ ...spec, filters, schemas: [fetched(1, 'long')] }).compiled).toBe(1);
  });

  it("a fetched schema that doesn't compile refuses only the sparse entries that list it", () => {
    const { compile, compiler, problemOf } = newWorker();
    const entries = ['a == 1', listing(1), listing(2), { filter_text: 'a == 1', reader_schema: 2 }];
    const schemas = [fetched(1, 'int'), fetched(2, 'nope')];
    const scan = compile(specOf(entries, { ...SPARSE, schemas, warns: true }));
    expect(() => new ScanWarnings(compiler).policiesAtStart(scan)).not.toThrow();
    expect(refusedFields(scan)).toEqual([undefined, undefined, '/filters/2/filter_text', '/filters/3/filter_text']);
    expect(scan.entries[2]!.refusal?.detail).toContain("Schema 2 of the schema registry can't be used");
    expect(verdictsOf(scan, '{"a":1}')[0]).toBe(SELECTED);
    expect(problemOf(specOf(entries, { schemas }))).toMatchObject({ code: 'invalid_request', given: 2 });
  });
});
