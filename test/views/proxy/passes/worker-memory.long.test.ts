/** What a worker keeps for the views of many tenants, and what those share. */
import { afterEach, expect, it, vi } from 'vitest';
import { SHARED_FILTERS_BYTES_MAX, SHARED_FILTERS_MAX } from '../../../../src/core/limits/fetch-filter-limits.js';
import { fetchProgramOf, PlannedFilters } from '../../../../src/views/proxy/passes/planned-filters.js';
import { FieldRule } from '../../../../src/engine/rewrite/field-rule.js';
import { SchemaNarrower } from '../../../../src/engine/rewrite/json/connect-schema.js';
import { definitionOf } from '../../../../src/server/run/definition.js';
import { defineFilter } from '../../../../src/engine/scan/compile/filter-tasks.js';
import { runFetchTask } from '../../../../src/views/tasks/fetch/run-fetch-task.js';
import { planDefine } from '../../../../src/engine/scan/plan/plan-filter.js';
import { FilterStage, STAYS } from '../../../support/kafka/fetch-filter-stage.js';
import { kafkaBatch } from '../../../support/kafka/kafka-writer.js';
import { readBatches } from '../../../support/kafka/kafkajs-batches.js';
import { newRunner } from '../../../support/scan/scan-harness.js';

afterEach(() => vi.restoreAllMocks());

function newWorker() {
  const runner = newRunner({ hashSecrets: { ofViews: Buffer.alloc(32, 1), forPreviews: Buffer.alloc(32, 2) } });
  const stage = new FilterStage({ pool: { run: async (task) => ({ ok: runFetchTask(runner, task) }) } });
  let revision = 0;
  const view = (more) => {
    const task = planDefine({ dialect: 'cel', filter_text: 'true', ...more });
    const definition = definitionOf(task, defineFilter(runner.compiler, task));
    return { policy: { revision: { filter_id: 1, revision: ++revision } }, definition, view: 'matches' };
  };
  return {
    compile: ({ scanKey, spec }) => runner.compiler.prepareFilters(scanKey, spec, () => false)!,
    /** Returns a program of new revisions. Their default texts differ, so a worker parses them one by one. */
    async programOf(count: number, more = {}) {
      const plan = () =>
        new PlannedFilters(undefined).plan(view({ filter_text: `a != ${revision}`, ...more }), Infinity, STAYS);
      return fetchProgramOf(await Promise.all(Array.from({ length: count }, plan)));
    },
    async deliver(value: object, more: object): Promise<string> {
      const records = kafkaBatch({ records: [{ value: JSON.stringify(value) }] });
      const [batch] = await readBatches(Buffer.from((await stage.filter({ entry: view(more), records })).records));
      return batch.records[0].value;
    },
  };
}

const ENVELOPE = {
  schema: { type: 'struct', fields: [{ type: 'string', optional: true, field: 'email' }], optional: false },
  payload: { email: 'someone@example.com' },
};

it('tenants with the same lists share their rules and Connect schemas, but no hashes', async () => {
  const { deliver } = newWorker();
  const forTenant = (hash_context: string) => deliver(ENVELOPE, { hash: ['payload.payload.email'], hash_context });
  const first = await forTenant('acme');
  const makers = [vi.spyOn(FieldRule, 'of'), vi.spyOn(SchemaNarrower.prototype, 'narrowed')];
  expect(await forTenant('birch')).not.toBe(first);
  for (const maker of makers) expect(maker).not.toHaveBeenCalled();
});

it('the same path in another list has its own rules', async () => {
  const { deliver } = newWorker();
  expect(await deliver({ a: 1, b: 2 }, { keep: ['a'] })).toBe('{"a":1}');
  expect(await deliver({ a: 1, b: 2 }, { hide: ['a'] })).toBe('{"b":2}');
});

it('a worker keeps the rewriters of one full program, but not those of two', { timeout: 60_000 }, async () => {
  const { compile, programOf } = newWorker();
  const old = await programOf(SHARED_FILTERS_MAX, { hide: ['a'] });
  const [first] = compile(old).filters;
  const isKept = (scanKey: string) => compile({ ...old, scanKey }).filters[0] === first;
  expect(isKept('linked again')).toBe(true);
  compile(await programOf(SHARED_FILTERS_MAX, { hide: ['b'] }));
  expect(isKept('linked once more')).toBe(false);
});

it("a program that is full of text isn't compiled again after a pass of another", { timeout: 60_000 }, async () => {
  const { compile, programOf } = newWorker();
  const filter_text = `a == "${'-'.repeat(1000)}"`.padEnd(4096);
  const full = await programOf(SHARED_FILTERS_BYTES_MAX / filter_text.length, { filter_text });
  const compiled = compile(full);
  compile(await programOf(1));
  expect(compile(full) === compiled).toBe(true);
});
