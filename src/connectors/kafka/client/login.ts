/**
 * Logs in to a broker with SASL PLAIN, SCRAM or OAUTHBEARER (RFC 7628), which also carries IAM logins. Only SCRAM hides
 * the password or token, so use the others only over TLS or on one machine.
 */
import { type IamLogin, kafkaMechanismOf, type Login, type TokenLogin } from '../../../config/broker-url.js';
import { BrokerFault } from '../../remote/retries.js';
import { KAFKA_ERRORS } from '../protocol/error-codes.js';
import { type SendRequest, SASL_AUTHENTICATE, SASL_HANDSHAKE } from './requests.js';
import { quotedReason, refusedUser } from './refusal-reason.js';
import { ScramFault, scramLogin } from './scram.js';
import { type BearerToken, iamTokenFor, tokenFor } from './tokens.js';

/** Returns how many ms the login is valid, or 0 if it doesn't expire. Throws a {@link BrokerFault}. */
export type LogIn = (send: SendRequest) => Promise<number>;

/** Sends a message to the broker, and returns its answer. */
type Exchange = (message: string) => Promise<string>;

type Refusal = (reason: string | null) => BrokerFault;

/** What to do if the broker refuses the password, and if its port has no SASL. */
export interface LoginAdvice {
  readonly password: string;
  readonly noSasl: string;
}

/** MSK limits logins per second. It rejects the excess with the code for wrong credentials, and this text. */
const MSK_IS_BUSY = 'Too many connects';
const URL_ADVICE: LoginAdvice = {
  password: "Check both in the broker's URL or client file",
  noSasl: 'remove the credentials from the URL or client file',
};

/** Gets a token if one is needed, so that no connection waits for it. Throws a {@link BrokerFault}. */
export async function prepareLogin(login: Login, advice = URL_ADVICE): Promise<LogIn> {
  if (login.mechanism === 'aws-iam') {
    const check = `Check that they are the right ones, that their policy allows kafka-cluster:Connect, and that the cluster is in ${login.region}`;
    return loginByToken(login, advice, await iamTokenFor(login), `refuses Winnow's AWS keys. ${check}`);
  }
  if (login.mechanism === 'oauthbearer') {
    const check = "Check its expiry, issuer and audience, and the URL's extensions. The broker's log may tell more";
    return loginByToken(login, advice, await tokenFor(login), `refuses the token. ${check}`);
  }
  const { mechanism, user, password } = login;
  const refusal: Refusal = (reason) =>
    new BrokerFault(`${refusedUser(user)}. ${advice.password}${quotedReason(reason, password)}`, true);
  if (mechanism === 'plain')
    return loginBy(login, password, advice, refusal, (exchange) => exchange(`\0${user}\0${password}`));
  const hash = mechanism === 'scram-sha-256' ? 'sha256' : 'sha512';
  return loginBy(login, password, advice, refusal, (exchange) =>
    scramLogin(hash, user, password, exchange).catch((thrown: unknown) => {
      throw thrown instanceof ScramFault ? new BrokerFault(`can't be trusted: ${thrown.message}`, true) : thrown;
    }),
  );
}

function loginByToken(login: TokenLogin | IamLogin, advice: LoginAdvice, token: BearerToken, refused: string): LogIn {
  const refusal: Refusal = (reason) => {
    const said = quotedReason(reason, token.text);
    if (reason?.includes(MSK_IS_BUSY)) return new BrokerFault(`takes no more authentication requests just now${said}`);
    return new BrokerFault(refused + said, !token.drop(), login.mechanism === 'aws-iam' ? 'aws_keys' : undefined);
  };
  const members = [`auth=Bearer ${token.text}`, ...('extensions' in login ? login.extensions : [])];
  return loginBy(login, token.text, advice, refusal, async (exchange) => {
    // A broker that accepts the token sends an empty answer.
    const answer = await exchange(`n,,\u0001${members.join('\u0001')}\u0001\u0001`);
    if (answer !== '') throw refusal(answer);
  });
}

/** `secret` is the password or token, which no message may repeat. */
function loginBy(
  login: Login,
  secret: string,
  advice: LoginAdvice,
  refusal: Refusal,
  authenticate: (exchange: Exchange) => Promise<unknown>,
): LogIn {
  const name = kafkaMechanismOf(login);
  return async (send) => {
    const { error, mechanisms } = await send(SASL_HANDSHAKE.createRequest({ mechanism: name }, (reply) => reply));
    if (error !== KAFKA_ERRORS.none) {
      const others = mechanisms.join(', ') || `none on this port, so ${advice.noSasl}`;
      throw new BrokerFault(`doesn't accept authentication with ${name}. It accepts: ${others}`, true);
    }
    let lifeMs = 0;
    await authenticate(async (message) => {
      const answer = await send(SASL_AUTHENTICATE.createRequest({ bytes: Buffer.from(message) }, (reply) => reply));
      if (answer.error === KAFKA_ERRORS.wrongPassword) throw refusal(answer.errorMessage);
      if (answer.error !== KAFKA_ERRORS.none)
        throw new BrokerFault(
          `can't log Winnow in (error ${answer.error})${quotedReason(answer.errorMessage, secret)}`,
        );
      lifeMs = Number(answer.lifeMs);
      return Buffer.from(answer.bytes).toString();
    });
    return lifeMs;
  };
}
