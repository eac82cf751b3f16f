/**
 * Reads JSON (RFC 8259) into a tree that keeps what `JSON.parse` loses. We need it for three reasons: filters and
 * requests may contain 64-bit integers, a repeated member must be refused rather than merged, and a syntax error must
 * come with its byte position.
 *
 * Repeated members, escaped unpaired surrogates and numbers too large for a double are valid JSON, so they are left to
 * the caller. `plain-json.ts` refuses all three.
 *
 * Invariants:
 * - No number goes through a double unless the caller asks for one. Members keep their order.
 * - Nodes have half-open UTF-16 ranges into `text`. `positionOf` gives the UTF-8 offset that users see.
 * - Time is linear. Depth and value count are bounded (`core/limits/limits.ts`), so no input can exhaust the stack or the heap.
 */
import { isAscii, isUtf8 } from 'node:buffer';
import { refuse, type ErrorCode } from '../error-codes.js';
import { isWellFormed, type JsonNode, type JsonNumber, type JsonString } from './json-node.js';
import { readNodes } from './json-reader.js';
import { INTEGER_DIGITS_MAX, JSON_DEPTH_MAX } from '../limits/limits.js';
import { byteOffset, refuseIn, type ProblemExtras } from '../text-place.js';

/** A parsed document, with the operations on nodes that need the original text. */
export class JsonDocument {
  readonly text: string;
  readonly root: JsonNode;

  constructor(text: string, root: JsonNode) {
    this.text = text;
    this.root = root;
  }

  /** Returns a value's source text, so a subtree can be passed on without serialising it again. */
  sourceOf(node: JsonNode): string {
    return this.text.slice(node.start, node.end);
  }

  /** Converts a UTF-16 index to a UTF-8 byte offset. It takes linear time, so use it only for errors. */
  positionOf(index: number): number {
    return byteOffset(this.text, index);
  }

  /** Maps an index in a string's unescaped value to the UTF-16 index in the text. */
  indexInString(node: JsonString, index: number): number {
    let at = node.start + 1;
    for (let decoded = 0; decoded < index && at < node.end - 1; decoded += 1) {
      at += this.text.charCodeAt(at) !== BACKSLASH ? 1 : this.text.charCodeAt(at + 1) === LOWER_U ? 6 : 2;
    }
    return at;
  }

  /** Returns the exact integer, or undefined if the literal isn't one or has over `INTEGER_DIGITS_MAX` digits. */
  integerOf(node: JsonNumber): bigint | undefined {
    // The bound comes first: reading a literal of millions of digits as a bigint is not linear.
    if (!node.isInteger || this.digitsOf(node) > INTEGER_DIGITS_MAX) return undefined;
    return BigInt(this.sourceOf(node));
  }

  /** Digits of an integer literal. */
  digitsOf(node: JsonNumber): number {
    return node.end - node.start - (this.text.charCodeAt(node.start) === MINUS ? 1 : 0);
  }

  /** Returns the nearest double, which is infinite for a literal such as `1e999`. */
  doubleOf(node: JsonNumber): number {
    return Number(this.sourceOf(node));
  }

  /** Throws a `Refusal` with `position` and a caret under the character at UTF-16 index `index`. */
  refuseAt(index: number, code: ErrorCode, detail: string, more: ProblemExtras = {}): never {
    return refuseIn(this.text, code)(index, detail, more);
  }
}

/**
 * Parses one JSON value, with only white space around it. A dialect may pass a `depthMax` below `JSON_DEPTH_MAX`.
 *
 * Throws `invalid_request` for invalid JSON, a byte order mark, an unescaped unpaired surrogate or an exceeded limit
 * (then with `limit`). The refusal has `position`, in UTF-8 bytes from 0, and a caret in `detail`.
 */
export function readJson(text: string, depthMax = JSON_DEPTH_MAX): JsonDocument {
  if (!isWellFormed(text)) {
    const index = text.search(/\p{Cs}/u);
    return refuseIn(text)(
      index,
      'The text contains an unpaired surrogate, which is not valid Unicode. Complete the pair or remove it.',
    );
  }
  return new JsonDocument(text, readNodes(text, depthMax));
}

/** As {@link readJson}, from UTF-8 bytes; invalid UTF-8 is refused with the position of its first bad byte. */
export function readJsonBytes(bytes: Uint8Array): JsonDocument {
  if (!isUtf8(bytes)) {
    const position = firstInvalidUtf8(bytes);
    refuse('invalid_request', `The body is not valid UTF-8 at byte ${position}.`, { position });
  }
  const view = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
  const text = view.toString(isAscii(bytes) ? 'latin1' : 'utf8');
  return new JsonDocument(text, readNodes(text));
}

function firstInvalidUtf8(bytes: Uint8Array): number {
  let at = 0;
  while (at < bytes.length) {
    const first = bytes[at]!;
    const length = first < 0x80 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    if (length > 1 && !isUtf8(bytes.subarray(at, at + length))) return at;
    at += length;
  }
  return at;
}

const BACKSLASH = 0x5c;
const LOWER_U = 0x75;
const MINUS = 0x2d;
