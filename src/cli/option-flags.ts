/** The flags of the filter options. They follow from the table in `core/options/filter-options.ts`. */
import { type Command, Option } from 'commander';
import type { CamelCase, FilterOption } from '../core/options/declaration.js';
import {
  FILTER_OPTION_LIST,
  type FILTER_OPTIONS,
  type GivenOptions,
  type OptionName,
  type OptionType,
} from '../core/options/filter-options.js';
import { countOf, readText } from './command-output.js';
import { addOptions } from './help.js';

type KindOf<Name extends OptionName> = (typeof FILTER_OPTIONS)[Name]['value']['kind'];

type FlagName<Name extends OptionName> = [KindOf<Name>, Name] extends ['integers', `${infer One}s`] ? One : Name;

/** The flags as the command line gives them: `--schema-ref 1 --schema-ref 2` is `schemaRef: ['1', '2']`. */
export type OptionFlags = {
  readonly [Name in OptionName as CamelCase<FlagName<Name>>]?: {
    switch: boolean;
    word: OptionType<Name>;
    integer: string;
    integers: readonly string[];
    paths: string;
    text: string;
    jsonSchema: string;
  }[KindOf<Name>];
};

/** Adds the flags of the options that `isWanted` picks, each under its heading. */
export function optionFlags(command: Command, isWanted: (option: FilterOption<OptionName>) => boolean): Command {
  for (const option of FILTER_OPTION_LIST.filter(isWanted)) addOptions(command, option.heading, [flagOf(option)]);
  return command;
}

/** The default is only named in the help. A flag that is left out must stay absent, so that a saved value is kept. */
function flagOf({ flag, value, about, default: byDefault }: FilterOption): Option {
  if (value.kind === 'switch') return new Option(flag, about);
  const term = `${flag} <${value.placeholder}>`;
  if (value.kind === 'integers') return new Option(term, `${about}; repeat for several`).argParser(collect);
  if (value.kind === 'paths') return new Option(term, about).argParser(joinLists);
  const option = new Option(term, (byDefault ?? '') === '' ? about : `${about}; default: ${String(byDefault)}`);
  return value.kind === 'word' ? option.choices(value.flagWords ?? value.words) : option;
}

export function collect(text: string, before: readonly string[] = []): readonly string[] {
  return [...before, text];
}

/** For an option that takes a list with commas: `--select a --select b` is `--select a,b`. */
export function joinLists(text: string, before: string | undefined): string {
  return before === undefined ? text : `${before},${text}`;
}

/** Splits such a list. A path ends at a comma that is outside of quotes. */
export function pathsIn(list: string): string[] {
  const paths = list.match(/(?:"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[^,])+/g) ?? [];
  return [...new Set(paths.map((path) => path.trim()))];
}

/** Returns the options that were given, as members of a request. Refuses a number or file that can't be read. */
export function optionsFrom(flags: OptionFlags): GivenOptions {
  const given = FILTER_OPTION_LIST.filter((option) => givenFor(option, flags) !== undefined);
  return Object.fromEntries(given.map((option) => [option.name, valueOf(option, givenFor(option, flags))]));
}

export function hasOptionFlags(flags: OptionFlags): boolean {
  return FILTER_OPTION_LIST.some((option) => givenFor(option, flags) !== undefined);
}

function givenFor({ flag }: FilterOption, flags: OptionFlags): unknown {
  return flags[new Option(flag).attributeName() as keyof OptionFlags];
}

function valueOf({ flag, value }: FilterOption, given: unknown): unknown {
  switch (value.kind) {
    case 'switch':
    case 'word':
    case 'text':
      return given;
    case 'paths':
      return pathsIn(given as string);
    case 'integer':
      return countOf(given as string, flag, value.max);
    case 'integers':
      return (given as readonly string[]).map((text) => countOf(text, flag, value.max));
    case 'jsonSchema':
      return readText(given as string);
  }
}
