"""Scans of a caller's segments. Only one that has seen every record ends without an error."""

import json
import math
import os
import pickle
import socket
import time
from datetime import UTC, datetime
from io import BytesIO
from pathlib import Path
from threading import Thread

import msgpack
import pytest

from winnow_client import (
    Filter,
    ReplyError,
    ScanFilter,
    ScanIncompleteError,
    Segment,
    SegmentRecord,
    ServiceError,
    TransportError,
    Winnow,
    cel,
)

MSGPACK_FRAMES = "application/vnd.winnow.record-frames+msgpack"
ALL = cel("true")
TEN = Segment.of_records(SegmentRecord(n, {"n": n}) for n in range(10))
BROKEN = Segment.of_records([SegmentRecord(0, '{"n":0}'), SegmentRecord(1, '{"n":'), SegmentRecord(2, '{"n":2}')])
TRANSACTIONS = Path(os.environ["TRANSACTIONS_FILE"])
PRODUCER = 2**63 - 1


@pytest.fixture
def scan(winnow):
    return lambda *arguments, **options: winnow.scan("mqtt", "readings", 3, *arguments, **options)


def offsets_of(pages, id="filter"):
    return [offset for page in pages if page.filter_id == id for offset in page.offsets]


def until_error(scan):
    pages = []
    with pytest.raises(ScanIncompleteError) as raised:
        pages.extend(scan)
    return pages, raised.value


def rewriting(change):
    """A fault of the proxy. `change` gets the frames `begin`, `page`… and the last, and changes them in place."""

    def fault(reply):
        is_msgpack = reply.headers["content-type"] == MSGPACK_FRAMES
        frames = msgpack.Unpacker(BytesIO(reply.body)) if is_msgpack else map(json.loads, reply.body.splitlines())
        frames = [frame for frame in frames if frame["frame"] != "progress"]
        change(frames)
        reply.body = b"".join(msgpack.dumps(one) if is_msgpack else f"{json.dumps(one)}\n".encode() for one in frames)

    return fault


def test_a_list_of_records_comes_back_as_it_was_sent(scan):
    headers = [("a", "é"), ("a", b"\xff"), (b"\xfe", None), ("n", -1), ("u", 2**64 - 1), ("f", math.inf), ("b", True)]
    records = [
        SegmentRecord(5, b"", timestamp=datetime(2024, 1, 1, 0, 0, 0, 7, UTC)),
        SegmentRecord(2**32, memoryview(bytes(range(256))), key=bytearray(b"\0"), headers=headers),
        SegmentRecord(2**32 + 9, None, key="abcd", timestamp=2**63),
        SegmentRecord(2**53 - 2, "abcd", key=b"", headers={"x": 1.5}),
    ]
    found = [record for page in scan(Segment.of_records(records), ALL) for record in page.records]
    assert [(one.partition, one.offset, one.payload, one.key, one.timestamp, list(one.headers)) for one in found] == [
        (3, 5, b"", None, 1704067200000007, []),
        (3, 2**32, bytes(range(256)), b"\0", 0, headers),
        (3, 2**32 + 9, None, b"abcd", 2**63, []),
        (3, 2**53 - 2, b"abcd", b"", 0, [("x", 1.5)]),
    ]


@pytest.mark.parametrize("reply", ["records", "headers"])
@pytest.mark.parametrize("path", ["random/iggy.log", "random/kafka.log", "random/lines.ndjson"])
def test_random_stored_records_are_the_same_in_messagepack_and_in_json(proxy, path, reply):
    found = {}
    for proxy.is_json_only in (False, True):
        replies = []
        proxy.faults = [replies.append]
        pages = proxy.client.scan("mqtt", "readings", 0, Segment.in_store("data", path), ALL, reply=reply)
        # Unlike ==, the text tells 1 from 1.0 and True, and takes NaN as equal to itself.
        records = [repr(record) for page in pages for record in page.records]
        found[replies[0].headers["content-type"]] = records
    assert len(found[MSGPACK_FRAMES]) == 300
    assert found[MSGPACK_FRAMES] == found["application/x-ndjson"]


def test_a_filter_sees_a_header_whose_key_was_given_as_bytes(scan):
    records = [SegmentRecord(n, b"", headers=[(b"tenant", tenant)]) for n, tenant in enumerate([b"a", b"b", "a"])]
    assert offsets_of(scan(Segment.of_records(records), cel("headers.tenant == $name", name="a"))) == [0, 2]


@pytest.mark.parametrize(
    ("reply", "payloads", "offsets"),
    [("records", [b"x", None], [1, 4]), ("headers", [b"", None], [1, 4]), ("offsets", [], [1, 4]), ("count", [], [])],
)
@pytest.mark.parametrize("diagnostic", [False, True])
def test_each_form_of_reply(scan, reply, payloads, offsets, diagnostic):
    segment = Segment.of_records([SegmentRecord(1, b"x"), SegmentRecord(4, None)])
    pages = list(scan(segment, ALL, reply=reply, diagnostic=diagnostic))
    assert [record.payload for page in pages for record in page.records] == payloads
    assert (offsets_of(pages), sum(page.matched for page in pages)) == (offsets, 2)
    assert max(page.safe_ack_offset or 0 for page in pages) == (0 if diagnostic else 4)


def test_bytes_and_files_take_the_checks_of_a_segment(scan):
    stored = TRANSACTIONS.read_bytes()
    fetched = Segment.of_bytes(stored, format="kafka", aborted=[(PRODUCER, 0)])
    assert offsets_of(scan(fetched, ALL)) == [2]
    assert offsets_of(scan(fetched, ALL, isolation="uncommitted")) == [0, 2]
    assert offsets_of(scan(Segment.in_store("data", Path(TRANSACTIONS.name), aborted=[(PRODUCER, 0, 1)]), ALL)) == [2]
    assert offsets_of(scan(Segment.of_bytes(stored), ALL)) == [2]
    assert list(scan(Segment.of_bytes(stored[:-3], sealed=False, last_offset=3), ALL))[-1].torn_bytes > 0
    damaged = stored.replace(b"100", b"900", 1)
    unverified = Segment.of_bytes(damaged, verify_checksums=False)
    assert offsets_of(scan(unverified, cel("n == 900"), isolation="uncommitted")) == [0]
    with pytest.raises(ServiceError) as refused:
        list(scan(Segment.of_bytes(damaged), ALL))
    assert refused.value.code == "source_corrupt"


def test_deleted_offsets_and_records_that_were_left_out_are_counted_and_logged(scan, caplog):
    lines = Segment.of_bytes('{"n":0}\n{"n":1}\n{\n{"n":3}\n', base_offset=10, log_start=11, last_offset=12)
    dropping = scan(lines, cel("n >= 0").with_options(fault_policy="drop"), start=4)
    pages = list(dropping)
    assert (offsets_of(pages), sum(page.skipped_offsets for page in pages)) == ([11], 7)
    assert dropping.ends["filter"].left_out == {"malformed": 1}
    assert "7 offsets were deleted" in caplog.text
    assert "1 malformed" in caplog.text


@pytest.mark.parametrize("reply", ["records", "offsets", "count"])
def test_a_page_names_the_records_that_were_not_evaluated(scan, reply):
    pages = scan(BROKEN, cel("n >= 0").with_options(fault_policy="pass"), reply=reply)
    assert [pair for page in pages for pair in page.unevaluated.items()] == [(1, "malformed")]


def test_each_filter_has_its_own_start_and_pages(scan):
    filters = {"low": cel("n < 5"), "late": ScanFilter(ALL, start=8), "none": cel("n > 99")}
    many = scan(TEN, filters, start=1, count=2)
    pages = list(many)
    assert [offsets_of(pages, id) for id in filters] == [[1, 2, 3, 4], [8, 9], []]
    assert max(len(page.records) for page in pages) == 2
    assert many.is_complete
    assert {(end.stop, end.next_scan_offset, end.safe_ack_offset) for end in many.ends.values()} == {
        ("end_of_visible", 10, 9)
    }


def test_a_scan_starts_and_ends_by_time(scan):
    times = [datetime(2024, 1, day, tzinfo=UTC) for day in range(1, 6)]
    segment = Segment.of_records(SegmentRecord(n, b"", timestamp=time) for n, time in enumerate(times))
    assert offsets_of(scan(segment, ALL, start=times[1], until=times[3])) == [1, 2]


def test_a_topic_scans_its_own_partition_by_a_group_or_a_revision(proxy, name):
    created = proxy.orders.group(name).create(cel("n == 7"))
    revision = (created["binding"]["filter_id"], created["binding"]["revision"])
    filters = {"group": ScanFilter(group=name, start="next"), "saved": ScanFilter(revision=revision)}
    pages = list(proxy.orders.scan(1, filters))
    assert [offsets_of(pages, id) for id in filters] == [[7], [7]]
    assert proxy.requests[-1][1]["min_catalog_position"] == created["catalog_position"]


def test_a_budget_that_hides_a_match_is_an_error_and_resume_goes_on(scan):
    cut = scan(TEN, cel("n == 9"), max_examined=6)
    pages, error = until_error(cut)
    assert (offsets_of(pages), cut.is_complete) == ([], False)
    assert (error.ends["filter"].stop, error.ends["filter"].budget) == ("budget", "examined")
    assert "resume()" in str(pickle.loads(pickle.dumps(error)))
    until_error(cut)
    assert offsets_of(cut.resume()) == [9]


def test_a_partial_scan_gives_a_continuation_for_later_segments(scan):
    first = scan(TEN, ALL, count=1, pages=4, partial=True, generation="g")
    seen = offsets_of(first)
    assert (first.is_complete, first.ends["filter"].budget) == (False, "pages")
    segments = [TEN, Segment.of_records([SegmentRecord(20, b"")])]
    continuation = first.ends["filter"].continuation
    assert seen + offsets_of(scan(segments, ALL, continuation=continuation, generation="g")) == [*range(10), 20]
    with pytest.raises(ServiceError) as refused:
        list(scan(segments, ALL, continuation=continuation, generation="purged"))
    assert refused.value.code == "source_changed"


def test_a_fault_is_an_error_even_in_a_partial_scan_but_stops_no_other_filter(scan):
    pages, error = until_error(scan(BROKEN, {"all": ALL, "reads": cel("n >= 0")}, partial=True))
    assert (offsets_of(pages, "all"), offsets_of(pages, "reads")) == ([0, 1, 2], [0])
    assert (error.code, error.ends["reads"].fault["offset"], error.ends["all"].is_complete) == ("conflict", 1, True)
    assert "'reads' can't evaluate record 1: malformed" in str(error)


def test_an_oversized_match_gets_advice_that_works(scan):
    large = Segment.of_records([SegmentRecord(0, bytes(5000))])
    assert "large_records" in str(until_error(scan(large, ALL, max_reply_bytes=1000))[1])
    assert offsets_of(scan(large, ALL, max_reply_bytes=1000, large_records=True)) == [0]


def test_an_error_frame_says_where_each_filter_can_go_on(scan):
    damaged = Segment.of_bytes(TRANSACTIONS.read_bytes()[:-3], aborted=[(PRODUCER, 0)], last_offset=3)
    pages, error = until_error(scan(damaged, {"a": ALL, "b": cel("n == 0")}))
    assert (offsets_of(pages, "a"), pages[-1].stop) == ([2], "corrupt")
    assert (error.code, error.retryable, type(error.__cause__)) == ("source_corrupt", False, ServiceError)
    assert {id: position.next_scan_offset for id, position in error.positions.items()} == {"a": 3, "b": 3}


@pytest.mark.parametrize("frames_kept", [1, 2, 3, -1])
def test_a_reply_without_its_last_frame_is_an_error_and_resume_repeats_nothing(proxy, frames_kept):
    proxy.faults = [rewriting(lambda frames: frames.__delitem__(slice(frames_kept, None)))]
    cut = proxy.client.scan("mqtt", "readings", 0, TEN, {"a": ALL, "b": ScanFilter(ALL, start=6)}, start=2, count=3)
    pages, error = until_error(cut)
    assert (error.retryable, type(error.__cause__), cut.ends, len(proxy.requests)) == (True, TransportError, {}, 1)
    pages += cut.resume()
    assert (offsets_of(pages, "a"), offsets_of(pages, "b")) == ([*range(2, 10)], [*range(6, 10)])


@pytest.mark.parametrize(
    ("spoil", "error"),
    [
        (lambda body: body[:-1], ScanIncompleteError),
        (lambda body: body[:5], TransportError),
        (lambda body: b"\xc1" + body, ReplyError),
        (lambda body: b"<html>" + body, ReplyError),
    ],
)
def test_messagepack_that_is_cut_inside_a_frame_or_broken_is_an_error(proxy, spoil, error):
    proxy.faults = [lambda reply: setattr(reply, "body", spoil(reply.body))]
    with pytest.raises(error):
        list(proxy.client.scan("mqtt", "readings", 0, TEN, cel("n < 0")))
    [(headers, _)] = proxy.requests
    assert headers["content-type"] == "application/msgpack"


def test_the_service_refuses_a_value_that_messagepack_cannot_write(scan):
    for record, says in [
        (SegmentRecord(2**64, b""), "/segments/0/records/0/offset"),
        (SegmentRecord(0, b"", headers={"a": "\ud800"}), "unpaired surrogate"),
    ]:
        with pytest.raises(ServiceError, match=says):
            list(scan(Segment.of_records([record]), ALL))


def test_an_empty_list_and_a_start_beyond_a_list_give_no_records(scan):
    empty = Segment.of_records([])
    assert [offsets_of(scan(segments, ALL, start=10)) for segments in (empty, [empty, TEN], TEN)] == [[], [], []]


def test_a_page_without_progress_keeps_the_offsets_of_the_position(proxy):
    proxy.faults = [rewriting(list.pop)]
    pages, error = until_error(proxy.client.scan("mqtt", "readings", 0, TEN, ALL, count=1))
    assert (pages[-1].next_scan_offset, error.positions["filter"].next_scan_offset) == (None, 10)


SPOILERS = {
    "another partition": lambda frames: frames[1].update(partition_id=1),
    "another generation": lambda frames: frames[1].update(generation="other"),
    "another filter": lambda frames: frames[1].update(id="other"),
    "a lost record": lambda frames: frames[1]["records"].pop(),
    "a lost payload": lambda frames: frames[1]["records"][0].pop("payload"),
    "a wrong safe offset": lambda frames: frames[1].update(safe_ack_offset=99),
    "a wrong next offset": lambda frames: frames[1].update(next_scan_offset=0, safe_ack_offset=None),
    "a repeated page": lambda frames: frames.insert(1, frames[1]),
    "a lost page": lambda frames: frames.pop(1),
    "an end without the filter": lambda frames: frames[-1].update(filters=[]),
}


@pytest.mark.parametrize("spoiler", SPOILERS)
def test_an_invalid_reply_is_an_error(proxy, spoiler):
    proxy.faults = [rewriting(SPOILERS[spoiler])]
    with pytest.raises(ReplyError):
        list(proxy.client.scan("mqtt", "readings", 0, TEN, ALL, count=3))


def test_a_refusal_is_retried_with_the_same_records_and_shard(proxy, monkeypatch):
    def refusal(status, code):
        def fault(reply):
            problem = {"code": code, "detail": "Wait.", "retryable": True}
            reply.status, reply.body, reply.headers = status, json.dumps(problem).encode(), {"retry-after": "3"}

        return fault

    pauses = []
    monkeypatch.setattr(time, "sleep", pauses.append)
    proxy.faults = [refusal(429, "capacity_exhausted"), refusal(503, "unavailable")]
    assert offsets_of(proxy.client.scan("mqtt", "readings", 0, iter([TEN]), cel("n == 4"), shard="core-7")) == [4]
    assert pauses == [3, 3]
    assert [headers["winnow-shard"] for headers, _ in proxy.requests] == ["core-7"] * 3


def test_pages_arrive_before_the_reply_ends_and_leaving_closes_the_connection(proxy):
    frames, received = [], []
    proxy.faults = [rewriting(frames.extend)]
    list(proxy.client.scan("mqtt", "readings", 0, TEN, ALL, count=1))

    def serve(server):
        with server.accept()[0] as connection:
            connection.settimeout(60)
            chunk = msgpack.dumps(frames[0]) + msgpack.dumps(frames[1])
            connection.sendall(
                b"HTTP/1.1 200 OK\r\ncontent-type: %s\r\ntransfer-encoding: chunked\r\n\r\n%x\r\n%s\r\n"
                % (MSGPACK_FRAMES.encode(), len(chunk), chunk)
            )
            while connection.recv(65536):
                pass
            received.append("end")

    with socket.create_server(("127.0.0.1", 0)) as server:
        thread = Thread(target=serve, args=(server,))
        thread.start()
        with Winnow(f"http://127.0.0.1:{server.getsockname()[1]}") as winnow:
            for page in winnow.scan("mqtt", "readings", 0, TEN, ALL):
                received.append(page.offsets)
                break
            thread.join()
    assert received == [[0], "end"]


def test_scans_share_a_connection(scan, monkeypatch):
    connects, connect = [], socket.socket.connect
    monkeypatch.setattr(socket.socket, "connect", lambda *arguments: connects.append(connect(*arguments)))
    for _ in range(3):
        list(scan(TEN, ALL))
    assert len(connects) == 1


@pytest.mark.parametrize(
    ("segment", "filter", "options", "field"),
    [
        (Segment.of_records([SegmentRecord(2, b""), SegmentRecord(1, b"")]), ALL, {}, "/segments/0/records/1/offset"),
        (Segment.of_records([SegmentRecord(2**53 + 1, b"")]), ALL, {}, "/segments/0/records/0/offset"),
        (TEN, Filter("n ==", "cel"), {}, "/filters/0/filter_text"),
        (TEN, ScanFilter(), {}, "/filters/0"),
        (TEN, ALL, {"max_exmained": 1}, "/max_exmained"),
    ],
)
def test_a_mistake_is_refused_where_it_is(scan, segment, filter, options, field):
    with pytest.raises(ServiceError) as refused:
        list(scan(segment, filter, **options))
    assert (refused.value.code, refused.value.field) == ("invalid_request", field)


@pytest.mark.parametrize(
    "mistake",
    [
        lambda scan: scan([SegmentRecord(0, b"")], ALL),
        lambda scan: scan(TEN, "true"),
        lambda scan: scan(TEN, [ALL, ALL]),
        lambda _: Segment.of_records([{"offset": 0, "payload": b""}]),
        lambda _: Segment.of_records([SegmentRecord(0, 5)]),
    ],
)
def test_an_argument_of_the_wrong_type_is_refused_at_once(scan, mistake):
    with pytest.raises(TypeError, match=r"Expected|Give"):
        mistake(scan)
