/**
 * Cuts a broker's list of versions down to the table in `apis.ts`.
 *
 *   reply: error i16, [key i16, oldest i16, newest i16], and fields that stay as they are
 */
import { MessageWriter } from '../kafka/protocol/message-writer.js';
import { API_VERSIONS } from '../kafka/protocol/requests.js';
import { PASSED_APIS } from './apis.js';
import { FieldWalk } from './field-walk.js';

/** A reply with this error has the layout of version 0, whichever was asked for. */
const UNSUPPORTED_VERSION = 35;

export function capVersions(body: Buffer, isFlexible: boolean): readonly Uint8Array[] {
  const error = new FieldWalk(body, false).int16();
  const walk = new FieldWalk(body, isFlexible && error !== UNSUPPORTED_VERSION);
  const head = new MessageWriter().int16(walk.int16());
  const list = new MessageWriter();
  let count = 0;
  walk.each(() => {
    const [key, oldest, newest] = [walk.int16(), walk.int16(), walk.int16()];
    const api = PASSED_APIS.get(key);
    if (api === undefined || oldest > api.newest || newest < api.oldest) return;
    list.int16(key).int16(Math.max(oldest, api.oldest)).int16(Math.min(newest, api.newest));
    if (walk.isFlexible) list.noTags();
    count += 1;
  });
  if (walk.isFlexible) head.compactCount(count);
  else head.int32(count);
  return [head.finish(), list.finish(), body.subarray(walk.position)];
}

/** Tells a client that is newer than the table in which version to ask again. */
export function askOlderVersion(): Uint8Array {
  const { oldest, newest } = PASSED_APIS.get(API_VERSIONS.key)!;
  const body = new MessageWriter().int16(UNSUPPORTED_VERSION).int32(1);
  return body.int16(API_VERSIONS.key).int16(oldest).int16(newest).finish();
}
