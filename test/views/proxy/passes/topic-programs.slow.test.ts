/** Which filters of a topic share a program, and what workers compile for that. */
import { describe, expect, it, vi } from 'vitest';
import {
  SHARED_FILTERS_BYTES_MAX,
  SHARED_FILTERS_MAX,
  SHARING_PAUSE_MS,
  QUARANTINES_MAX,
  VERY_SLOW_PASS_MS,
} from '../../../../src/core/limits/fetch-filter-limits.js';
import { type PlannedFilter, PlannedFilters } from '../../../../src/views/proxy/passes/planned-filters.js';
import { SharedProgram } from '../../../../src/views/proxy/passes/shared-program.js';
import { TopicPrograms } from '../../../../src/views/proxy/passes/topic-programs.js';
import { FilterCompiler } from '../../../../src/engine/scan/compile/filter-compiler.js';
import { FilterStage } from '../../../support/kafka/fetch-filter-stage.js';
import { newRunner } from '../../../support/scan/scan-harness.js';

function tenants(count: number, schemas = []): PlannedFilter[] {
  return Array.from({ length: count }, (_, at) => ({ entry: { text: `t == ${at}` }, schemas, alone: {} }) as never);
}

class Topic {
  readonly programs = new TopicPrograms();
  readonly compiled = new Map();
  nowMs = 0;

  passesOf(filters: readonly PlannedFilter[]) {
    const passes = new Map();
    for (const filter of filters) {
      const program = this.programs.programOf(filter, this.nowMs);
      if (!passes.has(program)) passes.set(program, { program, filters: [] });
      passes.get(program).filters.push(filter);
    }
    return [...passes.values()];
  }

  /** Runs all filters once, and returns the sizes of the passes. A pass with `killer` loses its worker. */
  round(filters: readonly PlannedFilter[], killer?: PlannedFilter): number[] {
    return this.passesOf(filters).map((pass) => {
      this.compiled.set(pass.program.programFor(pass.filters, this.nowMs).program, pass.filters.length);
      if (pass.filters.includes(killer)) this.programs.noteLoss(pass, this.nowMs);
      else this.programs.notePass(pass, [], this.nowMs);
      return pass.filters.length;
    });
  }
}

function proved(filters: readonly PlannedFilter[]): Topic {
  const topic = new Topic();
  topic.round(filters);
  return topic;
}

describe('new filters', () => {
  it('are tried alone while they are few, and together beyond that', () => {
    expect(new Topic().round(tenants(1000))).toEqual([...Array(QUARANTINES_MAX).fill(1), 1000 - QUARANTINES_MAX]);
  });

  it('never share a pass with proved ones', () => {
    const [old, fresh] = [tenants(100), tenants(100)];
    expect(proved(old).round([...old, ...fresh])).toEqual([100, 100]);
  });

  it('that arrive one by one make a large program compile rarely, and all end up in it', () => {
    const filters = tenants(1000);
    const topic = proved(filters);
    for (const filter of tenants(100)) {
      topic.nowMs += 20;
      filters.push(filter);
      expect(topic.round(filters).length).toBeLessThanOrEqual(3);
    }
    expect([...topic.compiled.values()].filter((size) => size >= 1000)).toHaveLength(2);
    topic.nowMs += 2000;
    expect(topic.round(filters)).toEqual([1100]);
  });

  it("don't replace a program that a worker is still compiling", () => {
    const [program, filters] = [new SharedProgram(), tenants(100)];
    for (const filter of filters) program.add(filter);
    program.programFor(filters, 0);
    program.noteCompiling(5000);
    expect([program.isOpen(5050), program.isOpen(5100)]).toEqual([false, true]);
  });
});

it.each([
  [4096, [4096]],
  [4097, [4096, 1]],
  [9000, [4096, 4096, 808]],
])('%i filters take the passes %j', (count, sizes) => {
  const filters = tenants(count);
  expect(proved(filters).round(filters)).toEqual(sizes);
});

it('a schema that all filters name counts once', () => {
  const filters = tenants(100, [{ id: 1, bytes: SHARED_FILTERS_BYTES_MAX / 2 }]);
  expect(proved(filters).round(filters)).toEqual([100]);
});

it('filters that nobody reads any more make room for others', () => {
  const [old, fresh] = [tenants(SHARED_FILTERS_MAX), tenants(2)];
  const topic = proved([...old, ...fresh]);
  topic.round(old);
  topic.nowMs += SHARING_PAUSE_MS + 1;
  expect(topic.round([old[0], ...fresh])).toEqual([3]);
});

it('three lost workers find one filter among 4,096, and the others then share again', () => {
  const filters = tenants(4096);
  const [topic, killer] = [proved(filters), filters[777]];
  for (let loss = 0; loss < 3; loss++) expect(topic.round(filters, killer).length).toBeLessThan(3 * QUARANTINES_MAX);
  expect(topic.programs.programOf(killer, 0).members).toEqual(new Set([killer]));
  topic.round(filters, killer);
  topic.nowMs += SHARING_PAUSE_MS;
  expect(topic.round(filters, killer)).toEqual([4095, 1]);
});

it("a program that doesn't compile is split, and its parts stay apart for a minute", () => {
  const filters = tenants(1000);
  const topic = proved(filters);
  topic.programs.noteFailure(topic.passesOf(filters)[0], 0);
  for (topic.nowMs of [0, SHARING_PAUSE_MS - 1]) expect(topic.round(filters)).toHaveLength(QUARANTINES_MAX);
  topic.nowMs += 1;
  expect(topic.round(filters)).toEqual([1000]);
});

it('a slow filter leaves a quarantine of many, and the others pass it', () => {
  const [topic, filters] = [proved(tenants(QUARANTINES_MAX)), tenants(100)];
  topic.programs.notePass(topic.passesOf(filters)[0], [{ index: 0, tookMs: VERY_SLOW_PASS_MS }], 0);
  expect([topic.round(filters), topic.round(filters)]).toEqual([
    [1, 99],
    [1, 99],
  ]);
});

it('a worker parses only the filter that joins, and forgets the program that it replaces', async () => {
  const [stage, planned, shared] = [new FilterStage(), new PlannedFilters(undefined), new SharedProgram()];
  const { compiler } = newRunner();
  const parses = vi.spyOn(FilterCompiler.prototype, 'add');
  const versions = [];
  for (let tenant = 0; tenant < 10; tenant++) {
    shared.add(await planned.plan(stage.group(`tenant == ${tenant}`), Infinity, new AbortController().signal));
    const { scanKey, spec } = shared.programFor([...shared.members], 0).program;
    versions.push({ scanKey, spec, compiled: compiler.prepareFilters(scanKey, spec, () => false)! });
  }
  expect(parses).toHaveBeenCalledTimes(10);
  const isKept = ({ scanKey, spec, compiled }) => compiler.prepareFilters(scanKey, spec, () => false) === compiled;
  expect([versions[9], versions[8]].map(isKept)).toEqual([true, false]);
});
