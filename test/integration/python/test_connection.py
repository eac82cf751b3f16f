"""Retries, and replies that a proxy has spoiled."""

import time

import msgpack
import pytest

from winnow_client import ReplyError, TransportError, Winnow, cel


@pytest.fixture
def pauses(monkeypatch):
    seconds = []
    monkeypatch.setattr(time, "sleep", seconds.append)
    return seconds


def answer(status, headers=None):
    def fault(reply):
        reply.status, reply.body, reply.headers = status, b"", headers or {}

    return fault


def test_a_retried_change_honours_retry_after_and_is_made_once(proxy, group, name, pauses):
    before = group.info()["policy_generation"]
    proxy.faults = [answer(429, {"retry-after": value}) for value in ("7", "soon", "86400")]
    proxy.orders.group(name).reset(0, 3)
    assert pauses == [7, 0.4, 60]
    assert group.info()["policy_generation"] == before + 1


def test_a_change_without_an_answer_says_that_it_may_have_been_made(proxy, name, pauses):
    proxy.faults = [answer(502)] * 6
    with pytest.raises(TransportError, match="may have been made"):
        proxy.orders.group(name).create(cel("true"))
    assert len(pauses) == 5


def test_the_token_is_sent_but_follows_no_redirect(proxy):
    proxy.faults = [answer(307, {"location": "/v1/fields"})]
    with pytest.raises(ReplyError, match="307"):
        proxy.orders.fields()
    [(headers, _)] = proxy.requests
    assert (headers["authorization"], headers["winnow-shard"]) == ("Bearer secret", "tests")


@pytest.mark.parametrize(("address", "token"), [("http://me:secret@127.0.0.1", None), ("http://127.0.0.1", "secret\n")])
def test_a_refused_login_is_not_repeated_in_the_error(address, token):
    with pytest.raises(ValueError, match="must be") as refused:
        Winnow(address, token=token)
    assert "secret" not in str(refused.value)


def test_a_function_gives_each_request_its_token_and_may_fail_for_a_while(proxy, pauses):
    answers = [OSError("the provider is down"), "first", "second"]

    def token():
        answer = answers.pop(0)
        if isinstance(answer, OSError):
            raise answer
        return answer

    with Winnow(f"http://127.0.0.1:{proxy.server_port}", token=token) as client:
        for _ in range(2):
            client.topic("shop", "orders", store="data").fields()
    assert [headers["authorization"] for headers, _ in proxy.requests] == ["Bearer first", "Bearer second"]
    assert len(pauses) == 1


def test_a_name_cannot_lead_to_another_route(shop):
    with pytest.raises(ValueError, match="name"):
        shop("orders").group("..")


@pytest.mark.parametrize(
    "spoil", [lambda body: body[:-1], lambda body: body + b"\x80", lambda _: b"\x90", lambda _: b""]
)
def test_a_page_that_is_not_exactly_one_map_is_an_error(proxy, group, name, spoil):
    proxy.faults = [lambda reply: setattr(reply, "body", spoil(reply.body))]
    with proxy.orders.group(name).reader([0]) as reader, pytest.raises(ReplyError):
        reader.poll()


def test_a_group_is_read_as_json_if_the_service_offers_no_messagepack(proxy, group, name):
    proxy.is_json_only = True
    assert [record.offset for record in proxy.orders.group(name).reader([0]).poll()] == [1, 3, 7]


@pytest.mark.parametrize("members", [{"partition_id": 1}, {"records": []}, {"safe_ack_offset": 99}, {"policy": {}}])
def test_an_invalid_page_is_neither_delivered_nor_stored(proxy, group, name, members):
    def spoil(reply):
        reply.body = msgpack.dumps(msgpack.loads(reply.body) | members)

    proxy.faults = [spoil]
    with proxy.orders.group(name).reader([0]) as reader, pytest.raises(ReplyError):
        reader.poll()
    assert group.offsets() == {}


@pytest.mark.usefixtures("group")
def test_a_poll_that_could_not_read_raises_and_the_next_goes_on(proxy, name):
    proxy.faults = [answer(503)]
    with proxy.orders.group(name).reader([0]) as reader:
        with pytest.raises(TransportError):
            reader.poll(timeout=0)
        assert [record.offset for record in reader.poll()] == [1, 3, 7]


def test_an_address_without_a_scheme_is_told_so():
    with pytest.raises(ValueError, match="must begin with http://"):
        Winnow("127.0.0.1:7373")


def test_a_name_is_no_operation_id(group):
    with pytest.raises(ValueError, match="must be a UUID"):
        group.release(operation_id="deploy-1")
