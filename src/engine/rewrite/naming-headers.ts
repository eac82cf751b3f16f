/** The headers that identify a record's codec or schema. Views always keep them, because deserializers need them. */
import { CONTENT_TYPE_KEY, SCHEMA_ID_KEY } from '../../core/record/header-value.js';
import { KEY_SCHEMA_HEADERS, PAYLOAD_SCHEMA_HEADERS } from '../../core/record/schema-headers.js';
import { ProgramRecord } from '../filter/compiled/record.js';
import { HeaderWalker } from '../segment/header-walker.js';
import { FieldRule } from './field-rule.js';

const NAMING_HEADERS: readonly string[] = [
  CONTENT_TYPE_KEY,
  SCHEMA_ID_KEY,
  ...Object.values(PAYLOAD_SCHEMA_HEADERS),
  ...Object.values(KEY_SCHEMA_HEADERS),
  'apicurio.value.encoding',
  'apicurio.key.encoding',
];
export const HEADER_SLOTS = new Map(NAMING_HEADERS.map((name, slot) => [name, slot]));
export const ALWAYS_KEPT = FieldRule.keeping(NAMING_HEADERS);

/** Headers that name the class of a record's key. Unlike the headers above, `keep` and `hide` can remove them. */
export const KEY_CLASS_HEADERS = {
  spring: ['__Key_TypeId__', '__Key_ContentTypeId__', '__Key_KeyTypeId__'],
  apicurio: ['apicurio.key.msgType'],
} as const;

/** The headers kept when a view with `as_table` removes a row. Consumers must still be able to deserialize the key. */
export const KEPT_IN_REMOVALS = FieldRule.keeping([...NAMING_HEADERS, ...Object.values(KEY_CLASS_HEADERS).flat()]);

/** Returns a reusable record reader that locates the codec and schema headers, at their indexes in `HEADER_SLOTS`. */
export function namingRecord(): ProgramRecord {
  const headers = new HeaderWalker(NAMING_HEADERS);
  return new ProgramRecord(headers, HEADER_SLOTS.get(CONTENT_TYPE_KEY)!, HEADER_SLOTS.get(SCHEMA_ID_KEY)!, true);
}
