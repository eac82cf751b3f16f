/**
 * Logs in to a broker with SASL PLAIN or SCRAM. PLAIN sends the password as it is, so use it only over TLS or on one
 * machine.
 */
import type { BrokerSettings } from '../../config/broker-url.js';
import { BrokerFault } from './broker-fault.js';
import type { MessageReader } from '../protocol/message-reader.js';
import { MessageWriter } from '../protocol/message-writer.js';
import { type Ask, KAFKA_ERRORS, SASL_AUTHENTICATE, SASL_HANDSHAKE } from '../protocol/requests.js';
import { ScramFault, scramLogin } from './scram.js';

/** Returns how many ms the login is valid, or 0 if it doesn't expire. Throws a {@link BrokerFault}. */
export async function login(
  ask: Ask,
  { mechanism, user, password }: NonNullable<BrokerSettings['login']>,
): Promise<number> {
  const name = mechanism.toUpperCase();
  const { error, known } = await ask(SASL_HANDSHAKE, () => new MessageWriter().text(name), readHandshake);
  if (error !== KAFKA_ERRORS.none) {
    throw new BrokerFault(`doesn't accept logins with ${name}. It accepts: ${known.join(', ') || 'none'}`, true);
  }
  let lifeMs = 0;
  const exchange = async (message: string): Promise<string> => {
    const answer = await ask(
      SASL_AUTHENTICATE,
      () => new MessageWriter().bytes(Buffer.from(message)),
      readAuthentication,
    );
    if (answer.error === KAFKA_ERRORS.wrongPassword) {
      throw new BrokerFault(`refuses the user ${user} or the password. Check both in the broker's URL`, true);
    }
    if (answer.error !== KAFKA_ERRORS.none) throw new BrokerFault(`can't log in ${user} (error ${answer.error})`);
    lifeMs = answer.lifeMs;
    return answer.text;
  };
  if (mechanism === 'plain') {
    await exchange(`\0${user}\0${password}`);
    return lifeMs;
  }
  try {
    await scramLogin(mechanism === 'scram-sha-256' ? 'sha256' : 'sha512', user, password, exchange);
  } catch (thrown) {
    if (!(thrown instanceof ScramFault)) throw thrown;
    throw new BrokerFault(`can't be trusted: ${thrown.message}`, true);
  }
  return lifeMs;
}

/** SaslHandshake reply: error i16, [mechanism] */
function readHandshake(reply: MessageReader): { readonly error: number; readonly known: readonly string[] } {
  return { error: reply.int16(), known: reply.array(() => reply.text()) };
}

/** SaslAuthenticate reply: error i16, message, bytes, lifetime in ms i64 */
function readAuthentication(reply: MessageReader): {
  readonly error: number;
  readonly text: string;
  readonly lifeMs: number;
} {
  const error = reply.int16();
  reply.text();
  return { error, text: reply.bytes().toString('utf8'), lifeMs: Number(reply.int64()) };
}
