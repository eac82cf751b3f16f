"""Fixtures for the service that client.plain.test.ts starts. That file also has the topics' records."""

import json
import os
import signal
import ssl
import traceback
import uuid
from contextlib import suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import msgpack
import pytest
import urllib3

from winnow_client import Winnow, cel

ADDRESS = os.environ["WINNOW_ADDRESS"]


@dataclass
class Reply:
    status: int
    body: bytes
    headers: dict = field(default_factory=dict)


class Relay(BaseHTTPRequestHandler):
    """Passes a request on with the server's `added` members, and lets the next of its `faults` spoil the reply."""

    def do_POST(self):
        codec = msgpack if self.headers["content-type"] == "application/msgpack" else json
        body = codec.loads(self.rfile.read(int(self.headers["content-length"]))) | self.server.added
        self.server.requests.append((self.headers, body))
        accept = self.headers["accept"]
        if self.server.is_json_only:
            accept = accept.replace("+msgpack", "+unknown")
        with urllib3.PoolManager() as pool:
            answer = pool.request(
                self.command,
                ADDRESS + self.path,
                body=codec.dumps(body),
                headers={"accept": accept, "content-type": self.headers["content-type"], "connection": "close"},
            )
        reply = Reply(answer.status, answer.data, {"content-type": answer.headers["content-type"]})
        if self.server.faults:
            self.server.faults.pop(0)(reply)
        self.send_response_only(reply.status)
        for name, value in reply.headers.items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(reply.body)

    do_PUT = do_POST


@pytest.fixture
def proxy():
    """A proxy before the service. Its `client` and that client's topic `orders` read through it."""
    with ThreadingHTTPServer(("127.0.0.1", 0), Relay) as server:
        server.added, server.faults, server.requests, server.is_json_only = {}, [], [], False
        Thread(target=server.serve_forever, args=(0.01,)).start()
        with Winnow(f"http://127.0.0.1:{server.server_port}", token="secret", shard="tests") as client:
            server.client = client
            server.orders = client.topic("shop", "orders", store="data")
            yield server
        server.shutdown()


class OverTls(BaseHTTPRequestHandler):
    """Lists the client's port as the only source, which tells connections apart. A change gets no answer."""

    protocol_version = "HTTP/1.1"

    def __init__(self, plain, address, server):
        with suppress(OSError), server.context.wrap_socket(plain.dup(), server_side=True) as secure:
            super().__init__(secure, address, server)
            return
        # Closing with unread bytes would reset the connection, and the client might miss the alert.
        with suppress(OSError):
            while plain.recv(65536):
                pass

    def do_GET(self):
        body = json.dumps({"sources": [self.client_address[1]]}).encode()
        self.wfile.write(b"HTTP/1.1 200 OK\r\ncontent-length: %d\r\n\r\n%s" % (len(body), body))

    def do_PUT(self):
        self.close_connection = True


@pytest.fixture
def tls_server():
    """A server with a certificate for `localhost`, which the context `trusting` accepts."""
    with ThreadingHTTPServer(("127.0.0.1", 0), OverTls) as server:
        server.identity, server.expired = os.environ["TLS_IDENTITY"], os.environ["TLS_EXPIRED"]
        server.context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        server.context.load_cert_chain(server.identity)
        server.trusting = ssl.create_default_context(cafile=server.identity)
        server.address = f"https://localhost:{server.server_port}"
        Thread(target=server.serve_forever, args=(0.01,)).start()
        yield server
        server.shutdown()


def in_child(work, meanwhile=lambda: None):
    """Call `work` in a fork of this process. Fails if that raises or hangs."""
    child = os.fork()
    if child == 0:
        try:
            signal.alarm(60)
            work()
            os._exit(0)
        except BaseException:
            os.write(2, traceback.format_exc().encode())
        finally:
            os._exit(1)
    meanwhile()
    assert os.waitpid(child, 0)[1] == 0


@pytest.fixture
def winnow():
    with Winnow(ADDRESS) as client:
        yield client


@pytest.fixture
def shop(winnow):
    return lambda topic: winnow.topic("shop", topic, store="data")


@pytest.fixture
def users(winnow):
    return winnow.topic("kafka", "python-users", broker="kafka")


@pytest.fixture
def name():
    return f"python-{uuid.uuid4()}"


@pytest.fixture
def group(shop, name):
    """A new group that gets the offsets 1, 3 and 7 of both partitions of `orders`. Each ends with offset 9."""
    group = shop("orders").group(name)
    group.create(cel("n in $wanted", wanted=[1, 3, 7]))
    return group
