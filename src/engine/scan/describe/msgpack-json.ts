/**
 * Turns a MessagePack payload straight into its JSON, without building its values.
 *
 * Invariant: the JSON is what `readableJson` prints for the reference decoder's value. There is no result for a
 * payload that is malformed or unusual, such as one with an extension or a repeated key. The caller must decode that.
 */
import { SLOT_DOUBLE, SLOT_INTEGER, SLOT_NULL, SLOT_TRUE, Slots } from '../../../core/record/slots.js';
import { BOOLEAN, FLOAT, INTEGER, LIST, MAP, MsgpackCursor, TEXT } from '../../codec/msgpack/cursor.js';
import type { DecoderLimits } from '../../codec/walker.js';
import { JsonOutput, literal } from '../pages/json-output.js';

/** The output buffer is kept, and a payload's JSON is at most six times as long as the payload. */
const PAYLOAD_BYTES_MAX = 64 * 1024;

/** Each key of a map is compared with all keys before it. */
const KEYS_MAX = 256;

const GAVE_UP = -1;
const [COMMA, COLON] = [literal(','), literal(':')];
const BRACKETS = { list: [literal('['), literal(']')], map: [literal('{'), literal('}')] } as const;

const cursor = new MsgpackCursor();
const scalar = new Slots(1);
const output = new JsonOutput();

export function msgpackJson(payload: Uint8Array, { maxDepth, maxPayloadBytes }: DecoderLimits): string | undefined {
  if (payload.length > Math.min(maxPayloadBytes, PAYLOAD_BYTES_MAX)) return undefined;
  cursor.open(payload, payload.length);
  output.length = 0;
  return writeValue(0, maxDepth) === payload.length ? output.bytes.toString('utf8', 0, output.length) : undefined;
}

/** Returns the position after the value, or GAVE_UP. Lists and maps may nest `depthLeft` more levels. */
function writeValue(start: number, depthLeft: number): number {
  const content = cursor.head(start);
  const { family, length } = cursor;
  if (content < 0 || depthLeft < 0) return GAVE_UP;
  if (family >= LIST) return writeEntries(content, length, family === MAP, depthLeft - 1);
  const isScalar = family >= INTEGER && family <= FLOAT && !(family === FLOAT && length === 4);
  const isWritten = family === TEXT ? writeText(content, content + length) : isScalar && writeScalar(start);
  return isWritten ? content + length : GAVE_UP;
}

function writeEntries(first: number, count: number, isMap: boolean, depthLeft: number): number {
  if (isMap && count > KEYS_MAX) return GAVE_UP;
  const brackets = isMap ? BRACKETS.map : BRACKETS.list;
  const keyHashes: number[] = [];
  let at = first;
  output.literal(brackets[0]);
  for (let index = 0; index < count && at >= 0; index++) {
    if (index > 0) output.literal(COMMA);
    if (isMap) {
      const key = cursor.head(at);
      at = key + cursor.length;
      if (key < 0 || cursor.family !== TEXT || !writeText(key, at)) return GAVE_UP;
      let hash = 0;
      for (let byte = key; byte < at; byte++) hash = (31 * hash + cursor.bytes[byte]!) & 0xffffff;
      if (keyHashes.includes(hash)) return GAVE_UP;
      keyHashes.push(hash);
      output.literal(COLON);
    }
    at = writeValue(at, depthLeft);
  }
  output.literal(brackets[1]);
  return at;
}

function writeText(start: number, end: number): boolean {
  const { length } = output;
  if (output.plainString(cursor.view, start, end)) return true;
  if (!cursor.isUtf8(start, end)) return false;
  output.length = length;
  output.json(JSON.stringify(Buffer.from(cursor.bytes.subarray(start, end)).toString()));
  return true;
}

/** Returns false for an integer beyond 2^53, and for a double that isn't finite. */
function writeScalar(start: number): boolean {
  cursor.putScalar(scalar, 0, start);
  const kind = scalar.kinds[0];
  const number = scalar.numbers[0]!;
  if (kind === SLOT_NULL) output.json('null');
  else if (cursor.family === BOOLEAN) output.json(String(kind === SLOT_TRUE));
  else if (kind === SLOT_INTEGER && number >= 0) output.unsigned(number);
  else if (kind === SLOT_INTEGER || (kind === SLOT_DOUBLE && Number.isFinite(number))) output.json(String(number));
  else return false;
  return true;
}
