/**
 * SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802), the client's side: the password never leaves this process, and the broker
 * has to prove that it knows it too.
 *
 *   client  n,,n=USER,r=NONCE
 *   broker  r=NONCE+ITS OWN,s=SALT,i=ITERATIONS
 *   client  c=biws,r=NONCE+ITS OWN,p=PROOF
 *   broker  v=SIGNATURE
 */
import { createHash, createHmac, pbkdf2, randomBytes, timingSafeEqual } from 'node:crypto';
import { promisify } from 'node:util';
import { SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN } from '../../../core/limits/broker-limits.js';

export type ScramHash = 'sha256' | 'sha512';

/** The broker's answer isn't valid SCRAM, or the broker doesn't know the password. */
export class ScramFault extends Error {
  override readonly name = 'ScramFault';
}

const NONCE_BYTES = 24;
/** `n,,` in base64: no channel binding. */
const CHANNEL = 'biws';

/** Logs in: `exchange` sends a message to the broker and returns its answer. Throws a {@link ScramFault}. */
export async function scramLogin(
  hash: ScramHash,
  user: string,
  password: string,
  exchange: (message: string) => Promise<string>,
  nonce: string = randomBytes(NONCE_BYTES).toString('base64'),
): Promise<void> {
  const first = `n=${user.replaceAll('=', '=3D').replaceAll(',', '=2C')},r=${nonce}`;
  const challenge = await exchange(`n,,${first}`);
  const { r: sharedNonce = '', s: salt = '', i: iterations = '' } = membersOf(challenge);
  if (!sharedNonce.startsWith(nonce) || sharedNonce === nonce) throw new ScramFault('the broker changed the nonce');
  const count = Number(iterations);
  if (!(count >= SCRAM_ITERATIONS_MIN && count <= SCRAM_ITERATIONS_MAX)) {
    throw new ScramFault(
      `the broker asks for ${iterations} iterations, not ${SCRAM_ITERATIONS_MIN}…${SCRAM_ITERATIONS_MAX}`,
    );
  }
  const mac = (key: Uint8Array, text: string): Buffer => createHmac(hash, key).update(text).digest();
  const length = createHash(hash).digest().length;
  // The RFC normalises the password, but Kafka takes its UTF-8 bytes as they are.
  const salted = await promisify(pbkdf2)(password, Buffer.from(salt, 'base64'), count, length, hash);
  const clientKey = mac(salted, 'Client Key');
  const storedKey = createHash(hash).update(clientKey).digest();
  const last = `c=${CHANNEL},r=${sharedNonce}`;
  const signed = `${first},${challenge},${last}`;
  const signature = mac(storedKey, signed);
  const proof = clientKey.map((byte, at) => byte ^ signature[at]!);
  const { v: verdict = '' } = membersOf(await exchange(`${last},p=${Buffer.from(proof).toString('base64')}`));
  const expected = mac(mac(salted, 'Server Key'), signed);
  const given = Buffer.from(verdict, 'base64');
  if (given.length !== expected.length || !timingSafeEqual(given, expected)) {
    throw new ScramFault("the broker can't prove that it knows the password");
  }
}

/** `r=abc,s=def` as an object. */
function membersOf(message: string): Partial<Record<string, string>> {
  return Object.fromEntries(message.split(',').map((member) => [member.slice(0, 1), member.slice(2)]));
}
