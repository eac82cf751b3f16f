/**
 * The options of every command that takes a filter: an expression or the language of a file, and the filter's own
 * options, such as the codec (docs/contract/scan-protocol.md §1 "Request").
 */
import { existsSync } from 'node:fs';
import { type Command, Option } from 'commander';
import { refuse } from '../core/error-codes.js';
import { FILTER_OPTION_LIST, type GivenOptions } from '../core/options/filter-options.js';
import type { CelNode } from '../engine/filter/dialect/cel/tree.js';
import type { FilterTextSpec } from '../engine/scan/plan/spec.js';
import type { FilterEntryInput } from '../api/scan-request.js';
import { readText } from './command-output.js';
import { addOptions } from './help.js';
import { hasOptionFlags, type OptionFlags, optionFlags, optionsFrom } from './option-flags.js';
import { registryOptionsOf, type SchemasArgument, schemasOption } from './schemas-option.js';

/** The language of `--where`. */
export const EXPRESSION_DIALECT = 'cel';

/** The parsed options. Those with a list of choices have already been checked. */
export interface FilterArguments extends SchemasArgument, OptionFlags {
  readonly where?: string;
  readonly dialect?: string;
}

/** A filter and its options, as members of a filter entry. */
export type GivenFilter = GivenOptions &
  Pick<FilterEntryInput, 'dialect'> &
  Pick<FilterTextSpec, 'passesToReport' | 'takesTextList' | 'deliversFaults'> & { readonly filter_text: string };

/** The text of a filter that exists already. */
export type ExistingFilterText = Required<Pick<GivenFilter, 'filter_text' | 'dialect'>>;

/** Adds the filter options and `--schemas` to a command. */
export function filterOptions(command: Command): Command {
  command.option('--where <expression>', `the filter in CEL, instead of a file: 'mode == "safe" && severity >= 2'`);
  addOptions(command, 'languages', [
    new Option('--dialect <name>', 'language of a filter file: cel, net, iii or laser (the default)'),
  ]);
  optionFlags(schemasOption(command), ({ value, scope }) => value.kind !== 'jsonSchema' && scope !== 'view');
  return fastOption(command);
}

/**
 * The same for a command that sends its filter to a service, which has its own registry. Those options are hidden, not
 * left out, so that the refusal can name the service's setting.
 */
export function sentFilterOptions(command: Command): Command {
  for (const option of registryOptionsOf(filterOptions(command))) option.hideHelp();
  return command;
}

/** Adds `--input-schema` and `--output-schema` to a command that validates or saves a filter. */
export function jsonSchemaOptions(command: Command): Command {
  return optionFlags(command, ({ value }) => value.kind === 'jsonSchema');
}

/** Adds `--validate` and `--fast` to a command that chooses the policies itself. */
export function validateOptions(command: Command): Command {
  return fastOption(optionFlags(command, ({ name }) => name === 'validate'));
}

function fastOption(command: Command): Command {
  const about = "don't check records that can't match for damage; short for --validate candidates";
  return addOptions(command, 'faults', [new Option('--fast', about).implies({ validate: 'candidates' })]);
}

/** Adds the options that say how payloads are read. */
export function codecOptions(command: Command): Command {
  return optionFlags(schemasOption(command), ({ heading }) => heading === 'reading');
}

/** Returns true if a command was given a filter, in a file or as `--where`. */
export function hasFilter(file: string | undefined, { where }: FilterArguments): boolean {
  return file !== undefined || where !== undefined;
}

function writtenFilter(
  file: string | undefined,
  { where, dialect }: FilterArguments,
  present?: ExistingFilterText,
): GivenFilter {
  if (where === undefined) {
    if (file === undefined && present !== undefined)
      return { filter_text: present.filter_text, dialect: dialect ?? present.dialect };
    if (file === undefined)
      refuse('invalid_request', `A filter is required. Give --where 'mode == "safe"', or a filter file (see --help).`);
    if (/[=!]=|[<>(]| in /.test(file) && !existsSync(file))
      refuse('not_found', `There is no file ${JSON.stringify(file)}. If that is an expression, give it as --where.`);
    return { filter_text: readText(file), ...(dialect === undefined ? {} : { dialect }) };
  }
  if (file !== undefined) refuse('invalid_request', 'Give either --where or a filter file, but not both.');
  if (dialect !== undefined && dialect !== EXPRESSION_DIALECT)
    refuse('invalid_request', `An expression is always CEL. Leave out the dialect ${dialect}, or give a filter file.`);
  return { filter_text: where, dialect: EXPRESSION_DIALECT };
}

/** Makes a filter entry of the options and of `--where`, the filter in `file` (`-` for standard input) or `present`. */
export function filterOf(
  file: string | undefined,
  options: FilterArguments,
  present?: ExistingFilterText,
): GivenFilter {
  return { ...writtenFilter(file, options, present), ...optionsFrom(options) };
}

/** Returns the patterns of a valid expression as they are written, each with the index of its quote. */
export async function patternsOf(expression: string): Promise<{ pattern: string; start: number }[]> {
  // The parser is slow to load.
  if (!expression.includes('matches')) return [];
  const { parseCel } = await import('../engine/filter/dialect/cel/parse.js');
  const { childrenOf, textOf } = await import('../engine/filter/dialect/cel/tree.js');
  const below = (node: CelNode): CelNode[] => [
    ...childrenOf(node).flatMap(below),
    ...(node.kind === 'call' && node.name === 'matches' && textOf(node.args[1]!) !== undefined ? [node.args[1]!] : []),
  ];
  const tree = parseCel(expression);
  return below(tree).map((node) => ({ pattern: textOf(node)!, start: node.start }));
}

export function hasOptions(options: FilterArguments): boolean {
  const { dialect, schemas, schemaRegistry, schemaIdBytes } = options;
  return hasOptionFlags(options) || (dialect ?? schemas ?? schemaRegistry ?? schemaIdBytes) !== undefined;
}

/** Refuses filter options. For a command that was given no filter. */
export function refuseWithoutFilter(options: FilterArguments): void {
  if (!hasOptions(options)) return;
  refuse(
    'invalid_request',
    'Filter options such as --dialect and --codec need a filter. Give --where or a file, or leave them out.',
  );
}

/** Filter A is `filter` or `where`, and filter B is `with` or `withWhere`. */
export interface PairArguments extends FilterArguments {
  readonly filter?: string;
  readonly with?: string;
  readonly withWhere?: string;
  readonly withDialect?: string;
  readonly withCelVersion?: string;
}

/**
 * Reads two filters to compare, which may be in different languages. Each gets the options that its language knows. An
 * option that neither knows stays with both, so that it is refused later.
 */
export async function filterPairOf(
  options: PairArguments,
): Promise<{ readonly a: GivenFilter; readonly b: GivenFilter }> {
  const { where: _where, dialect: dialectOfA, withWhere, withCelVersion, ...shared } = options;
  const isSameText = withCelVersion !== undefined && (options.with ?? withWhere) === undefined;
  if (!isSameText && (options.with === undefined) === (withWhere === undefined))
    refuse('invalid_request', 'Give filter B in one way: as --with-where EXPRESSION, or as --with FILE.');
  const a = filterOf(options.filter, options);
  const dialect = options.withDialect ?? (withWhere === undefined ? dialectOfA : undefined);
  const b = filterOf(
    options.with,
    {
      ...shared,
      ...(withWhere === undefined ? {} : { where: withWhere }),
      ...(dialect === undefined ? {} : { dialect }),
      ...(withCelVersion !== undefined && { celVersion: withCelVersion }),
    },
    isSameText ? { dialect: EXPRESSION_DIALECT, ...a } : undefined,
  );
  const { optionMembers } = await import('../engine/scan/plan/plan-options.js');
  const { DEFAULT_DIALECT, dialectNamed } = await import('../engine/filter/dialect/dialects.js');
  const known = (given: GivenFilter): readonly string[] =>
    optionMembers(dialectNamed(given.dialect ?? DEFAULT_DIALECT));
  return { a: without(a, known(b), known(a)), b: without(b, known(a), known(b)) };
}

/** Removes the members listed in `others`, unless they are also in `own`. */
function without(given: GivenFilter, others: readonly string[], own: readonly string[]): GivenFilter {
  const kept = Object.entries(given).filter(([name]) => own.includes(name) || !others.includes(name));
  return Object.fromEntries(kept) as GivenFilter;
}

/** Returns the options of a view's filter that differ from their defaults, some of which depend on its language. */
export function setOptionsOf(options: object, dialect: string | undefined): [name: string, value: unknown][] {
  const defaults: Record<string, unknown> = {
    ...Object.fromEntries(FILTER_OPTION_LIST.map((option) => [option.name, option.default])),
    codec: dialect === EXPRESSION_DIALECT ? 'auto' : 'json',
    fault_policy: dialect === 'net' ? 'drop' : 'stop',
    validate: 'candidates',
  };
  return Object.entries(options).filter(([name, value]) => value !== undefined && value !== defaults[name]);
}
