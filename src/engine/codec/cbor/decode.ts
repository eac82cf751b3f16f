/**
 * The reference CBOR decoder: simple and slow. It turns a whole payload into a `Value`, or returns why it can't
 * (docs/contract/codecs.md).
 *
 * It is meant to be read next to the contract. Tests compare the fast decoders with it, so it shares no code with them.
 * It checks the size first and then reports the first error in reading order. Depth is checked before a value's first
 * byte, a length or count as soon as it is read, and a duplicate key before its value.
 *
 * Invariants: the depth limit bounds recursion, and the bytes read bound memory.
 */
import { isUtf8 } from 'node:buffer';
import { CBOR_BIGNUM_BYTES_MAX } from '../../../core/limits/limits.js';
import type { Cause } from '../../../core/record/diagnosis.js';
import { BYTES_MEANING, FLOAT_MEANING, type Meaning, UUID_MEANING } from '../../../core/record/meaning.js';
import { UUID_BYTES } from '../../../core/record/uuid.js';
import { MALFORMED, type Reason, TOO_DEEP, TOO_LARGE } from '../../../core/record/verdict.js';
import { HeapBudget } from '../heap-budget.js';
import { markKey } from '../map-keys.js';
import { mayRepair } from '../repairs.js';
import { type Decoded, type PlainValue, Typed, type Value } from '../value.js';
import type { DecoderLimits } from '../walker.js';

/** Decodes the payload. Reasons: `too_large` before all others, then whichever of `too_deep`, `malformed` comes first. */
export function decodeCbor(payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  const reader = new Reader(payload, limits);
  try {
    return { ok: true, value: reader.readWhole() };
  } catch (thrown) {
    if (!(thrown instanceof PayloadFault)) throw thrown;
    const { reason, message, cause } = thrown;
    return { ok: false, reason, detail: `byte ${reader.headAt + 1}: ${message}`, ...(cause && { cause }) };
  }
}

/** Thrown by the reader and always caught in this file. */
class PayloadFault extends Error {
  readonly reason: Reason;
  override readonly cause: Cause | undefined;

  constructor(reason: Reason, message: string, cause?: Cause) {
    super(message);
    this.reason = reason;
    this.cause = cause;
  }
}

/** Major types (RFC 8949 §3.1). */
const UNSIGNED = 0;
const NEGATIVE = 1;
const BYTES = 2;
const TEXT = 3;
const ARRAY = 4;
const MAP = 5;
const [FALSE, TRUE] = [0xf4, 0xf5];
const TAG = 6;

const INDEFINITE = 31;
const BREAK = 0xff;

const INTEGER_MIN = -(2n ** 63n);

/** Reads the subset of RFC 8949 that the contract allows. Throws PayloadFault. */
class Reader {
  readonly #payload: Uint8Array;
  readonly #view: DataView;
  readonly #maxDepth: number;
  readonly #isLenient: boolean;
  readonly #isTyped: boolean;
  readonly #hasCelRules: boolean;
  readonly #heap = new HeapBudget();
  #at = 0;
  /** Whether invalid UTF-8 may become U+FFFD. Decided at the first such text. */
  #mayRepair: boolean | undefined;
  /** The position of the last item's initial byte (its head), for error messages. */
  headAt = 0;

  constructor(payload: Uint8Array, { maxDepth, isLenient = false, isTyped = false, celRules }: DecoderLimits) {
    this.#payload = payload;
    this.#view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
    this.#maxDepth = maxDepth;
    this.#isLenient = isLenient;
    this.#hasCelRules = celRules !== undefined;
    this.#isTyped = isTyped;
  }

  readWhole(): Value {
    const value = this.#item(0);
    this.headAt = this.#at;
    if (this.#at !== this.#payload.length) throw malformed('bytes after the item');
    return value;
  }

  #item(depth: number): Value {
    if (depth > this.#maxDepth) throw new PayloadFault(TOO_DEEP, `nested deeper than ${this.#maxDepth} levels`);
    this.#heap.addValues();
    let head = this.#head();
    let tag: bigint | undefined;
    for (; head >> 5 === TAG; head = this.#head()) {
      tag = this.#argument(head & 31);
      if (isReference(tag)) throw malformed(`tag ${tag} refers to data elsewhere, which is not supported`);
      this.#allow('a tag');
      if (tag === DECIMAL) return this.#decimal();
      if (tag === BIGNUM || tag === NEGATIVE_BIGNUM) {
        const value = this.#bignum(tag);
        return value === null ? null : numberOf(value);
      }
    }
    const major = head >> 5;
    const info = head & 31;
    if (major === ARRAY || major === MAP) this.#heap.addContainers();
    switch (major) {
      case UNSIGNED:
        return this.#argument(info);
      case NEGATIVE: {
        const value = -1n - this.#argument(info);
        if (value < INTEGER_MIN) this.#allow('an integer below -2^63');
        return numberOf(value);
      }
      case BYTES: {
        const meaning = tag === UUID && info === UUID_BYTES ? UUID_MEANING : BYTES_MEANING;
        return this.#typed(this.#heap.integers(this.#string(BYTES, info)), meaning);
      }
      case TEXT:
        return this.#text(info);
      case ARRAY: {
        const items: Value[] = [];
        for (let left = this.#entries(info, 1); this.#hasMore(left); left--) items.push(this.#item(depth + 1));
        return items;
      }
      case MAP: {
        const entries = new Map<string, Value>();
        for (let left = this.#entries(info, 2); this.#hasMore(left); left--) {
          const given = this.#key();
          const key = String(given);
          if (this.#hasCelRules) markKey(entries, key, typeof given !== 'string');
          if (entries.has(key)) this.#allow('a repeated key');
          entries.set(key, this.#item(depth + 1));
        }
        return entries;
      }
      default:
        return this.#simple(info);
    }
  }

  #typed(plain: PlainValue, meaning: Meaning): Value {
    if (!this.#isTyped) return plain;
    this.#heap.addValues();
    return new Typed(plain, meaning);
  }

  /** Fails under the strict rules, which don't allow `what`. */
  #allow(what: string): void {
    if (!this.#isLenient)
      throw malformed(`${what}, which the stricter rules of laser do not allow; try cel or iii`, 'stricter_rules');
  }

  #head(): number {
    this.headAt = this.#at;
    return this.#view.getUint8(this.#skip(1));
  }

  /** Reads a head that must be of the type `major`, and returns its additional information. */
  #infoOf(major: number): number {
    const head = this.#head();
    if (head >> 5 !== major) throw malformed(`major type ${head >> 5} in place of ${major}`);
    return head & 31;
  }

  /** Like `#count`, but returns Infinity for an indefinite length. */
  #entries(info: number, bytesEach: number): number {
    if (info !== INDEFINITE) return this.#count(info, bytesEach);
    this.#allow('an indefinite length');
    return Infinity;
  }

  /** True if another entry follows. Reads the break that ends an indefinite length. */
  #hasMore(left: number): boolean {
    if (left !== Infinity) return left > 0;
    if (this.#head() === BREAK) return false;
    this.#at--;
    return true;
  }

  #key(): string | bigint | boolean {
    this.#heap.addValues();
    const head = this.#head();
    if (head >> 5 === TEXT) return this.#text(head & 31);
    if (this.#hasCelRules && (head === FALSE || head === TRUE)) return head === TRUE;
    if (head >> 5 > NEGATIVE) throw malformed('a key that is neither a string nor an integer');
    this.#allow('an integer key');
    return this.#integer(head);
  }

  #integer(head: number): bigint {
    if (head >> 5 > NEGATIVE) throw malformed(`major type ${head >> 5} in place of an integer`);
    const argument = this.#argument(head & 31);
    return head >> 5 === UNSIGNED ? argument : -1n - argument;
  }

  #bignum(tag: bigint): bigint | null {
    if (tag !== BIGNUM && tag !== NEGATIVE_BIGNUM) throw malformed(`tag ${tag} in place of a bignum`);
    return bignumOf(tag, this.#bytes(this.#infoOf(BYTES)));
  }

  /** Reads the pair of exponent and mantissa (RFC 8949 §3.4.4). */
  #decimal(): Value {
    const count = this.#entries(this.#infoOf(ARRAY), 1);
    const exponent = this.#integer(this.#head());
    const head = this.#head();
    const mantissa = head >> 5 === TAG ? this.#bignum(this.#argument(head & 31)) : this.#integer(head);
    if (count < 2 || this.#hasMore(count - 2)) throw malformed('a decimal that is not a pair');
    if (mantissa === null) throw malformed('a decimal with too many digits');
    return numberOf(mantissa, exponent);
  }

  #float(value: number): Value {
    if (Number.isFinite(value) || this.#hasCelRules) return value;
    this.#allow('a float that is not finite');
    return null;
  }

  #text(info: number): string {
    return Buffer.from(this.#string(TEXT, info)).toString();
  }

  /** Reads the bytes of a text or byte string, which may come in chunks. */
  #string(major: number, info: number): Uint8Array {
    if (info !== INDEFINITE) return this.#chunk(major, info);
    this.#allow('an indefinite length');
    const chunks: Uint8Array[] = [];
    while (this.#hasMore(Infinity)) {
      this.#heap.addContainers();
      chunks.push(this.#chunk(major, this.#infoOf(major)));
    }
    return Buffer.concat(chunks);
  }

  #chunk(major: number, info: number): Uint8Array {
    const bytes = this.#bytes(info);
    if (major !== TEXT || isUtf8(bytes)) return bytes;
    this.#mayRepair ??= this.#hasCelRules && mayRepair(this.#payload, 0, this.#payload.length);
    if (!this.#mayRepair) throw malformed('text that is not UTF-8');
    return bytes;
  }

  #bytes(info: number): Uint8Array {
    const length = this.#count(info, 1);
    const start = this.#skip(length);
    return this.#payload.subarray(start, start + length);
  }

  /** Reads a length or count. Fails unless that many items of `bytesEach` bytes fit in the rest of the payload. */
  #count(info: number, bytesEach: number): number {
    const count = this.#argument(info);
    if (count * BigInt(bytesEach) > BigInt(this.#payload.length - this.#at))
      throw malformed('a length that exceeds the bytes left');
    return Number(count);
  }

  /** Reads the argument of a head (RFC 8949 §3). Fails for indefinite lengths and reserved values. */
  #argument(info: number): bigint {
    if (info < 24) return BigInt(info);
    switch (info) {
      case 24:
        return BigInt(this.#view.getUint8(this.#skip(1)));
      case 25:
        return BigInt(this.#view.getUint16(this.#skip(2)));
      case 26:
        return BigInt(this.#view.getUint32(this.#skip(4)));
      case 27:
        return this.#view.getBigUint64(this.#skip(8));
      default:
        throw malformed('a head that is not valid here');
    }
  }

  /** Simple values and floats (RFC 8949 §3.3). */
  #simple(info: number): Value {
    switch (info) {
      case 20:
        return false;
      case 21:
        return true;
      // Undefined is read as null.
      case 22:
      case 23:
        return null;
      case 25:
        return this.#float(halfFloat(this.#view.getUint16(this.#skip(2))));
      case 26: {
        const float = this.#view.getFloat32(this.#skip(4));
        return Math.abs(float) < TYPED_FLOAT_BELOW ? this.#typed(float, FLOAT_MEANING) : this.#float(float);
      }
      case 27:
        return this.#float(this.#view.getFloat64(this.#skip(8)));
      default:
        throw malformed('an unknown simple value, or a break out of place');
    }
  }

  /** Skips `length` bytes and returns where they start. Fails if fewer are left. */
  #skip(length: number): number {
    const start = this.#at;
    if (length > this.#payload.length - start) throw malformed('the payload ends too early');
    this.#at = start + length;
    return start;
  }
}

function malformed(message: string, cause?: Cause): PayloadFault {
  return new PayloadFault(MALFORMED, message, cause);
}

/** IEEE 754 binary16, from its bits. */
function halfFloat(bits: number): number {
  const sign = bits >> 15 === 0 ? 1 : -1;
  const exponent = (bits >> 10) & 31;
  const fraction = (bits & 1023) / 1024;
  if (exponent === 31) return fraction === 0 ? sign * Infinity : NaN;
  return exponent === 0 ? sign * fraction * 2 ** -14 : sign * (1 + fraction) * 2 ** (exponent - 15);
}

/** The tags that make a number when reading leniently. */
const BIGNUM = 2n;
const NEGATIVE_BIGNUM = 3n;
const DECIMAL = 4n;

/**
 * Encoders also store a double in 32 bits if that loses nothing (RFC 8949 §4.1), and 1073741824 must not become
 * 1073741800. Below this size, every float with up to two decimal places is its own shortest decimal.
 */
const TYPED_FLOAT_BELOW = 1e6;

/** The tag that makes a UUID of 16 bytes. */
const UUID = 37n;

/** String references (25), shared values (29), packed CBOR (6, 51, 113) and the older records of `cbor-x` (105). */
const REFERENCES: readonly bigint[] = [6n, 25n, 29n, 51n, 105n, 113n];
/** The bundled strings and the records of `cbor-x`. */
const RECORDS_FIRST = 0xdff9n;
const RECORDS_LAST = 0xe0ffn;

/** True if the tag's content stands for data elsewhere. Without the tag, a filter would see a wrong value. */
function isReference(tag: bigint): boolean {
  return REFERENCES.includes(tag) || (tag >= RECORDS_FIRST && tag <= RECORDS_LAST);
}

/** Returns the integer that a bignum's bytes stand for, or null if they are too many. */
function bignumOf(tag: bigint, bytes: Uint8Array): bigint | null {
  if (bytes.subarray(0, -CBOR_BIGNUM_BYTES_MAX).some((byte) => byte !== 0)) return null;
  const stored = bytes.subarray(-CBOR_BIGNUM_BYTES_MAX).reduce((sum, byte) => (sum << 8n) + BigInt(byte), 0n);
  return tag === BIGNUM ? stored : -1n - stored;
}

/** Returns `mantissa` × 10^`exponent`: a 64-bit integer if it is written as one, else the nearest double or null. */
function numberOf(mantissa: bigint, exponent = 0n): Value {
  if (exponent === 0n && mantissa >= -(2n ** 63n) && mantissa < 2n ** 64n) return mantissa;
  const nearest = Number(`${mantissa}e${exponent}`);
  return Number.isFinite(nearest) ? nearest : null;
}
