"""The records that a scan brings or names (docs/contract/scan-protocol.md §1 "A segment")."""

from collections.abc import Iterable
from dataclasses import dataclass, field
from datetime import datetime
from os import PathLike, fspath
from typing import Literal, Self, TypedDict, Unpack

from ._trial import Content, Headers, Payload, add_content, bytes_of
from ._wire import Json, instant_of, without_none

type SegmentFormat = Literal["kafka", "iggy", "iggy_batch", "iggy_polled", "ndjson"]


@dataclass(frozen=True, slots=True)
class SegmentRecord:
    """A record of a list. Text stands for its UTF-8 bytes."""

    #: Above that of the record before, and below 2**53. Gaps are allowed.
    offset: int
    #: It may be empty. None is a tombstone.
    payload: Payload
    key: Content | None = None
    headers: Headers = ()
    #: A datetime with a time zone, or microseconds since 1970.
    timestamp: datetime | int | None = None


class SegmentBounds(TypedDict, total=False):
    #: The log's first retained offset. A scan that starts below it gets `skipped_offsets`.
    log_start: int | None
    #: The last visible offset.
    last_offset: int | None


class SegmentOptions(SegmentBounds, total=False):
    #: By default the first bytes tell it.
    format: SegmentFormat | None
    #: The offset of the first line of `ndjson`.
    base_offset: int | None
    #: False if the segment may end inside a record. That is the default in a store.
    sealed: bool | None
    verify_checksums: bool | None
    #: Kafka's aborted transactions: a producer's id and a first offset, and in a store also the marker's offset.
    aborted: Iterable[tuple[int, int] | tuple[int, int, int]] | None


@dataclass(frozen=True)
class Segment:
    """A part of a partition. Make one with `of_records`, `of_bytes` or `in_store`. It copies what it is given."""

    _members: Json = field(repr=False)

    @classmethod
    def of_records(cls, records: Iterable[SegmentRecord], **bounds: Unpack[SegmentBounds]) -> Self:
        """Take the records themselves, in the order of their offsets. Any broker can use this form."""
        return cls({**without_none(bounds), "records": list(map(_listed, records))})

    @classmethod
    def of_bytes(cls, stored: Content, **options: Unpack[SegmentOptions]) -> Self:
        """Take records as a log stores them, such as the batches of Kafka's Fetch reply."""
        return cls({**_members_of(options), "bytes": bytes_of(stored)})

    @classmethod
    def in_store(cls, store: str, path: str | PathLike[str], **options: Unpack[SegmentOptions]) -> Self:
        """Name a file that the service reads itself. `path` is relative to the store."""
        return cls({**_members_of(options), "store": store, "path": fspath(path)})


def wire_segments(segments: Segment | Iterable[Segment]) -> list[Json]:
    listed = [segments] if isinstance(segments, Segment) else list(segments)
    if not all(isinstance(segment, Segment) for segment in listed):
        raise TypeError("Expected segments. Make one with Segment.of_records, Segment.of_bytes or Segment.in_store.")
    return [segment._members for segment in listed]


def _listed(record: SegmentRecord) -> Json:
    if not isinstance(record, SegmentRecord):
        raise TypeError(f"Expected a SegmentRecord(offset, payload), not {type(record).__name__}.")
    wire = add_content({"offset": record.offset}, record.payload, record.key, record.headers)
    if (time := record.timestamp) is not None:
        wire["timestamp"] = instant_of(time)["timestamp"] if isinstance(time, datetime) else time
    return wire


def _members_of(options: SegmentOptions) -> Json:
    members = without_none(options)
    if "aborted" in members:
        members["aborted"] = [_transaction(*entry) for entry in members["aborted"]]
    return members


def _transaction(producer_id: int, first_offset: int, last_offset: int | None = None) -> Json:
    return without_none({"producer_id": producer_id, "first_offset": first_offset, "last_offset": last_offset})
