/**
 * Signs with AWS's Signature Version 4: a request to a service such as Glue, or a login to MSK.
 *
 * Whoever receives a signature can use it until it expires, so send one only over TLS or to loopback. `aws4fetch` loads
 * at the first signature.
 */
import type { AwsKeys } from './key-chain.js';
import { lifeMsOf } from './keys.js';

/** The token lifetime that AWS's own signers use. */
const MSK_TOKEN_LIFE_S = 900;

export interface AwsRequest {
  /** The name that the service signs with, such as `glue`. */
  readonly service: string;
  readonly region: string;
  readonly method: string;
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** Returns the request's headers with the signature's added. Get the keys from `awsKeys`, and sign each try anew. */
export async function signedHeaders(request: AwsRequest, keys: AwsKeys): Promise<Record<string, string>> {
  const { AwsV4Signer } = await import('aws4fetch');
  const { headers } = await new AwsV4Signer({ ...request, ...keys }).sign();
  return Object.fromEntries(headers);
}

/** Returns MSK's OAUTHBEARER token: a signed URL in base64url. It fits any broker, and never outlives `keys`. */
export async function mskToken(region: string, keys: AwsKeys): Promise<string> {
  const { AwsV4Signer } = await import('aws4fetch');
  const lifeS = Math.max(1, Math.min(MSK_TOKEN_LIFE_S, Math.floor(lifeMsOf(keys) / 1000)));
  // This host is only signed, never connected to. It has the same domain in AWS China.
  const unsigned = `https://kafka.${region}.amazonaws.com/?Action=kafka-cluster%3AConnect&X-Amz-Expires=${lifeS}`;
  const signer = new AwsV4Signer({ url: unsigned, service: 'kafka-cluster', region, signQuery: true, ...keys });
  const { url } = await signer.sign();
  url.searchParams.set('User-Agent', 'winnow');
  // `URL` writes a space as `+` and leaves `*` alone, but the signature covers them as `%20` and `%2A`.
  return Buffer.from(url.href.replaceAll('+', '%20').replaceAll('*', '%2A')).toString('base64url');
}
