/**
 * Applies a view's `keep`, `hide` and `hash` to whole records: payload, headers and key (docs/contract/hidden-fields.md).
 *
 * Invariant: it fails closed. Unless `rewrite` returns NO_REASON, there is no record to deliver, not even in part.
 */
import type { WriterSchema } from '../codec/codecs.js';
import type { SchemaFinder } from '../codec/schema-source.js';
import type { DecoderLimits } from '../codec/walker.js';
import { isHeaderCodec } from '../../core/codecs.js';
import type { Kernel } from '../../core/kernel.js';
import { compressionOf, isCompressedKey } from '../../core/record/compression.js';
import { isLikelyGlueFrame } from '../../core/record/glue-frame.js';
import { MARK_KEY_LAST, MARK_NULL_PAYLOAD } from '../../core/record/record-marks.js';
import { KEY_SCHEMA_HEADERS, PAYLOAD_SCHEMA_HEADERS } from '../../core/record/schema-headers.js';
import { MALFORMED, NO_REASON, type Reason, TOO_LARGE } from '../../core/record/verdict.js';
import { isUtf8 } from '../../core/utf8.js';
import { slotsOfHeaders } from '../filter/compiled/payloads.js';
import type { ProgramRecord } from '../filter/compiled/record.js';
import {
  type EvaluationLimits,
  isKeyFault,
  KEY_RULES,
  keyLimitsFor,
  limitsFor,
  type LoweredFilter,
  mayBeBinaryId,
} from '../filter/ir.js';
import type { Frame } from '../segment/frame.js';
import { HEADER_KIND_CODES } from '../segment/header-encode.js';
import { cannotEnter, cannotHash, malformed, RewriteFault } from './fault.js';
import { type FieldRule, HIDDEN, KEPT, type RecordPart, type RecordRules } from './field-rule.js';
import { FIELD_HEAD_BYTES, fieldEnd, FrameWriter, keyEntryStart } from './frame-writer.js';
import type { Hasher } from './hash.js';
import { JsonEdit } from './json/edit.js';
import { fittedToText } from './json/fit.js';
import { stringsEmptied } from './emptied-strings.js';
import { OPEN_LIST, OPEN_OBJECT, QUOTE } from './json/tokens.js';
import { ALWAYS_KEPT, HEADER_SLOTS, namingRecord } from './naming-headers.js';
import { codecsOf, PartRewriter, type PartTools } from './part-rewriter.js';
import { isPlaceholder } from './placeholder.js';
import { beginWork, endWork } from './work.js';

/**
 * Shared by all RecordRewriters of a thread, which is safe because each record is copied before the next is written.
 */
const writer = new FrameWriter();
const { out } = writer;

export interface RewriterSetting {
  readonly rules: RecordRules;
  /** The view's filter, which says how payloads are read. */
  readonly filter: LoweredFilter;
  readonly finder: SchemaFinder<WriterSchema>;
  readonly limits: EvaluationLimits;
  readonly hasher: Hasher;
  /** The WebAssembly kernel, which skips through JSON faster if the record is in the kernel's read buffer. */
  readonly kernel?: Kernel | undefined;
}

export class RecordRewriter {
  /**
   * Where the rewritten record lies in `bytes`. Valid until the next `rewrite` of any RecordRewriter on this thread.
   */
  readonly frame: Frame = writer.frame;
  /** After `rewrite` has failed: the part of the record that failed, and a description if there is one. */
  part: RecordPart = 'payload';
  detail: string | undefined;
  private readonly setting: RewriterSetting;
  private readonly record: ProgramRecord;
  private readonly payloads: PartRewriter;
  private readonly keys: PartRewriter;
  /** For headers and keys. */
  private readonly tools: PartTools;

  constructor(setting: RewriterSetting) {
    const { rules, filter, finder } = setting;
    const { maxPayloadBytes } = setting.limits;
    const record = namingRecord();
    const ofKeys = { ...filter, ...KEY_RULES };
    this.setting = setting;
    this.record = record;
    this.tools = toolsFor(keyLimitsFor(filter, setting.limits), setting);
    // Hashes must stay stable across releases, so a hashed key is parsed as strict JSON. A key such as "a\ud83d" then
    // fails to parse and is hashed as plain text, whereas lenient parsing would give it a different hash.
    const strictLimits = keyLimitsFor({ ...filter, codec: 'json' }, setting.limits);
    const keyTools = rules.key.action === 'hash' ? toolsFor(strictLimits, setting) : this.tools;
    this.payloads = new PartRewriter({
      isKey: false,
      filter,
      codecs: codecsOf(rules.payload, toolsFor(limitsFor(filter, setting.limits), setting)),
      record,
      headers: slotsOfHeaders(PAYLOAD_SCHEMA_HEADERS, HEADER_SLOTS),
      finder,
      maxPayloadBytes,
    });
    this.keys = new PartRewriter({
      isKey: true,
      filter: ofKeys,
      codecs: codecsOf(rules.key, keyTools),
      record,
      headers: slotsOfHeaders(KEY_SCHEMA_HEADERS, HEADER_SLOTS),
      finder,
      maxPayloadBytes,
    });
  }

  get bytes(): Uint8Array {
    return out.bytes;
  }

  /**
   * Returns NO_REASON on success, or else the reason for the failure. That may be SCHEMA_PENDING (a schema is still
   * loading), or a reason why the record can't be decoded, such as MALFORMED.
   */
  rewrite(bytes: Uint8Array, stored: Frame): Reason {
    const { payloadStart, payloadEnd, headersStart, headersEnd, marks } = stored;
    const keyStart = keyEntryStart(bytes, stored);
    this.record.begin(bytes, payloadStart, payloadEnd, headersStart, headersEnd, marks, stored);
    beginWork(Math.min(stored.frameEnd - stored.frameStart, this.setting.limits.maxPayloadBytes));
    try {
      writer.begin(bytes, stored);
      this.part = 'payload';
      this.payload(bytes, stored);
      writer.endPayload();
      // Hashes and empty values can make headers and keys grow too.
      out.limit = out.length + headersEnd - headersStart + this.setting.limits.maxPayloadBytes;
      this.part = 'headers';
      this.headers(bytes, headersStart, keyStart);
      this.part = 'key';
      if (keyStart < headersEnd) this.key(bytes, keyStart, headersEnd);
      writer.end();
      return NO_REASON;
    } catch (thrown) {
      if (!(thrown instanceof RewriteFault)) throw thrown;
      this.detail = thrown.detail;
      return thrown.reason;
    } finally {
      endWork();
    }
  }

  private payload(bytes: Uint8Array, { payloadStart: start, payloadEnd: end, marks }: Frame): void {
    const { rules, limits, filter } = this.setting;
    if (rules.payload.action === 'keep' || (marks & MARK_NULL_PAYLOAD) !== 0) return out.copy(bytes, start, end);
    this.checkSize(start, end);
    if (filter.codec === 'auto' && this.record.isContentTypeJudged() && isHeaderCodec(this.record.contentTypeName))
      cannotEnter(rules.payload, 'a payload in CBOR or MessagePack');
    out.limit = out.length + limits.maxPayloadBytes;
    const reason = this.payloads.rewrite(start, end);
    if (reason === NO_REASON) return;
    // A filter can match inside a compressed payload, but the payload can't be rewritten: consumers expect it to be
    // compressed the way the producer did it.
    if (reason === MALFORMED && !this.payloads.wasUnpacked && compressionOf(bytes, start, end) !== undefined)
      cannotEnter(rules.payload, 'a compressed payload');
    throw new RewriteFault(reason, this.payloads.detail);
  }

  private headers(bytes: Uint8Array, start: number, end: number): void {
    if (this.setting.rules.headers.action === 'keep' || start === end) return out.copy(bytes, start, end);
    if (!this.record.hasHeaders()) malformed('its headers are malformed');
    for (let at = start; at < end;) {
      const valueAt = fieldEnd(bytes, at);
      const valueEnd = fieldEnd(bytes, valueAt);
      const rule = this.ruleOfHeader(bytes, at + FIELD_HEAD_BYTES, valueAt, valueEnd);
      if (rule.action !== 'hide') this.entry(rule, bytes, at, valueEnd);
      at = valueEnd;
    }
  }

  private ruleOfHeader(bytes: Uint8Array, nameStart: number, nameEnd: number, valueEnd: number): FieldRule {
    const { headers } = this.setting.rules;
    if (ALWAYS_KEPT.memberAt(bytes, nameStart, nameEnd).action === 'keep') return KEPT;
    if (headers.action !== 'enter') return HIDDEN;
    const rule = headers.memberAt(bytes, nameStart, nameEnd);
    const valueStart = nameEnd + FIELD_HEAD_BYTES;
    if (valueStart < valueEnd && !isTextOrBytes(bytes[nameEnd]!)) return rule.ifUnfit(false);
    return fittedToText(rule, bytes, valueStart, valueEnd, this.tools);
  }

  private key(bytes: Uint8Array, entryStart: number, end: number): void {
    const rule = this.setting.rules.key;
    const emptiedBefore = stringsEmptied();
    if (rule.action === 'hide') writer.frame.marks &= ~MARK_KEY_LAST;
    else this.entry(rule, bytes, entryStart, end);
    // Fail if a string in the key was emptied, because the keys of different rows could then become equal.
    if (stringsEmptied() > emptiedBefore) cannotEnter(rule, 'a string that is no JSON object or list');
  }

  /** Writes one header or the key. A null value, an empty value and Debezium's placeholder are copied unchanged. */
  private entry(rule: FieldRule, bytes: Uint8Array, entryStart: number, end: number): void {
    const valueAt = fieldEnd(bytes, entryStart);
    const start = valueAt + FIELD_HEAD_BYTES;
    if (rule.action === 'keep' || start === end || isPlaceholder(bytes, start, end))
      return out.copy(bytes, entryStart, end);
    const kind = bytes[valueAt]!;
    if (!isTextOrBytes(kind)) doesNotFit(rule, 'a number or a boolean');
    this.checkSize(start, end);
    out.copy(bytes, entryStart, valueAt);
    const field = writer.beginField(kind);
    if (this.part === 'key') this.keyValue(rule, bytes, start, end);
    else this.text(rule, bytes, start, end);
    writer.endField(field);
  }

  private keyValue(rule: FieldRule, bytes: Uint8Array, start: number, end: number): void {
    const { keys, record } = this;
    const { finder } = this.setting;
    if (!record.hasHeaders()) malformed('its headers are malformed');
    const first = bytes[start]!;
    const isJson = first === OPEN_OBJECT || first === OPEN_LIST || first === QUOTE;
    // If no AWS Glue registry is configured, a key in Glue's wire format identifies no schema. Paths can still reach
    // into its JSON, but a `hash` of the whole key treats the key as plain text.
    const mayBeEntered =
      rule.action === 'enter' && (isLikelyGlueFrame(bytes, start, end) || isCompressedKey(bytes, start, end));
    if (isJson || mayBeEntered || keys.reading.namesSchema(start, end)) {
      const outStart = out.length;
      const reason = keys.rewrite(start, end);
      if (reason === NO_REASON) return;
      const { name } = keys.names;
      // A key such as `{tenant=a}` only starts like JSON. Hashing it as plain text is safe, as none of it remains.
      if (reason === MALFORMED && rule.action === 'hash' && !keys.reading.namesSchema(start, end)) {
        out.length = outStart;
        return this.text(rule, bytes, start, end);
      }
      const isFault = reason === MALFORMED || isKeyFault(reason, name);
      // A binary long or UUID can look like a schema id. Waiting for that schema would stall the partition forever.
      const isBinaryId = mayBeBinaryId(reason, bytes, start, end) && finder.isUnasked?.(name) !== true;
      if (isFault && !isBinaryId) throw new RewriteFault(reason, keys.detail);
    } else if (first > 1) {
      return this.text(rule, bytes, start, end);
    }
    doesNotFit(rule, 'a binary key without a known schema');
  }

  private text(rule: FieldRule, bytes: Uint8Array, start: number, end: number): void {
    if (!isUtf8(bytes, start, end)) doesNotFit(rule, 'binary data');
    if (rule.action === 'hash') this.tools.hasher.writeText(out, bytes, start, end);
    else this.tools.enterText(rule, bytes, start, end);
  }

  private checkSize(start: number, end: number): void {
    if (end - start > this.setting.limits.maxPayloadBytes) throw new RewriteFault(TOO_LARGE, undefined);
  }
}

function toolsFor(limits: DecoderLimits, { hasher, kernel }: RewriterSetting): PartTools {
  const { maxDepth, isLenientJson = false, allowsNonFinite = isLenientJson } = limits;
  const tools: PartTools = {
    out,
    hasher,
    kernel,
    maxDepth,
    repairs: limits.celRules !== undefined,
    isLenientJson,
    allowsNonFinite,
    enterText: (rule, bytes, start, end) => new JsonEdit(tools, bytes, start, end).wholeText(rule, 0),
  };
  return tools;
}

function isTextOrBytes(kind: number): boolean {
  return kind === HEADER_KIND_CODES.raw || kind === HEADER_KIND_CODES.string;
}

function doesNotFit(rule: FieldRule, found: string): never {
  return rule.action === 'hash' ? cannotHash(rule, found) : cannotEnter(rule, found);
}
