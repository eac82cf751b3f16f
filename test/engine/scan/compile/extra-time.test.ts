/** The steps of compiling that can't be interrupted tell the pool that they are running, so they cost no worker. */
import { expect, it } from 'vitest';
import { resetExtraTime } from '../../../../src/core/extra-time.js';
import { COMPILE_STEP_MS_MAX } from '../../../../src/core/limits/compiled-limits.js';
import { EXPRESSION_WORK_MAX } from '../../../../src/core/limits/expression-limits.js';
import { WorkBudget } from '../../../../src/engine/filter/work-budget.js';
import { compileSchema } from '../../../../src/engine/codec/codecs.js';
import { planValidate } from '../../../../src/engine/scan/plan/plan-filter.js';
import { newRunner } from '../../../support/scan/scan-harness.js';

/** Gives `compile` a way to read `text`, and returns the task's extra time at the first read. */
function findExtraMs(text: string, compile: (read: () => string) => void): number | undefined {
  const cell = new Int32Array(1);
  let extraMs: number | undefined;
  resetExtraTime(cell);
  compile(() => {
    extraMs ??= cell[0];
    return text;
  });
  return extraMs;
}

it('a schema has extra time while it compiles', () => {
  const extraMs = findExtraMs('"int"', (read) =>
    compileSchema(Object.defineProperty({ kind: 'avro', schema: '' } as const, 'schema', { get: read })),
  );
  expect(extraMs).toBe(COMPILE_STEP_MS_MAX);
});

it('a filter that has done much work on one record gets extra time, once', () => {
  const [cell, budget] = [new Int32Array(1), new WorkBudget()];
  resetExtraTime(cell);
  const extraAfter = (work: number): number => (budget.countWork(work), cell[0]!);
  expect([EXPRESSION_WORK_MAX - 1, 1, 1].map(extraAfter)).toEqual([0, COMPILE_STEP_MS_MAX, COMPILE_STEP_MS_MAX]);
});

it('a filter has extra time while it compiles', () => {
  const { compiler } = newRunner();
  const { filter } = planValidate({ dialect: 'cel', filter_text: 'a == 1' });
  const extraMs = findExtraMs(filter.text, (read) =>
    compiler.compileText(Object.defineProperty(filter, 'text', { get: read }), compiler.schemaCache.seenBy([])),
  );
  expect(extraMs).toBe(COMPILE_STEP_MS_MAX);
});
