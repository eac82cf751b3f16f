/**
 * Sends a signed `GetSchemaVersion` to AWS Glue, and classifies its errors by name, since most have the status 400.
 * Invariants: only `EntityNotFoundException` means that there is no such schema. AWS's error messages name the role and
 * other topics' schemas. Our messages reach API callers, so they repeat only the error's name.
 */
import { AwsKeysFault } from '../aws/key-chain.js';
import { awsKeys, type HeldKeys } from '../aws/keys.js';
import { signedHeaders } from '../aws/sign.js';
import type { HttpReply } from '../../config/fetch-with-tls.js';
import type { GlueSettings } from '../../config/glue-url.js';
import {
  type Attempt,
  bodyIn,
  type Exchange,
  sendWithRetries,
  type RegistryConnection,
  refuseUnavailable,
  type ReplyBody,
  RETRIED_STATUSES,
  retryAfterMsIn,
} from './request.js';

const HEADERS = { 'content-type': 'application/x-amz-json-1.1', 'x-amz-target': 'AWSGlue.GetSchemaVersion' };

/** An error's name may stand between a namespace and a URL, as in `com.amazonaws.glue#NAME:http://…`. */
const ERROR_NAME = /^(?:[\w.]*#)?(\w{1,64})(?::|$)/;

const THROTTLED = /^(Throttl|TooManyRequests|RequestLimitExceeded|RequestThrottled)/;
const TRANSIENT = /^(InternalService|InternalFailure|ServiceUnavailable|OperationTimeout|RequestTimeout)/;
const BAD_KEYS = /^(ExpiredToken|UnrecognizedClient|InvalidClientTokenId|InvalidSignature|SignatureDoesNotMatch)/;
const BAD_TIME = /^(RequestExpired|RequestTimeTooSkewed|RequestInTheFuture)/;
/** `InvalidSignatureException` stands for a wrong secret too, so its message decides. */
const BAD_TIME_MESSAGE = /^Signature (expired|not yet current)/;

/** Returns Glue's reply, or undefined if it has no such version. Throws `unavailable`. */
export async function getSchemaVersion(
  connection: RegistryConnection,
  { region, endpoint: url }: GlueSettings,
  parameters: object,
): Promise<ReplyBody | undefined> {
  const request = { method: 'POST', headers: HEADERS, body: JSON.stringify(parameters) };
  let held: HeldKeys;
  const exchange: Exchange = {
    url,
    async prepare() {
      held = await awsKeys(region).catch(refuseWithoutKeys);
      return { ...request, headers: await signedHeaders({ ...request, service: 'glue', region, url }, held.keys) };
    },
    judge: (reply, text) => (reply.status === 200 ? { text } : classifyError(reply, bodyIn(text), held)),
  };
  const attempt = await sendWithRetries(connection, exchange);
  if ('failure' in attempt) refuseUnavailable(attempt.failure);
  if (attempt.text === undefined) return undefined;
  const version = bodyIn(attempt.text);
  if (typeof version['SchemaVersionId'] === 'string') return version;
  return refuseUnavailable("answered with something other than a schema. Check Glue's address");
}

function refuseWithoutKeys(thrown: unknown): never {
  if (thrown instanceof AwsKeysFault) refuseUnavailable(thrown.message);
  throw thrown;
}

function classifyError({ status, headers }: HttpReply, body: ReplyBody, held: HeldKeys): Attempt {
  const type = body['__type'] ?? headers.get('x-amzn-errortype');
  const name = (typeof type === 'string' ? ERROR_NAME.exec(type)?.[1] : undefined) ?? '';
  if (name === 'EntityNotFoundException') return { text: undefined };
  const failure = `answered with ${name === '' ? `status ${status}` : name}`;
  const retryAfterMs = retryAfterMsIn(headers);
  if (THROTTLED.test(name) || status === 429)
    return { failure: `${failure}: AWS limits the account's requests. Try again`, retryAfterMs, isThrottled: true };
  if (TRANSIENT.test(name) || RETRIED_STATUSES.includes(status)) return { failure, retryAfterMs };
  const final = (advice: string): Attempt => ({ failure: `${failure}. ${advice}`, retryAfterMs: Infinity });
  if (name.startsWith('AccessDenied')) return final(`Allow Winnow's AWS role or user glue:GetSchemaVersion on "*"`);
  if (BAD_TIME.test(name) || BAD_TIME_MESSAGE.test(String(body['message'] ?? body['Message'])))
    return final("This machine's clock differs from AWS's. Set it right");
  if (!BAD_KEYS.test(name)) return final("Check the region and Glue's address");
  const refused = final(name.startsWith('Expired') ? "Renew Winnow's AWS keys" : "Check Winnow's AWS keys");
  // If the keys came from the cache, they may have been replaced since. Retry with fresh ones.
  return held.drop() ? { ...refused, retryAfterMs: 0 } : refused;
}
