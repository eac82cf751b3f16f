"""A topic on a broker or in a store: what can be asked about it, and its groups."""

from collections.abc import Callable, Iterable
from datetime import datetime
from typing import Literal, Unpack

from ._address import GroupAddress, TopicAddress
from ._connection import Connection
from ._filter import Filter, members_of
from ._group import Group
from ._search import Search, SearchRun
from ._trial import Envelope, Payload, PreviewOptions, Sample, tested_record
from ._wire import FloatParser, Json, exact_number, in_utc, instant_of


class Topic:
    """Searches a topic, and tries filters on it. None of that stores an offset or changes a group."""

    def __init__(self, connection: Connection, address: TopicAddress) -> None:
        self._connection = connection
        self._address = address

    def group(self, name: str) -> Group:
        return Group(self._connection, GroupAddress(self._address, name))

    def fields(self, *, codec: str | None = None, **sample: Unpack[Sample]) -> Json:
        """Return the `fields` of a sample with their types and top values, and how much of it was read."""
        return self._connection.ask("POST", "/v1/fields", {**self._address.members, "codec": codec, **sample})

    def search(
        self,
        filter: Filter,
        *,
        since: datetime | None = None,
        until: datetime | None = None,
        read_to_end: bool = False,
        partitions: Iterable[int] | None = None,
        order: Literal["oldest", "newest"] = "oldest",
        limit: int | None = None,
        follow: bool = False,
        select: list[str] | None = None,
        parse_float: FloatParser = exact_number,
        on_problem: Callable[[Json], object] | None = None,
    ) -> Search:
        """Return an iterator of the matches. It raises `SearchIncompleteError` if it may have missed any.

        Args:
            since, until: The half-open range of the records' times.
            read_to_end: With `until`, look for late records up to the end of each partition.
            limit: The most matches of the whole search.
            follow: Go on with new records.
            select: Paths. A match then has their `values` in place of its payload, key and headers.
            parse_float: As in `json.loads`. By default a fraction is a float, or a Decimal if a float would round it.
            on_problem: Hears of each broken record and of deleted or unread offsets, which then raise no error.
        """
        if since is not None and until is not None and in_utc(since) > in_utc(until):
            raise ValueError("since is later than until, so no record lies between them. Swap them.")
        body = {
            **members_of(filter),
            **self._address.members,
            "since": None if since is None else instant_of(since),
            "until": None if until is None else instant_of(until),
            "read_to_end": read_to_end or None,
            "partitions": None if partitions is None else list(partitions),
            "order": order,
            "limit": limit,
            "follow": follow,
            "select": select,
        }
        return Search(SearchRun(self._connection, body, parse_float, on_problem))

    def test(self, filter: Filter, payload: Payload, **envelope: Unpack[Envelope]) -> Json:
        """Run a filter on one record. The reply's `explanation` has the `verdict`, and the result of each node."""
        record = {"topic": self._address.name, **tested_record(payload, envelope)}
        return self._connection.ask("POST", "/v1/filters/test", {**members_of(filter), "record": record})

    def preview(self, filter: Filter, **options: Unpack[PreviewOptions]) -> Json:
        """Show what a filter does with the newest records, and which of its nodes rejects most."""
        body = {**members_of(filter), **self._address.members, **options}
        return self._connection.ask("POST", "/v1/filters/preview", body)
