"""Topics, fields and searches. A search never looks complete unless it is."""

import pickle
from datetime import UTC, datetime, timedelta
from decimal import Decimal

import pytest

from winnow_client import SearchIncompleteError, ServiceError, cel


def test_sources_topics_and_fields_are_listed(winnow, shop):
    assert {source["name"] for source in winnow.sources()} == {"data", "kafka"}
    records = {topic["topic"]: topic["records"] for topic in winnow.topics("data")}
    assert records == {"broken": 13, "large": 1, "numbers": 1, "odd": 3, "orders": 20}
    assert [field["path"] for field in shop("orders").fields()["fields"]] == ["n"]


def test_numbers_stay_exact(shop):
    [match] = shop("numbers").search(cel("true"))
    assert match["payload"] == {"id": 2**64 - 1, "price": 19.99, "sum": Decimal("12345678901234567.89")}
    [match] = shop("numbers").search(cel("true"), select=["id", "price"], parse_float=Decimal)
    assert match["values"] == {"id": 2**64 - 1, "price": Decimal("19.99")}


def test_a_long_payload_is_not_cut(shop):
    [match] = shop("large").search(cel("true"))
    assert match["payload"] == {"text": "é" * 100_000}


def test_a_search_keeps_to_its_time_range_and_order(users):
    yesterday = datetime.now(UTC) - timedelta(days=1)
    assert [match["offset"] for match in users.search(cel("true"), since=yesterday, order="newest")] == [2, 1, 0]
    assert list(users.search(cel("true"), until=yesterday, read_to_end=True)) == []


@pytest.mark.parametrize("read_to_end", [None, True, False])
def test_an_incomplete_end_raises_unless_the_search_was_quick(proxy, read_to_end):
    def cut_short(reply):
        reply.body = reply.body.replace(b'"is_complete":true', b'"is_complete":false')

    proxy.faults = [cut_short]
    search = proxy.orders.search(cel("n > 100"), read_to_end=read_to_end)
    if read_to_end is False:
        assert (list(search), search.summary.is_complete) == ([], False)
    else:
        with pytest.raises(SearchIncompleteError):
            list(search)


@pytest.mark.parametrize(("limit", "count"), [(None, 10), (7, 7)])
def test_a_search_goes_through_continuations(proxy, limit, count):
    proxy.added = {"max_examined": 3}
    search = proxy.orders.search(cel("true"), partitions=[0], limit=limit)
    assert [match["offset"] for match in search] == list(range(count))
    assert len(proxy.requests) > 1
    assert (search.summary.totals["matched"], search.summary.is_complete) == (count, limit is None)


@pytest.mark.parametrize("has_length", [False, True])
def test_a_cut_reply_raises_also_in_a_second_loop(proxy, has_length):
    def cut(reply):
        if has_length:
            reply.headers["content-length"] = len(reply.body)
        reply.body = reply.body[:-10]

    proxy.faults = [cut]
    search = proxy.orders.search(cel("n > 100"))
    for _ in range(2):
        with pytest.raises(SearchIncompleteError):
            list(search)


def test_a_broken_record_raises_after_the_matches_unless_it_was_heard_of(shop):
    search = shop("broken").search(cel("n >= 0"), partitions=[0])
    assert [next(search)["offset"], next(search)["offset"]] == [0, 2]
    with pytest.raises(SearchIncompleteError, match="Partition 0, offset 1") as raised:
        next(search)
    assert str(pickle.loads(pickle.dumps(raised.value))) == str(raised.value)
    problems = []
    assert len(list(shop("broken").search(cel("n >= 0"), on_problem=problems.append))) == 12
    assert [problem["offset"] for problem in problems] == [1]


def test_dropped_records_are_counted_and_logged(shop, caplog):
    search = shop("broken").search(cel("n >= 0").with_options(fault_policy="drop"))
    assert len(list(search)) == 12
    assert search.summary.left_out == {"malformed": 1}
    assert "malformed" in caplog.text


def test_a_live_search_gives_records_at_once_and_frees_its_slot_when_dropped(shop):
    for _ in range(20):  # A shard may have 16 searches open.
        assert next(shop("numbers").search(cel("true"), follow=True))["offset"] == 0


def test_a_missing_topic_is_not_an_empty_one(shop):
    with pytest.raises(ServiceError) as refused:
        list(shop("missing").search(cel("true")))
    assert refused.value.code == "not_found"


def test_a_match_that_python_cannot_parse_is_a_problem_of_that_record(shop):
    problems = []
    assert [match["offset"] for match in shop("odd").search(cel("true"), on_problem=problems.append)] == [2]
    assert [problem["offset"] for problem in problems] == [0, 1]
    with pytest.raises(SearchIncompleteError, match="offset 0"):
        list(shop("odd").search(cel("true")))


def test_a_tombstone_has_the_payload_none(users):
    assert next(users.search(cel("true"), order="newest"))["payload"] is None


def test_swapped_times_are_refused(users):
    now = datetime.now(UTC)
    with pytest.raises(ValueError, match="Swap"):
        users.search(cel("true"), since=now, until=now - timedelta(hours=1))


def test_invert_selects_what_the_filter_rejects(shop):
    assert [match["offset"] for match in shop("orders").search(cel("n > 1"), partitions=[0], invert=True)] == [0, 1]
    assert shop("orders").count(cel("n > 1"), invert=True).total == 4


def test_pad_times_reaches_the_service(proxy):
    list(proxy.orders.search(cel("true"), pad_times=True))
    proxy.orders.count(cel("true"), pad_times=True)
    proxy.orders.count(cel("true"))
    assert [body.get("pad_times") for _, body in proxy.requests] == [True, True, None]
