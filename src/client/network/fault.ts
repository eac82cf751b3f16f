/** Explains why `fetch` failed. Node names the cause in a code, and a browser doesn't. */
import {
  HTTPS_ADVICE,
  isPermanentTlsFailure,
  NO_TUNNEL,
  type TlsAdvice,
  tlsTrouble,
} from '../../core/tls/diagnosis.js';

const ADVICE = 'Check the address and that the service is running.';

const CLIENT_ADVICE: TlsAdvice = {
  ...HTTPS_ADVICE,
  trust: `${HTTPS_ADVICE.trust}. If the client's option fetch has its own CAs, add it there`,
  identify: "Show one with the client's option fetch, as in docs/reference/client.md",
};

/** The faults that come before any byte of the request is sent. */
const NOT_CONNECTED = new Map([
  ['ECONNREFUSED', 'the connection was refused'],
  ['ENOTFOUND', 'its host name is unknown'],
  ['EAI_AGAIN', 'its host name could not be looked up'],
  ['UND_ERR_CONNECT_TIMEOUT', 'the connection or its TLS handshake timed out'],
  [NO_TUNNEL, 'the proxy opened no tunnel'],
]);

/** Returns the error message. `request` is a text such as `GET /v1/views at http://127.0.0.1:7373`. */
export function networkFaultText(cause: unknown, request: string, advice = CLIENT_ADVICE): string {
  const trouble = tlsTrouble(cause, advice);
  if (trouble !== undefined) return `The service (${request}) ${trouble.text}.`;
  const why = whyNotConnected(cause);
  if (why === undefined) return `The service was not reached, or broke off (${request}). ${ADVICE}`;
  return `The service was not reached (${request}): ${why}. ${ADVICE}`;
}

/** False only if the request is known not to have been sent. */
export function mayHaveArrived(cause: unknown): boolean {
  return whyNotConnected(cause) === undefined && !isPermanentTlsFailure(cause);
}

function whyNotConnected(cause: unknown): string | undefined {
  return NOT_CONNECTED.get(socketCodeOf(cause) ?? '');
}

/** Such as `ECONNREFUSED`. */
export function socketCodeOf(cause: unknown): string | undefined {
  return (cause as { cause?: { code?: string } } | undefined)?.cause?.code;
}
