/**
 * Edits a Debezium change event in JSON. Unedited bytes are copied and not serialized again, so large numbers and Kafka
 * Connect's `schema` stay exactly as they are.
 */
import { CLOSE_OBJECT, type JsonLimits, JsonTokens, OPEN_OBJECT } from '../json/tokens.js';
import type { Splice } from '../splice.js';
import type { ValueRewriter } from '../value-rewriter.js';
import { cannotEdit, type FieldEdits } from './event-edit.js';

const NULL = Buffer.from('null');
const WRITTEN = { dropRow: NULL, clear: NULL, c: Buffer.from('"c"'), d: Buffer.from('"d"') };

export function jsonEventEditor(edits: FieldEdits, out: Splice, limits: JsonLimits): ValueRewriter {
  return {
    rewrite(bytes, start, end) {
      const tokens = new JsonTokens(bytes, start, end, limits);
      let keptFrom = start;
      const enter = (fields: FieldEdits, depth: number): void => {
        if (tokens.peek() !== OPEN_OBJECT) return tokens.skipValue(depth);
        for (let more = tokens.open(CLOSE_OBJECT, depth); more; more = tokens.hasMore(CLOSE_OBJECT)) {
          tokens.name();
          member(tokens.text, fields, depth + 1);
        }
      };
      const member = (name: string, fields: FieldEdits, depth: number): void => {
        const edit = fields.get(name);
        if (edit === undefined) return tokens.skipValue(depth);
        if (typeof edit === 'object') return enter(edit, depth);
        if (tokens.peek() !== OPEN_OBJECT && edit === 'dropRow') cannotEdit(name);
        out.copy(bytes, keptFrom, tokens.at);
        out.copy(WRITTEN[edit]);
        tokens.skipValue(depth);
        keptFrom = tokens.at;
      };
      enter(edits, 0);
      tokens.expectEnd();
      out.copy(bytes, keptFrom, end);
    },
  };
}
