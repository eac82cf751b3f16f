/** Hides or hashes fields in JSON payloads or keys: plain, with a JSON Schema, or in Kafka Connect's envelope. */
import type { JsonSchemaTexts } from '../../codec/schema-source.js';
import { NOT_REWRITABLE } from '../../../core/record/verdict.js';
import { RewriteFault } from '../fault.js';
import type { FieldRule } from '../field-rule.js';
import type { ValueRewriter } from '../value-rewriter.js';
import { ConnectEnvelopes } from './connect.js';
import { JsonEdit, type JsonTools } from './edit.js';
import { createRootShape } from './json-schema.js';
import { JsonTokens } from './tokens.js';

/** `jsonSchema` is the schema that the records name. */
export function jsonRewriter(
  jsonSchema: JsonSchemaTexts | undefined,
  rule: FieldRule,
  tools: JsonTools,
): ValueRewriter {
  const shape = jsonSchema === undefined ? undefined : createRootShape(jsonSchema);
  const envelopes = shape === undefined && rule.action === 'enter' ? new ConnectEnvelopes(rule, tools) : undefined;
  return {
    rewrite(bytes, start, end) {
      try {
        const edit = new JsonEdit(tools, bytes, start, end);
        edit.tokens.mapWith(tools.kernel);
        if (envelopes?.rewrite(edit) !== true) edit.value(rule, shape, 0);
        edit.finish();
      } catch (thrown) {
        // Validate the whole value: `malformed` takes precedence, even if the rule failed at an earlier byte.
        if (thrown instanceof RewriteFault && thrown.reason === NOT_REWRITABLE) {
          const tokens = new JsonTokens(bytes, start, end, tools);
          tokens.skipValue(0);
          tokens.expectEnd();
        }
        throw thrown;
      }
    },
  };
}
