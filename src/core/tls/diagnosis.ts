/** Says why a TLS connection to a server failed, for every kind of server. Each caller knows its own settings. */

/** What the user can do about each cause, as whole sentences without the last full stop. */
export interface TlsAdvice {
  /** How to trust another authority. */
  readonly trust: string;
  /** How to give a client certificate. */
  readonly identify: string;
  /** How to connect without TLS. */
  readonly plain: string;
  /** What to do if the certificate is for another host. */
  readonly rename?: string;
  /** Why else the server may hang up on a new connection. */
  readonly hangUp?: string;
}

export interface TlsTrouble {
  /** Completes a sentence that starts with the server's name. It repeats no address. */
  readonly text: string;
  /** True if a retry would fail in the same way. */
  readonly isFinal: boolean;
  /** Set if the server's certificate is for another host, or the server refuses ours. */
  readonly kind?: 'other_host' | 'client_certificate' | undefined;
}

/** For requests with `fetch`, which has no options for TLS. */
export const HTTPS_ADVICE: TlsAdvice = {
  trust: "Set NODE_EXTRA_CA_CERTS to a PEM file with its issuer's certificate",
  identify: "Winnow can't show one over HTTPS, so use an address that needs none",
  plain: 'write http:// instead of https://',
};

/** The code of an error for a tunnel that a proxy didn't open. Its message is a {@link TlsTrouble}'s text. */
export const NO_TUNNEL = 'WINNOW_NO_TUNNEL';

const UNTRUSTED = /^(UNABLE_TO_(GET_ISSUER|VERIFY)|(DEPTH_ZERO_)?SELF_SIGNED|CERT_(UNTRUSTED|SIGNATURE))/;

/** Errors in our own client certificate or key. For `fetch`, Node parses those only when it connects. */
const OWN_FILES = /^ERR_OSSL_(PEM_|X509_KEY_|UNSUPPORTED|(EVP_)?BAD_DECRYPT)/;

/** Takes the error of a socket or of `fetch`. Returns undefined if TLS isn't the cause. */
export function tlsTrouble(thrown: unknown, advice: TlsAdvice): TlsTrouble | undefined {
  const error = ((thrown as Error | undefined)?.cause ?? thrown) as Partial<Record<string, unknown>> | undefined;
  // The code of an aborted request is a number.
  const [code, message] = [error?.['code'], error?.['message']].map(String) as [string, string];
  if (code === NO_TUNNEL) return { text: message, isFinal: false };
  // If a write meets the failure, the code is EPROTO and only the message has OpenSSL's reason.
  const reason = code === 'EPROTO' ? message.toUpperCase().replaceAll(' ', '_') : code;
  const final = (what: string, remedy: string, kind?: TlsTrouble['kind']): TlsTrouble => ({
    text: `${what} (${code}). ${remedy}`,
    isFinal: true,
    kind,
  });
  if (OWN_FILES.test(code))
    return final(
      "wasn't asked, because the client certificate or its key can't be used",
      "Check that both are PEM text, aren't swapped, and belong together, and that the key has no password",
    );
  if (UNTRUSTED.test(code)) return final("has a certificate that isn't trusted", advice.trust);
  if (code === 'ERR_TLS_CERT_ALTNAME_INVALID')
    return final(
      'has a certificate for another host',
      advice.rename ?? 'Use a host name that the certificate lists',
      'other_host',
    );
  if (code === 'CERT_HAS_EXPIRED' || code === 'CERT_NOT_YET_VALID') {
    const when = code === 'CERT_HAS_EXPIRED' ? 'has expired' : "isn't valid yet";
    return final(`has a certificate that ${when}`, "Renew it or its issuer's, or correct this machine's clock");
  }
  if (/ALERT_(\w*CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)/.test(reason))
    return final('wants a client certificate that it trusts', advice.identify, 'client_certificate');
  // With TLS 1.2, a server may say no more than this about a missing certificate.
  if (/ALERT_HANDSHAKE_FAILURE/.test(reason))
    return final('wants a client certificate, or shares no cipher with Winnow', advice.identify, 'client_certificate');
  if (/ALERT_PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL/.test(reason))
    return final('shares no version of TLS with Winnow', 'Turn on TLS 1.2 or 1.3 there');
  // An answer in another protocol will come again. A server that only hangs up may be restarting.
  const isPlain = /WRONG_VERSION_NUMBER|PACKET_LENGTH_TOO_LONG/.test(reason);
  const otherCause = isPlain || advice.hangUp === undefined ? '' : ` ${advice.hangUp}.`;
  if (isPlain || message.includes('before secure TLS connection'))
    return { text: `can't be reached over TLS.${otherCause} If it doesn't use TLS, ${advice.plain}`, isFinal: isPlain };
  if (/CERT|SIGNATURE|^INVALID_(CA|PURPOSE)$/.test(code))
    return final("has a certificate that can't be used", 'Replace it');
  return /^(ERR_(SSL|TLS)_|EPROTO$)/.test(code) ? { text: `failed in TLS (${code})`, isFinal: false } : undefined;
}

/** True if a retry would fail in the same way, as with a certificate that isn't trusted. */
export function isPermanentTlsFailure(cause: unknown): boolean {
  return tlsTrouble(cause, HTTPS_ADVICE)?.isFinal === true;
}
