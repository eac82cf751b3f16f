/** The reference decoder of the codec `text`: the whole payload is one string (docs/reference/payloads.md). */
import { TOO_LARGE } from '../../../core/record/verdict.js';
import type { Decoded } from '../value.js';
import type { DecoderLimits } from '../walker.js';

const utf8 = new TextDecoder('utf-8', { ignoreBOM: true });

/** Decodes the payload. Bytes that aren't UTF-8 become U+FFFD, so the only reason is `too_large`. */
export function decodeText(payload: Uint8Array, limits: DecoderLimits): Decoded {
  if (payload.length > limits.maxPayloadBytes) return { ok: false, reason: TOO_LARGE };
  return { ok: true, value: utf8.decode(payload) };
}
