"""Tells the failures of TLS that a retry can't fix, and says what to do about each.

A connection that merely ends during the handshake isn't one of them: a balancer does that while the service restarts.
"""

import re
import ssl

from urllib3.exceptions import HTTPError
from urllib3.util.ssl_match_hostname import CertificateError

#: What OpenSSL's versions say if the answer to a handshake isn't TLS. Later in a connection, they mean damage.
NOT_TLS_REASONS = {"WRONG_VERSION_NUMBER", "PACKET_LENGTH_TOO_LONG", "RECORD_LAYER_FAILURE"}

# OpenSSL's X509_V_ERR_CERT_NOT_YET_VALID and _CERT_HAS_EXPIRED, and its _HOSTNAME_MISMATCH and _IP_ADDRESS_MISMATCH.
_OUT_OF_DATE_CODES = {9, 10}
_OTHER_HOST_CODES = {62, 64}
# The codes that only VERIFY_X509_STRICT causes, from X509_V_ERR_PATHLEN_INVALID_FOR_NON_CA to _EC_KEY_EXPLICIT_PARAMS.
_STRICT_CODES = range(80, 95)

_OTHER_HOST = "has a certificate for another host. Use a host name that the certificate lists."
_IDENTIFY = "Pass an ssl_context on which you have called load_cert_chain(CERT_FILE, KEY_FILE)."


class NotTlsError(ssl.SSLError):
    """The server answered the handshake in another protocol."""


def lasting_tls_trouble(error: HTTPError) -> str | None:
    """Return the rest of a sentence that starts with the server's name, or None if a retry may succeed."""
    match next((part for part in error.args if isinstance(part, Exception)), None):
        case NotTlsError():
            return "doesn't answer in TLS. Check the port, or write http:// instead of https://."
        case CertificateError():
            return _OTHER_HOST
        case ssl.SSLCertVerificationError() as cause:
            return _certificate_trouble(getattr(cause, "verify_code", None))
        case ssl.SSLError(reason=str(reason)):
            return _handshake_trouble(reason)
    return None


def _certificate_trouble(code: int | None) -> str:
    if code in _OTHER_HOST_CODES:
        return _OTHER_HOST
    if code in _OUT_OF_DATE_CODES:
        return "has a certificate that has expired or isn't valid yet. Renew it, or correct this machine's clock."
    if code in _STRICT_CODES:
        return (
            "has a certificate or a CA that breaks a rule of RFC 5280. Reissue that certificate, "
            "or pass an ssl_context on which you have set verify_flags &= ~ssl.VERIFY_X509_STRICT."
        )
    return (
        "has a certificate that isn't trusted. Pass ssl_context=ssl.create_default_context(cafile=FILE), "
        "where FILE has its issuer's certificate."
    )


def _handshake_trouble(reason: str) -> str | None:
    if re.search(r"ALERT_(\w*CERTIFICATE|UNKNOWN_CA|ACCESS_DENIED)", reason):
        return f"wants a client certificate that it trusts. {_IDENTIFY}"
    # With TLS 1.2, a server may say no more than this about a missing certificate.
    if "ALERT_HANDSHAKE_FAILURE" in reason:
        return f"wants a client certificate, or shares no cipher with this client. {_IDENTIFY}"
    if re.search(r"ALERT_PROTOCOL_VERSION|UNSUPPORTED_PROTOCOL", reason):
        return "shares no version of TLS with this client. Turn on TLS 1.2 or 1.3 on both sides."
    return None
