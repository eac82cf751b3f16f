"""Readers and consumers. Kills, rebalances and cut logs are in the scenarios that all clients share."""

import random
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from itertools import chain, islice
from threading import Event

import msgpack
import pytest

from winnow_client import (
    BlockedRecordError,
    PartitionLostError,
    PolicyChangedError,
    ServiceError,
    StaleRecordError,
    WinnowError,
    cel,
)


def offsets(records):
    return [record.offset for record in records]


@pytest.fixture
def stuck_group(shop, name):
    """Its filter can't evaluate offset 1 of partition 0."""
    group = shop("broken").group(name)
    group.create(cel("n >= 0"))
    return group


@pytest.mark.parametrize("seed", range(6))
def test_a_reader_stores_exactly_the_finished_prefix(group, seed):
    group.change(cel("n % 2 == 1"))
    with group.reader([0], batch_length=2) as reader:
        unfinished = reader.poll() + reader.poll() + reader.poll()
        random.Random(seed).shuffle(unfinished)
        while unfinished:
            reader.ack(unfinished.pop())
            first = min(offsets(unfinished), default=10)
            assert group.offsets() == ({} if first == 1 else {0: first - 1})


def test_threads_may_acknowledge_while_a_reader_reads_to_the_end(group):
    with group.reader([0, 1], batch_length=1) as reader, ThreadPoolExecutor() as pool:
        while not reader.is_at_end:
            pool.map(reader.ack, reader.poll(timeout=0.1))
    assert group.offsets() == {0: 9, 1: 9}


def test_ack_through_covers_earlier_pages(group):
    with group.reader([0], batch_length=1) as reader:
        _, second, _ = reader.poll() + reader.poll() + reader.poll()
        reader.ack_through(second)
    assert group.offsets() == {0: 6}


def test_ack_says_how_to_pass_a_list(group):
    with group.reader([0]) as reader, pytest.raises(TypeError, match=r"ack\(\*records\)"):
        reader.ack(reader.poll())


def test_without_rejoin_a_changed_filter_fences_the_reader(group):
    with group.reader([0], rejoin=False) as reader:
        records = reader.poll()
        group.change(cel("n == 2"))
        with pytest.raises(PolicyChangedError):
            reader.ack(*records)
        reader.rejoin()
        with pytest.raises(StaleRecordError):
            reader.ack(*records)
        assert offsets(reader.poll()) == [2]


def test_a_reader_goes_on_and_stores_nothing_for_earlier_records(group, caplog):
    with group.reader([0]) as reader:
        earlier = reader.poll()
        group.change(cel("n in [1, 2]"))
        assert offsets(reader.poll()) == [1, 2]
        reader.ack(*earlier)
    assert group.offsets() == {}
    assert "new filter" in caplog.text


def test_a_consumer_goes_on_after_a_change_and_a_release(group):
    changes = []
    with group.consumer(commit="each", on_rejoin=changes.append) as consumer:
        records = (record for record in consumer if record.partition == 0)
        assert offsets(islice(records, 2)) == [1, 3]
        group.change(cel("n % 2 == 0"))
        assert next(records).offset == 4
        group.release()
        assert offsets(islice(records, 3)) == [3, 4, 5]
    assert [change.kind for change in changes] == ["changed", "released"]


def test_on_rejoin_can_refuse_a_release(group):
    def refuse(change):
        raise PermissionError(change.kind)

    with group.reader([0], on_rejoin=refuse) as reader:
        reader.poll()
        group.release()
        for _ in range(2):
            with pytest.raises(PermissionError, match="released"):
                reader.poll()
    assert group.offsets() == {}


def test_a_group_that_was_created_again_is_not_followed(group):
    with group.reader([0]) as reader:
        reader.poll()
        group.delete()
        group.create()
        with pytest.raises(PolicyChangedError, match="created again"):
            reader.poll()
        reader.rejoin()
        assert len(reader.poll()) == 10


def test_a_record_whose_handler_raised_comes_again(group):
    with group.consumer([0]) as consumer:
        with pytest.raises(ZeroDivisionError):
            consumer.run(lambda record: 1 / (record.offset - 3))
        assert group.offsets() == {0: 2}
        assert next(iter(consumer)).offset == 3
    assert group.offsets() == {0: 2}


def test_a_stopped_consumer_raises_if_its_last_progress_is_refused(group):
    def handle(_record):
        group.release()
        consumer.stop()

    with group.consumer([0], rejoin=False) as consumer, pytest.raises(PolicyChangedError):
        consumer.run(handle)


def test_an_async_handler_is_refused_and_finishes_nothing(group):
    async def handle(_record):
        pass

    with group.consumer([0]) as consumer, pytest.raises(TypeError, match="async"):
        consumer.run(handle)
    assert group.offsets() == {}


@pytest.mark.parametrize(
    ("commit", "meanwhile", "at_last"), [("batch", {}, {0: 6}), ("each", {0: 2}, {0: 6}), ("manual", {}, {})]
)
def test_the_commit_mode_says_when_progress_is_stored(group, commit, meanwhile, at_last):
    with group.consumer([0], commit=commit) as consumer:
        for record in consumer:
            if record.offset == 3:
                assert group.offsets() == meanwhile
                consumer.stop()
    assert group.offsets() == at_last


@pytest.mark.parametrize(
    ("commit", "stored"),
    [
        ("polling", [None, None, None, 2, 2]),
        ("all", [None, None, None, 2, 2]),
        (2, [None, None, 1, 1, 3]),
        (4, [None, None, None, None, 3]),
        (timedelta(hours=1), [None] * 5),
        ("disabled", [None] * 5),
    ],
)
def test_each_commit_mode_keeps_its_pace_across_batches(group, commit, stored):
    group.release()
    with group.consumer([0], commit=commit, batch_length=3) as consumer:
        assert [group.offsets().get(0) for _ in islice(consumer, 5)] == stored
    assert group.offsets() == ({} if commit == "disabled" else {0: 3})


def test_an_interval_commits_while_the_next_record_is_in_hand(proxy, group, name):
    with proxy.orders.group(name).consumer([0], commit=timedelta(milliseconds=20)) as consumer:
        records, has_stored = iter(consumer), Event()
        next(records)
        for stored in 2, 6:
            has_stored.clear()
            proxy.faults = [lambda _reply: has_stored.set()]
            next(records)
            assert has_stored.wait(60)
            assert group.offsets() == {0: stored}


def test_the_loop_raises_if_an_intervals_commit_is_refused(proxy, group, name):
    records = iter(proxy.orders.group(name).consumer([0], commit=timedelta(milliseconds=20), rejoin=False))
    has_tried = Event()
    next(records)
    group.release()
    proxy.faults = [lambda _reply: has_tried.set()]
    with pytest.raises(PolicyChangedError):
        [has_tried.wait(60) for _ in islice(records, 2)]


def test_a_member_commits_only_while_it_holds_the_partition(group):
    with group.consumer(commit="manual") as consumer:
        records = iter(consumer)
        _, second, third = islice(records, 3)
        consumer.commit(second)
    with pytest.raises(PartitionLostError):
        consumer.commit(third)
    assert group.offsets() == {second.partition: 6}


def test_a_stuck_partition_raises_after_the_others_are_read(stuck_group):
    with (
        stuck_group.consumer([0, 1], batch_length=2) as consumer,
        pytest.raises(BlockedRecordError, match=r"skip\(0, 1\)"),
    ):
        consumer.run(lambda _: None)
    assert stuck_group.offsets() == {0: 0, 1: 9}


@pytest.mark.parametrize("commit", ["batch", 100, timedelta(hours=1)])
def test_a_stuck_partition_goes_on_after_a_skip(stuck_group, commit):
    with stuck_group.consumer(
        commit=commit, on_partition_error=lambda error, partition: stuck_group.skip(partition, error.offset)
    ) as consumer:
        assert offsets(islice((record for record in consumer if record.partition == 0), 2)) == [0, 2]


def test_dropped_records_are_logged(stuck_group, caplog):
    stuck_group.change(cel("n >= 0").with_options(fault_policy="drop"))
    with stuck_group.reader([0]) as reader:
        assert offsets(reader.poll()) == [0, 2]
    assert "couldn't evaluate: 1 malformed." in caplog.text


def test_a_hint_about_the_filter_is_logged(winnow, name, caplog):
    group = winnow.topic("kafka", "python-values", broker="kafka").group(name)
    group.create(cel('id != "7"'), overrule=["no_record_fits"])
    caplog.clear()
    with group.reader([1]) as reader:
        assert offsets(reader.poll())
    assert "no_record_fits: `id` is a number" in caplog.text


def test_a_large_record_comes_with_the_option_that_its_error_names(shop, name):
    group = shop("large").group(name)
    group.create()
    with pytest.raises(BlockedRecordError, match="large_records=True"):
        group.reader([0], max_reply_bytes=65536).poll()
    assert offsets(group.reader([0], max_reply_bytes=65536, large_records=True).poll()) == [0]


def test_kafkas_records_have_keys_headers_and_tombstones(users, name):
    users.group(name).create()
    first, _, last = islice(users.group(name).consumer(), 3)
    assert (first.key, first.header("via"), first.json()["region"]) == (b"a", b"web", "eu")
    assert (last.payload, last.json()) == (None, None)


def test_require_filter_refuses_a_released_group_also_after_a_restart(group):
    with group.reader([0], require_filter=True) as reader:
        reader.poll()
        group.release()
        with pytest.raises(PolicyChangedError, match="has no filter"):
            reader.poll()
        with group.consumer(require_filter=True) as later, pytest.raises(PolicyChangedError, match="has no filter"):
            next(iter(later))
        assert group.offsets() == {}
        group.change(cel("n == 2"))
        assert offsets(reader.poll()) == [2]


def test_a_stopped_member_can_commit_until_its_block_ends(group):
    with group.consumer(commit="manual") as consumer:
        for record in consumer:
            last = record
            consumer.stop()
        consumer.commit(last)
    assert group.offsets() == {last.partition: 2}


def test_a_consumer_that_never_commits_raises_instead_of_stalling(group):
    records = []
    with (
        group.consumer([0], commit="manual", batch_length=1, max_unacked_pages=2) as consumer,
        pytest.raises(WinnowError, match="commit"),
    ):
        consumer.run(records.append)
    assert offsets(records) == [1, 3]


@contextmanager
def poll_under_way(proxy, reader):
    """Yield a poll whose reply the proxy holds back until the block ends."""
    has_asked, may_answer = Event(), Event()
    proxy.faults = [lambda _reply: (has_asked.set(), may_answer.wait())]
    with ThreadPoolExecutor() as pool:
        poll = pool.submit(reader.poll)
        has_asked.wait()
        try:
            yield poll
        finally:
            may_answer.set()


def test_the_records_of_an_abandoned_poll_go_to_the_next(proxy, group, name):
    with proxy.orders.group(name).reader([0]) as reader:
        with poll_under_way(proxy, reader) as abandoned:
            assert reader.poll(timeout=0) == []
        assert (abandoned.result(), len(proxy.requests), reader.is_at_end) == ([], 1, False)
        records = reader.poll(timeout=0)
        assert offsets(records) == [1, 3, 7]
        reader.ack(*records)
    assert group.offsets() == {0: 9}


def test_the_records_of_an_abandoned_poll_are_read_again_after_a_rejoin(proxy, group, name):
    with proxy.orders.group(name).reader([0]) as reader:
        with poll_under_way(proxy, reader):
            reader.poll(timeout=0)
        group.change(cel("n == 2"))
        reader.rejoin()
        assert offsets(reader.poll()) == [2]


def test_threads_that_poll_at_once_get_each_record_once(group):
    group.release()

    def read(_):
        records = []
        while not reader.is_at_end:
            records += reader.poll(timeout=0.05)
        return offsets(records)

    with group.reader([0], batch_length=1) as reader, ThreadPoolExecutor(4) as pool:
        assert sorted(chain(*pool.map(read, range(4)))) == list(range(10))


def test_an_overruled_mistake_is_logged(shop, name, caplog):
    shop("ordrs").group(name).create(cel("true"), overrule=["topic_missing"])
    assert "Did you mean orders?" in caplog.text


@pytest.mark.parametrize(("start", "first"), [("next", 5), ("first", 0), ("last", 9), (0, 0), (2, 2)])
def test_reading_begins_at_the_start(group, start, first):
    group.release()
    group.reset(0, 5)
    assert group.reader([0], start=start).poll()[0].offset == first
    assert next(iter(group.consumer([0], start=start))).offset == first


def test_reading_begins_at_a_time(winnow, name):
    group = winnow.topic("kafka", "python-values", broker="kafka").group(name)
    group.create()
    time = datetime.fromtimestamp(group.reader([0]).poll()[7].timestamp / 1e6, UTC)
    assert offsets(group.reader([0], start=time).poll()) == [7, 8, 9]


def test_starting_at_the_last_record_of_an_empty_log_misses_no_later_one(proxy, group, name):
    def empty(reply):
        page = msgpack.loads(reply.body) | {"examined": 0, "rejected": 0}
        del page["next_scan_offset"], page["safe_ack_offset"]
        reply.body = msgpack.dumps(page)

    proxy.faults = [empty]
    assert offsets(proxy.orders.group(name).reader([0], start="last").poll(timeout=30)) == [1, 3, 7]


def test_a_broken_last_record_is_still_the_start_after_a_rejoin(proxy, stuck_group, name):
    reader = proxy.client.topic("shop", "broken", store="data").group(name).reader([0], start="last")
    # At first, the service answers as if the broken record were the last.
    for added in {"start": {"offset": 1}}, {}:
        proxy.added = added
        with pytest.raises(BlockedRecordError):
            reader.poll()
        reader.rejoin()


def test_a_replay_stops_at_a_change_and_rejoins_at_its_own_position(group):
    group.reset(0, "latest")
    with group.reader([0], start="first") as reader:
        reader.ack(reader.poll()[0])
        group.change(cel("n < 5"))
        with pytest.raises(PolicyChangedError):
            reader.poll()
        reader.rejoin()
        assert offsets(reader.poll()) == [3, 4]


def test_a_replay_does_not_take_the_stored_offset_for_a_skip(stuck_group):
    stuck_group.reset(0, "latest")
    with stuck_group.reader([0], start=1) as reader:
        for _ in range(2):
            with pytest.raises(BlockedRecordError):
                reader.poll()


def test_a_reader_keeps_to_its_bounds_on_examined_records_and_open_pages(group):
    with group.reader([0], max_examined=2, max_unacked_pages=2) as reader:
        pages = [reader.poll(), reader.poll(), reader.poll(timeout=0.1)]
        assert (list(map(offsets, pages)), reader.is_at_end) == ([[1], [3], []], False)
        reader.ack(*pages[0])
        assert offsets(reader.poll()) == [7]


@pytest.mark.parametrize(
    ("kind", "options"),
    [
        ("reader", {"partitions": None}),
        ("reader", {"join": True}),
        ("reader", {"lease_seconds": 5}),
        ("reader", {"max_unacked_pages": 0}),
        ("reader", {"start": "first", "rejoin": True}),
        *[("reader", {"start": start}) for start in ("latest", -1, True, 1.5)],
        ("consumer", {"start": "first", "partitions": None}),
        *[("consumer", {"commit": commit}) for commit in ("every", 0, True, False, 0.5, timedelta(0))],
    ],
)
def test_an_option_that_cannot_work_is_refused_by_name(group, kind, options):
    with pytest.raises(ValueError, match=next(iter(options))):
        getattr(group, kind)(**{"partitions": [0]} | options)


def test_a_revision_is_a_draft_until_the_group_changes_to_it(group, monkeypatch):
    monkeypatch.setattr("winnow_client._group._REVISIONS_PER_PAGE", 2)
    for latest in 1, 2:
        group.revise(latest, cel("n == $n", n=latest))
    assert [one["revision"] for one in group.revisions()] == [3, 2, 1]
    assert group.filter()["revision"]["revision"] == 1
    group.change(cel("n == 1"))
    assert group.filter()["revision"]["revision"] == 2


def test_pause_takes_the_running_revision_and_warns_of_a_draft(group, caplog):
    group.revise(1, cel("n == 1"))
    group.pause()
    assert [one["enabled"] for one in group.revisions()] == [True, False]
    assert "doesn't pause it" not in caplog.text
    group.resume()
    group.pause(2)
    assert [one["enabled"] for one in group.revisions()] == [False, True]
    assert "doesn't run revision 2" in caplog.text
    group.release()
    with pytest.raises(ValueError, match="runs no revision"):
        group.pause()


def test_a_paused_filter_is_not_taken_for_no_match(group):
    group.pause(1)
    with pytest.raises(ServiceError) as refusal:
        group.reader([0]).poll(timeout=0)
    assert refusal.value.code == "revision_disabled"


@pytest.mark.parametrize(
    ("method", "arguments"),
    [
        ("change", [cel("true")]),
        ("revise", [1, cel("true")]),
        ("pause", [1]),
        ("resume", [1]),
        ("reset", [0, 5]),
        ("release", []),
        ("delete_filter", []),
        ("delete", []),
    ],
)
def test_an_operation_id_stands_for_one_change(group, method, arguments):
    id = uuid.uuid4()
    first, *repeats = [getattr(group, method)(*arguments, operation_id=form) for form in (id, id.int, str(id))]
    assert repeats == [first, first]
    with pytest.raises(ServiceError) as refusal:
        group.create(operation_id=id)
    assert refusal.value.field == "/operation_id"


def test_an_id_never_means_a_later_group_of_the_same_name(shop, group):
    by_id = shop("orders").group_by_id(group.info()["identity"]["group_id"])
    assert offsets(by_id.reader([0]).poll()) == [1, 3, 7]
    reader = by_id.reader([0])
    group.delete()
    group.create()
    with pytest.raises(PolicyChangedError, match="created again"):
        reader.poll()
    with pytest.raises(ServiceError) as refusal:
        by_id.delete()
    assert refusal.value.code == "not_found"


def test_none_as_a_filter_creates_no_group_that_gets_every_record(shop, name):
    group = shop("orders").group(name)
    with pytest.raises(TypeError, match="Expected a filter"):
        group.create({}.get("tenant"))
    with pytest.raises(ServiceError) as missing:
        group.offsets()
    assert missing.value.code == "not_found"
