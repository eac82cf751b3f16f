/**
 * The schema of a segment's `records` (docs/contract/formats.md §6), for `/openapi.json` and the client's types. The
 * records themselves are checked while the body is read (`segment/list/record-lists.ts`).
 */
import * as Type from 'typebox';
import { LISTED_RECORDS_MAX } from '../core/limits/limits.js';
import { HeaderValueSchema } from './page.js';
import { Bytes, CLOSED, uint64Input } from './primitives.js';

const ListedHeaderSchema = Type.Object(
  {
    key: Type.String(),
    key_kind: Type.Optional(
      Type.Integer({ minimum: 1, maximum: 255, description: 'As in a page. The default is 2, which means text.' }),
    ),
    value: Type.Union([HeaderValueSchema, Type.Null()], { description: 'Null if the header has no value.' }),
  },
  { ...CLOSED, $id: 'ListedHeader' },
);

const ListedRecordSchema = Type.Object(
  {
    offset: uint64Input('Above that of the record before, and below 2^53. Gaps are allowed.'),
    payload: Type.Optional(
      Type.Union([Bytes, Type.Null()], { description: 'Any bytes, also none. Null for a tombstone.' }),
    ),
    payload_text: Type.Optional(Type.String({ description: 'The payload as text, in place of `payload`.' })),
    key: Type.Optional(Type.Union([Bytes, Type.Null()], { description: 'Null or absent if the record has none.' })),
    key_text: Type.Optional(Type.String({ description: 'The key as text, in place of `key`.' })),
    headers: Type.Optional(Type.Array(ListedHeaderSchema)),
    timestamp: Type.Optional(uint64Input('Microseconds since 1970. 0 or absent means none.')),
  },
  { ...CLOSED, $id: 'ListedRecord' },
);

export const RecordListSchema = Type.Array(ListedRecordSchema, {
  maxItems: LISTED_RECORDS_MAX,
  description: 'The records themselves, in place of `bytes`. Any broker can send this form.',
});
