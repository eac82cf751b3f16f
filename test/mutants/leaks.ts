/**
 * The planted mistakes that would show a reader a record or a field that isn't theirs. They are grouped by the file of the
 * quick suite that has to catch them, and CI tries them all.
 */
import type { Mutant } from './mutant.js';

export const LEAKS: Readonly<Record<string, readonly Mutant[]>> = {
  'test/views/proxy/fetch/gate.test.ts': [
    {
      rule: "a private view needs the broker's yes, and not just the lack of a no",
      file: 'src/views/proxy/fetch/gate.ts',
      from: "isPrivate && right !== 'granted'",
      to: "isPrivate && right === 'denied'",
    },
    {
      rule: 'an ordinary view shares records only with a reader of its base',
      file: 'src/views/proxy/fetch/gate.ts',
      from: "right === 'granted' ? 'shared or client'",
      to: "right !== 'denied' ? 'shared or client'",
    },
    {
      rule: 'a paused view delivers nothing',
      file: 'src/views/proxy/fetch/gate.ts',
      from: "state !== 'active'",
      to: "state === 'deleted'",
    },
    {
      rule: 'a private view needs a base in `kafka.private_bases`',
      file: 'src/views/proxy/fetch/gate.ts',
      from: '!isListed(settings.private_bases, topic)',
      to: 'false',
    },
    {
      rule: "Read on the base doesn't open a private view",
      file: 'src/views/proxy/fetch/gate.ts',
      from: 'if (view.private) return view.name;',
      to: 'if (view.private) return view.topic;',
    },
  ],
  'test/views/proxy/rights.test.ts': [
    {
      rule: 'a revocation holds after a second',
      file: 'src/views/proxy/rights.ts',
      from: '>= trustedMs',
      to: '>= Infinity',
    },
    {
      rule: 'a right ends with its login',
      file: 'src/views/proxy/rights.ts',
      from: '|| this.hasLoginEnded',
      to: '',
    },
    {
      rule: "a later question doesn't renew an earlier answer",
      file: 'src/views/proxy/rights.ts',
      from: 'if (this.#known.size === 0)',
      to: '',
    },
    {
      rule: 'Describe is not Read',
      file: 'src/views/proxy/rights.ts',
      from: "isAuthorized(topic.operations, 'Read')",
      to: "isAuthorized(topic.operations, 'Describe')",
    },
    {
      rule: "a broker that doesn't tell the operations grants nothing",
      file: 'src/views/proxy/rights.ts',
      from: "return 'unreported';",
      to: "return 'granted';",
    },
  ],
  'test/engine/rewrite/json.test.ts': [
    {
      rule: '`hide` takes a name in any letter case',
      file: 'src/engine/rewrite/field-rule.ts',
      from: '({ name, ignoresCase: true })',
      to: '({ name, ignoresCase: false })',
    },
    {
      rule: "an escape in a JSON name doesn't get it past `hide`",
      file: 'src/engine/rewrite/json/edit.ts',
      from: 'tokens.hasEscapes ? Buffer.from(tokens.text) : undefined',
      to: 'undefined',
    },
    {
      rule: 'a hidden header is left out',
      file: 'src/engine/rewrite/record-rewriter.ts',
      from: "if (rule.action !== 'hide') this.entry(rule, bytes, at, valueEnd);",
      to: "this.entry(rule.action === 'hide' ? KEPT : rule, bytes, at, valueEnd);",
    },
    {
      rule: 'a hidden key is left out',
      file: 'src/engine/rewrite/record-rewriter.ts',
      from: 'writer.frame.marks &= ~MARK_KEY_LAST;',
      to: 'out.copy(bytes, entryStart, end);',
    },
    {
      rule: "a payload that can't be rewritten is not delivered",
      file: 'src/engine/rewrite/record-rewriter.ts',
      from: 'throw new RewriteFault(reason, this.payloads.detail);',
      to: 'out.copy(bytes, start, end);',
    },
  ],
  'test/engine/rewrite/paths.plain.test.ts': [
    {
      rule: '`hide` takes a flattened name',
      file: 'src/engine/rewrite/field-rule.ts',
      from: 'flattenedNames.afterName(this.beforeParts, bytes, start, end)',
      to: 'undefined',
    },
  ],
  'test/engine/rewrite/avro.plain.test.ts': [
    {
      rule: 'a hidden Avro field is emptied',
      file: 'src/engine/rewrite/avro/rewriter.ts',
      from: 'return this.hide(plan, depth);',
      to: 'return this.reader.skipValue(plan, depth);',
    },
    {
      rule: 'a hidden entry of an Avro map is left out',
      file: 'src/engine/rewrite/avro/rewriter.ts',
      from: 'reader.cut(start); return false;',
      to: 'return true;',
    },
  ],
  'test/engine/rewrite/protobuf.test.ts': [
    {
      rule: 'a Protobuf field that the schema lacks is left out',
      file: 'src/engine/rewrite/protobuf/rewriter.ts',
      from: 'this.remove(start, tag, depth); continue;',
      to: 'this.reader.skipValue(tag, depth); continue;',
    },
    {
      rule: 'a member of a oneof that a hidden one overwrites is left out',
      file: 'src/engine/rewrite/protobuf/rewriter.ts',
      from: 'if (isHidden || isOverwritten)',
      to: 'if (isHidden)',
    },
  ],
};
