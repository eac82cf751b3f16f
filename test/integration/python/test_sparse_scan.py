"""Sparse scans. Their one result tells what became of every filter and record, and never comes from part of a reply."""

import json

import pytest

from winnow_client import LeftOutRecord, ReplyError, Segment, SegmentRecord, cel


def dropping(text):
    return cel(text).with_options(fault_policy="drop")


RECORDS = Segment.of_records(SegmentRecord(n, '{"n":' if n == 2 else {"n": n}) for n in range(5))
FILTERS = {
    "one": dropping("n == 3"),
    "none": dropping("n == 9"),
    "paged": dropping("n >= 0"),
    "passes": cel("n == 4").with_options(fault_policy="pass"),
    "stops": cel("n == 1"),
    "bad": cel("n =="),
}
OFFSETS = {"one": [3], "paged": [0, 1, 3, 4], "passes": [2, 4], "stops": [1]}


def scan(winnow, **options):
    return winnow.scan_sparse("mqtt", "readings", 3, RECORDS, FILTERS, count=2, **options)


def offsets_of(result):
    return {id: matches.offsets for id, matches in result.matches.items()}


def rewriting(change):
    """A fault of the proxy. `change` gets the reply's frames, and changes them in place."""

    def fault(reply):
        frames = [json.loads(line) for line in reply.body.splitlines()]
        change(frames)
        reply.body = "".join(json.dumps(frame) + "\n" for frame in frames).encode()

    return fault


def test_the_result_tells_what_became_of_every_filter_and_record(winnow, caplog):
    result = scan(winnow)
    assert offsets_of(result) == OFFSETS
    assert result.matches["passes"].unevaluated == {2: "malformed"}
    assert result.next_scan_offsets == dict.fromkeys(FILTERS, 5) | {"stops": 2, "bad": None}
    assert {id: (end.stop, end.fault["offset"]) for id, end in result.stopped.items()} == {"stops": ("fault", 2)}
    assert {id: error.code for id, error in result.refused.items()} == {"bad": "invalid_request"}
    left_out = [(one.offset, one.reason, one.filter_count, sorted(one.ids)) for one in result.left_out]
    assert left_out == [(2, "malformed", 3, ["none", "one", "paged"])]
    assert all(f": {reason}: " in caplog.text for reason in ("refused", "stopped", "left_out"))


@pytest.mark.parametrize("reply", ["records", "count"])
def test_other_reply_forms_have_the_same_matches(winnow, reply):
    matches = scan(winnow, reply=reply).matches
    assert {id: one.count for id, one in matches.items()} == {id: len(offsets) for id, offsets in OFFSETS.items()}
    assert [record.offset for record in matches["paged"].records] == (OFFSETS["paged"] if reply == "records" else [])


def test_a_record_that_is_dropped_for_its_size_is_named(winnow):
    large = Segment.of_records([SegmentRecord(7, {"n": 1, "text": "x" * 2**20})])
    arguments = ("mqtt", "readings", 3, large, {"f": dropping("n == 1")})
    assert [offset for page in winnow.scan(*arguments) for offset in page.too_large_offsets] == [7]
    assert winnow.scan_sparse(*arguments).left_out == [LeftOutRecord(7, "too_large", 1, ["f"])]


def test_hints_are_apart_from_warnings_and_are_logged(winnow, caplog):
    records = Segment.of_records(SegmentRecord(n, {"level": "error"}) for n in range(20))
    arguments = ("mqtt", "levels", 0, records, {"f": cel('level == "ERROR"')})
    pages = winnow.scan(*arguments)
    list(pages)
    for result in pages, winnow.scan_sparse(*arguments):
        assert (result.warnings, [one["reason"] for one in result.hints["f"]]) == ({}, ["no_record_fits"])
    assert "no_record_fits" in caplog.text


def test_a_reply_without_its_last_frame_is_repeated_from_its_start(proxy):
    proxy.faults.append(rewriting(lambda frames: frames.pop()))
    assert offsets_of(scan(proxy.client)) == OFFSETS
    assert len(proxy.requests) == 2


@pytest.mark.parametrize(
    "change",
    [
        lambda frames: frames[-1].pop("others"),
        lambda frames: frames[-1]["refused"].clear(),
        lambda frames: frames[-1]["others"]["matches"][0].update(id="paged"),
        lambda frames: frames[-1]["others"]["matches"][0].update(offsets=[]),
        lambda frames: frames[-1]["others"]["matches"][0].update(offsets=[5]),
        lambda frames: frames.remove(next(frame for frame in frames if frame.get("offsets"))),
    ],
)
def test_a_reply_must_account_for_every_filter_and_page(proxy, change):
    proxy.faults.append(rewriting(change))
    with pytest.raises(ReplyError):
        scan(proxy.client)
