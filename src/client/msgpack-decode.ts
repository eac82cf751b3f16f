/**
 * Decodes the maps of a MessagePack reply while its bytes arrive. It uses no library and no `Buffer`, so that it runs
 * wherever `fetch` does.
 *
 * Invariants: the time is linear however the bytes are split, and a length takes no memory before its bytes have arrived. A `bin` becomes a
 * `Uint8Array` with its own buffer, so a record that is kept or transferred doesn't take its whole page with it.
 */
import { ReplyError } from './errors.js';

type Members = Record<string, unknown>;

/** A map or an array that still lacks items. */
interface Container {
  readonly value: Members | unknown[];
  /** In a map, keys and values each count as an item. */
  itemsLeft: number;
  key: string;
  readonly parent: Container | undefined;
}

const UTF8 = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true });

/** By a value's first byte from `c0` on: the width of the number or length that follows. −1 is for unused codes. */
// prettier-ignore
const WIDTHS = [
  0, -1, 0, 0, 1, 2, 4, -1, -1, -1, 4, 8, 1, 2, 4, 8,
  1, 2, 4, 8, -1, -1, -1, -1, -1, 1, 2, 4, 2, 4, 2, 4,
];

/** PERF: names repeat in every record. Comparing one with a cached string is much faster than `TextDecoder`. */
const CACHED_TEXT_BYTES_MAX = 24;
const CACHED_TEXTS = 1024;

/** What `readToken` returns if the bytes end within the token, and if the token has opened a container. */
const INCOMPLETE = Symbol();
const OPENED = Symbol();

const cachedTexts = Array<string>(CACHED_TEXTS).fill('');

export class MsgpackDecoder {
  private bytes: Uint8Array = new Uint8Array(0);
  private view = new DataView(this.bytes.buffer);
  private at = 0;
  private open: Container | undefined;
  /** The chunks after `bytes`, and their total length. */
  private readonly waiting: Uint8Array[] = [];
  private waitingBytes = 0;
  /** The fewest bytes after `bytes` that the token at `at` needs. */
  private bytesMissing = 0;

  /** True if there are bytes after the last map that {@link next} has returned. */
  get hasRest(): boolean {
    return this.open !== undefined || this.at < this.bytes.length || this.waitingBytes > 0;
  }

  /** Adds the reply's next bytes. */
  add({ buffer, byteOffset, length }: Uint8Array): void {
    // The chunk may be a `Buffer`, whose `slice` doesn't copy.
    this.waiting.push(new Uint8Array(buffer, byteOffset, length));
    this.waitingBytes += length;
  }

  /** Returns the next complete map, or undefined if it needs more bytes. Throws a `ReplyError` for any other value. */
  next(): Members | undefined {
    for (;;) {
      let value = this.readToken();
      if (value === INCOMPLETE) {
        if (this.waitingBytes < this.bytesMissing) return undefined;
        this.takeWaiting();
      } else if (value !== OPENED) {
        let { open } = this;
        for (; open !== undefined && addItem(open, value); open = open.parent) value = open.value;
        this.open = open;
        if (open !== undefined) continue;
        if (value === null || Object.getPrototypeOf(value) !== Object.prototype) throw malformed();
        return value as Members;
      }
    }
  }

  /** Goes on to the next chunk. Only a token that lies in several chunks is copied. */
  private takeWaiting(): void {
    const { waiting } = this;
    const begun = this.bytes.subarray(this.at);
    let bytes: Uint8Array;
    if (begun.length === 0) bytes = waiting.shift()!;
    else {
      bytes = new Uint8Array(begun.length + this.bytesMissing);
      bytes.set(begun);
      let used = 0;
      for (let filled = begun.length; filled < bytes.length;) {
        const part = waiting[used]!.subarray(0, bytes.length - filled);
        bytes.set(part, filled);
        filled += part.length;
        if (part.length === waiting[used]!.length) used++;
        else waiting[used] = waiting[used]!.subarray(part.length);
      }
      waiting.splice(0, used);
    }
    this.waitingBytes -= bytes.length - begun.length;
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    this.at = 0;
  }

  private readToken(): unknown {
    const { bytes, view, at } = this;
    if (!this.has(at + 1)) return INCOMPLETE;
    const code = bytes[at]!;
    if (code >= 0xa0 && code < 0xc0) return this.readText(at + 1, code & 0x1f);
    const start = at + 1;
    if (code < 0xc0 || code >= 0xe0) {
      this.at = start;
      if (code < 0x80 || code >= 0xe0) return view.getInt8(at);
      return code < 0x90 ? this.begin({}, 2 * (code & 0x0f)) : this.begin([], code & 0x0f);
    }
    const width = WIDTHS[code - 0xc0]!;
    if (width < 0) throw malformed();
    const end = start + width;
    if (!this.has(end)) return INCOMPLETE;
    let unsigned = 0;
    for (let index = start; index < end; index++) unsigned = unsigned * 256 + bytes[index]!;
    if (code >= 0xc4 && code <= 0xc6) return this.readBytes(end, unsigned);
    if (code >= 0xd9 && code <= 0xdb) return this.readText(end, unsigned);
    this.at = end;
    if (code <= 0xc3) return code === 0xc0 ? null : code === 0xc3;
    if (code <= 0xcb) return code === 0xca ? view.getFloat32(start) : view.getFloat64(start);
    if (code >= 0xdc) return code >= 0xde ? this.begin({}, 2 * unsigned) : this.begin([], unsigned);
    const isNegative = code >= 0xd0 && bytes[start]! >= 0x80;
    if (width < 8) return isNegative ? unsigned - 256 ** width : unsigned;
    if (unsigned <= Number.MAX_SAFE_INTEGER) return unsigned;
    const exact = isNegative ? view.getBigInt64(start) : view.getBigUint64(start);
    return Number.isSafeInteger(Number(exact)) ? Number(exact) : exact;
  }

  private begin(value: Container['value'], itemsLeft: number): unknown {
    if (itemsLeft === 0) return value;
    this.open = { value, itemsLeft, key: '', parent: this.open };
    return OPENED;
  }

  private readBytes(start: number, length: number): unknown {
    if (!this.has(start + length)) return INCOMPLETE;
    this.at = start + length;
    return this.bytes.slice(start, this.at);
  }

  private readText(start: number, length: number): unknown {
    if (!this.has(start + length)) return INCOMPLETE;
    this.at = start + length;
    const { bytes } = this;
    if (length > CACHED_TEXT_BYTES_MAX) return decodeText(bytes, start, length);
    let hash = 0;
    for (let index = 0; index < length; index++) hash = (hash * 31 + bytes[start + index]!) & (CACHED_TEXTS - 1);
    const cached = cachedTexts[hash]!;
    let isSame = cached.length === length;
    for (let index = 0; isSame && index < length; index++) isSame = cached.charCodeAt(index) === bytes[start + index];
    if (isSame) return cached;
    const text = decodeText(bytes, start, length);
    // Only in ASCII does each character have the value of its byte.
    if (text.length === length) cachedTexts[hash] = text;
    return text;
  }

  /** True if the bytes up to `end` have arrived. */
  private has(end: number): boolean {
    if (end <= this.bytes.length) return true;
    this.bytesMissing = end - this.bytes.length;
    return false;
  }
}

/** Returns true if the item completes its container. */
function addItem(container: Container, item: unknown): boolean {
  const { value } = container;
  const itemsLeft = --container.itemsLeft;
  if (Array.isArray(value)) value.push(item);
  else if (itemsLeft % 2 === 0) value[container.key] = item;
  else if (typeof item === 'string' && item !== '__proto__') container.key = item;
  else throw malformed();
  return itemsLeft === 0;
}

function decodeText(bytes: Uint8Array, start: number, length: number): string {
  try {
    return UTF8.decode(bytes.subarray(start, start + length));
  } catch (cause) {
    throw malformed({ cause });
  }
}

/** Decodes a whole reply, which must be exactly one map. */
export function decodeMsgpack(bytes: Uint8Array): Members {
  const decoder = new MsgpackDecoder();
  decoder.add(bytes);
  const members = decoder.next();
  if (members === undefined || decoder.hasRest) throw malformed();
  return members;
}

function malformed(options?: ErrorOptions): ReplyError {
  return new ReplyError("The reply can't be read as MessagePack. Check any proxy in between.", options);
}
