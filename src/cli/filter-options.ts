/**
 * The options of every command that takes a filter: its language, and the settings that some languages can't express in
 * the filter itself, such as the codec (docs/contract/scan-protocol.md §1 "Request").
 */
import { type Command, Option } from 'commander';
import { PAYLOAD_CODECS } from '../core/codecs.js';
import { refuse } from '../core/error-codes.js';
import type { FilterEntryInput } from '../wire/scan-request.js';
import { countOf, readText } from './command-output.js';
import { type SchemasArgument, schemasOption } from './schemas-option.js';

/** The parsed options. Those with a list of choices have already been checked. */
export interface FilterArguments extends SchemasArgument {
  readonly dialect?: string;
  readonly codec?: Beside['codec'];
  readonly schemaRef?: readonly string[];
  readonly faultPolicy?: Beside['fault_policy'];
  readonly foreignPolicy?: Beside['foreign_policy'];
  readonly document?: Beside['document'];
  readonly netCompat?: true;
  readonly portable?: true;
}

/** The members of a filter entry that come from options. */
type Beside = Pick<
  FilterEntryInput,
  'codec' | 'schema_refs' | 'fault_policy' | 'foreign_policy' | 'document' | 'net_compat' | 'portable'
>;
export type GivenFilter = Beside & Pick<FilterEntryInput, 'dialect'> & { readonly filter_text: string };

/** Adds the filter options and `--schemas` to a command. */
export function filterOptions(command: Command): Command {
  return schemasOption(command)
    .option('--dialect <name>', 'language of the filter, laser by default')
    .addOption(new Option('--codec <name>', 'net, iii: codec of payloads').choices(PAYLOAD_CODECS))
    .option('--schema-ref <id>', 'iii: id of a writer schema; repeat for several, in ascending order', collect)
    .addOption(
      new Option('--fault-policy <policy>', "net, iii: what to do with payloads that can't be decoded").choices([
        'stop',
        'pass',
        'drop',
      ]),
    )
    .addOption(
      new Option('--foreign-policy <policy>', 'iii: what to do with records of another codec').choices([
        'reject',
        'pass',
      ]),
    )
    .addOption(
      new Option('--document <what>', 'iii: whether the payload is the whole document or only its `input`').choices([
        'payload',
        'input',
      ]),
    )
    .option('--portable', 'iii: refuse filters beyond the limits of the language')
    .option('--net-compat', 'net: accept filters that the strict form refuses');
}

function collect(id: string, before: readonly string[] = []): readonly string[] {
  return [...before, id];
}

/** Reads the filter in `file` (`-` for standard input) and combines it with the options into a filter entry. */
export function filterOf(file: string, options: FilterArguments): GivenFilter {
  const { dialect, codec, schemaRef, faultPolicy, foreignPolicy, document, netCompat, portable } = options;
  return {
    filter_text: readText(file),
    ...(dialect === undefined ? {} : { dialect }),
    ...(codec === undefined ? {} : { codec }),
    ...(schemaRef === undefined ? {} : { schema_refs: schemaRef.map((id) => countOf(id, '--schema-ref')) }),
    ...(faultPolicy === undefined ? {} : { fault_policy: faultPolicy }),
    ...(foreignPolicy === undefined ? {} : { foreign_policy: foreignPolicy }),
    ...(document === undefined ? {} : { document }),
    ...(netCompat === undefined ? {} : { net_compat: netCompat }),
    ...(portable === undefined ? {} : { portable }),
  };
}

/** Refuses filter options. For a command that was given no filter. */
export function refuseWithoutFilter(options: FilterArguments): void {
  const { dialect, codec, schemaRef, faultPolicy, foreignPolicy, document, netCompat, portable, schemas } = options;
  const given = [dialect, codec, schemaRef, faultPolicy, foreignPolicy, document, netCompat, portable, schemas];
  if (given.every((value) => value === undefined)) return;
  refuse(
    'invalid_request',
    'Filter options such as --dialect and --codec need a filter. Name its file, or leave them out.',
  );
}

/**
 * Reads two filters to compare, which may be in different languages. Each gets the options that its language knows. An
 * option that neither knows stays with both, so that it is refused later.
 */
export async function filterPairOf(
  files: { readonly a: string; readonly b: string },
  options: FilterArguments & { readonly withDialect?: string },
): Promise<{ readonly a: GivenFilter; readonly b: GivenFilter }> {
  const a = filterOf(files.a, options);
  const dialect = options.withDialect ?? options.dialect;
  const b = filterOf(files.b, dialect === undefined ? options : { ...options, dialect });
  const { besideMembers } = await import('../scan/plan-beside.js');
  const { DEFAULT_DIALECT, dialectNamed } = await import('../filter/dialect/dialects.js');
  const known = (given: GivenFilter): readonly string[] =>
    besideMembers(dialectNamed(given.dialect ?? DEFAULT_DIALECT));
  return { a: without(a, known(b), known(a)), b: without(b, known(a), known(b)) };
}

/** Removes the members listed in `others`, unless they are also in `own`. */
function without(given: GivenFilter, others: readonly string[], own: readonly string[]): GivenFilter {
  const kept = Object.entries(given).filter(([name]) => own.includes(name) || !others.includes(name));
  return Object.fromEntries(kept) as GivenFilter;
}
