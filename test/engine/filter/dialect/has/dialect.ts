/** The language `has`: `{"has": "after.mode"}` selects the records whose payload has that field. */
import { domainDigest } from '../../../../../src/core/digest.js';
import { readJson } from '../../../../../src/core/json/exact-json.js';
import { DEPTH_MAX, PAYLOAD_BYTES_CEILING } from '../../../../../src/core/limits/limits.js';
import { optionDefaults } from '../../../../../src/engine/filter/dialect/filter-options.js';
import type {
  OptionRules,
  CompiledFilter,
  CompileOptions,
  Dialect,
} from '../../../../../src/engine/filter/dialect/compiled-filter.js';
import { FilterReader } from '../../../../../src/engine/filter/dialect/filter-reader.js';
import { parsePath } from '../../../../../src/engine/filter/paths.js';
import { summarize } from '../../../../../src/engine/filter/advice/summary.js';

const OPTIONS: OptionRules = { codecs: ['json', 'cbor'], faultPolicy: 'drop', members: [] };

export const has: Dialect = { name: 'has', code: 99, versions: [1], limits: {}, filterOptions: OPTIONS, compile };

function compile(text: string, { strict, filterOptions = optionDefaults(OPTIONS) }: CompileOptions): CompiledFilter {
  // Parse and validate: refusals point into the text.
  const reader = new FilterReader(readJson(text), strict);
  const whole = { json: reader.document.root, pointer: '' };
  const { value: written, spot } = reader.members(whole, 'the filter', ['has']).text('has');
  const path = parsePath(written, (index, detail, more) => reader.refuseInside(spot, index, detail, more));
  // One text for all spellings, and its digest.
  const canonical = JSON.stringify({ has: written });
  const digest = domainDigest('winnow.has-filter.v1', canonical);
  // Lower.
  const lowered = {
    ...filterOptions,
    digest,
    payloadBytesMax: PAYLOAD_BYTES_CEILING,
    depthMax: DEPTH_MAX,
    heedsHeaders: true,
    root: { node: 'presence', source: { from: 'payload', path }, wanted: true },
  } as const;
  return { lowered, canonical, digest, warnings: reader.finishedWarnings(), summary: summarize(lowered.root) };
}
