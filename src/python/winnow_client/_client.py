"""The entry point: one service with its sources, topics and views."""

from collections.abc import Callable, Iterable, Iterator
from ssl import SSLContext
from typing import Literal, Self, Unpack
from urllib.parse import urlencode

from ._address import Isolation, TopicAddress
from ._connection import Connection
from ._errors import WinnowError
from ._notices import LeftOutRecords, Notices, SkippedOffsets
from ._scan import Scan
from ._scan_request import ScanFilters, ScanOptions, SparseScanOptions, scan_request
from ._segment import Segment, wire_segments
from ._sparse_scan import SparseScanResult, scan_sparse
from ._topic import Topic
from ._topic_set import TopicSet
from ._view import View
from ._wire import Json, list_of, without_none


class Winnow:
    """A client of one service. Threads may share it, and after a fork each process opens its own connections.

    Args:
        address: Such as `http://127.0.0.1:7373`.
        token: An API key or JWT, or a function that returns one. It is called for every request, from any thread, so it
            should keep a token until shortly before its end.
        shard: The unit of isolation that this client's scans count toward.
        ssl_context: For a private CA, or a client certificate.
        on_retry: Called for each failed attempt that will be retried, also from a consumer's heartbeat thread.
        on_skipped: Called when a group misses offsets because the broker has deleted them.
        on_left_out: Called for each page on which a group's filter left out records that it couldn't evaluate.

    Without a callback, the logger `winnow_client` gets a warning.
    """

    def __init__(
        self,
        address: str,
        *,
        token: str | Callable[[], str] | None = None,
        shard: str | None = None,
        ssl_context: SSLContext | None = None,
        on_retry: Callable[[WinnowError], object] | None = None,
        on_skipped: Callable[[SkippedOffsets], object] | None = None,
        on_left_out: Callable[[LeftOutRecords], object] | None = None,
    ) -> None:
        self._connection = Connection(address, token, shard, ssl_context, Notices(on_retry, on_skipped, on_left_out))

    def sources(self) -> list[Json]:
        """Return the `name` and `kind` of each broker and store that this caller may read."""
        return list(self._connection.ask("GET", "/v1/sources")["sources"])

    def topics(
        self, source: str, *, kind: Literal["broker", "store"] | None = None, offsets: bool = True
    ) -> Iterator[Json]:
        """Yield the topics of a source that this caller may read. `offsets=False` is faster, and has no figures."""
        query = without_none({"source": source, "kind": kind, "offsets": "true" if offsets else "false"})
        while True:
            page = self._connection.ask("GET", f"/v1/topics?{urlencode(query)}")
            yield from page["topics"]
            if "next_after" not in page:
                return
            query["after"] = page["next_after"]

    def topic(
        self,
        stream: str,
        name: str,
        *,
        broker: str | None = None,
        store: str | None = None,
        isolation: Isolation | None = None,
        generation: str = "",
    ) -> Topic:
        """Address a topic on one of the service's brokers or stores. A Kafka cluster's stream has the broker's name."""
        _check_place(broker, store)
        return Topic(self._connection, TopicAddress(stream, name, store, broker, isolation, generation))

    def topic_set(
        self,
        stream: str,
        names: str | Iterable[str],
        *,
        broker: str | None = None,
        store: str | None = None,
        isolation: Isolation | None = None,
    ) -> TopicSet:
        """Address several topics of a stream, to search them as one. In a name, `*` stands for any text."""
        _check_place(broker, store)
        place = {"store": store, "broker": broker, "isolation": isolation}
        return TopicSet(self._connection, {"source": {"stream": stream}, "topics": list_of(names), **place})

    def scan(
        self,
        stream: str,
        topic: str,
        partition: int,
        segments: Segment | Iterable[Segment],
        filters: ScanFilters,
        *,
        generation: str = "",
        isolation: Isolation | None = None,
        **options: Unpack[ScanOptions],
    ) -> Scan:
        """Filter the segments of one partition, in one request. Return an iterator of the pages.

        Args:
            stream, topic, partition: Your names for the log. A continuation is valid only for the same ones.
            segments: In the order of their offsets.
            filters: One filter, or several by their ids. They run in one pass.
            generation: Your name for this life of the log. Change it after a purge.
        """
        address = TopicAddress(stream, topic, isolation=isolation, generation=generation)
        bound_at = self._connection.bound_at
        return Scan(
            self._connection, scan_request(address, partition, wire_segments(segments), filters, options, bound_at)
        )

    def scan_sparse(
        self,
        stream: str,
        topic: str,
        partition: int,
        segments: Segment | Iterable[Segment],
        filters: ScanFilters,
        *,
        generation: str = "",
        isolation: Isolation | None = None,
        **options: Unpack[SparseScanOptions],
    ) -> SparseScanResult:
        """Run many filters over the segments, such as those of all subscribers. The arguments are those of `scan`.

        The reply grows with the matches and not with the filters. A filter that is refused or stops early raises no
        error, so that the other filters still deliver. Read the result's `refused`, `stopped` and `left_out`.
        """
        address = TopicAddress(stream, topic, isolation=isolation, generation=generation)
        options.setdefault("reply", "offsets")
        request = scan_request(address, partition, wire_segments(segments), filters, options, self._connection.bound_at)
        return scan_sparse(self._connection, request)

    def view(self, name: str) -> View:
        return View(self._connection, name)

    def close(self) -> None:
        """Close the idle connections."""
        self._connection.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


def _check_place(broker: str | None, store: str | None) -> None:
    if (broker is None) == (store is None):
        raise ValueError("Say where the topic is, with either broker=NAME or store=NAME. sources() lists them.")
