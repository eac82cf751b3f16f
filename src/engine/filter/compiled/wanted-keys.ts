/** The headers that a program needs slots for: those that its filters test, and those that name a codec or a schema. */
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../../core/record/header-value.js';
import { KEY_SCHEMA_HEADERS, PAYLOAD_SCHEMA_HEADERS } from '../../../core/record/schema-headers.js';
import { forEachLeaf, type LoweredFilter, readsSchemaReference, sourcesOf } from '../ir.js';

export function wantedKeys(filters: readonly LoweredFilter[], readsKeys: boolean): string[] {
  const keys = new Set<string>([CONTENT_TYPE_KEY, ...(readsKeys ? Object.values(KEY_SCHEMA_HEADERS) : [])]);
  for (const filter of filters) {
    if (readsSchemaReference(filter)) {
      keys.add(SCHEMA_ID_KEY);
      if (filter.findsSchemas === true) for (const key of Object.values(PAYLOAD_SCHEMA_HEADERS)) keys.add(key);
    }
    forEachLeaf(filter.root, (leaf) => {
      for (const source of sourcesOf(leaf)) if (source.from === 'header') keys.add(source.key);
    });
  }
  return [...keys];
}
