/**
 * Converts between filters in requests and definitions in the catalog (docs/contract/catalog.md §1,
 * docs/contract/catalog.md §2). A filter is compiled in a worker before it is saved. A saved filter runs as an ordinary
 * entry and goes through the same checks.
 */
import type { Definition } from '../catalog/catalog.js';
import { validationOf } from '../catalog/selection.js';
import { savedOptionsOf } from '../../core/options/saved-filter.js';
import { withoutCelVersion } from '../../core/options/cel-version.js';
import { writtenOptions, type DefineRequest } from '../../engine/scan/plan/plan-filter.js';
import { planSavedFilter } from '../../engine/scan/plan/plan-resolved.js';
import type { DefinedFilter, DefineTask } from '../../engine/scan/task.js';
import type { RegistryChoice } from './registries.js';

export { covers, touches, pathsOf, type RecordPath } from '../../engine/scan/plan/field-lists.js';
export { findKeptWhole, lacksKeep } from '../../engine/scan/plan/unlisted-fields.js';
export {
  beginsWith,
  checkedCondition,
  expressionEntry,
  isKeyField,
  tenantCondition,
  tenantIn,
  withTenantFirst,
} from '../../engine/scan/plan/expression-entry.js';
export type { DefineRequest };

/** Where a filter will run: the fields that select its schema registry, and whether it is private. */
export type DefineContext = RegistryChoice & Pick<DefineTask, 'isPrivate'>;

/**
 * Returns what the catalog saves for a filter: its canonical text and its options, with defaults spelled out.
 * `validate` is there only if it was given, so that earlier releases can run all other filters. `cel_version` is there
 * if the request names it, even as 2, so that the catalog can tell whether to keep the present version.
 */
export function definitionOf({ filter }: DefineTask, compiled: DefinedFilter, cel_version?: number): Definition {
  const { canonical, ...identity } = compiled;
  const beside = {
    ...withoutCelVersion(writtenOptions(filter)),
    ...(filter.validate && { validate: validationOf(compiled.options, filter.validate) }),
  };
  return {
    dialect: filter.dialect,
    filter_text: canonical,
    ...identity,
    beside,
    ...(cel_version !== undefined && { cel_version }),
  };
}

/**
 * Turns a saved filter into a filter entry. The entry expects the saved digest, so if a later version reads the text as
 * a different filter, it is refused rather than run.
 */
export function entryOf(definition: Definition): DefineRequest {
  const { dialect, filter_text, digest } = definition;
  return { ...savedOptionsOf(definition), dialect, filter_text, expect_digest: digest };
}

/** Like {@link entryOf}, but throws `unsupported` if a later release has saved an option that we would ignore. */
export function runnableEntryOf(definition: Definition): DefineRequest {
  planSavedFilter(definition, '');
  return entryOf(definition);
}
