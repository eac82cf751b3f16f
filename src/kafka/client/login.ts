/**
 * Logs in to a broker with SASL PLAIN or SCRAM. PLAIN sends the password as it is, so use it only over TLS or on one
 * machine.
 */
import type { BrokerSettings } from '../../config/broker-url.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { BrokerFault } from './broker-fault.js';
import { type Ask, SASL_AUTHENTICATE, SASL_HANDSHAKE } from './questions.js';
import { ScramFault, scramLogin } from './scram.js';

/** Returns how many ms the login is valid, or 0 if it doesn't expire. Throws a {@link BrokerFault}. */
export async function login(
  ask: Ask,
  { mechanism, user, password }: NonNullable<BrokerSettings['login']>,
): Promise<number> {
  const name = mechanism.toUpperCase();
  const { error, mechanisms } = await ask(SASL_HANDSHAKE.question({ mechanism: name }, (reply) => reply));
  if (error !== KAFKA_ERRORS.none) {
    throw new BrokerFault(`doesn't accept logins with ${name}. It accepts: ${mechanisms.join(', ') || 'none'}`, true);
  }
  let lifeMs = 0;
  const exchange = async (message: string): Promise<string> => {
    const answer = await ask(SASL_AUTHENTICATE.question({ bytes: Buffer.from(message) }, (reply) => reply));
    if (answer.error === KAFKA_ERRORS.wrongPassword) {
      throw new BrokerFault(`refuses the user ${user} or the password. Check both in the broker's URL`, true);
    }
    if (answer.error !== KAFKA_ERRORS.none) throw new BrokerFault(`can't log in ${user} (error ${answer.error})`);
    lifeMs = Number(answer.lifeMs);
    return Buffer.from(answer.bytes).toString();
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
