/**
 * Plans the options that an entry gives next to its filter, such as `codec` or `fault_policy`
 * (docs/contract/scan-protocol.md §1 "A filter entry"). They exist for dialects that have no place for them inside the
 * filter.
 *
 * An option that the dialect doesn't support is refused, and a missing one gets its default. Nothing is compiled here.
 */
import { type CodecName, takesSchemas } from '../../core/codecs.js';
import { refuse } from '../../core/error-codes.js';
import { optionDefaults } from '../../filter/dialect/filter-options.js';
import type { FilterOptions, OptionRules, Dialect } from '../../filter/dialect/compiled-filter.js';
import type { ValidateRequest } from '../../wire/filter-request.js';
import { checkSchemaBytes } from './plan-schemas.js';

/** Options that every dialect has, either inside its filters or next to them. */
const COMMON_MEMBERS = ['codec', 'schema_refs', 'fault_policy', 'foreign_policy', 'mismatch_policy'] as const;

/** Options that only some dialects have. */
const OWN_MEMBERS = ['net_compat', 'document', 'input_schema', 'output_schema', 'portable', 'reader_schema'] as const;

/** The members of an entry, or of a `validate` request, that may appear next to a filter. */
export type OptionMembers = Pick<
  ValidateRequest,
  (typeof COMMON_MEMBERS)[number] | (typeof OWN_MEMBERS)[number] | 'validate'
>;

/** Returns the members that a dialect allows next to its filters. */
export function optionMembers({ filterOptions }: Dialect): readonly (keyof OptionMembers)[] {
  if (filterOptions === null) return ['validate'];
  const ofAvro = filterOptions.codecs.includes('avro') ? (['reader_schema'] as const) : [];
  return [...COMMON_MEMBERS, ...filterOptions.members, ...ofAvro, 'validate'];
}

/**
 * Returns the options of the entry at `field`, or undefined if its dialect keeps them all inside the filter. Throws
 * `invalid_request` pointing at a wrong member.
 */
export function planOptions(dialect: Dialect, entry: OptionMembers, field: string): FilterOptions | undefined {
  const { name: language, filterOptions: rules } = dialect;
  const known = optionMembers(dialect);
  for (const name of [...COMMON_MEMBERS, ...OWN_MEMBERS]) {
    if (entry[name] === undefined || known.includes(name)) continue;
    const isInside = (COMMON_MEMBERS as readonly string[]).includes(name);
    const detail = isInside
      ? `In dialect ${language}, \`${name}\` belongs inside the filter. Move it there.`
      : `Dialect ${language} doesn't support \`${name}\`. Remove it.`;
    refuse('invalid_request', detail, { field: `${field}/${name}` });
  }
  if (rules === null) return undefined;
  const byDefault = optionDefaults(rules);
  const codec = planCodec(language, rules, entry.codec ?? byDefault.codec, field);
  if (entry.reader_schema !== undefined && codec !== 'avro' && codec !== 'auto') {
    refuse('invalid_request', `Only codec avro takes a reader schema, but the filter reads ${codec}.`, {
      field: `${field}/reader_schema`,
    });
  }
  return {
    codec,
    schemaRefs: planSchemaRefs(rules, codec, entry.schema_refs ?? [], `${field}/schema_refs`),
    ...(entry.reader_schema === undefined ? {} : { readerSchema: entry.reader_schema }),
    faultPolicy: entry.fault_policy ?? byDefault.faultPolicy,
    foreignPolicy: entry.foreign_policy ?? byDefault.foreignPolicy,
    mismatchPolicy: entry.mismatch_policy ?? byDefault.mismatchPolicy,
    netCompat: entry.net_compat ?? byDefault.netCompat,
    document: entry.document ?? byDefault.document,
    ...(entry.portable === true ? { portable: true } : {}),
    ...(entry.input_schema === undefined
      ? {}
      : { inputSchema: checkedSchema(entry.input_schema, `${field}/input_schema`) }),
    ...(entry.output_schema === undefined
      ? {}
      : { outputSchema: checkedSchema(entry.output_schema, `${field}/output_schema`) }),
  };
}

function planCodec(language: string, { codecs }: OptionRules, wanted: CodecName, field: string): CodecName {
  if (codecs.includes(wanted)) return wanted;
  const known = codecs.length === 1 ? codecs[0]! : `one of ${codecs.join(', ')}`;
  return refuse('invalid_request', `Dialect ${language} doesn't support codec ${wanted}. Use ${known}.`, {
    field: `${field}/codec`,
    given: wanted,
  });
}

/**
 * The same rules as for the `schema_refs` inside a filter (docs/contract/laser-filter.md §1). But if a language finds
 * schemas by itself, the list is optional and may have any order. The result ascends.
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

function checkedSchema(text: string, field: string): string {
  checkSchemaBytes(Buffer.byteLength(text), field);
  return text;
}
