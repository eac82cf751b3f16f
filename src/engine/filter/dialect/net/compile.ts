/**
 * Compiles a `net` filter: parses and checks the text, then builds the canonical text, the digest and the IR
 * (docs/contract/net-filter.md §1).
 *
 * As in `laser`, the size limit applies to the canonical text, so white space and ignored keys don't count. Filters
 * with the same digest are accepted or refused alike, and the canonical text of an accepted filter is accepted too. The
 * caller limits the raw text (`FILTER_TEXT_BYTES_MAX`).
 *
 * `strict` refuses everything that `netCompat` would ignore with a warning. If both are set, `strict` wins.
 */
import { domainDigest } from '../../../../core/digest.js';
import { readJson } from '../../../../core/json/exact-json.js';
import { NET_TEXT_BYTES_MAX, NET_TEXT_DEPTH_MAX } from '../../../../core/limits/limits.js';
import { optionDefaults } from '../filter-options.js';
import type { OptionRules, CompiledFilter, CompileOptions } from '../compiled-filter.js';
import { FilterReader } from '../filter-reader.js';
import { summarize } from '../../advice/summary.js';
import { netText } from './canonical.js';
import { lowerNet } from './lower.js';
import { parseNet, refuseIgnored } from './parse.js';
import type { NetNode } from './tree.js';
import { validateNet } from './validate.js';
import { warnNet, warnOfIgnored } from './warn.js';

/** Hashed with the text, so that the same text in another language gets another digest. */
const DIGEST_DOMAIN = 'winnow.net-filter.v1';

/**
 * The filter options of `net` (docs/reference/filters.md "Options"). The default fault policy is `drop` because Net,
 * the event bus that this language comes from, drops events that don't parse.
 */
export const NET_OPTIONS: OptionRules = { codecs: ['json'], faultPolicy: 'drop', members: ['net_compat'] };

/** A validated filter, and its reader for later refusals that point into the text. */
export interface ReadNet {
  readonly reader: FilterReader;
  readonly filter: NetNode;
  /** The canonical text. */
  readonly canonical: string;
}

/**
 * Reads and checks the JSON text of a `net` filter.
 *
 * Throws an `invalid_request` refusal with `position` (UTF-8 bytes into `text`). It also has `field` (a pointer into
 * the filter) unless the JSON is invalid, and `limit` and `given` if a limit was exceeded.
 */
export function readNet(text: string, strict: boolean, netCompat: boolean): ReadNet {
  const reader = new FilterReader(readJson(text, NET_TEXT_DEPTH_MAX), strict);
  const filter = parseNet(reader);
  if (strict || !netCompat) refuseIgnored(reader, filter);
  validateNet(reader, filter);
  const canonical = netText(filter);
  const canonicalBytes = Buffer.byteLength(canonical);
  if (canonicalBytes > NET_TEXT_BYTES_MAX) {
    const detail = `The canonical text of a filter may have at most ${NET_TEXT_BYTES_MAX} bytes; this one has ${canonicalBytes}.`;
    reader.refuse(filter.spot, detail, { limit: NET_TEXT_BYTES_MAX, given: canonicalBytes });
  }
  return { reader, filter, canonical };
}

/** Compiles the JSON text of a `net` filter. Throws what {@link readNet} throws. */
export function compileNet(text: string, options: CompileOptions): CompiledFilter {
  const filterOptions = options.filterOptions ?? optionDefaults(NET_OPTIONS);
  const { filter, canonical } = readNet(text, options.strict, filterOptions.netCompat);
  const digest = domainDigest(DIGEST_DOMAIN, canonical);
  const lowered = lowerNet(filter, digest, filterOptions);
  const mistakes = options.seeksMistakes === true ? warnNet(filter, filterOptions) : [];
  const warnings = [...warnOfIgnored(filter), ...mistakes];
  return { lowered, canonical, digest, warnings, summary: summarize(lowered.root) };
}
