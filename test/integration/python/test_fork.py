"""What a child process may do with the client, searches, readers and consumers that it inherits."""

import gc
import os
import socket
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress

import pytest
from conftest import in_child

from winnow_client import Winnow, _owner, _pool, cel

# Python warns of a fork beside threads, which is what these tests are about.
pytestmark = pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")


def offsets(records):
    return [record.offset for record in records]


def refuses(*calls):
    for call in calls:
        with pytest.raises(RuntimeError, match="belongs to the parent"):
            call()


def test_a_child_opens_its_own_connection_and_leaves_the_parents_open(tls_server):
    with Winnow(tls_server.address, ssl_context=tls_server.trusting) as winnow:
        connection = winnow.sources()

        def child():
            assert winnow.sources() == winnow.sources() != connection
            winnow.close()
            gc.collect()

        in_child(child)
        assert winnow.sources() == connection


def test_a_fork_that_skips_pythons_hooks_is_noticed_too(tls_server, monkeypatch):
    with Winnow(tls_server.address, ssl_context=tls_server.trusting) as winnow:
        connection = winnow.sources()
        monkeypatch.setattr(_owner.os, "getpid", lambda: -1)
        assert winnow.sources() != connection


def test_a_child_does_not_wait_for_a_lock_of_the_parents_pool(winnow):
    sources = winnow.sources()
    locks = [queue.mutex for queue in _pool._queues]
    assert locks

    def child():
        assert winnow.sources() == sources
        gc.collect()

    for lock in locks:
        lock.acquire()
    try:
        in_child(child)
    finally:
        for lock in locks:
            lock.release()


def test_an_open_search_stays_with_the_parent(shop):
    with shop("orders").search(cel("n < 3"), partitions=[0]) as search:
        assert next(search)["offset"] == 0
        in_child(lambda: refuses(search.__next__))
        in_child(search.close)
        assert [match["offset"] for match in search] == [1, 2]


def test_a_living_child_does_not_keep_a_cancelled_search_open():
    with socket.create_server(("127.0.0.1", 0)) as server, ThreadPoolExecutor() as pool:
        topic = Winnow(f"http://127.0.0.1:{server.getsockname()[1]}").topic("shop", "orders", store="data")
        search = topic.search(cel("true"), follow=True)
        first = pool.submit(next, search)
        with server.accept()[0] as connection:
            connection.sendall(b"HTTP/1.1 200 OK\r\ntransfer-encoding: chunked\r\n\r\n19\r\n")
            connection.sendall(b'{"frame":"record","n":1}\n\r\n')
            assert first.result() == {"n": 1}
            wait, release = os.pipe()

            def cancel():
                try:
                    search.close()
                    connection.settimeout(30)
                    with suppress(ConnectionResetError):
                        while connection.recv(65536):
                            pass
                finally:
                    os.write(release, b".")

            in_child(lambda: os.read(wait, 1), meanwhile=cancel)
            os.close(wait)
            os.close(release)


def test_a_child_neither_reads_nor_stores_with_the_parents_reader(group):
    with group.reader([0], batch_length=1) as reader:
        [record] = reader.poll()

        def child():
            with reader:
                refuses(reader.poll, reader.rejoin, lambda: reader.ack(record), lambda: reader.ack_through(record))

        # A thread of the parent may hold this lock at the fork.
        with reader._rotation.held[0]._storing:
            in_child(child)
        assert group.offsets() == {}
        assert offsets(reader.poll()) == [3]


@pytest.mark.parametrize("ending", ["next record", "break", "end of block"])
def test_a_child_neither_stores_nor_leaves_for_the_parents_consumer(group, ending):
    with group.consumer() as consumer:
        records = iter(consumer)
        first, second = next(records), next(records)
        before = group.offsets()

        def child():
            refuses(lambda: consumer.commit(second), lambda: next(iter(consumer)))
            if ending == "next record":
                refuses(records.__next__)
            elif ending == "break":
                records.close()
            else:
                consumer.__exit__(None, None, None)

        in_child(child)
        assert group.offsets() == before
        # The service would refuse this if the member had left.
        consumer.commit(second)
        assert group.offsets()[first.partition] == 6


def test_what_the_parent_has_not_begun_works_in_a_child(group, shop):
    search, reader, consumer = shop("orders").search(cel("n == 4")), group.reader([0]), group.consumer()

    def child():
        assert [match["offset"] for match in search] == [4, 4]
        assert offsets(reader.poll()) == [1, 3, 7]
        consumer.run(lambda _: consumer.stop())

    in_child(child)
    assert 2 in group.offsets().values()
