/** Names the rules by which a filter reads payloads, so that filters with the same rules can share the work. */
import { celRulesOf, type LoweredFilter, readsLeniently, readsSchemaReference, readsTyped } from '../ir.js';

/** A cache, because `payloadKey` is called for each leaf of a filter, in every program that has the filter. */
const payloadKeys = new WeakMap<LoweredFilter, string>();

/** Filters with the same key read the payload from the same source. */
export function payloadKey(filter: LoweredFilter): string {
  const known = payloadKeys.get(filter);
  if (known !== undefined) return known;
  const { codec, schemaRefs, readerSchema, payloadBytesMax, depthMax, heedsHeaders } = filter;
  const rules = [
    heedsHeaders,
    readsLeniently(filter),
    readsTyped(filter),
    celRulesOf(filter),
    filter.readsRawBytes,
    readsSchemaReference(filter) && filter.findsSchemas,
  ];
  const key = [
    codec,
    payloadBytesMax,
    depthMax,
    rules,
    readerSchema,
    schemaRefs,
    JSON.stringify(filter.entryLists),
  ].join(' ');
  payloadKeys.set(filter, key);
  return key;
}
