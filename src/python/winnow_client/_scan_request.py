"""Turns the arguments of `scan` into a request (docs/contract/scan-protocol.md §1 "Request")."""

import operator
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from datetime import datetime
from typing import Self, TypedDict

from ._address import GroupAddress, TopicAddress
from ._filter import Filter, members_of
from ._scan_page import ReplyForm, ScanPosition
from ._start import Start, wire_start
from ._wire import Json, instant_of, without_none


@dataclass(frozen=True)
class ScanFilter:
    """A filter of a scan that has its own start, or that is saved. Give one of `filter`, `group` and `revision`."""

    filter: Filter | None = None
    #: Use the filter of this group of the topic. A group without one gets every record.
    group: str | None = None
    #: Use a saved filter, by its id and revision.
    revision: tuple[int, int] | None = None
    start: Start | None = None
    #: Of an earlier page of this filter. It takes the place of `start`.
    continuation: str | None = None


#: Filters by their ids. A single one gets the id `filter`.
type ScanFilters = Filter | ScanFilter | Mapping[str, Filter | ScanFilter]


class SparseScanOptions(TypedDict, total=False):
    """The budgets count for each filter. docs/reference/http.md has their defaults."""

    #: By default `first`.
    start: Start | None
    #: Of an earlier page, for a scan with one filter. It takes the place of `start`.
    continuation: str | None
    #: Stop before the first record of this time or later.
    until: datetime | None
    #: What a page has of each match. By default `records`, and in a sparse scan `offsets`.
    reply: ReplyForm
    #: In place of the client's.
    shard: str | None
    #: The most matches of a page.
    count: int | None
    #: The most pages. The default is 0, which leaves it to the other budgets.
    pages: int
    max_reply_bytes: int | None
    large_records: bool
    max_examined: int | None
    max_examined_bytes: int | None
    deadline_ms: int | None
    #: Give pages that can't be acknowledged, as a replica that may lag should.
    diagnostic: bool
    #: Writer schemas, each with its `id` and `source`.
    schemas: Sequence[Json] | None
    #: The broker or store whose schema registry to use.
    registry: str | None


class ScanOptions(SparseScanOptions, total=False):
    """A scan that yields its pages has two more options."""

    #: Raise no error if a budget or a shutdown stops a filter. Read the scan's `is_complete` or `ends` then.
    partial: bool
    #: How long to wait at the end of a store's or a broker's partition.
    wait_ms: int | None


@dataclass(frozen=True)
class ScanRequest:
    topic: str
    partition: int
    generation: str
    reply: ReplyForm
    shard: str | None
    is_partial: bool
    members: Json
    entries: dict[str, Json]

    @property
    def body(self) -> Json:
        return {**self.members, "filters": [{**entry, "id": id} for id, entry in self.entries.items()]}

    def continued(self, positions: Mapping[str, ScanPosition]) -> Self:
        """A filter without a position keeps its start."""
        starts = {id: _start_of(None, position.continuation) for id, position in positions.items()}
        return replace(self, entries={id: entry | starts.get(id, {}) for id, entry in self.entries.items()})


def scan_request(
    topic: TopicAddress,
    partition: int,
    segments: list[Json] | None,
    filters: ScanFilters,
    options: SparseScanOptions,
    bound_at: Mapping[str, int],
) -> ScanRequest:
    """`bound_at` is the connection's. The service refuses an option that it doesn't know."""
    by_id = filters if isinstance(filters, Mapping) else {"filter": filters}
    entries = {id: _entry_of(filter) for id, filter in by_id.items()}
    groups = [GroupAddress(topic, entry["group"]) for entry in entries.values() if "group" in entry]
    given = without_none(options)
    shard, is_partial = given.pop("shard", None), given.pop("partial", False)
    start = _start_of(given.pop("start", None), given.pop("continuation", None))
    if "until" in given:
        given["until"] = instant_of(given["until"])
    members = {
        "pages": 0,
        "min_catalog_position": max((bound_at.get(group.path, 0) for group in groups), default=0) or None,
        **given,
        **start,
        **topic.members,
        "v": 1,
        "partition_id": partition,
        "segments": segments,
    }
    reply = given.get("reply", "records")
    return ScanRequest(
        str(topic), operator.index(partition), topic.generation, reply, shard, is_partial, members, entries
    )


def _entry_of(filter: Filter | ScanFilter) -> Json:
    if isinstance(filter, list | tuple):
        raise TypeError('Give several filters with their ids, as in {"eu": cel(...), "us": cel(...)}.')
    if not isinstance(filter, ScanFilter):
        return members_of(filter)
    entry = {} if filter.filter is None else members_of(filter.filter)
    if filter.revision is not None:
        entry["revision"] = dict(zip(("filter_id", "revision"), filter.revision, strict=True))
    return entry | without_none({"group": filter.group}) | _start_of(filter.start, filter.continuation)


def _start_of(start: Start | None, continuation: str | None) -> Json:
    if continuation is not None:
        return {"start": {"continue": continuation}}
    return {} if start is None else {"start": wire_start(start)}
