/**
 * Plans the options that an entry gives next to its filter, such as `codec` or `fault_policy`
 * (docs/contract/scan-protocol.md §1 "A filter entry"). They exist for dialects that have no place for them inside the
 * filter.
 *
 * An option that the dialect doesn't support is refused, and a missing one gets its default. Nothing is compiled here.
 */
import { type CodecName, takesSchemas } from '../../../core/codecs.js';
import { refuse } from '../../../core/error-codes.js';
import type { GivenOptions, OptionName } from '../../../core/options/filter-options.js';
import { OPTIONS_BY_SCOPE, optionsTakenBy, takesOption } from '../../../core/options/option-scopes.js';
import { withDefaults } from '../../filter/dialect/filter-options.js';
import type { FilterOptions, OptionRules, Dialect } from '../../filter/dialect/compiled-filter.js';
import { checkSchemaBytes } from './plan-schemas.js';

/** Returns the members that a dialect allows next to its filters. */
export function optionMembers(dialect: Dialect): readonly OptionName[] {
  return optionsTakenBy(dialect.filterOptions);
}

/**
 * Returns the options of the entry at `field`, or undefined if its dialect keeps them all inside the filter. Throws
 * `invalid_request` pointing at a wrong member.
 */
export function planOptions(dialect: Dialect, entry: GivenOptions, field: string): FilterOptions | undefined {
  const { name: language, filterOptions: rules } = dialect;
  const given = OPTIONS_BY_SCOPE.filter(({ name }) => entry[name] !== undefined);
  const misplaced = given.find((option) => !takesOption(rules, option));
  if (misplaced !== undefined) {
    const { name, scope } = misplaced;
    const detail =
      scope === 'common'
        ? `In dialect ${language}, \`${name}\` belongs inside the filter. Move it there.`
        : `Dialect ${language} doesn't support \`${name}\`. Check the dialect, or remove the option.`;
    refuse('invalid_request', detail, { field: `${field}/${name}` });
  }
  if (rules === null) return undefined;
  const options = withDefaults(rules, entry);
  const { codec } = options;
  checkCodec(language, rules, codec, field);
  if (options.readerSchema !== undefined && codec !== 'avro' && codec !== 'auto') {
    refuse('invalid_request', `Only codec avro takes a reader schema, but the filter reads ${codec}.`, {
      field: `${field}/reader_schema`,
    });
  }
  if (options.celVersion === 0)
    refuse('invalid_request', '`cel_version` must be 1 or 2.', { field: `${field}/cel_version` });
  const schemaRefs = planSchemaRefs(rules, codec, options.schemaRefs, `${field}/schema_refs`);
  for (const { name, value } of given) {
    if (value.kind === 'jsonSchema') checkSchemaBytes(Buffer.byteLength(entry[name] as string), `${field}/${name}`);
  }
  return { ...options, schemaRefs };
}

function checkCodec(language: string, { codecs }: OptionRules, wanted: CodecName, field: string): void {
  if (codecs.includes(wanted)) return;
  const known = codecs.length === 1 ? codecs[0]! : `one of ${codecs.join(', ')}`;
  refuse('invalid_request', `Dialect ${language} doesn't support codec ${wanted}. Use ${known}.`, {
    field: `${field}/codec`,
    given: wanted,
  });
}

/**
 * Validates `schema_refs` by the same rules as inside a filter (docs/contract/laser-filter.md §1). If the dialect finds
 * schemas by itself, the list is optional and may have any order. Returns the ids in ascending order.
 */
function planSchemaRefs(
  { findsSchemas }: OptionRules,
  codec: CodecName,
  refs: readonly number[],
  field: string,
): readonly number[] {
  const needsSchemas = takesSchemas(codec);
  if (needsSchemas && findsSchemas === true) return [...new Set(refs)].toSorted((a, b) => a - b);
  if (needsSchemas && refs.length === 0) {
    refuse('invalid_request', `Codec \`${codec}\` needs at least one schema id in \`schema_refs\`.`, { field });
  }
  if (!needsSchemas && refs.length > 0) {
    refuse('invalid_request', `Codec \`${codec}\` doesn't use schemas. Remove \`schema_refs\`.`, { field });
  }
  refs.forEach((id, index) => {
    if (index > 0 && id <= refs[index - 1]!) {
      refuse(
        'invalid_request',
        `\`schema_refs\` must be in ascending order without repeats, but ${id} comes after ${refs[index - 1]}.`,
        {
          field: `${field}/${index}`,
          given: id,
        },
      );
    }
  });
  return refs;
}
