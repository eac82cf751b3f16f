/** Makes the definitions that a catalog would save for views, and compares them. */
import { schemaHash, type SchemaSource } from '../../src/engine/codec/schema-source.js';
import type { Definition } from '../../src/server/catalog/catalog.js';
import { withViewDefaults } from '../../src/server/catalog/selection.js';
import type { Gain } from '../../src/api/view-gain.js';
import { definitionOf } from '../../src/server/run/definition.js';
import { compareDefinitions } from '../../src/views/tasks/compare/compare-definitions.js';
import { defineFilter } from '../../src/engine/scan/compile/filter-tasks.js';
import { planCompare } from '../../src/views/tasks/plan-compare.js';
import { type DefineRequest, planDefine } from '../../src/engine/scan/plan/plan-filter.js';
import type { SliceRunner } from '../../src/engine/scan/slice.js';
import { cachedRegexEngine } from './filter/regex-engine.js';
import { newRunner } from './scan/scan-harness.js';

/** The members of a request. The filter is the expression `true` by default. */
export type Wanted = Partial<DefineRequest>;

export const VIEW_SECRET = Buffer.alloc(32, 's');

/** The schemas get the ids 1, 2 and so on. */
export function viewRunner(sources: readonly SchemaSource[] = [], ofViews = VIEW_SECRET): SliceRunner {
  const schemas = sources.map((source, at) => ({ id: at + 1, hash: schemaHash(source), source }));
  return newRunner({ schemas, hashSecrets: { ofViews, forPreviews: Buffer.alloc(32) } });
}

let usualRunner: SliceRunner | undefined;

export function saved(wanted: Wanted | string, { compiler } = (usualRunner ??= viewRunner())): Definition {
  const members = typeof wanted === 'string' ? { filter_text: wanted } : wanted;
  const task = planDefine({ dialect: 'cel', filter_text: 'true', ...members });
  return withViewDefaults(definitionOf(task, defineFilter(compiler, task)));
}

export function gainsOf(before: Definition | undefined, after: Definition, hasSchemas = false): Gain[] {
  return compareDefinitions(planCompare(before, after), { regex: cachedRegexEngine, hasSchemas });
}
