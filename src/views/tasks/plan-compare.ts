/** Plans the comparison of two saved definitions of a view (`./compare/compare-definitions.ts`). */
import { Refusal } from '../../core/error-codes.js';
import { secretMarkIn } from '../../core/options/secret-mark.js';
import { planSavedFilter, type SavedDefinition } from '../../engine/scan/plan/plan-resolved.js';
import type { ComparedDefinition, CompareTask } from './compare/compare-task.js';

/** Where `optionsOf` in `../../engine/scan/compile/bound-options.ts` puts the hashes of the listed schemas. */
const SCHEMAS_INDEX = 4;

export function planCompare(before: SavedDefinition | undefined, after: SavedDefinition): CompareTask {
  return { kind: 'compare', before: before && planCompared(before), after: planCompared(after) };
}

function planCompared(definition: SavedDefinition): ComparedDefinition | undefined {
  const { options, digest } = definition;
  try {
    return {
      filter: { ...planSavedFilter(definition, ''), expectDigest: digest },
      listedSchemas: JSON.stringify((JSON.parse(options) as unknown[])[SCHEMAS_INDEX]),
      secretMark: secretMarkIn(options),
    };
  } catch (thrown) {
    if (thrown instanceof Refusal) return undefined;
    throw thrown;
  }
}
