/**
 * The MessagePack decoder. It turns a whole payload into a `Value`, or returns why it can't
 * (docs/contract/codecs.md "MessagePack"). Scans use `walker.ts`, which must agree with it.
 *
 * Its rules follow lenient CBOR. It checks the size first and then reports the first error in reading order.
 *
 * Invariants: the depth limit bounds recursion, and the bytes read bound memory.
 */
import { type Head, type Mistake, MsgpackReader } from '../../../core/msgpack-reader.js';
import { isMsgpackLz4 } from '../../../core/record/compression.js';
import { BYTES_MEANING, FLOAT_MEANING, type Meaning } from '../../../core/record/meaning.js';
import { MALFORMED, type Reason, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import { markKey } from '../map-keys.js';
import { mayRepair } from '../repairs.js';
import { type Decoded, type PlainValue, Typed, type Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';
import { isTimestamp, printTimestamp, TIME_TEXT, TIME_TEXT_BYTES_MAX, TIMESTAMP_TYPE } from './timestamp.js';

/** Made once, because a stack trace takes longer than decoding a short payload. */
const NOT_READABLE = new Error('not readable as MessagePack');

const MISTAKES: Readonly<Record<Mistake, string>> = {
  cut_off: 'the payload ends inside this value',
  not_utf8: 'a string or key that is not UTF-8',
  unused_byte: 'no value starts with c1',
};

/** The first byte of a 32-bit float. */
const FLOAT_32 = 0xca;

/** Decodes the payload. Reasons: `too_large` before all others, then whichever of `too_deep`, `malformed` comes first. */
export function decodeMsgpackPayload(payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  const reader = new PayloadReader(payload, limits);
  try {
    return { ok: true, value: reader.readWhole() };
  } catch (thrown) {
    if (thrown !== NOT_READABLE) throw thrown;
    return { ok: false, reason: reader.reason, detail: reader.detail };
  }
}

/** Throws NOT_READABLE, after it has set `reason` and `detail`. */
class PayloadReader extends MsgpackReader {
  reason: Reason = MALFORMED;
  detail = '';
  private readonly maxDepth: number;
  private readonly isTyped: boolean;
  private readonly heap = new HeapBudget();
  /** The position of the last value's first byte, for error messages. */
  private headAt = 0;
  private mayRepair: boolean | undefined;
  private readonly hasCelRules: boolean;

  constructor(payload: Uint8Array, { maxDepth, isTyped = false, celRules }: DecoderLimits) {
    super(payload);
    this.hasCelRules = celRules !== undefined;
    this.isTyped = isTyped;
    this.maxDepth = maxDepth;
  }

  readWhole(): Value {
    // The wrapper is valid MessagePack too, but evaluators decompress only a payload that doesn't decode.
    if (this.hasCelRules && isMsgpackLz4(this.bytes, 0, this.bytes.length))
      this.fail('the value is compressed with LZ4');
    const value = this.value(0);
    this.headAt = this.at;
    if (this.at < this.bytes.length) this.fail('bytes after the value');
    return value;
  }

  protected override head(): Head {
    this.headAt = this.at;
    this.heap.addValues();
    return super.head();
  }

  protected override repairsText(): boolean {
    return (this.mayRepair ??= this.hasCelRules && mayRepair(this.bytes, 0, this.bytes.length));
  }

  protected reject(mistake: Mistake): never {
    this.fail(MISTAKES[mistake]);
  }

  private value(depth: number): Value {
    const head = this.head();
    if (depth > this.maxDepth) this.fail(`nested deeper than ${this.maxDepth} levels`, TOO_DEEP);
    if (head.is === 'scalar')
      return this.bytes[this.headAt] === FLOAT_32 ? this.typed(head.value, FLOAT_MEANING) : head.value;
    if (head.is === 'text') return this.text(head.length);
    this.heap.addContainers();
    switch (head.is) {
      case 'bytes':
        return this.bytesValue(this.take(head.length));
      case 'extension':
        return this.extensionValue(head.type, this.take(head.length));
      case 'list': {
        const items: Value[] = [];
        while (items.length < head.length) items.push(this.value(depth + 1));
        return items;
      }
      case 'map': {
        const members = new Map<string, Value>();
        for (let left = head.length; left > 0; left--) {
          const key = this.key();
          if (this.hasCelRules) markKey(members, String(key), typeof key !== 'string');
          members.set(String(key), this.value(depth + 1));
        }
        return members;
      }
    }
  }

  private key(): string | bigint | boolean {
    const head = this.head();
    if (head.is === 'text' || head.is === 'bytes') return this.text(head.length);
    if (
      head.is === 'scalar' &&
      (typeof head.value === 'bigint' || (typeof head.value === 'boolean' && this.hasCelRules))
    )
      return head.value;
    return this.fail('a key that is not a string, an integer or a boolean');
  }

  private extensionValue(type: number, data: Uint8Array): Value {
    const time = type === TIMESTAMP_TYPE ? timeText(data) : undefined;
    if (time !== undefined) return this.typed(time, TIME_TEXT);
    this.heap.addContainers(2);
    return new Map<string, Value>().set('type', BigInt(type)).set('data', this.bytesValue(data));
  }

  private bytesValue(bytes: Uint8Array): Value {
    return this.typed(this.heap.integers(bytes), BYTES_MEANING);
  }

  private typed(plain: PlainValue, meaning: Meaning): Value {
    if (!this.isTyped) return plain;
    this.heap.addValues();
    return new Typed(plain, meaning);
  }

  private fail(what: string, reason: Reason = MALFORMED): never {
    this.reason = reason;
    this.detail = `byte ${this.headAt + 1}: ${what}`;
    throw NOT_READABLE;
  }
}

const printed = Buffer.alloc(TIME_TEXT_BYTES_MAX);

/** Returns a timestamp as RFC 3339 text in UTC, which keeps its nanoseconds. Undefined if it is no such time. */
function timeText({ buffer, byteOffset, length }: Uint8Array): string | undefined {
  const view = new DataView(buffer, byteOffset, length);
  if (!isTimestamp(view, 0, length)) return undefined;
  return printed.toString('latin1', 0, printTimestamp(view, 0, length, printed));
}
