/**
 * The rules for the option `cel_version` of saved filters (docs/contract/catalog.md "The version of a CEL filter").
 *
 * Invariant: a saved filter has the option only if it is 1. In a request, a missing option means "as before" if the
 * request saves the same filter again, and otherwise 2.
 */
import type { GivenOptions } from './filter-options.js';

type Versioned = GivenOptions<'cel_version'>;

/** The parts of a catalog's definition that the rules read. */
interface SavedFilter {
  readonly digest: string;
  readonly beside: Versioned;
}

export function takesCelVersion(dialect: unknown): boolean {
  return dialect === 'cel';
}

export function hasCelVersion1(options: Versioned | undefined): boolean {
  return options?.cel_version === 1;
}

/** True if the same text may select other records with the one set of options than with the other. */
export function differInCelVersion(a: Versioned, b: Versioned): boolean {
  return hasCelVersion1(a) !== hasCelVersion1(b);
}

export function withoutCelVersion<Options extends object>(options: Options): Options {
  const { cel_version: _version, ...others }: Versioned = options;
  return others as Options;
}

/** Returns a request's definition as it is saved in place of `present`. */
export function withKeptCelVersion<Sent extends SavedFilter>(sent: Sent, present: SavedFilter | undefined): Sent {
  const source = sent.beside.cel_version === undefined && present?.digest === sent.digest ? present : sent;
  return {
    ...sent,
    beside: { ...withoutCelVersion(sent.beside), ...(hasCelVersion1(source.beside) && { cel_version: 1 }) },
  };
}

/**
 * Returns a saved filter as a request must send it to replace a filter with the options `present`. Version 2 is named
 * only if `present` has a version, because a service of an earlier release refuses the option.
 */
export function withNamedCelVersion<Filter extends { readonly dialect?: string }>(
  filter: Filter,
  present: Versioned | undefined,
): Filter {
  return takesCelVersion(filter.dialect) && present?.cel_version !== undefined ? { cel_version: 2, ...filter } : filter;
}
