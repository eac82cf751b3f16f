"""Failures of TLS: those that last are raised at once, with advice that works.

The last tests use the service's own TLS.
"""

import os
import socket
import ssl
import time
from threading import Thread

import pytest
from conftest import ADDRESS

from winnow_client import SearchIncompleteError, Segment, SegmentRecord, ServiceError, TransportError, Winnow, cel

USES = {
    "call": (TransportError, lambda topic: topic.fields()),
    "change": (TransportError, lambda topic: topic.group("g").create()),
    "search": (SearchIncompleteError, lambda topic: list(topic.search(cel("true")))),
    "scan": (TransportError, lambda topic: list(topic.scan(0, cel("true")))),
    "reader": (TransportError, lambda topic: topic.group("g").reader([0]).poll()),
    "consumer": (TransportError, lambda topic: list(topic.group("g").consumer([0]))),
    "member": (TransportError, lambda topic: list(topic.group("g").consumer())),
}


def never_retry(error):
    raise AssertionError(f"Retried: {error}")


def failure_of(address, context=None, use="call"):
    kind, call = USES[use]
    with Winnow(address, ssl_context=context, on_retry=never_retry) as winnow, pytest.raises(kind) as raised:
        call(winnow.topic("shop", "orders", store="data"))
    assert (raised.value.code, raised.value.retryable) == ("unavailable", False)
    assert not hasattr(raised.value, "__notes__")
    return str(raised.value)


@pytest.mark.parametrize("use", USES)
def test_a_certificate_that_is_not_trusted_is_not_retried(tls_server, use):
    assert "create_default_context(cafile=" in failure_of(
        tls_server.address, ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), use
    )


@pytest.mark.parametrize("is_checked_by_openssl", [True, False])
def test_a_certificate_for_another_host_is_not_retried(tls_server, is_checked_by_openssl):
    tls_server.trusting.check_hostname = is_checked_by_openssl
    assert "another host" in failure_of(tls_server.address.replace("localhost", "127.0.0.1"), tls_server.trusting)


def test_an_expired_certificate_is_not_retried(tls_server):
    tls_server.context.load_cert_chain(tls_server.expired)
    assert "Renew it" in failure_of(tls_server.address, ssl.create_default_context(cafile=tls_server.expired))


def test_a_ca_without_key_usage_is_refused_with_advice_that_works(tls_server):
    tls_server.context.load_cert_chain(os.environ["TLS_FROM_LAX_CA"])
    context = ssl.create_default_context(cafile=os.environ["TLS_LAX_CA"])
    failure = failure_of(tls_server.address, context)
    assert "verify_flags &= ~ssl.VERIFY_X509_STRICT" in failure
    assert "key usage" in failure
    context.verify_flags &= ~ssl.VERIFY_X509_STRICT
    with Winnow(tls_server.address, ssl_context=context) as winnow:
        assert winnow.sources()


def test_tls_to_a_plain_port_is_not_retried():
    assert "write http://" in failure_of(ADDRESS.replace("http:", "https:"))


def test_a_missing_client_certificate_is_not_retried(tls_server):
    tls_server.context.verify_mode = ssl.CERT_REQUIRED
    tls_server.context.load_verify_locations(tls_server.identity)
    assert "load_cert_chain" in failure_of(tls_server.address, tls_server.trusting)
    tls_server.trusting.load_cert_chain(tls_server.identity)
    with Winnow(tls_server.address, ssl_context=tls_server.trusting) as winnow:
        assert winnow.sources()


def test_a_handshake_that_is_cut_off_is_retried(monkeypatch):
    monkeypatch.setattr(time, "sleep", lambda _: None)
    retries = []
    with socket.create_server(("127.0.0.1", 0)) as server:
        Thread(target=lambda: [server.accept()[0].close() for _ in range(6)], daemon=True).start()
        address = f"https://127.0.0.1:{server.getsockname()[1]}"
        with pytest.raises(TransportError):
            Winnow(address, ssl_context=ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT), on_retry=retries.append).sources()
    assert len(retries) == 5


def test_a_change_may_have_been_made_if_an_attempt_arrived_before_tls_failed(tls_server, monkeypatch):
    monkeypatch.setattr(time, "sleep", lambda _: tls_server.context.load_cert_chain(tls_server.expired))
    with (
        Winnow(tls_server.address, ssl_context=tls_server.trusting) as winnow,
        pytest.raises(TransportError, match="may have been made") as raised,
    ):
        winnow.topic("shop", "orders", store="data").group("g").create()
    assert not raised.value.retryable


ONE_WAY, MUTUAL = os.environ["PORT_ONE_WAY"], os.environ["PORT_MUTUAL"]


def trusting(identity=None):
    context = ssl.create_default_context(cafile=os.environ["PORT_CA"])
    if identity:
        context.load_cert_chain(os.environ[identity])
    return context


def scan_at(address, context):
    """The service refuses before it has read so large a request."""
    segment = Segment.of_records(SegmentRecord(offset, bytes(500_000)) for offset in range(8))
    with Winnow(address, ssl_context=context, on_retry=never_retry) as winnow:
        return sum(page.matched for page in winnow.scan("mqtt", "readings", 0, segment, cel("true"), reply="count"))


def test_a_scan_works_with_a_private_ca_and_with_a_client_certificate():
    assert (scan_at(ONE_WAY, trusting()), scan_at(MUTUAL, trusting("PORT_CLIENT"))) == (8, 8)


def test_a_scan_without_the_ca_says_how_to_give_it():
    with pytest.raises(TransportError, match="cafile="):
        scan_at(MUTUAL, None)


@pytest.mark.parametrize(
    ("address", "identity", "cause"),
    [
        (MUTUAL, None, "requires a client certificate"),
        (MUTUAL, "PORT_STRANGER", "refuses the client certificate"),
        (ONE_WAY.replace("https:", "http:"), None, "Write https://"),
    ],
    ids=["no certificate", "another CA", "no TLS"],
)
def test_the_service_says_why_it_distrusts_a_connection_and_nothing_retries(address, identity, cause):
    with pytest.raises(ServiceError, match=cause):
        scan_at(address, trusting(identity))
    with Winnow(address, ssl_context=trusting(identity), on_retry=never_retry) as winnow:
        for _, call in USES.values():
            with pytest.raises(ServiceError, match=cause):
                call(winnow.topic("shop", "orders", store="data"))
