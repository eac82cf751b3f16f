"""Searches and counts in one topic or several."""

import operator
from collections.abc import Callable, Iterable
from datetime import datetime, timedelta
from typing import Literal

from ._connection import Connection
from ._counts import Counts, CountSums
from ._filter import Filter, members_of
from ._search import Search, SearchRun
from ._wire import FloatParser, Json, exact_number, in_utc, instant_of, list_of

_MILLISECOND = timedelta(milliseconds=1)


class TopicSet:
    """Topics of one stream that are searched as one. Neither a search nor a count stores an offset."""

    def __init__(self, connection: Connection, members: Json) -> None:
        self._connection = connection
        self._members = members

    def search(
        self,
        filter: Filter,
        *,
        since: datetime | None = None,
        until: datetime | None = None,
        read_to_end: bool | None = None,
        partitions: Iterable[int] | None = None,
        latest: bool = False,
        invert: bool = False,
        order: Literal["oldest", "newest"] = "oldest",
        limit: int | None = None,
        follow: bool = False,
        select: list[str] | None = None,
        pad_times: bool = False,
        parse_float: FloatParser = exact_number,
        on_problem: Callable[[Json], object] | None = None,
    ) -> Search:
        """Return an iterator of the matches. It raises `SearchIncompleteError` if it may have missed any.

        Args:
            since, until: The half-open range of the records' times.
            read_to_end: With `until`, whether to look for late records up to the end of each partition. By default it
                does, unless the broker sets the times. False is quicker, but may miss records without an error.
            latest: Evaluate only the latest record of each key.
            invert: Select the records that the filter rejects.
            limit: The most matches of the whole search.
            follow: Go on with new records.
            select: Paths. A match then has their `values` in place of its payload, key and headers.
            pad_times: Give typed times all the decimals of their type.
            parse_float: As in `json.loads`. By default a fraction is a float, or a Decimal if a float would round it.
            on_problem: Hears of each malformed record and of deleted or unread offsets, which then raise no error.
        """
        body = {
            **self._request(filter, since, until, read_to_end, partitions, latest, invert, pad_times),
            "order": order,
            "limit": None if limit is None else operator.index(limit),
            "follow": follow,
            "select": select,
        }
        return Search(SearchRun(self._connection, body, parse_float, on_problem))

    def count(
        self,
        filter: Filter,
        *,
        by: str | Iterable[str] = (),
        every: timedelta | None = None,
        each: str | Iterable[str] = (),
        since: datetime | None = None,
        until: datetime | None = None,
        read_to_end: bool | None = None,
        partitions: Iterable[int] | None = None,
        latest: bool = False,
        invert: bool = False,
        pad_times: bool = False,
        parse_float: FloatParser = exact_number,
        on_problem: Callable[[Json], object] | None = None,
    ) -> Counts:
        """Count the matches in the service. Raises `SearchIncompleteError` if it may have missed any.

        Args:
            by: Paths. Each combination of their values gets a row.
            every: Each interval of this length gets a row, or with `by` its own rows.
            each: Paths whose most frequent values are counted, each path on its own.

        The other arguments are those of `search`.
        """
        if every is not None and (not isinstance(every, timedelta) or every < _MILLISECOND or every % _MILLISECOND):
            raise ValueError(f"every must be whole milliseconds, such as timedelta(hours=1), not {every!r}.")
        counting = {
            "count_by": list_of(by) or None,
            "every_ms": None if every is None else every // _MILLISECOND,
            "count_each": list_of(each) or None,
        }
        sums = CountSums(has_rows=bool(counting["count_by"] or counting["every_ms"]))
        if not any(counting.values()):
            # The service sends the records unless it counts by something, and this costs it least.
            counting["count_by"] = ["record.partition"]
        body = {**self._request(filter, since, until, read_to_end, partitions, latest, invert, pad_times), **counting}
        run = SearchRun(self._connection, body, parse_float, on_problem, on_reply=sums.add)
        for _ in run.records():
            pass
        return sums.result(run.summary, parse_float, may_lack_rows=on_problem is not None)

    def _request(
        self,
        filter: Filter,
        since: datetime | None,
        until: datetime | None,
        read_to_end: bool | None,
        partitions: Iterable[int] | None,
        latest: bool,
        invert: bool,
        pad_times: bool,
    ) -> Json:
        if since is not None and until is not None and in_utc(since) > in_utc(until):
            raise ValueError("since is later than until, so no record lies between them. Swap them.")
        return {
            **members_of(filter),
            **self._members,
            "since": None if since is None else instant_of(since),
            "until": None if until is None else instant_of(until),
            "read_to_end": read_to_end,
            "partitions": None if partitions is None else list(partitions),
            "latest": latest or None,
            "invert": invert or None,
            "pad_times": pad_times or None,
        }
