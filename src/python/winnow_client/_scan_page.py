"""The pages and the end of a scan, checked before the application sees them (docs/contract/scan-protocol.md §1).

A page that contradicts itself or its request is discarded whole.
"""

import operator
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Literal, NotRequired, TypedDict

from ._errors import ReplyError
from ._record import Record, record_of
from ._wire import Json

type ReplyForm = Literal["records", "headers", "offsets", "count"]


class ScanFault(TypedDict):
    """What stops a filter: a record at an `offset`, or damage at a `position` of a `segment`."""

    reason: str
    offset: NotRequired[int]
    detail: NotRequired[str]
    cause: NotRequired[str]
    schema_id: NotRequired[int]
    schema_guid: NotRequired[str]
    bytes: NotRequired[int]
    segment: NotRequired[int]
    position: NotRequired[int]
    offset_before: NotRequired[int]


@dataclass(frozen=True)
class ScanPosition:
    """Where a filter can go on."""

    continuation: str
    #: Both may be None if nothing was examined.
    next_scan_offset: int | None
    #: The offset to acknowledge once every record up to it is handled.
    safe_ack_offset: int | None


@dataclass(frozen=True)
class _Stretch(ScanPosition):
    """What a filter has examined, and why it stopped."""

    filter_id: str
    #: Such as `end_of_visible`, `filled`, `budget` or `fault` (docs/reference/http.md "Why a page stopped").
    stop: str
    #: For the stop `budget`: `examined`, `examined_bytes` or `pages`.
    budget: str | None
    fault: ScanFault | None
    #: The sum of the next four.
    examined: int
    matched: int
    rejected: int
    unevaluated_count: int
    dropped: int
    #: Those of `rejected` and `dropped` that the filter didn't say no to, by reason.
    left_out: dict[str, int]
    #: Those of `rejected` that can't match, and weren't validated.
    unvalidated: int
    examined_bytes: int
    #: The highest offset that is known.
    frontier: int | None
    #: How many further offsets an open transaction hides.
    held_back: int


@dataclass(frozen=True)
class ScanPage(_Stretch):
    """Some matches of one filter. It may have none, and still move the filter on."""

    #: Empty for the replies `offsets` and `count`. With `headers`, each payload is empty or a tombstone.
    records: list[Record]
    #: Empty for the reply `count`.
    offsets: list[int]
    #: By offset, why the filter couldn't evaluate a record that a `pass` policy delivered anyway.
    unevaluated: dict[int, str]
    #: How many wanted offsets were already deleted.
    skipped_offsets: int
    #: The size of a half-written record at the end of a segment that isn't sealed.
    torn_bytes: int
    #: Which filter ran. Its `mode` is `unfiltered` for a group without one.
    policy: Json
    #: An acknowledgment repeats it, so that the service notices a log that was cut or replaced.
    log_identity: str | None
    #: The records that were dropped as `too_large`. They may match.
    too_large_offsets: list[int] = field(default_factory=list)


@dataclass(frozen=True)
class FilterEnd(_Stretch):
    """Why a scan ended for one filter. The counts cover all its pages."""

    @property
    def is_complete(self) -> bool:
        """True if the filter has seen every visible record, or has reached `until`."""
        return self.stop in ("end_of_visible", "until")

    @property
    def can_continue(self) -> bool:
        """True if only a budget or a shutdown has stopped it, so that its continuation gets further."""
        return self.stop in ("filled", "budget", "deadline", "cancelled")


@contextmanager
def reply_errors(what: str, partition: int) -> Iterator[None]:
    """Turn a missing or wrong member of a reply into a `ReplyError`."""
    try:
        yield
    except (KeyError, TypeError, ValueError, AttributeError) as error:
        raise ReplyError(f"The service sent an invalid {what} for partition {partition}: {error!r}") from error


def scan_page_of(wire: Json, partition: int, generation: str, lowest_offset: int, reply: ReplyForm) -> ScanPage:
    """Call it within `reply_errors`. `lowest_offset` is where the page began, as far as the client knows."""
    if (wire["partition_id"], wire["generation"]) != (partition, generation):
        raise ValueError("it belongs to another partition or generation")
    reasons = {entry["offset"]: entry["reason"] for entry in wire["unevaluated"]}
    listed = wire.get("records", ())
    if reply == "headers":
        listed = [{"payload": b""} | one for one in listed]
    records = [record_of(partition, one, reasons.get(one["offset"])) for one in listed]
    page = ScanPage(
        **_stretch_of(wire, wire),
        records=records,
        offsets=wire["offsets"] if reply == "offsets" else [record.offset for record in records],
        unevaluated=reasons,
        skipped_offsets=wire.get("skipped_offsets", 0),
        torn_bytes=wire.get("torn_bytes", 0),
        policy=wire["policy"],
        log_identity=wire.get("log_mark", wire.get("log_identity")),
        too_large_offsets=wire.get("too_large_offsets", []),
    )
    _check_counts(page, has_offsets=reply != "count")
    _check_offsets(page, lowest_offset)
    return page


def filter_end_of(wire: Json) -> FilterEnd:
    return FilterEnd(**_stretch_of(wire, wire["totals"]))


def position_of(wire: Json) -> ScanPosition:
    return ScanPosition(wire["continuation"], wire.get("next_scan_offset"), wire.get("safe_ack_offset"))


def _stretch_of(wire: Json, counts: Json) -> Json:
    counted = ("examined", "matched", "rejected", "unevaluated_count", "dropped", "examined_bytes")
    return {
        **vars(position_of(wire)),
        **{name: counts[name] for name in counted},
        **{name: wire.get(name) for name in ("budget", "fault", "frontier")},
        "filter_id": wire["id"],
        "stop": wire["stop"],
        "left_out": counts.get("left_out", {}),
        "unvalidated": counts.get("unvalidated", 0),
        "held_back": wire.get("held_back", 0),
    }


def _check_counts(page: ScanPage, has_offsets: bool) -> None:
    delivered = page.matched + page.unevaluated_count
    if page.examined != delivered + page.rejected + page.dropped or (has_offsets and len(page.offsets) != delivered):
        raise ValueError("its counts do not add up")
    if len(page.unevaluated) != page.unevaluated_count or (has_offsets and page.unevaluated.keys() - page.offsets):
        raise ValueError("it does not say which records were not evaluated")


def _check_offsets(page: ScanPage, lowest_offset: int) -> None:
    ascending = [lowest_offset - 1, *page.offsets]
    if not all(map(operator.lt, ascending, page.offsets, strict=False)):
        raise ValueError("its offsets do not ascend")
    safe, following = page.safe_ack_offset, page.next_scan_offset
    if page.offsets and (following is None or following <= ascending[-1]):
        raise ValueError("its next offset is not above its last record")
    # A diagnostic page has no safe offset.
    if safe is not None and (following is None or not ascending[-1] <= safe < following):
        raise ValueError("its safe offset is not between its last record and its next offset")
