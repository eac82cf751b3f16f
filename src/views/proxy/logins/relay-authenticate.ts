/** Relays a client's SaslAuthenticate, and notes for private views when its session expires. */
import { SASL_AUTHENTICATE, SASL_LIFE_FROM } from '../../../connectors/kafka/protocol/messages.js';
import { type Request, requestAfter } from '../request.js';
import type { Rights } from '../rights.js';

/**
 * Returns the reply's body. The broker expires a session even if the client's version has no field for the lifetime, so
 * such a request is sent in the next version, with the same body.
 */
export async function relayAuthenticate(
  request: Request,
  forward: (request: Request, body: Uint8Array) => Promise<Buffer>,
  rights: Rights,
  sentAtMs: number,
): Promise<Uint8Array> {
  const isTooOld = request.version < SASL_LIFE_FROM;
  const sent = isTooOld ? requestAfter(request, request.name, SASL_LIFE_FROM, request.body) : request;
  const body = await forward(sent, sent.body);
  const reply = SASL_AUTHENTICATE.reply.read(body, sent.version);
  rights.noteLogin(sentAtMs, Number(reply.lifeMs));
  return isTooOld ? SASL_AUTHENTICATE.reply.write(reply, request.version) : body;
}
