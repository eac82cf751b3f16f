"""Joined readers, and members that stop reading or are idle. Their clock moves only when a test says so."""

from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from queue import Queue
from threading import Condition, current_thread
from threading import enumerate as threads
from time import monotonic

import pytest

from winnow_client import PartitionLostError, ServiceError, TransportError

# A member's thread looks at the clock at least once in a limit, so a short one makes the tests quick.
LIMIT = 1 / 64
LEASE = 300


class Clock:
    def __init__(self):
        self._now = 0.0
        self._looks = Counter()
        self._looked = Condition()

    def monotonic(self):
        with self._looked:
            self._looks[current_thread()] += 1
            self._looked.notify_all()
            return self._now

    def advance(self, seconds):
        self._now += seconds

    def settle(self):
        """Wait until a member's thread has acted on the new time and goes on. A heartbeat takes fewer than 10 looks."""
        with self._looked:
            self._looks.clear()
            assert self._looked.wait_for(lambda: max(self._looks.values(), default=0) >= 10, timeout=60)


@pytest.fixture
def clock(monkeypatch):
    clock = Clock()
    monkeypatch.setattr("winnow_client._membership.time", clock)
    return clock


@pytest.fixture
def given_up():
    return Queue()


@pytest.fixture
def member(group, given_up):
    defaults = {"lease_seconds": LEASE, "max_poll_interval_seconds": LIMIT, "on_give_up": given_up.put}
    return lambda **options: group.consumer(**defaults | options)


def place(record):
    return record.partition, record.offset


@pytest.mark.parametrize(("commit", "stored"), [("batch", {0: 2}), ("each", {0: 2}), ("manual", {})])
def test_at_the_limit_a_member_stores_what_is_done_and_leaves(group, member, clock, given_up, commit, stored):
    with member(commit=commit) as consumer:
        records = iter(consumer)
        assert [place(next(records)), place(next(records))] == [(0, 1), (0, 3)]
        clock.advance(LIMIT)
        assert given_up.get(timeout=60) == [0, 1]
        assert group.offsets() == stored
        # The lease outlasts the test, so only a leave can have freed the partitions.
        assert place(next(iter(group.consumer()))) == (0, 3 if stored else 1)


def test_a_program_that_comes_back_gets_its_late_record_again(group, member, clock, given_up):
    with member() as consumer:
        records = iter(consumer)
        late = next(records)
        clock.advance(LIMIT)
        given_up.get(timeout=60)
        again = next(record for record in records if record.partition == late.partition)
        assert place(again) == place(late)
        with pytest.raises(PartitionLostError):
            consumer.commit(late)
        assert late.partition not in group.offsets()
        consumer.commit(again)
        assert group.offsets()[late.partition] == 2


def test_a_program_that_comes_back_delivers_nothing_that_it_had_fetched(group, member, clock, given_up):
    with member() as consumer:
        records = iter(consumer)
        next(records)
        clock.advance(LIMIT)
        given_up.get(timeout=60)
        with group.reader([0]) as reader:
            reader.ack(*reader.poll())
        assert place(next(records)) == (1, 1)


def test_each_record_has_the_whole_limit(member, clock, given_up):
    with member() as consumer:
        records = iter(consumer)
        for offset in 1, 3, 7:
            assert place(next(records)) == (0, offset)
            clock.advance(LIMIT * 0.75)
            clock.settle()
    assert given_up.empty()


def test_waiting_for_records_is_reading(group, member, clock, given_up):
    group.reset(0, 7)
    group.reset(1, "latest")
    with member(commit="each") as consumer, ThreadPoolExecutor() as pool:
        records = iter(consumer)
        next(records)
        waiting = pool.submit(list, records)
        while group.offsets()[0] < 9:
            clock.settle()
        clock.advance(100 * LIMIT)
        clock.settle()
        consumer.stop()
        assert waiting.result() == []
    assert given_up.empty()


def test_a_stopped_member_gives_up_if_its_block_goes_on(member, clock, given_up):
    with member(commit="manual") as consumer:
        consumer.run(lambda _: consumer.stop())
        clock.advance(LIMIT)
        assert given_up.get(timeout=60) == [0, 1]


def test_the_loop_raises_what_the_callback_raised(member, clock, given_up):
    def refuse(partitions):
        given_up.put(partitions)
        raise TimeoutError("too slow")

    records = iter(member(on_give_up=refuse))
    next(records)
    clock.advance(LIMIT)
    given_up.get(timeout=60)
    with pytest.raises(TimeoutError, match="too slow"):
        next(records)


@pytest.fixture
def warnings(monkeypatch):
    warnings = Queue()
    monkeypatch.setattr("winnow_client._notices.logger.warning", lambda text, *values: warnings.put(text % values))
    return warnings


def test_without_a_callback_a_member_warns(member, clock, warnings, name):
    for _ in member(on_give_up=None):
        clock.advance(LIMIT)
        assert f"{name} has not read for 0.015625 s, so it gave up its partitions [0, 1]" in warnings.get(timeout=60)
        break


def test_a_member_warns_once_when_it_has_had_no_partitions_for_a_lease(group, member, clock, warnings, name):
    with group.consumer(lease_seconds=LEASE) as holder, ThreadPoolExecutor() as pool:
        records = iter(holder)
        next(records)
        idle = member()
        pool.submit(list, idle)
        try:
            for seconds, count in (0, 0), (LEASE / 2, 0), (LEASE, 1), (2 * LEASE, 1):
                clock.advance(seconds)
                clock.settle()
                assert warnings.qsize() == count
        finally:
            idle.stop()
    assert f"{name} has no partitions" in warnings.get()


@pytest.mark.parametrize(("partitions", "seconds"), [(None, 0), (None, float("nan")), ([0], 1)])
def test_a_limit_that_cannot_work_is_refused(group, partitions, seconds):
    with pytest.raises(ValueError, match="max_poll_interval_seconds"):
        group.consumer(partitions, max_poll_interval_seconds=seconds)


@pytest.fixture
def joined(group, clock, monkeypatch):
    """Makes joined readers with quick heartbeats. Their lease outlasts the test."""
    monkeypatch.setattr("winnow_client._membership.Membership._pause", lambda self, _seconds: self._wake.wait(LIMIT))
    return lambda **options: group.reader(join=True, lease_seconds=LEASE, **options)


def places(reader, polls=1):
    return sorted(place(record) for _ in range(polls) for record in reader.poll(timeout=30))


def await_request_for_partition(holder, newcomer):
    while not any(partition.is_leaving for partition in holder._rotation.held):
        assert newcomer.poll(timeout=LIMIT) == []


def test_a_partition_moves_once_its_records_are_acknowledged_and_then_ignores_the_start(joined):
    with joined(batch_length=1) as first, joined(start="last") as second:
        _, moving = first.poll() + first.poll()
        await_request_for_partition(first, second)
        assert places(first, polls=2) == [(0, 3), (0, 7)]
        assert (second.poll(timeout=0.1), second.is_at_end) == ([], False)
        first.ack(moving)
        assert places(second) == [(1, 3), (1, 7)]


def test_a_partition_moves_after_a_lease_although_its_reader_neither_polls_nor_acknowledges(group, joined, clock):
    with joined(start=7) as first:
        kept, late = first.poll() + first.poll()
        assert [place(kept), place(late)] == [(0, 7), (1, 7)]
        with joined() as second:
            await_request_for_partition(first, second)
            clock.advance(LEASE)
            assert places(second) == [(1, 1), (1, 3), (1, 7)]
        assert places(first) == [(1, 1), (1, 3), (1, 7)]
        with pytest.raises(PartitionLostError):
            first.ack(late, kept)
        assert group.offsets() == {0: 9}


def test_a_loss_that_only_the_service_knows_does_not_cost_the_other_partitions_acknowledgments(group, joined):
    with joined() as reader:
        records = reader.poll() + reader.poll()
        reader._rotation.partitions[0].claim.member = "1"
        with pytest.raises(PartitionLostError):
            reader.ack(*records)
        assert group.offsets() == {1: 9}


def test_a_closed_reader_has_left_its_group(group, joined):
    with joined() as reader:
        done, late, _ = reader.poll()
        reader.ack(done)
    with pytest.raises(PartitionLostError):
        reader.ack(late)
    assert group.offsets() == {0: 2}
    with joined() as reader:
        while not reader.is_at_end:
            reader.ack(*reader.poll(timeout=0.1))
    assert group.offsets() == {0: 9, 1: 9}


def test_a_dropped_reader_ends_its_heartbeats(joined, name):
    reader = joined()
    reader.poll()
    [heartbeats] = [thread for thread in threads() if name in thread.name]
    del reader
    heartbeats.join(30)
    assert not heartbeats.is_alive()


def test_a_reader_that_stops_polling_gives_up_and_comes_back_at_the_stored_offset(joined, clock, given_up):
    with joined(start=7, max_poll_interval_seconds=LIMIT, on_give_up=given_up.put) as reader:
        assert places(reader) == [(0, 7)]
        clock.advance(LIMIT)
        assert given_up.get(timeout=60) == [0, 1]
        assert reader.poll()[0].offset == 1


def test_a_reader_raises_a_refused_heartbeat_and_then_joins_again(group, joined):
    group.delete()
    with joined(start=9) as reader:
        began_at = monotonic()
        with pytest.raises(ServiceError):
            reader.poll()
        assert monotonic() - began_at > 0.2, "a loop that goes on after errors would spin"
        group.create()
        assert places(reader) == [(0, 9)]


def test_failing_heartbeats_are_not_taken_for_no_match(proxy, group, name):
    def fail(reply):
        reply.status = 503

    proxy.faults = [fail] * 10
    with proxy.orders.group(name).reader(join=True) as reader, pytest.raises(TransportError):
        any(reader.poll(timeout=0.05) for _ in range(600))
