/** Follows a path into an Avro or Protobuf string, which may have invalid UTF-8 (docs/contract/hidden-fields.md). */
import { compressionOf, isUnknownBinary } from '../../core/record/compression.js';
import { isUtf8 } from '../../core/utf8.js';
import type { FieldRule } from './field-rule.js';
import type { RewriteTools } from './value-rewriter.js';

/**
 * Like `RewriteTools.enterText`, but the rule is applied to the text as readers see it, with U+FFFD. Otherwise half an
 * emoji in any comment would stop a view that has `**`. Binary data gets no such repair, because it may conceal fields.
 */
export function enterText(tools: RewriteTools, rule: FieldRule, bytes: Uint8Array, start: number, end: number): void {
  const isInvalid = tools.repairs === true && !isUtf8(bytes, start, end);
  if (!isInvalid || isUnknownBinary(bytes, start, end) || compressionOf(bytes, start, end) !== undefined)
    return tools.enterText(rule, bytes, start, end);
  const { out } = tools;
  const outStart = out.length;
  const repaired = Buffer.from(Buffer.from(bytes.subarray(start, end)).toString());
  tools.enterText(rule, repaired, 0, repaired.length);
  if (!repaired.equals(out.bytes.subarray(outStart, out.length))) return;
  // The rule has changed nothing, so the string stays as it is stored.
  out.length = outStart;
  out.copy(bytes, start, end);
}
