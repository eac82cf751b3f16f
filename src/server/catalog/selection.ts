/**
 * Decides whether two definitions select the same records, or differ only in the schemas that they allow
 * (docs/contract/catalog.md §2). A group's offsets stay valid in both cases.
 */
import { type CodecName, takesSchemas } from '../../core/codecs.js';
import { domainDigest } from '../../core/digest.js';
import type { Definition } from './catalog.js';

/**
 * Hashes everything that decides which records are selected. The filter's digest isn't enough, because the same text
 * selects different records with another codec, policy or schema.
 */
export function selectionOf({ dialect, digest, options }: Definition): string {
  return domainDigest('winnow.selection', JSON.stringify([dialect, digest, options]));
}

/** True if `after` is the filter `before` with more schema ids, with none, or with the codec `auto`. */
export function allowsMoreSchemas(before: Definition, after: Definition): boolean {
  // `beside` holds the options outside the filter's text. A dialect that has the codec inside the text has the schema
  // ids there too, so they are part of its digest.
  const codec = before.beside['codec'] as CodecName | undefined;
  if (codec === undefined || !takesSchemas(codec)) return false;
  if (after.beside['codec'] !== codec && after.beside['codec'] !== 'auto') return false;
  const [from, to] = [partsOf(before), partsOf(after)];
  if (from.rest !== to.rest) return false;
  return to.listed.size === 0 || (from.listed.size > 0 && [...from.listed].every((schema) => to.listed.has(schema)));
}

/** Returns the effective value of the option `validate`. It is always `all` if one of the policies is `pass`. */
export function validationOf(options: Definition['options'], validate: unknown): 'all' | 'candidates' {
  return validate === 'candidates' && passPolicyOf(options) === undefined ? validate : 'all';
}

/** Returns the name of the first policy that is `pass`. */
export function passPolicyOf(options: Definition['options']): string | undefined {
  const [, fault_policy, foreign_policy, mismatch_policy] = JSON.parse(options) as Options;
  return Object.entries({ fault_policy, foreign_policy, mismatch_policy }).find(([, policy]) => policy === 'pass')?.[0];
}

/** Returns the revision with the default of views, `validate: 'candidates'`, filled in. */
export function withViewDefaults<Saved extends Definition>(revision: Saved): Saved {
  return { ...revision, beside: { validate: 'candidates', ...revision.beside } };
}

/** The JSON array in `Definition.options`, as `optionsOf` in `scan/compile/bound-options.ts` writes it. */
type Options = [
  codec: string,
  fault: string,
  foreign: string,
  mismatch: string,
  [number | 'reader', string][],
  ...unknown[],
];

/** Splits a definition: `listed` has each schema id with its hash, and `rest` has everything else except the codec. */
function partsOf({ dialect, digest, options }: Definition): { listed: Set<string>; rest: string } {
  const [, fault, foreign, mismatch, hashes, ...own] = JSON.parse(options) as Options;
  const reader = hashes.find(([id]) => id === 'reader');
  return {
    listed: new Set(hashes.filter((schema) => schema !== reader).map(String)),
    rest: JSON.stringify([dialect, digest, fault, foreign, mismatch, reader, own]),
  };
}
