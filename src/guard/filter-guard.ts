/**
 * Chooses the filter that the guard runs (docs/contract/catalog.md §7 "Local guard"): the one the application passed
 * in, or else the revision that the group is bound to. Either way, its digest must match the digest on the pages.
 */
import { documentText } from '../client/document-text.js';
import { compileSchema, type WriterSchema } from '../engine/codec/codecs.js';
import type { SchemaFinder, SchemaSource } from '../engine/codec/schema-source.js';
import { filterOfSaved, type SavedFilter } from '../core/options/saved-filter.js';
import { refuse } from '../core/error-codes.js';
import { withoutSchemaStream } from '../core/schema-stream.js';
import type { Kernel } from '../core/kernel.js';
import { withDefaults } from '../engine/filter/dialect/filter-options.js';
import type { FilterOptions, Dialect } from '../engine/filter/dialect/compiled-filter.js';
import { DEFAULT_DIALECT, dialectNamed } from '../engine/filter/dialect/dialects.js';
import { EVERYTHING, type LoweredFilter, schemaIdsOf } from '../engine/filter/ir.js';
import { createSchemaFinder } from '../engine/filter/listed-schemas.js';
import type { RegexEngine } from '../engine/filter/text/regex.js';
import { optionMembers } from '../engine/scan/plan/plan-options.js';
import type { FilterEntryInput, SchemaInput } from '../api/scan-request.js';
import { RecordJudge } from './record-judge.js';

/** The settings that accompany a filter in a scan request (docs/contract/scan-protocol.md §1). */
type GivenOptions = Omit<
  FilterEntryInput,
  'id' | 'filter' | 'filter_text' | 'revision' | 'group' | 'start' | 'expect_digest'
>;

/** A filter in the form that `winnow/client` accepts: as text or as an object. */
export interface GuardedFilter extends GivenOptions {
  readonly filter: string | object;
}

export interface GuardOptions {
  /**
   * The filter that the group must be using. Pages produced by another filter are refused. If omitted, the guard
   * fetches the group's revision from the service, which requires the permission `filter:read`.
   */
  readonly filter?: GuardedFilter;
  /** All Avro and Protobuf schemas that the filter lists or its records name, also those in the service's registry. */
  readonly schemas?: readonly GuardedSchema[];
  /** The service's `schemas.id_bytes`. The default is 4. */
  readonly idBytes?: 4 | 8;
}

export interface GuardedSchema extends Pick<SchemaInput, 'id'> {
  /** Null for a JSON Schema. Protobuf may have the text of a `.proto` file as `schema`, in place of `descriptor_set`. */
  readonly source: SchemaInput['source'] | null;
  /** Needed only if records name the schema by its GUID. */
  readonly guid?: string;
}

/** Identifies the filter that produced a page. */
export interface GuardedPolicy {
  readonly mode?: 'filtered' | 'unfiltered';
  readonly digest?: string;
}

export type { SavedFilter };

export class FilterGuard {
  private readonly regex: RegexEngine;
  private readonly kernel: Kernel | undefined;
  private readonly given: GuardedFilter | undefined;
  private readonly schemas: SchemaFinder<WriterSchema>;

  /** Throws a `Refusal` with `invalid_request` if a schema doesn't compile. */
  constructor(regex: RegexEngine, { filter, schemas = [], idBytes }: GuardOptions, kernel?: Kernel) {
    if (filter !== undefined && filter.filter === undefined) {
      refuse(
        'invalid_request',
        'The guard\'s "filter" option has the wrong shape. Write { filter: { filter: textOrObject } }.',
      );
    }
    this.regex = regex;
    this.kernel = kernel;
    this.given = filter;
    const guids = new Map(schemas.flatMap(({ id, guid }) => (guid === undefined ? [] : [[guid.toLowerCase(), id]])));
    const compiled = new Map(schemas.map(({ id, source }) => [id, source && compileSchema(sourceOf(source))]));
    this.schemas = createSchemaFinder(compiled, idBytes, guids);
  }

  /**
   * Returns a judge for pages with this policy. `bound` fetches the revision that the policy names. Throws a `Refusal`
   * if the filter can't run here, with `conflict` if its digest differs from the policy's.
   */
  async judgeOf(policy: GuardedPolicy, bound: () => Promise<SavedFilter>): Promise<RecordJudge> {
    const { given, regex, kernel } = this;
    if (policy.mode === 'unfiltered') {
      if (given !== undefined)
        refuse(
          'conflict',
          'the group reads unfiltered, but the guard was given a filter. Bind the group to that filter, or open the guard without one.',
        );
      return new RecordJudge(EVERYTHING, this.schemas, regex, kernel);
    }
    const entry = given ?? entryOf(await bound());
    const { lowered, canonical, digest } = this.compile(entry);
    // Neither a page nor a replica of 0.9.0 tells the filter's `cel_version`. If it is unknown, either version may fit.
    const isUnknown = lowered.followsCelGo === true && entry.cel_version === undefined;
    const inVersion1 = isUnknown ? this.compile({ ...entry, cel_version: 1 }) : undefined;
    const earlier = withoutSchemaStream(canonical);
    if (
      digest !== policy.digest &&
      (inVersion1?.digest ?? digest) !== policy.digest &&
      this.compile({ ...entry, filter: earlier }).digest !== policy.digest
    ) {
      refuse(
        'conflict',
        `the group uses the filter with digest ${policy.digest}, but the guard has ${digest}. Give the guard the group's filter.`,
      );
    }
    this.checkSchemas(lowered);
    const other = inVersion1 && new RecordJudge(inVersion1.lowered, this.schemas, regex, kernel);
    return digest !== policy.digest && other ? other : new RecordJudge(lowered, this.schemas, regex, kernel, other);
  }

  private compile({ filter, dialect: name = DEFAULT_DIALECT, strict = false, ...members }: GuardedFilter) {
    const dialect = dialectNamed(name);
    const filterOptions = filterOptionsOf(dialect, members);
    const options = { strict, regex: this.regex, ...(filterOptions === undefined ? {} : { filterOptions }) };
    return dialect.compile(documentText(filter, name), options);
  }

  private checkSchemas(filter: LoweredFilter): void {
    const id = schemaIdsOf(filter).find((one) => typeof this.schemas.named(one) === 'number');
    if (id === undefined) return;
    const role = filter.schemaRefs.includes(id) ? 'writer' : 'reader';
    refuse('invalid_request', `its filter needs ${role} schema ${id}. Add it to the guard's "schemas" option.`);
  }
}

/** The service validated the options when it saved them. An unknown one is refused: it may change what matches. */
function entryOf(saved: SavedFilter): GuardedFilter {
  const known: readonly string[] = optionMembers(dialectNamed(saved.dialect));
  const other = Object.keys(saved.beside).find((member) => !known.includes(member));
  if (other !== undefined)
    refuse('unsupported', `its filter has the option "${other}". Upgrade Winnow in this program.`);
  return filterOfSaved(saved);
}

function filterOptionsOf({ name, filterOptions: rules }: Dialect, members: GivenOptions): FilterOptions | undefined {
  if (rules === null) return undefined;
  const options = withDefaults(rules, members);
  const { codec } = options;
  if (!rules.codecs.includes(codec))
    refuse(
      'invalid_request',
      `dialect ${name} does not support the codec ${codec}. Use one of: ${rules.codecs.join(', ')}.`,
    );
  return options;
}

export function sourceOf({
  kind,
  schema = '',
  descriptor_set: set,
  message_type: messageType = '',
}: SchemaInput['source']): SchemaSource {
  if (kind === 'avro') return { kind, schema };
  if (set === undefined && schema !== '') return { kind: 'proto_text', text: schema, messageType };
  const descriptorSet = typeof set === 'string' ? Buffer.from(set, 'base64') : Uint8Array.from((set ?? []) as number[]);
  return { kind, descriptorSet, messageType };
}
