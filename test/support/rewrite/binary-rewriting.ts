/** Runs the Avro or Protobuf rewriter on bare datums, between bytes that it must neither read nor change. */
import { equal } from 'node:assert/strict';
import type { WriterSchema } from '../../../src/engine/codec/codecs.js';
import { REASON_NAMES } from '../../../src/core/record/verdict.js';
import { avroRewriter } from '../../../src/engine/rewrite/avro/rewriter.js';
import { RewriteFault } from '../../../src/engine/rewrite/fault.js';
import { FieldRule } from '../../../src/engine/rewrite/field-rule.js';
import { Hasher } from '../../../src/engine/rewrite/hash.js';
import { JsonEdit } from '../../../src/engine/rewrite/json/edit.js';
import { ANY_DEPTH, EVERY_KEY, type ListedPath } from '../../../src/engine/rewrite/listed-path.js';
import { protobufRewriter } from '../../../src/engine/rewrite/protobuf/rewriter.js';
import { Splice } from '../../../src/engine/rewrite/splice.js';
import type { RewriteTools } from '../../../src/engine/rewrite/value-rewriter.js';
import { beginWatched, endWatched } from '../watchdog.js';
import { DEEP, EVERY, HASH_SECRET, type Lists, type Steps } from './obvious-rewriter.js';
import { MARKER } from './planting.js';

export const LIMITS = { maxPayloadBytes: 1 << 20, maxDepth: 64 };

const AROUND = Buffer.from(MARKER);

const out = new Splice();
const tools: RewriteTools = {
  out,
  hasher: new Hasher(Buffer.from(HASH_SECRET)),
  maxDepth: LIMITS.maxDepth,
  enterText: (rule, bytes, start, end) => new JsonEdit(tools, bytes, start, end).wholeText(rule, 0),
};

/** Such as `{ hide: 'a.b,c' }`. The empty path names the whole datum. */
export type DottedLists = Partial<Record<keyof Lists, string>>;

export function dotted(lists: DottedLists): Lists {
  const stepsOf = (path: string): Steps =>
    path === '' ? [] : path.split('.').map((step) => (step === '*' ? EVERY : step === '**' ? DEEP : step));
  return Object.fromEntries(Object.entries(lists).map(([name, paths]) => [name, paths.split(',').map(stepsOf)]));
}

export function hex(digits: string): Buffer {
  return Buffer.from(digits.replaceAll(' ', ''), 'hex');
}

/** The function returns the rewritten bytes, or what `tell` says of the fault: by default, its reason. */
export function binaryRewriting(
  schema: WriterSchema,
  { keep, hide = [], hash = [] }: Lists,
  tell = (fault: RewriteFault): string => REASON_NAMES[fault.reason]!,
  repairs = false,
): (stored: Uint8Array) => Buffer | string {
  const listed = (steps: Steps): ListedPath => ({
    text: steps.join('.'),
    steps: steps.map((step) => (step === EVERY ? EVERY_KEY : step === DEEP ? ANY_DEPTH : step)),
  });
  const rule = FieldRule.of({ keep: keep?.map(listed) ?? null, hide: hide.map(listed), hash: hash.map(listed) }, true);
  const own = { ...tools, repairs };
  const rewriter = schema.family === 'avro' ? avroRewriter(schema, rule, own) : protobufRewriter(schema, rule, own);
  return (stored) => {
    out.begin(LIMITS.maxPayloadBytes);
    out.copy(AROUND);
    beginWatched(`the ${schema.family} rewriter`, stored);
    try {
      rewriter.rewrite(Buffer.concat([AROUND, stored, AROUND]), AROUND.length, AROUND.length + stored.length);
    } catch (thrown) {
      if (thrown instanceof RewriteFault) return tell(thrown);
      throw thrown;
    } finally {
      endWatched();
    }
    const written = Buffer.from(out.bytes.subarray(0, out.length));
    equal(written.indexOf(AROUND), 0);
    return written.subarray(AROUND.length);
  };
}

export function detailOf(schema: WriterSchema, lists: Lists, stored: Uint8Array): Buffer | string {
  return binaryRewriting(schema, lists, ({ detail }) => String(detail))(stored);
}
