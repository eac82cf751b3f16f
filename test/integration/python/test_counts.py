"""Counts, `latest` and several topics, over continuations. ../client/searches has what all clients share."""

import json
from datetime import timedelta
from decimal import Decimal

import pytest

from winnow_client import SearchIncompleteError, ServiceError, _counts, cel

ALL = cel("true")


@pytest.fixture
def values(proxy):
    """The topic `python-values`, in several replies."""
    proxy.added = {"limit": 40}
    return proxy.client.topic("kafka", "python-values", broker="kafka")


def test_a_total_needs_no_records_and_goes_through_continuations(proxy, values):
    replies = []
    proxy.faults = [replies.append]
    counts = values.count(ALL)
    assert (counts.total, counts.rows, counts.fields, counts.is_approximate) == (150, [], {}, False)
    assert len(proxy.requests) > 1
    assert b'"frame":"record"' not in replies[0].body


def test_values_that_python_takes_for_equal_are_counted_apart(values):
    counts = values.count(ALL, by="v", each="v")
    assert sorted((json.dumps(row["values"]), row["count"]) for row in counts.rows) == [
        (text, 25) for text in ('{"v": 1.0}', '{"v": 1}', '{"v": [1]}', '{"v": null}', '{"v": true}', "{}")
    ]
    assert counts.fields["v"]["present"] == 125
    assert [value["count"] for value in counts.fields["v"]["values"]] == [25] * 5


def test_rows_come_oldest_first_and_then_most_frequent_first(values):
    rows = values.count(ALL, by=["record.partition"], every=timedelta(seconds=100)).rows
    assert [(row["timestamp"] % 10**9, row["values"]["record.partition"], row["count"]) for row in rows] == [
        (0, 1, 90),
        (0, 0, 10),
        (100_000_000, 1, 50),
    ]


def test_counted_numbers_stay_exact(shop):
    [row] = shop("numbers").count(ALL, by=["id", "sum"]).rows
    assert row["values"] == {"id": 2**64 - 1, "sum": Decimal("12345678901234567.89")}
    with pytest.raises(SearchIncompleteError, match="too large"):
        shop("odd").count(ALL, by="n")


def test_counts_that_the_service_or_the_client_has_cut_say_so(winnow, values, caplog, monkeypatch):
    assert not values.count(ALL, by="id").is_approximate
    assert caplog.text == ""
    counts = winnow.topic("kafka", "python-values", broker="kafka").count(ALL, each=["id", "v"])
    assert (counts.total, counts.is_approximate) == (150, True)
    assert [field["is_approximate"] for field in counts.fields.values()] == [True, False]
    assert "approximate" in caplog.text
    monkeypatch.setattr(_counts, "_ROWS_MAX", 100)
    with pytest.raises(SearchIncompleteError, match="Too many values"):
        values.count(ALL, by="id")
    counts = values.count(ALL, by="id", on_problem=print)
    assert (counts.total, len(counts.rows), counts.is_approximate) == (150, 100, True)


def test_a_cut_reply_gives_no_count(proxy, values):
    def cut(reply):
        reply.body = reply.body[:-10]

    proxy.faults = [lambda _: None, cut]
    with pytest.raises(SearchIncompleteError):
        values.count(ALL)


def test_a_payload_that_does_not_decode_is_counted_and_logged(shop, caplog):
    assert shop("broken").count(ALL, by="n").undecoded == 1
    assert "doesn't decode" in caplog.text


@pytest.mark.parametrize("every", [timedelta(0), timedelta(microseconds=1500), 3600])
def test_an_interval_that_would_be_rounded_or_guessed_is_refused(users, every):
    with pytest.raises(ValueError, match="timedelta"):
        users.count(ALL, every=every)


def test_latest_gives_a_key_in_several_partitions_once(proxy, values):
    search = values.search(ALL, latest=True)
    keys = [match["key_text"] for match in search]
    assert sorted(keys) == sorted({match["key_text"] for match in values.search(ALL)})
    assert (len(proxy.requests) > 2, search.summary.warnings) == (True, [])


def test_each_of_several_topics_has_its_sums(proxy):
    proxy.added = {"max_examined": 3}
    topics = proxy.client.topic_set("shop", ["ord*", "broken"], store="data")
    summary = topics.count(cel("n >= 0").with_options(fault_policy="drop")).summary
    assert {name: (topic.totals["matched"], topic.left_out) for name, topic in summary.topics.items()} == {
        "broken": (12, {"malformed": 1}),
        "orders": (20, {}),
    }


def test_a_problem_names_its_topic(winnow):
    with pytest.raises(SearchIncompleteError, match=r"Topic broken\. Partition 0, offset 1"):
        winnow.topic_set("shop", "b*", store="data").count(cel("n >= 0"))
    with pytest.raises(SearchIncompleteError, match=r"Topic odd\. Partition 0, offset 0"):
        list(winnow.topic_set("shop", "odd", store="data").search(ALL))


def test_an_open_transaction_in_one_of_several_topics_is_in_the_summary(proxy):
    def hold_back(reply):
        *frames, end = reply.body.splitlines(keepends=True)
        end = json.loads(end)
        end["topics"][0]["held_back"] = [1]
        reply.body = b"".join(frames) + json.dumps(end).encode() + b"\n"

    proxy.faults = [hold_back]
    assert proxy.client.topic_set("shop", "orders", store="data").count(ALL).summary.topics["orders"].held_back == [1]


def test_a_pattern_that_fits_no_topic_is_not_an_empty_result(winnow):
    with pytest.raises(ServiceError) as refused:
        winnow.topic_set("shop", "missing*", store="data").count(ALL)
    assert refused.value.code == "not_found"
