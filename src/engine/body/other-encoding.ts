/** Recognizes JSON that was sent as MessagePack, and the reverse. The syntax error wouldn't point at that cause. */

/** How a body begins, read as Latin-1: with an object, or with a map whose first key is a short text. */
const JSON_START = /^\s*\{\s*["}]/;
const MSGPACK_START = /^(?:[\x81-\x8f]|\xde..|\xdf....)[\xa1-\xbf]/s;
const START_BYTES = 64;

/** `isMsgpack` is what the sender has declared. */
export function looksLikeOtherEncoding(bytes: Buffer, isMsgpack: boolean): boolean {
  return (isMsgpack ? JSON_START : MSGPACK_START).test(bytes.toString('latin1', 0, START_BYTES));
}
