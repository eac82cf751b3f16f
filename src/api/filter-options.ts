/** The schemas of the filter options in requests. They follow from the table in `core/options/filter-options.ts`. */
import * as Type from 'typebox';
import { LISTED_PATH_LENGTH_MAX, LISTED_PATHS_MAX } from '../core/limits/rewrite-limits.js';
import type { FilterOption } from '../core/options/declaration.js';
import {
  FILTER_OPTION_LIST,
  type JsonSchemaName,
  type OptionName,
  type OptionsLike,
  type OptionType,
  type ViewOptionName,
} from '../core/options/filter-options.js';
import { JsonValue, words } from './primitives.js';

type Members<Names extends OptionName> = { readonly [Name in Names]: Type.TOptional<Type.TUnsafe<OptionType<Name>>> };

/** The options that go with a filter in any request. */
export const OPTION_MEMBERS = membersOf<Exclude<OptionName, JsonSchemaName | ViewOptionName>>(
  ({ value, scope }) => value.kind !== 'jsonSchema' && scope !== 'view',
);

/** The options that only a view's own filter takes. */
export const VIEW_MEMBERS = membersOf<ViewOptionName>(({ scope }) => scope === 'view');

/** Confirmations sent with a change of a view's filter. They apply to that one request, and are never saved. */
export const CONSENT_MEMBERS = {
  leave_tenant: Type.Optional(
    Type.Boolean({
      description: "True if the view is to be its tenant's no longer, and may get other tenants' records.",
    }),
  ),
  widen: Type.Optional(
    Type.Boolean({
      description: 'True if the view is meant to show more than before. The finding `shows_more` is then only a note.',
    }),
  ),
} as const;

/** What a request that gives a view or a group its filter says about the findings of the check. */
export const OVERRULE_MEMBERS = {
  overrule: Type.Optional(
    Type.Array(Type.String({ maxLength: 64 }), {
      maxItems: 64,
      description: 'The `reason` of each mistake that is meant. Any other mistake refuses the change.',
    }),
  ),
  strict_check: Type.Optional(
    Type.Boolean({ description: "If true, nothing is overruled, and a check that can't be made refuses the change." }),
  ),
} as const;

/** The condition that restricts a view to one tenant. It is a property of the view, not an option of its filter. */
export const TENANT_MEMBER = {
  tenant_condition: Type.Optional(
    Type.String({
      minLength: 1,
      description:
        "Makes the view a tenant's: FIELD == VALUE in CEL, which its filter must have. If this is absent, the view " +
        'keeps its tenant.',
    }),
  ),
} as const;

/** The options that go with a filter only where it is validated, checked or saved. */
export const JSON_SCHEMA_MEMBERS = membersOf<JsonSchemaName>(({ value }) => value.kind === 'jsonSchema');

/** The options that say how payloads are read. */
export const READING_MEMBERS = membersOf<OptionsLike<{ heading: 'reading' }>>(({ heading }) => heading === 'reading');

/** The options that the catalog saves with any filter. */
export const SAVED_MEMBERS = membersOf<Exclude<OptionName, OptionsLike<{ saved: 'never' }> | ViewOptionName>>(
  ({ saved, scope }) => saved !== 'never' && scope !== 'view',
);

function membersOf<Names extends OptionName>(isWanted: (option: FilterOption) => boolean): Members<Names> {
  const members = FILTER_OPTION_LIST.filter(isWanted).map((option) => [option.name, Type.Optional(schemaOf(option))]);
  return Object.fromEntries(members) as Members<Names>;
}

function schemaOf({ value, description }: FilterOption): Type.TSchema {
  switch (value.kind) {
    case 'switch':
      return Type.Boolean({ description });
    case 'word':
      return words(value.words, description);
    case 'integer':
      return Type.Integer({ minimum: 0, maximum: value.max, description });
    case 'integers':
      return Type.Array(Type.Integer({ minimum: 0, maximum: value.max }), { maxItems: value.itemsMax, description });
    case 'paths':
      return Type.Array(Type.String({ maxLength: LISTED_PATH_LENGTH_MAX }), {
        maxItems: LISTED_PATHS_MAX,
        description,
      });
    case 'jsonSchema':
      return JsonValue(description);
    default:
      return Type.String({ minLength: value.lengthMin, maxLength: value.lengthMax, description });
  }
}
