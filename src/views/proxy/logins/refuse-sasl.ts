/** Answers the SASL requests of a client whose certificate is its login, as a broker's SSL port does. */
import { KAFKA_ERRORS } from '../../../connectors/kafka/protocol/error-codes.js';
import { SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../../../connectors/kafka/protocol/messages.js';
import type { Request } from '../request.js';

export const NO_SASL = "the client's certificate is its identity here, so set its security.protocol to SSL";

/** Returns the reply's body, or undefined for any other request. */
export function refuseSasl({ name, version }: Request): Uint8Array | undefined {
  const error = KAFKA_ERRORS.illegalSaslState;
  if (name === 'SaslHandshake') return SASL_HANDSHAKE.reply.write({ error, mechanisms: [] }, version);
  if (name !== 'SaslAuthenticate') return undefined;
  return SASL_AUTHENTICATE.reply.write({ error, errorMessage: NO_SASL, bytes: new Uint8Array(), lifeMs: 0n }, version);
}
