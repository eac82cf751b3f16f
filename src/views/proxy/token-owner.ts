/**
 * Extracts the owner of the token in an OAUTHBEARER login. The token isn't verified here, because the broker does so.
 */
import { SASL_AUTHENTICATE } from '../../connectors/kafka/protocol/messages.js';
import type { Request } from './request.js';

/** `n,as, SOH auth=Bearer TOKEN SOH`. A JWT is `header.claims.signature`, and IAM's token is a signed URL. */
// oxlint-disable-next-line no-control-regex -- SOH separates the parts.
const BEARER = /^n,[^,]*,\x01auth=Bearer +([\w-]+)(?:\.([\w-]+)\.)?/i;

export interface TokenOwner {
  /** A JWT's subject, or the id of an IAM token's access key. */
  readonly name: string;
  /** Absent for IAM. */
  readonly issuer?: string;
}

/** Returns undefined if the token is neither a JWT nor an AWS IAM token. */
export function tokenOwner({ version, body }: Request): TokenOwner | undefined {
  const message = Buffer.from(SASL_AUTHENTICATE.request.read(body, version).bytes).toString();
  const [, first = '', claims] = BEARER.exec(message) ?? [];
  const text = Buffer.from(claims ?? first, 'base64url').toString();
  try {
    if (claims === undefined) {
      const name = new URL(text).searchParams.get('X-Amz-Credential')?.split('/', 1)[0];
      return name ? { name } : undefined;
    }
    const { iss = '', sub } = JSON.parse(text);
    return typeof sub === 'string' && typeof iss === 'string' ? { name: sub, issuer: iss } : undefined;
  } catch {
    return undefined;
  }
}
