/**
 * Edits a Debezium change event in Protobuf. Parsers merge a field that occurs twice, so every occurrence is edited.
 */
import { WIRE_BYTES } from '../../codec/protobuf/kernel-codes.js';
import type { ProtobufMessage, ProtobufSchema } from '../../codec/protobuf/message.js';
import { fillVarint, writeVarint } from '../binary-cursor.js';
import { ProtobufReader } from '../protobuf/reader.js';
import type { Splice } from '../splice.js';
import type { ValueRewriter } from '../value-rewriter.js';
import { cannotEdit, type FieldEdits } from './event-edit.js';

export function protobufEventEditor(
  schema: ProtobufSchema,
  edits: FieldEdits,
  out: Splice,
  maxDepth: number,
): ValueRewriter {
  const reader = new ProtobufReader({ out, maxDepth });

  const message = (type: ProtobufMessage, fields: FieldEdits, depth: number): void => {
    // A filter can read inside a map, a `Struct` or an `Any`, but their members aren't fields that this code can edit.
    if (type.isMapEntry || type.name.startsWith('google.protobuf.')) cannotEdit(type.name);
    while (reader.at < reader.end) field(type, fields, depth);
    reader.flush();
  };

  const field = (type: ProtobufMessage, fields: FieldEdits, depth: number): void => {
    const start = reader.at;
    const tag = reader.tag();
    const declared = type.byNumber.get(tag >>> 3);
    const edit = declared && fields.get(declared.name);
    const hasLength = (tag & 7) === WIRE_BYTES;
    if (typeof edit === 'object' && declared?.message && hasLength) return nested(declared.message, edit, depth + 1);
    reader.skipValue(tag, depth);
    if (declared === undefined || typeof edit !== 'string') return;
    reader.cut(start);
    if (edit === 'dropRow' || edit === 'clear') {
      if (declared.presence === 'required') cannotEdit(declared.name);
      return;
    }
    if (declared.type !== 'string' || !hasLength) cannotEdit(declared.name);
    writeVarint(out, tag);
    writeVarint(out, edit.length);
    out.byte(edit.charCodeAt(0));
  };

  const nested = (type: ProtobufMessage, fields: FieldEdits, depth: number): void => {
    const lengthStart = reader.at;
    const end = reader.narrow();
    reader.cut(lengthStart);
    const place = out.reserve(1);
    message(type, fields, depth);
    fillVarint(out, place, out.length - place - 1);
    reader.end = end;
  };

  return {
    rewrite(bytes, start, end) {
      reader.begin(bytes, start, end);
      try {
        message(schema.root, edits, 0);
      } finally {
        reader.release();
      }
    },
  };
}
