/**
 * The rules for the option `cel_version` of saved filters (docs/contract/catalog.md "The version of a CEL filter").
 *
 * Invariant: a saved filter has `cel_version` only if it is 1. In a request, a missing option means "as before" if the
 * request may save the same filter again, and otherwise 2.
 */
import type { GivenOptions } from './filter-options.js';

type Versioned = GivenOptions<'cel_version'>;

interface CanonicalText {
  readonly filter_text: string;
  readonly digest: string;
}

/** The parts of a catalog's definition that the rules read. */
interface Definition extends CanonicalText, Versioned {
  readonly dialect: string;
  readonly in_version_1?: CanonicalText;
}

export function takesCelVersion(dialect: unknown): boolean {
  return dialect === 'cel';
}

export function hasCelVersion1(options: Versioned | undefined): boolean {
  return options?.cel_version === 1;
}

/** True if the same text may select other records with the one filter's version than with the other's. */
export function differInCelVersion(a: Versioned, b: Versioned): boolean {
  return hasCelVersion1(a) !== hasCelVersion1(b);
}

export function withoutCelVersion<Options extends object>(options: Options): Options {
  const { cel_version: _version, ...others }: Versioned = options;
  return others as Options;
}

/**
 * True if a text keeps version 1 even if it differs from the saved text. Each version expands optionals to another text
 * with `? :`, and `winnow apply` may send the expanded text. So any text with a `?` may be unchanged for its owner.
 */
export function mayHaveOptionals(text: string): boolean {
  return text.includes('?');
}

/** Returns a request's definition as it is saved in place of `present`. */
export function withKeptCelVersion<Sent extends Definition>(sent: Sent, present: Definition | undefined): Sent {
  const { cel_version, in_version_1, ...rest } = sent;
  const mayBeSame =
    present?.digest === sent.digest || (takesCelVersion(sent.dialect) && mayHaveOptionals(sent.filter_text));
  const version = cel_version ?? (mayBeSame ? present?.cel_version : undefined);
  return (version === 1 ? { ...rest, ...in_version_1, cel_version: 1 } : rest) as Sent;
}

/**
 * Returns a saved filter as a request must send it to replace the filter `present`. Version 2 is named
 * only if `present` has a version, because a service of an earlier release refuses the option.
 */
export function withNamedCelVersion<Filter extends { readonly dialect?: string }>(
  filter: Filter,
  present: Versioned | undefined,
): Filter {
  return takesCelVersion(filter.dialect) && present?.cel_version !== undefined ? { cel_version: 2, ...filter } : filter;
}
